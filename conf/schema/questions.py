"""Settings of `quorum data geoquery`, `quorum data wtq` and `quorum data grow`."""

from typing import Literal

from pydantic import NonNegativeInt, PositiveInt

from conf.schema.base import PathText, Section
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
