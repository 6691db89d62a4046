"""An embedding model that runs in transformers, pooled as its folder says (the layout of sentence-transformers).

Each text is computed alone, so its vector does not depend on the other texts of a call. Recent texts are not computed
again. Prompts in the model's folder are not used, and a model with layers after its pooling is refused.
"""

import json
import logging
import os
from collections.abc import Sequence
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from conf.errors import QuorumError, first_line
from conf.revisions import choose_revision

logger = logging.getLogger(__name__)

FILES = ["*.json", "*.safetensors", "*.txt", "*.model"]
KEPT_TEXTS = 4096
"""Texts whose vectors are cached. One takes 1.5 to 4 kilobytes."""
POOLINGS = {
    "pooling_mode_mean_tokens": slice(None),
    "pooling_mode_lasttoken": slice(-1, None),
    "pooling_mode_cls_token": slice(1),
}
"""The tokens whose states are averaged."""
MAX_TOKENS = 4096
"""A longer text is cut at its end, also if the model could read it."""
LARGE_PARAMETERS, MOST_THREADS = 100_000_000, 16
_MODULES = ("Transformer", "Pooling", "Normalize")


class EmbedderUnavailable(QuorumError):
    """The configured embedder's package or model cannot be loaded."""


def fetch_model(model: str) -> Path:
    """The folder of an embedding model. A name on the hub is downloaded, unless it is in the hub's cache. Raises
    EmbedderUnavailable.
    """
    if Path(model).is_dir():
        return Path(model)
    from huggingface_hub import snapshot_download

    download = partial(snapshot_download, model, revision=choose_revision(model), allow_patterns=FILES)
    try:
        cached = Path(download(local_files_only=True))
        if (cached / "modules.json").is_file() and any(cached.glob("*.safetensors")):
            return cached
    except (OSError, ValueError):
        logger.info(f"downloading the embedding model {model}")
    try:
        return Path(download(ignore_patterns=["onnx/*", "openvino/*"]))
    except Exception as error:  # an HTTP client's errors among others, and the client changes with the releases
        raise EmbedderUnavailable(
            f"the embedding model {model} is no folder here, and the hub does not give it "
            f"({first_line(error, otherwise=type(error).__name__)}): set reward.memory.embedder.type=transformers "
            "reward.memory.embedder.model=FOLDER, or reward.memory.embedder.type=hashing"
        ) from error


def read_pooling(folder: Path) -> slice:
    """The tokens whose states make a text's vector. Raises EmbedderUnavailable."""
    try:
        modules = json.loads((folder / "modules.json").read_bytes())
        paths = {module["type"].rpartition(".")[2]: module["path"] for module in modules}
        settings = json.loads((folder / paths["Pooling"] / "config.json").read_bytes())
    except (OSError, ValueError, LookupError, TypeError) as error:
        raise EmbedderUnavailable(
            f"{folder} is no embedding model: it needs a modules.json that names its pooling ({error})"
        ) from error
    modes = [name for name, chosen in settings.items() if name.startswith("pooling_mode_") and chosen]
    if len(modes) != 1 or modes[0] not in POOLINGS or not paths.keys() <= set(_MODULES):
        raise EmbedderUnavailable(
            f"the embedding model in {folder} does more than take the mean, the first or the last of its tokens: "
            "set reward.memory.embedder.type=sentence_transformers"
        )
    return POOLINGS[modes[0]]


def count_threads(parameters: int, *, cores: int) -> int:
    """A small model leaves the cores to engine and learner. A large one would need minutes for a group on one thread,
    and takes half of them.

    >>> count_threads(23_000_000, cores=24), count_threads(596_000_000, cores=24), count_threads(596_000_000, cores=1)
    (1, 12, 1)
    """
    if parameters < LARGE_PARAMETERS:
        return 1
    return max(1, min(MOST_THREADS, cores // 2))


class PooledModel:
    """Raises EmbedderUnavailable."""

    def __init__(self, model: str, device: str) -> None:
        folder = fetch_model(model)
        self._pooled = read_pooling(folder)
        import torch
        from transformers import AutoModel, AutoTokenizer
        from transformers.utils.logging import disable_progress_bar

        disable_progress_bar()
        if device != "cpu" and not torch.cuda.is_available():
            raise EmbedderUnavailable(
                f"reward.memory.embedder.device={device}, but the process that scores sees no GPU: set it to cpu"
            )
        dtype = torch.float32 if device == "cpu" else "auto"
        try:
            self._tokenizer: Any = AutoTokenizer.from_pretrained(folder)
            self._model: Any = AutoModel.from_pretrained(folder, dtype=dtype).to(device).eval()
        except (OSError, ValueError, RuntimeError) as error:
            raise EmbedderUnavailable(f"the embedding model {model!r} cannot be loaded: {error}") from error
        self._longest = min(_read_longest(folder), self._tokenizer.model_max_length)
        self._threads = count_threads(self._model.num_parameters(), cores=len(os.sched_getaffinity(0)))
        self._vector = lru_cache(maxsize=KEPT_TEXTS)(self._compute)
        self.dimensions = int(self._model.config.hidden_size)
        self.computed = 0
        """Texts that went through the model."""

    def encode(self, texts: Sequence[str]) -> NDArray[np.float32]:
        """Array [texts, dimensions], not scaled."""
        import torch

        threads = torch.get_num_threads()
        torch.set_num_threads(self._threads)
        try:
            with torch.inference_mode():
                rows = [self._vector(text) for text in texts]
        finally:
            torch.set_num_threads(threads)  # the process may be a user's own trainer
        return np.array(rows, dtype=np.float32).reshape(len(texts), self.dimensions)

    def _compute(self, text: str) -> NDArray[np.float32]:
        readable = text.encode("utf-8", "replace").decode()  # tokenizers refuse half of a surrogate pair
        tokens = self._tokenizer(readable, truncation=True, max_length=self._longest, return_tensors="pt")
        if not tokens["input_ids"].numel():
            return np.zeros(self.dimensions, dtype=np.float32)
        states = self._model(**tokens.to(self._model.device)).last_hidden_state[0]
        vector: NDArray[np.float32] = states[self._pooled].float().mean(dim=0).cpu().numpy()
        self.computed += 1
        return vector


def _read_longest(folder: Path) -> int:
    file = folder / "sentence_bert_config.json"
    trained = json.loads(file.read_bytes()).get("max_seq_length") if file.is_file() else None
    return min(trained or MAX_TOKENS, MAX_TOKENS)
