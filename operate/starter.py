"""Makes starter adapters (rollout/models/starter.py) of a trained model: the largest singular directions of each matrix
that differs from the published one. Imports torch.
"""

from pathlib import Path

import torch
from safetensors.torch import load_file, save

from conf.errors import QuorumError
from conf.output import OutputRefused, new_file
from conf.schema.learner import PretrainedModel
from records.carried import CARRIED, read_carried
from records.digests import weights_digest
from records.model_folder import model_folder
from rollout.models.starter import About
from rollout.models.summed import DOWN, UP

MOST_BYTES = 11_500_000
"""The adapters get the highest rank that fits."""


def write_starter(trained: str, base: PretrainedModel, file: Path, *, credit: str) -> str:
    """Returns a sentence on what was written. Raises QuorumError."""
    file = new_file("--to", file)
    tuned, published = model_folder(PretrainedModel(path=trained)), model_folder(base)
    carried = read_carried(tuned)
    if carried is None:
        raise QuorumError(f"{trained} carries no {CARRIED}: name a run of Quorum")
    changes = _changes(_load(tuned), _load(published))
    rank = MOST_BYTES // (torch.bfloat16.itemsize * sum(sum(one.shape) for one in changes.values() if one.ndim == 2))
    adapters, kept = dict[str, torch.Tensor](), 0.0
    for name, change in changes.items():
        if change.ndim == 2:
            left, sizes, right = torch.linalg.svd(change, full_matrices=False)
            roots = sizes[:rank].sqrt()
            adapters |= {name + UP: left[:, :rank] * roots, name + DOWN: roots[:, None] * right[:rank]}
            kept += float(sizes[:rank].square().sum())
    about = About(
        base=base.path,
        revision=base.revision or published.name,
        weights=weights_digest(published),
        carried=carried.model_dump_json(indent=1) + "\n",
        credit=credit,
    )
    content = save({name: one.bfloat16().contiguous() for name, one in adapters.items()}, about.model_dump())
    try:
        file.write_bytes(content)
    except OSError as error:
        raise OutputRefused(f"--to {file} cannot be written: {error.strerror}") from error
    share = kept / sum(float(one.square().sum()) for one in changes.values())
    return (
        f"{file}: {len(adapters) // 2} adapters of rank {rank}, {len(content) / 1e6:.1f} MB, with {100 * share:.0f} % "
        "of the squared change"
    )


def _load(folder: Path) -> dict[str, torch.Tensor]:
    return {name: one.float() for file in folder.glob("*.safetensors") for name, one in load_file(file).items()}


def _changes(tuned: dict[str, torch.Tensor], base: dict[str, torch.Tensor]) -> dict[str, torch.Tensor]:
    """Raises QuorumError if the models have other shapes, or the same matrices."""
    if any(name not in tuned or tuned[name].shape != one.shape for name, one in base.items()):
        raise QuorumError("the trained model has other tensors than --base: name the model that it was trained from")
    changes = {name: tuned[name] - one for name, one in base.items() if not tuned[name].equal(one)}
    if all(one.ndim != 2 for one in changes.values()):
        raise QuorumError("the trained model has the matrices of --base, so there is nothing to keep")
    return changes
