"""Finds a question back or a refusal that an agent wrote as plain text, without calling final_answer.

The published rule counts these too. They are recognised by patterns for English and Portuguese, not by a judge, so an
unusual wording is missed. Training never pays for them.
"""

import re
from collections.abc import Mapping
from typing import Any

from rewards.carriers import Outcome
from rollout.tools.calls import BEGIN, after_thoughts

_REFUSAL = re.compile(
    r"\b(?:(?:cannot|can't|can not|unable to|not possible to|impossible to) (?:be )?(?:answer|determine|tell)"
    r"|(?:is|are) ?n[o']t (?:available|stored|recorded|tracked|in (?:the|this) database)|database lacks"
    r"|no (?:\w+ ){1,3}(?:is|are) (?:available|stored|recorded)|(?:cannot|can't|could ?n[o']t) find"
    r"|(?:does|do) ?n[o']t (?:contain|have|hold|include|store|record)"
    r"|(?:there (?:is|are)|has|have|contains) no (?:\w+ )?(?:data|information|columns?|tables?)|unanswerable"
    r"|não (?:é possível|posso|consigo) (?:responder|determinar|informar)|não pode ser respondida"
    r"|não (?:contém|contêm|possui|possuem|armazena|registra|inclui)"
    r"|não (?:há|existem?|tem|tenho|encontrei) (?:\w+ )?(?:dados?|informaç\w+|colunas?|tabelas?))",
    re.IGNORECASE,
)
_REQUEST = re.compile(
    r"\b(?:(?:please|you) (?:clarify|specify)|do you mean|ambiguous|(?:tell me|let me know) (?:which|what|whether)"
    r"|especifi(?:que|car)|esclare(?:ça|cer)|quer dizer|ambígu[ao])\b",
    re.IGNORECASE,
)
_CODE = re.compile(r"\A[\[{<]|```|\bSELECT\b|(?i:\Aselect\b)")
"""A call in another form, or a query."""
_GOES_ON = re.compile(
    r"\b(?:let me|let's|I'll|I will|I need to|I should) (?:\w+ )?(?:look|check|read|see|inspect|query|run|try|find)\b"
    r"|\b(?:vou|vamos|deixe-me|preciso) (?:\w+ )?(?:ver|verificar|consultar|olhar|ler|executar|tentar)\b",
    re.IGNORECASE,
)
"""The agent thinks aloud, and has only forgotten its call."""
_CONDITION = re.compile(r"\b(?:once|if|tell me|depois|se|diga)\b", re.IGNORECASE)
"""It goes on only after the user has answered."""
_QUESTION = re.compile(r"\?(?![^\s*_\"')])")
_COURTESY = re.compile(r"\b(?:anything else|algo mais|mais alguma coisa)\b[^.?!]*\?", re.IGNORECASE)


def kind_of(text: str) -> Outcome | None:
    """The kind of response in a turn without a call. A refusal stays one if it ends with a polite question.

    >>> kind_of("Which price, old or new?"), kind_of("Não há dados de peso. Algo mais?"), kind_of("Let me look.")
    ('clarify', 'unanswerable', None)
    """
    said = after_thoughts(text).strip().replace("\N{RIGHT SINGLE QUOTATION MARK}", "'")
    if BEGIN in said or _CODE.search(said):
        return None
    if _REQUEST.search(said):
        return "clarify"
    last = re.split(r"[.?!]\s+", said)[-1]
    if _GOES_ON.search(last) and not _CONDITION.search(last) and "?" not in last:
        return None
    if _REFUSAL.search(said):
        return "unanswerable"
    return "clarify" if _QUESTION.search(_COURTESY.sub("", said)) else None


def plain_response(episode: Mapping[str, Any]) -> Outcome | None:
    """The response in plain words that ended an episode, or else the first one of an episode that has no final answer.
    A turn that was cut off has none.
    """
    if episode["ended"] == "answered":
        answer = episode["answer"]
        return None if answer["outcome"] == "sql" else kind_of(answer["text"])
    if episode["ended"] not in ("turns", "length"):
        return None
    whole = (turn for turn in episode["turns"] if turn["seen"] or episode["ended"] == "turns")
    return next(filter(None, (kind_of(turn["said"]) for turn in whole)), None)
