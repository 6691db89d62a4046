"""Settings of `quorum dsl`: the metric language."""

from pydantic import PositiveInt

from conf.schema.base import PathText, Section
from conf.schema.benchmark import WideBudget
from conf.schema.reward import OFFICIAL_BUDGET


class CoverageConfig(Section):
    """Settings of `quorum dsl coverage`."""

    questions: PathText
    """A JSON file with gold queries, in the form of Spider, BIRD, SParC or CoSQL."""
    databases: PathText
    """Folder with <db_id>/<db_id>.sqlite. Other .sqlite files beside one are more instances of it."""
    output: PathText | None = None
    """New file for the outcome of each gold query, as JSON lines (null: only the totals are printed)."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: WideBudget = OFFICIAL_BUDGET
    """Limits of one query."""
