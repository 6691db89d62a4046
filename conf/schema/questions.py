"""Settings of `quorum data geoquery`, `quorum data wtq` and `quorum data grow`."""

from typing import Annotated, Literal, Self

from pydantic import NonNegativeInt, PositiveInt, model_validator

from conf.schema.base import Needs, PathText, Section
from conf.schema.endpoint import EndpointConfig
from conf.schema.reward import BudgetConfig


class PublishedFolder(Section):
    """A data set as its authors publish it."""

    root: PathText
    """Folder of the data set."""


class GeoQueryConfig(Section):
    """Settings of `quorum data geoquery`."""

    data: PublishedFolder
    """A copy of github.com/jkkummerfeld/text2sql-data, or GeoQuery in Spider's layout."""
    output: PathText
    """New folder for train.jsonl, heldout.jsonl, test.jsonl and the database."""
    golds: NonNegativeInt | Literal["all"] = 0
    """Training questions that keep their gold query, or all. The others have only their answer."""
    seed: NonNegativeInt = 0
    """Seed of the choice of these questions. With one seed, a larger choice contains every smaller one."""
    executors: PositiveInt = 1
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()


class WtqConfig(Section):
    """Settings of `quorum data wtq`."""

    data: PublishedFolder
    """A copy of github.com/ppasupat/WikiTableQuestions."""
    output: PathText
    """New folder for train.jsonl, heldout.jsonl, test.jsonl and the tables."""
    heldout_tables: PositiveInt = 40
    """Training tables whose questions are held out, to choose checkpoints and settings."""
    max_rows: PositiveInt = 25
    """Tables with more rows are left out."""
    max_columns: PositiveInt = 8
    """Tables with more columns are left out."""
    max_bytes: PositiveInt = 2000
    """Tables with more text are left out, bytes."""


class GrowConfig(Section):
    """Settings of `quorum data grow`."""

    database: PathText
    """The database to ask about: a file, postgres:NAME or mysql:NAME."""
    output: PathText
    """New folder for train.jsonl."""
    count: NonNegativeInt = 1000
    """Questions from templates. A small database may give fewer."""
    questions: PathText | None = None
    """File of your own training questions about this database (null: none). They are copied, and varied."""
    variants: Annotated[NonNegativeInt, Needs(".questions!=null")] = 8
    """Most variants of each of your questions, with other stored values."""
    heldout: tuple[PathText, ...] = ()
    """Files of held-out and test questions, whose near-duplicates are dropped."""
    model: EndpointConfig = EndpointConfig()
    """A hosted model that rewords the questions from templates. It is off without an address in `api`."""
    seed: NonNegativeInt = 0
    """Seed of the choice of queries, values and wordings."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()

    @model_validator(mode="after")
    def _model_is_named(self) -> Self:
        if self.model.api is not None and self.model.name is None:
            raise ValueError("the server may have several models: give model.name=NAME")
        return self
