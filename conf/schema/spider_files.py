"""Settings of `quorum data spider`."""

from pydantic import PositiveInt

from conf.schema.base import PathText, Section, Word
from conf.schema.reward import BudgetConfig


class SpiderFolder(Section):
    """Spider in its published layout: ROOT/train_spider.json, dev.json, database/<db_id>/<db_id>.sqlite."""

    root: PathText
    """Folder of the data set."""


class SpiderFilesConfig(Section):
    """Settings of `quorum data spider`."""

    data: SpiderFolder
    """The data set to select from."""
    output: PathText | None = None
    """Folder for train_rows.json, dev_with_database.json and dropped.jsonl (null: data.root). None of them may exist
    there."""
    without: tuple[Word, ...] = ()
    """Databases whose questions are left out, even if their files are there. The figures in docs/results.md need
    [wta_1,baseball_1,soccer_1]."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()
