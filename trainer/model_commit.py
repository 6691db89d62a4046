"""Holds a run to the commit with which it began, for a model on the hub that has no pinned revision.

The commit is a fact of the run's identity. A resumed run asks the hub for it, and not for the newest.
"""

import re
from pathlib import Path

from conf.revisions import choose_revision
from conf.schema.learner import PretrainedModel
from records.identity import Fact, Facts

_COMMIT = re.compile("[0-9a-f]{40}")
COMMIT_OF = "the commit of "
"""The fact's name begins so, and ends in the model's."""


def at_begun_commit(model: PretrainedModel, saved: Facts) -> PretrainedModel:
    """The model with the commit of the saved facts, unless the user names a revision."""
    begun = saved.get(COMMIT_OF + model.path)
    if begun is None or model.revision is not None:
        return model
    return model.model_copy(update={"revision": begun.value})


def find_commit(model: PretrainedModel, folder: Path) -> dict[str, Fact]:
    """The fact, if `folder` is the snapshot that the hub gave for a name without a revision."""
    from_hub = folder.parent.name == "snapshots" and _COMMIT.fullmatch(folder.name) and not Path(model.path).exists()
    if not from_hub or choose_revision(model.path, model.revision) is not None:
        return {}
    commit = folder.name
    return {COMMIT_OF + model.path: Fact(commit, commit, f"set model.revision={commit}")}
