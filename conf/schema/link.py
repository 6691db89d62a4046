"""Settings of the command that trains a selector."""

from pydantic import NonNegativeInt, PositiveInt

from conf.schema.base import PathText, Section
from conf.schema.data import DataConfig

STEPS = 1500


class LinkConfig(Section):
    """Settings of `quorum link`."""

    data: DataConfig
    """The questions. The selector learns from those for training, and is measured on the held-out ones."""
    output: PathText
    """New file for the selector."""
    steps: PositiveInt = STEPS
    """Steps of the optimizer, each on 64 questions."""
    seed: NonNegativeInt = 0
    """Seed of the first weights and of the order of the questions."""
