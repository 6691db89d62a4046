"""What the training of a project will need, and what its held-out questions can show."""

from collections.abc import Iterator
from pathlib import Path

from conf.errors import QuorumError
from conf.schema.root import TrainConfig
from operate.new.project import ONE_DATABASE, WITH_SCHEMA, Recipe
from records.model_folder import model_folder
from records.statistics.intervals import share_interval
from records.statistics.significance import questions_needed
from rollout.models.hub import FILES
from rollout.preflight import check_model_folder
from rollout.shape import ShapeUnknown, shape_of
from trainer.plan.advice import build_or_advise
from trainer.plan.duration import describe_duration
from trainer.plan.layout import GIB, PlanImpossible
from trainer.plan.machine import here

DISCORDANCE = 0.2
"""Assumed share of the questions that only one of two models answers."""
READS_SCHEMAS = 450e6
"""From this number of weights on, a model gets the schema in its prompt. That includes the models called 0.5B."""


def open_model(config: TrainConfig) -> Path:
    """The model's folder, for which no weights are downloaded. Raises QuorumError."""
    if config.model.type != "pretrained":
        raise QuorumError("a project starts from a pretrained model")
    folder = model_folder(config.model, [pattern for pattern in FILES if pattern != "*.safetensors"])
    check_model_folder(folder, weights=False)
    return folder


def choose_recipe(config: TrainConfig, policy: Path) -> Recipe:
    """A model whose size is unknown counts as large."""
    try:
        return ONE_DATABASE if shape_of(config.model, policy).parameters < READS_SCHEMAS else WITH_SCHEMA
    except ShapeUnknown:
        return WITH_SCHEMA


def describe_needs(config: TrainConfig, policy: Path) -> Iterator[str]:
    """Minutes and memory on this machine, or why `quorum train` would refuse it. The project may be for another."""
    try:
        shape = shape_of(config.model, policy)
        plan = build_or_advise(config, shape, here)
    except ShapeUnknown as error:
        yield f"Minutes and memory are not known for this model: {error}"
        return
    except PlanImpossible as error:
        yield f"warning: with these settings the training does not start on this machine: {error}"
        return
    yield f"Time: {describe_duration(config, shape, policy)}, for a model of {shape.parameters / 1e6:,.0f} M parameters"
    yield f"Memory: about {plan.peak_bytes / GIB:.1f} GiB of this machine's {plan.machine.host_bytes / GIB:.1f} GiB"


def smallest_difference(count: int) -> int | None:
    """The smallest difference between two models that `count` questions show in 80 % of all tries, in points of
    accuracy. None if they are too few for any.

    >>> smallest_difference(626), smallest_difference(79), smallest_difference(3)
    (5, 14, None)
    """
    shown = (
        points for points in range(1, 91) if questions_needed(max(DISCORDANCE, points / 100), points / 100) <= count
    )
    return next(shown, None)


def describe_precision(count: int) -> str:
    """What `count` held-out questions can show."""
    _, low, high = share_interval(0.5, count)
    points = smallest_difference(count)
    shown = "no difference between two models" if points is None else f"a difference of about {points} points or more"
    return (
        f"Precision: {count:,} held-out question{'s' * (count != 1)} can show {shown}. A score of 50 % means "
        f"{100 * low:.0f} to {100 * high:.0f} %. A difference of 5 points needs {questions_needed(DISCORDANCE, 0.05)}."
    )
