"""Settings of `quorum data build`."""

from typing import Annotated, Literal

from pydantic import Field, NonNegativeInt, PositiveInt, model_validator

from conf.schema.base import Needs, PathText, Section, Word
from conf.schema.reward import BudgetConfig

FROM_FILE = Needs(".input!=null")


class InputColumns(Section):
    """Names of the columns, or of the keys in JSON lines, if they are not the usual ones."""

    question: Word = "question"
    """The question."""
    create_table: Word = "schema"
    """The CREATE TABLE statement of the question's table."""
    sql: Word = "sql"
    """The gold query, or a list of accepted ones."""


class DemoTables(Section):
    """Made questions about made tables, instead of an input."""

    questions: PositiveInt = 6000
    """Questions to make."""
    tables: PositiveInt = 300
    """Tables that they ask about, each with other columns."""


class BuildConfig(Section):
    """Settings of `quorum data build`."""

    task: Literal["single_table"]
    """What to build. single_table: questions about one table each, answered by a query over `df`."""
    input: PathText | None = None
    """A file of questions (Parquet, CSV, TSV, .xlsx or JSON), or a folder with train, valid and test files."""
    columns: Annotated[InputColumns, FROM_FILE] = InputColumns()
    demo: DemoTables | None = None
    output: PathText
    """New folder for the questions (train.parquet, valid.parquet and test.parquet) and the databases."""
    format: Literal["parquet", "jsonl", "csv"] = "parquet"
    """Format of the questions."""
    split: Literal["schema", "given"] = "schema"
    """schema: all questions about tables with the same columns are in one split. given: each question stays in the
    split of its file, which needs a folder as input."""
    valid: Annotated[float, Field(ge=0, lt=1), Needs(".split=schema")] = 0.1
    """Share of the questions for validation. 0: none."""
    test: Annotated[float, Field(ge=0, lt=1), Needs(".split=schema")] = 0.1
    """Share of the questions for the final measurement. 0: none."""
    leaks: Literal["refuse", "drop", "allow"] = "refuse"
    """What to do when a question for training is also in another split. refuse: stop and write nothing. drop: leave it
    out of the training split."""
    personal_data: Literal["keep", "drop"] = "keep"
    """What to do with a question if a CPF, CNPJ, e-mail address, Brazilian phone number or CEP is in its text, query or
    inline rows. keep: keep it, and list it in personal_data.jsonl. drop: leave it out."""
    instances: PositiveInt = 3
    """Databases with different rows that are made for a table that comes without rows."""
    seed: NonNegativeInt = 0
    """Seed of the made rows and of the split."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()

    @model_validator(mode="after")
    def _possible(self) -> "BuildConfig":
        if (self.input is None) == (self.demo is None):
            raise ValueError(
                "give the questions as input=FILE, or have them made with demo.questions=6000: one of the two"
            )
        if self.demo is not None and self.split == "given":
            raise ValueError("split=given takes the splits from the files of input=FOLDER, and demo has none")
        if self.valid + self.test >= 1:
            raise ValueError(f"valid={self.valid:g} and test={self.test:g} leave nothing to train on")
        return self
