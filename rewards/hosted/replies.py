"""Reads what a server of the OpenAI protocol sends back: choices, token counts and errors, in the forms of the common
providers. An error may come with any status, also with 200.
"""

import re
from dataclasses import dataclass
from typing import Any

from rewards.chat_messages import is_reasoning, read_reasoning, unify_think_tags
from rewards.hosted.endpoint import FILTERED, Call, Choice

_BROKEN_OFF = ("error", "abort", "aborted", "network_error", "insufficient_system_resource")
"""Values of finish_reason with which the provider, not the model, ended an answer."""
_FINISHES = {"max_tokens": "length", "model_length": "length", "max_output_tokens": "length", "safety": FILTERED}
"""Other providers' words for those of the protocol."""
_TOO_LONG = re.compile(
    r"context[ _](length|window|size|limit)|maximum (model|prompt|input) length|string_above_max_length"
    r"|(prompt|input|request|messages?) (is |are )?too (long|large)|input (token count|length).{0,40}exceeds"
    r"|too many (input )?tokens(?!.{0,20}(wait|per ))|reduce the length|`inputs` tokens|exceeded model token limit",
    re.IGNORECASE,
)
_STATUS_OF_WORD = {"invalid_api_key": 401, "authentication_error": 401, "invalid_request_error": 400}


@dataclass(frozen=True, kw_only=True, slots=True)
class Failure:
    """An error of the server."""

    status: int
    """The HTTP status; for an error inside status 200 the one that it stands for."""
    words: str
    """Its code and message."""
    field: str | None = None
    """The field of the request that it blames."""

    @property
    def transient(self) -> bool:
        """Whether the same request may succeed later."""
        return self.status in (408, 409, 429) or self.status >= 500

    @property
    def too_long(self) -> bool:
        """Whether the prompt does not fit the model. Some gateways pass that on with status 500."""
        return self.status == 413 or (self.status in (400, 422, 500) and bool(_TOO_LONG.search(self.words)))

    @property
    def filtered(self) -> bool:
        """Whether the provider's filter refuses the question."""
        return self.words.startswith(FILTERED)


def read_failure(status: int, reply: Any, text: str) -> Failure | None:
    """The error in a reply; None if it has none, or has choices. `reply` is the JSON of `text`, if it is any."""
    body = reply[0] if isinstance(reply, list) and reply else reply
    body = body if isinstance(body, dict) else {}
    error = body.get("error") or (body if body.get("object") == "error" else None)
    succeeded = 200 <= status < 300
    if succeeded and (not error or body.get("choices")):
        return None
    details = error if isinstance(error, dict) else {}
    code, field = details.get("code"), details.get("param")
    # A gateway puts the words of the provider behind it into `metadata`.
    parts = (code, details["message"], details.get("metadata")) if details.get("message") else (code, text)
    words = " ".join(str(part) for part in parts if part)
    if succeeded:
        named = [str(details.get(name)) for name in ("code", "status", "type")]
        known = (int(one) if re.fullmatch("[45][0-9][0-9]", one) else _STATUS_OF_WORD.get(one) for one in named)
        status = next(filter(None, known), 400 if _TOO_LONG.search(words) else 502)
    return Failure(status=status, words=words, field=field if isinstance(field, str) else None)


def read_choice(choice: Any) -> Choice | None:
    """A choice, still without its tokens; None if the provider broke it off. Raises ValueError for another form."""
    if not isinstance(choice, dict):
        raise ValueError("no choice")
    reason = choice.get("finish_reason")
    reason = _FINISHES.get(reason.lower(), reason.lower()) if isinstance(reason, str) else None
    if choice.get("error") or reason in _BROKEN_OFF:
        return None
    message = choice.get("message")
    if not isinstance(message, dict):
        raise ValueError("no message")
    text, listed = unify_think_tags(_read_text(message.get("content"))), message.get("tool_calls") or ()
    try:
        calls = tuple(
            Call(id=one.get("id", ""), name=one["function"]["name"], arguments=one["function"].get("arguments"))
            for one in listed
        )
    except (KeyError, TypeError, AttributeError):
        raise ValueError("no calls") from None
    kept = {name: value for name, value in message.items() if value is not None} | {"role": "assistant"}
    reasoning = read_reasoning(message).encode(errors="replace").decode()  # it may have half of a surrogate pair
    return Choice(
        text=text, tokens=0, finish_reason=reason, calls=calls, message=kept if calls else {}, reasoning=reasoning
    )


def _read_text(content: Any) -> str:
    """Of a list of parts, those of the type text are the answer."""
    if isinstance(content, list):
        parts = (part for part in content if not isinstance(part, dict) or part.get("type") in ("text", "output_text"))
        texts = [part.get("text") if isinstance(part, dict) else part for part in parts if not is_reasoning(part)]
    else:
        texts = [] if content is None else [content]
    if not all(isinstance(text, str) for text in texts):
        raise ValueError("no text")
    return "".join(map(str, texts))


def read_usage(reply: Any) -> tuple[int | None, int | None]:
    """The billed tokens of the prompt and of all completions, reasoning included; None where the reply does not say.

    Some providers count reasoning only in the total, or only in the details.

    >>> read_usage({"usage": {"prompt_tokens": 50, "completion_tokens": 10, "total_tokens": 2050}})
    (50, 2000)
    """
    usage = reply.get("usage") if isinstance(reply, dict) else None
    prompt = _count(usage, "prompt_tokens") or _count(usage, "input_tokens")
    written = _count(usage, "completion_tokens") or _count(usage, "output_tokens")
    details = usage.get("completion_tokens_details") if isinstance(usage, dict) else None
    reasoning = _count(details, "reasoning_tokens") or _count(usage, "reasoning_tokens")
    written = max(written + reasoning * (reasoning > written), _count(usage, "total_tokens") - prompt)
    return prompt or None, written or None


def _count(counts: Any, name: str) -> int:
    count = counts.get(name) if isinstance(counts, dict) else None
    return int(count) if isinstance(count, int | float) and 0 < count < 2**53 else 0
