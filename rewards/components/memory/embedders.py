"""Turns texts into unit vectors for the memory component: by hashing (the default), or with a model.

The hashing embedder needs no model and no download, and gives the same vectors in every process. The features of a text
are its words, their three-letter pieces, and pairs of neighbouring words. The CRC-32 of a feature decides its position
in the vector and its sign (the hashing trick). The square root of the counts limits the influence of frequent words. It
compares spelling, not meaning. The packages for the other embedders are only imported when one is built.
"""

import os
import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any, Protocol
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from conf.revisions import choose_revision
from conf.schema.embedders import EmbedderConfig
from conf.schema.embedders import SentenceTransformersEmbedder as SentenceTransformersSettings
from conf.schema.embedders import TransformersEmbedder as TransformersSettings
from conf.schema.embedders import VllmEmbedder as VllmSettings
from rewards.components.memory.pooled import EmbedderUnavailable, PooledModel

Vectors = NDArray[np.float32]
"""An array with one vector in each row."""


class Embedder(Protocol):
    """Turns texts into vectors.

    >>> embedder = build_embedder(HashingEmbedderConfig())  # doctest: +SKIP
    >>> embedder.embed(["Count the dogs."]).shape  # doctest: +SKIP
    (1, 512)
    """

    @property
    def name(self) -> str:
        """Identifies the model and its settings. Vectors can only be compared if their names are equal."""

    @property
    def dimensions(self) -> int: ...

    def embed(self, texts: Sequence[str]) -> Vectors:
        """Array [texts, dimensions]. Every row has length 1, or 0 for a text without content."""


def unit_rows(vectors: Vectors) -> Vectors:
    """The rows scaled to length 1. Rows of zeros stay zero."""
    lengths = np.linalg.norm(vectors, axis=1, keepdims=True)
    scaled: Vectors = (vectors / np.where(lengths > 0, lengths, 1)).astype(np.float32)
    return scaled


_WORD = re.compile(r"[^\W_]+")
MAX_PIECES = 32
"""Most pieces of one word."""
WORD_WEIGHT, PIECE_WEIGHT, PAIR_WEIGHT = 1.0, 0.3, 0.7


class HashingEmbedder:
    def __init__(self, dimensions: int) -> None:
        self._dimensions = dimensions

    @property
    def name(self) -> str:
        return f"hashing-1-{self._dimensions}"

    @property
    def dimensions(self) -> int:
        return self._dimensions

    def embed(self, texts: Sequence[str]) -> Vectors:
        vectors = np.zeros((len(texts), self._dimensions), dtype=np.float32)
        for row, text in enumerate(texts):
            words = _WORD.findall(text.lower())
            if words:
                vectors[row] = self._counts(words)
        return unit_rows(np.sign(vectors) * np.sqrt(np.abs(vectors)))

    def _counts(self, words: list[str]) -> NDArray[np.float64]:
        pairs = np.array([crc32(f"{a} {b}".encode()) for a, b in zip(words, words[1:], strict=False)], dtype=np.int64)
        singles = [_word_features(word) for word in words]
        hashes = np.concatenate([pairs, *(hashed for hashed, _ in singles)])
        weights = np.concatenate([np.full(len(pairs), PAIR_WEIGHT), *(weight for _, weight in singles)])
        signed = np.where(hashes & 1, weights, -weights)
        counts: NDArray[np.float64] = np.bincount(
            (hashes >> 1) % self._dimensions, weights=signed, minlength=self._dimensions
        ).astype(np.float64)
        return counts


@lru_cache(maxsize=50_000)
def _word_features(word: str) -> tuple[NDArray[np.int64], NDArray[np.float64]]:
    """The hashes and weights of a word and its pieces."""
    framed = f"<{word}>"
    pieces = [framed[i : i + 3] for i in range(min(MAX_PIECES, len(framed) - 2))]
    hashes = np.array([crc32(text.encode("utf-8", "replace")) for text in (f"w:{word}", *pieces)], dtype=np.int64)
    weights = np.array([WORD_WEIGHT, *(PIECE_WEIGHT for _ in pieces)])
    return hashes, weights


