"""Asks for answers of a few sentences, such as verdicts, from a model that may or may not reason first.

A large budget from the start would not fit the context of a small model, and would take the room of limit_usd.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from rewards.hosted.endpoint import Endpoint, EndpointRefused, Reply

PLAIN_TOKENS, REASONING_TOKENS = 512, 8192


class ShortAnswers:
    """An endpoint with a token budget."""

    def __init__(self, endpoint: Endpoint, *, max_tokens: int | None = None) -> None:
        """Without `max_tokens` the budget is PLAIN_TOKENS, and REASONING_TOKENS once an answer was cut off."""
        self._endpoint, self._budget, self._grows = endpoint, max_tokens or PLAIN_TOKENS, max_tokens is None

    async def complete(self, messages: Sequence[Mapping[str, Any]], **options: Any) -> Reply:
        """See `Endpoint.complete`. The reply counts the tokens of both tries."""
        budget = self._budget
        first = await self._endpoint.complete(messages, max_tokens=budget, **options)
        if not self._grows or budget == REASONING_TOKENS or not any(choice.cut for choice in first.choices):
            return first
        try:
            second = await self._endpoint.complete(messages, max_tokens=REASONING_TOKENS, **options)
        except EndpointRefused:  # the model allows no such budget, so the answer stays cut off
            return first
        self._budget = REASONING_TOKENS
        pairs = zip(first.choices, second.choices, strict=True)
        return Reply(
            choices=tuple(replace(new, tokens=old.tokens + new.tokens) for old, new in pairs),
            prompt_tokens=first.prompt_tokens + second.prompt_tokens,
            requests=first.requests + second.requests,
        )
