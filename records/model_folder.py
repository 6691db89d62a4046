"""Finds the folder of a model, whatever `model.path` names. Training, benchmarks and tools all use this."""

from pathlib import Path

from conf.schema.learner import PretrainedModel
from conf.schema.rollout import PromptConfig
from records.carried import CARRIED
from records.checkpoint import check_whole
from records.digests import weights_digest
from records.index.collect import best_checkpoint, checkpoints
from records.run_folder import CHECKPOINTS, CONFIG
from records.run_settings import read_settings
from rollout.errors import ModelFolderMissing
from rollout.models.gguf import converted
from rollout.models.hub import NAME, Patterns, downloaded
from rollout.models.starter import apply_starter, read_about


def model_folder(model: PretrainedModel, files: Patterns = None) -> Path:
    """The Hugging Face folder of a model: config.json, safetensors, tokenizer.

    `model.path` may be such a folder, the folder of a run (`local_folder` says which checkpoint), a GGUF file, which is
    converted once, or a name on the hub, which is downloaded. `files` are patterns of the files that are needed; None:
    all, and then model.starter is added. Raises ModelFolderMissing, and CheckpointInvalid for a run's damaged
    checkpoint.

    >>> model_folder(PretrainedModel(path="runs/quickstart"))  # doctest: +SKIP
    PosixPath('runs/quickstart/checkpoints/step-000040/policy')
    """
    if model.starter is not None:
        read_about(model.starter)  # before a download
    here = local_folder(model.path)
    base = downloaded(model.path, model.revision, files) if here is None else here
    if model.starter is None or files is not None:
        return base
    return apply_starter(model.starter, base, weights_digest(base), name=model.path, carried_file=CARRIED)


def local_folder(path: str) -> Path | None:
    """Like `model_folder`, but only for what is on this machine. None for a name that only the hub knows."""
    place = Path(path)
    if place.is_file():
        return converted(place)
    if place.is_dir():
        return policy_of(place)
    if not NAME.fullmatch(path) or place.suffix == ".gguf":
        raise ModelFolderMissing(f"model.path={path}: there is no such folder or file")
    return None


def policy_of(folder: Path) -> Path:
    """For a run's folder, the policy of its best evaluated checkpoint, or of the last one if none was evaluated. Any
    other folder is returned as it is.
    """
    if not (folder / CHECKPOINTS).is_dir() or (folder / "config.json").is_file():
        return folder
    chosen = best_checkpoint(folder) or next(reversed(checkpoints(folder)), None)
    if chosen is None:
        raise ModelFolderMissing(f"{folder} is a run without a finished checkpoint: there is no policy to take")
    check_whole(chosen)
    return chosen / "policy"


def trained_prompt(path: str) -> PromptConfig | None:
    """The prompt with which a run was trained; None for another model. Raises RecordsDamaged."""
    run = Path(path)
    if not (run / CONFIG).is_file() or not (run / CHECKPOINTS).is_dir():
        return None
    return read_settings(run).prompt
