"""Opens the answering engine for a model's folder, with the replies that the model is known to write."""

from collections.abc import Sequence
from pathlib import Path

from rollout.native.engine import NativeEngine
from rollout.prompt.tokenizer import open_tokenizer
from rollout.tasks.records import evenly_spaced

MOST_REPLIES = 2_000
"""More would take longer to encode than their drafts save a single question."""


def open_engine(
    folder: Path, *, length: int, seed: int = 0, replies: Sequence[str], threads: int | None = None
) -> NativeEngine:
    """`replies` are texts to draft from. Raises QuorumError."""
    texts = evenly_spaced(replies, MOST_REPLIES)
    return NativeEngine(folder, length=length, seed=seed, threads=threads, replies=_encode_replies(folder, texts))


def _encode_replies(folder: Path, texts: Sequence[str]) -> list[tuple[int, ...]]:
    if not texts:
        return []
    tokenizer = open_tokenizer(folder)
    ids = {text: (*tokenizer.encode(text, add_special_tokens=False), tokenizer.eos_token_id) for text in set(texts)}
    return [ids[text] for text in texts]
