"""Settings of the commands around conversations: their data, semantic models and stored values."""

from typing import Annotated, Literal

from pydantic import NonNegativeInt, PositiveInt, model_validator

from conf.schema.base import Needs, PathText, Section
from conf.schema.benchmark import WideBudget
from conf.schema.data import DataConfig
from conf.schema.question_sets import DialogQuestions
from conf.schema.reward import OFFICIAL_BUDGET
from conf.schema.root import TrainConfig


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
    repairs: Annotated[bool, Needs(".data!=null", off=False)] = False
    """Also make follow-ups in which the user corrects a value: "I meant FR, not France"."""
    seed: NonNegativeInt = 0
    """Seed of the databases and conversations."""
    executors: PositiveInt = 2
    """Processes that run SQL."""


class RowsConfig(TrainConfig):
    """Settings of `quorum data rows`: those of a training, and a file."""

    output: PathText
    """New file for the rows, as JSON lines."""


class SemanticConfig(Section):
    """Settings of `quorum data semantic`."""

    db: PathText
    """The database: a file of SQLite or DuckDB, or a .pgsql script."""
    edited: PathText | None = None
    """A semantic model that you have edited (null: derive one from the schema)."""
    format: Literal["quorum", "metricflow", "cube"] = "quorum"
    """The form of the output. Only quorum can be read again."""
    output: PathText
    """New YAML file."""
    budget: WideBudget = OFFICIAL_BUDGET
    """Limits of one query that reads the database."""


class ValuesConfig(Section):
    """Settings of `quorum bench values`."""

    data: DialogQuestions
    """The conversations whose values are searched."""
    indexes: PathText | None = None
    """Folder that keeps the index of each database for later runs (null: a temporary one)."""
    size: NonNegativeInt = 0
    """Also measure an index of this many made values (0: none)."""
    budget: WideBudget = OFFICIAL_BUDGET
    """Limits of one query that reads the database."""

    @model_validator(mode="after")
    def _makes_no_prompts(self) -> "ValuesConfig":
        if self.data.arm != "direct" or self.data.observations:
            raise ValueError("data.arm and data.observations have no effect on the search for values: leave them out")
        return self
