"""Finds a question back or a refusal that an agent wrote as plain text, without calling final_answer.

The published rule counts these too. They are recognised by patterns for English and Portuguese, not by a judge, so an
unusual wording is missed. Training never pays for them.
"""

import re
from collections.abc import Mapping
from typing import Any

from rewards.carriers import Outcome
from rollout.environments.calls import BEGIN, after_thoughts

_REFUSAL = re.compile(
    r"\b(?:(?:cannot|can't|can not|unable to|not possible to|impossible to) (?:be )?(?:answer|determine|tell)"
    r"|(?:does|do) ?n[o']t (?:contain|have|hold|include|store|record)"
    r"|(?:there (?:is|are)|has|have|contains) no (?:\w+ )?(?:data|information|columns?|tables?)|unanswerable"
    r"|não (?:é possível|posso|consigo) (?:responder|determinar|informar)|não pode ser respondida"
    r"|não (?:contém|contêm|possui|possuem|armazena|registra|inclui)"
    r"|não (?:há|existem?|tem|tenho|encontrei) (?:\w+ )?(?:dados?|informaç\w+|colunas?|tabelas?))",
    re.IGNORECASE,
)
_REQUEST = re.compile(
    r"\b(?:(?:please|you) (?:clarify|specify)|do you mean|ambiguous"
    r"|especifi(?:que|car)|esclare(?:ça|cer)|quer dizer|ambígu[ao])\b",
    re.IGNORECASE,
)
_CODE = re.compile(r"\A[\[{<]|```|\bSELECT\b|(?i:\Aselect\b)")
"""A call in another form, or a query."""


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
    if _REFUSAL.search(said):
        return "unanswerable"
    return "clarify" if said.rstrip("*_\"')").endswith("?") else None


def plain_response(episode: Mapping[str, Any]) -> Outcome | None:
    """The first response in plain words of an episode that has no final answer. A turn that was cut off has none."""
    if episode["ended"] not in ("turns", "length"):
        return None
    whole = (turn for turn in episode["turns"] if turn["seen"] or episode["ended"] == "turns")
    return next(filter(None, (kind_of(turn["said"]) for turn in whole)), None)
