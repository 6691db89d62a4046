"""Settings of the models that turn a reasoning into a vector, for the memory component."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Annotated, Literal

from pydantic import Field, PositiveInt

from conf.schema.base import ModelText, Section, Word

SMALL_MODEL = "sentence-transformers/all-MiniLM-L6-v2"
PUBLISHED_MODEL = "Qwen/Qwen3-Embedding-0.6B"


class HashingEmbedder(Section):
    """Hashed words and letter sequences. It is deterministic and needs no download."""

    type: Literal["hashing"] = "hashing"
    dimensions: PositiveInt = 512
    """Length of a vector."""


class TransformersEmbedder(Section):
    """An embedding model in transformers. It needs no further package."""

    type: Literal["transformers"] = "transformers"
    model: ModelText = SMALL_MODEL
    """The embedding model."""
    device: Word = "cpu"
    """Where the model runs: cpu, cuda, or auto, which is a GPU of the job on the machine that scores, or else cpu."""


class SentenceTransformersEmbedder(Section):
    """A model of the sentence-transformers package."""

    type: Literal["sentence_transformers"] = "sentence_transformers"
    model: ModelText
    """The embedding model."""
    device: Word = "cpu"
    """Where the model runs: cpu or cuda."""
    batch_size: PositiveInt = 64
    """Texts that are embedded together."""


class VllmEmbedder(Section):
    """An embedding model in vLLM."""

    type: Literal["vllm"] = "vllm"
    model: ModelText = PUBLISHED_MODEL
    """The embedding model."""


EmbedderConfig = Annotated[
    HashingEmbedder | TransformersEmbedder | SentenceTransformersEmbedder | VllmEmbedder, Field(discriminator="type")
]

_MODEL_TYPES = {"transformers-": "transformers", "sentence-transformers-": "sentence_transformers", "vllm-": "vllm"}
"""By the beginning of `Embedder.name` (rewards/components/memory/embedders.py). The model follows it."""


def read_store_embedder(store: str) -> dict[str, object] | None:
    """The settings of the embedder that wrote a memory store. None if the file does not tell: what is wrong with it is
    reported where it is opened.
    """
    try:
        address = f"{Path(store).expanduser().resolve().as_uri()}?mode=ro"
        with closing(sqlite3.connect(address, uri=True)) as connection:
            name, dimensions = connection.execute("SELECT embedder, dimensions FROM meta").fetchone() or (None, None)
    except (sqlite3.Error, OSError, ValueError, RuntimeError):
        return None
    if not isinstance(name, str):
        return None
    if name.startswith("hashing-"):
        return {"type": "hashing", "dimensions": dimensions}
    for beginning, kind in _MODEL_TYPES.items():
        if name.startswith(beginning):
            return {"type": kind, "model": name.removeprefix(beginning)}
    return None