class TransformersEmbedder:
    """An embedding model in transformers. Raises EmbedderUnavailable when the model or its device is missing."""

    def __init__(self, settings: TransformersSettings) -> None:
        self._settings = settings
        self._model = PooledModel(settings.model, settings.device)

    @property
    def name(self) -> str:
        return f"transformers-{self._settings.model}"

    @property
    def dimensions(self) -> int:
        return self._model.dimensions

    def embed(self, texts: Sequence[str]) -> Vectors:
        return unit_rows(self._model.encode(texts))

    @property
    def computed(self) -> int:
        """Texts that went through the model. It rises during `embed`."""
        return self._model.computed


class SentenceTransformersEmbedder:
    """A model of the sentence-transformers package. Raises EmbedderUnavailable when the package or the model is
    missing.
    """

    def __init__(self, settings: SentenceTransformersSettings) -> None:
        try:
            from sentence_transformers import SentenceTransformer
        except ImportError as error:
            raise EmbedderUnavailable(
                f"reward.memory.embedder.type=sentence_transformers needs the package sentence-transformers ({error}); "
                "install it, or use the type hashing"
            ) from error
        try:
            revision = choose_revision(settings.model)
            self._model = SentenceTransformer(settings.model, device=settings.device, revision=revision)
        except (OSError, ValueError) as error:
            raise EmbedderUnavailable(f"the embedding model {settings.model!r} cannot be loaded: {error}") from error
        self._settings = settings
        self._dimensions = self._rows(["dimension"]).shape[1]

    @property
    def name(self) -> str:
        return f"sentence-transformers-{self._settings.model}"

    @property
    def dimensions(self) -> int:
        return self._dimensions

    def embed(self, texts: Sequence[str]) -> Vectors:
        return self._rows(texts) if texts else np.zeros((0, self._dimensions), dtype=np.float32)

    def _rows(self, texts: Sequence[str]) -> Vectors:
        vectors = self._model.encode(
            list(texts), batch_size=self._settings.batch_size, convert_to_numpy=True, show_progress_bar=False
        )
        return unit_rows(np.asarray(vectors, dtype=np.float32))


class VllmEmbedder:
    """An embedding model in vLLM. Raises EmbedderUnavailable when vLLM or the model is missing."""

    def __init__(self, settings: VllmSettings) -> None:
        os.environ["VLLM_NO_USAGE_STATS"] = "1"
        try:
            from vllm import LLM
        except ImportError as error:
            raise EmbedderUnavailable("reward.memory.embedder.type=vllm needs vLLM; use the type hashing") from error
        try:
            revision = choose_revision(settings.model)
            self._model = LLM(
                model=settings.model, revision=revision, tokenizer_revision=revision, runner="pooling", convert="embed"
            )
        except (OSError, ValueError, RuntimeError) as error:
            raise EmbedderUnavailable(f"the embedding model {settings.model!r} cannot be loaded: {error}") from error
        self._settings = settings
        self._dimensions = len(self._rows(["dimension"])[0])

    @property
    def name(self) -> str:
        return f"vllm-{self._settings.model}"

    @property
    def dimensions(self) -> int:
        return self._dimensions

    def embed(self, texts: Sequence[str]) -> Vectors:
        if not texts:
            return np.zeros((0, self._dimensions), dtype=np.float32)
        return unit_rows(np.asarray(self._rows(texts), dtype=np.float32))

    def _rows(self, texts: Sequence[str]) -> list[list[float]]:
        """The vectors of the texts. A text longer than the model's context is cut at its end."""
        longest = self._model.model_config.max_model_len
        outputs = self._model.embed(
            list(texts), use_tqdm=False, tokenization_kwargs={"truncation": True, "max_length": longest}
        )
        return [output.outputs.embedding for output in outputs]


EMBEDDERS: dict[str, Callable[[Any], Embedder]] = {
    "hashing": lambda settings: HashingEmbedder(settings.dimensions),
    "transformers": TransformersEmbedder,
    "sentence_transformers": SentenceTransformersEmbedder,
    "vllm": VllmEmbedder,
}


def build_embedder(settings: EmbedderConfig) -> Embedder:
    """The embedder for a configuration. Raises EmbedderUnavailable."""
    return EMBEDDERS[settings.type](settings)
