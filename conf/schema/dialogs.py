"""Settings of `quorum data dialogs`."""

from typing import Annotated

from pydantic import NonNegativeInt, PositiveInt

from conf.schema.base import Needs, PathText, Section
from conf.schema.data import DataConfig


class DialogsConfig(Section):
    """Settings of `quorum data dialogs`."""

    output: PathText
    """New folder for train.jsonl and heldout.jsonl."""
    data: DataConfig | None = None
    """The questions with which conversations begin (null: those of the demo)."""
    root: Annotated[PathText, Needs(".data=null")] = "runs/.cache/demo"
    """Folder for the demo databases. It is created if needed."""
    train: PositiveInt = 3000
    """Most conversations for training."""
    heldout: PositiveInt = 150
    """Most conversations for evaluation. None begins like one for training."""
    turns: PositiveInt = 4
    """Most turns of a conversation."""
    seed: NonNegativeInt = 0
    """Seed of the databases and conversations."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
