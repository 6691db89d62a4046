"""Settings of `quorum data twins`."""

from pydantic import Field, NonNegativeInt, PositiveInt

from conf.schema.base import PathText, Section
from conf.schema.data import DataConfig
from conf.schema.reward import BudgetConfig


class TwinsConfig(Section):
    """Settings of `quorum data twins`."""

    data: DataConfig
    """The questions to start from, each with a gold query."""
    output: PathText
    """New folder for the questions of each split and the databases."""
    altered_columns: PositiveInt = 8
    """Most columns of each database that are removed in a copy, and as many that are divided into two."""
    interactive: bool = False
    """A vague question has one meaning that its user has in mind, and only the query for it is right. Train with
    environment.interactive=true."""
    paired: bool = True
    """false: ask each training question once, to measure what twins are worth. Its text then tells the right response,
    so this needs max_auc=1. Held-out questions are always twins."""
    max_auc: float = Field(default=0.55, ge=0.5, le=1.0)
    """How well the text of a question may tell the kind of its right response: 0.5 not at all, 1 always. Questions that
    are certainly above it are refused, with the words that give the response away."""
    seed: NonNegativeInt = 0
    """Seed of the choice of columns and of the made contents."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()
