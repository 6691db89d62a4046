"""Chooses the questions that the start of a run prepares, if the run has many.

The choice decides which questions the stream has, and which ones SFT imitates. So it is a fact of the run's identity,
and a run that began without it goes on preparing all questions at its start.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from conf.schema.data import Taught
from conf.schema.root import TrainConfig
from records.identity import Fact, Facts
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rewards.sql.glossary import stated
from rewards.sql.schema import DatabaseSchema
from rollout.shape import ShapeUnknown, shape_of
from rollout.tasks import TaskSet
from rollout.tasks.check import check_databases
from rollout.tasks.own_databases import has_own_database
from rollout.tasks.records import evenly_spaced

FACT = "the questions that the start prepares for SFT"
MANY = 1000
"""A run with more training questions prepares a sample."""
TRAINING_SAMPLE = 64
"""Questions of each source: enough for the probe, and for the estimate whether GRPO can teach."""
SFT_ROWS_PER_CPU_MINUTE = 100
"""Rows that an SFT stage with a time limit gets on a CPU: about what two cores train the 135M model on. A faster
machine makes several passes over them."""
MEASURED_PARAMETERS = 135e6
"""The size of that model. A smaller one gets more rows in proportion."""
SPARE_PASSES = 10
"""A stage with fewer sft.epochs gets more rows in proportion. Otherwise a fast machine or short prompts would finish
the sample long before the time limit, and leave the other questions unseen."""
SELECTOR_QUESTIONS, SELECTOR_DATABASES = 2000, 200
"""The most from which a selector learns."""
SELECTOR_STEPS = 750
"""With more, a selector learns so few questions by heart, and is worse on other databases."""
_ALL = "all"


@dataclass(frozen=True, slots=True)
class Sample:
    """Says that the start prepares a sample."""

    sft_rows: int | None
    """The most questions that SFT gets; None: all."""

    @property
    def facts(self) -> dict[str, Fact]:
        value = _ALL if self.sft_rows is None else str(self.sft_rows)
        return {FACT: Fact(value, value, "start another run")}


def choose_sample(config: TrainConfig, tasks: TaskSet, policy: Path | None = None) -> Sample | None:
    """For a new run. None if it has few questions, or needs all of them at once: for a tokenizer, a look-up, the turns
    of conversations or the floors of agents. Rows with their own scripts have their own rule (deferred.py).
    `policy` is the model's folder, if that is not its path.
    """
    is_plain = config.environment.type == "none" and not isinstance(config.data, Taught)
    needs_all = config.model.type != "pretrained" or config.evaluation.lookup or not is_plain
    if needs_all or len(tasks.train) <= MANY:
        return None
    if any(task.dialog or not task.needs_query or has_own_database(task) for task in tasks.train):
        return None
    return Sample(_count_sft_rows(config, policy))


def read_sample(facts: Facts) -> Sample | None:
    """For a run that has begun with these facts."""
    if FACT not in facts:
        return None
    return Sample(None if facts[FACT].value == _ALL else int(facts[FACT].value))


def _count_sft_rows(config: TrainConfig, policy: Path | None) -> int | None:
    """Twice as many as the stage can use, because some will be left out, and machines differ."""
    sft = config.sft
    if not sft.enabled or config.writes_plans:
        return 0
    limits = []
    if sft.epochs is None:
        limits.append(2 * sft.steps * sft.batch_size)
    if config.sft_minutes is not None and config.cluster.accelerator == "cpu":
        rows = round(config.sft_minutes * SFT_ROWS_PER_CPU_MINUTE * max(2, sft.threads))
        spare = max(1.0, SPARE_PASSES / sft.epochs) if sft.epochs else 1.0
        limits.append(rows * max(1, int(spare * _estimate_speed(config, policy))))
    return max(MANY, min(limits)) if limits else None


def _estimate_speed(config: TrainConfig, policy: Path | None) -> float:
    """How many times as fast as the measured model this one trains. One of unknown size counts as that one."""
    try:
        return MEASURED_PARAMETERS / shape_of(config.model, policy).parameters
    except ShapeUnknown:
        return 1.0


def take_sample(tasks: TaskSet, sample: Sample, evaluated: int | None) -> TaskSet:
    """The tasks that the start must prepare. The other training tasks are `unchecked`, unless their database cannot be
    opened. `evaluated` is the setting evaluation.tasks. Raises QuorumError for a glossary that does not fit.
    """
    readable = check_databases(tasks.train, _open_database)
    by_source: defaultdict[str, list[SqlTask]] = defaultdict(list)
    for task in readable.tasks:
        by_source[task.source].append(task)
    sampled = {task.id for own in by_source.values() for task in evenly_spaced(own, TRAINING_SAMPLE)}
    # With the sampled training tasks, whose gold queries GRPO may imitate in the form that SFT gives them.
    shown = sampled | {task.id for task in evenly_spaced(tasks.sft, sample.sft_rows)}
    shown -= {entry.id for entry in readable.dropped}
    # Twice as many, because some will be left out.
    heldout = evenly_spaced(tasks.heldout, max(2 * evaluated, MANY) if evaluated else None)
    asked = {task.id for task in heldout}
    unasked = check_databases([task for task in tasks.heldout if task.id not in asked], _open_database)
    return replace(
        tasks,
        sft=tuple(task for task in tasks.sft if task.id in shown),
        train=tuple(task for task in readable.tasks if task.id in sampled),
        unchecked=tuple(task for task in readable.tasks if task.id not in sampled),
        listed=readable.tasks,
        heldout=tuple(heldout),
        unasked=unasked.tasks,
        dropped=(*tasks.dropped, *readable.dropped, *unasked.dropped),
    )


def _open_database(task: SqlTask) -> DatabaseSchema:
    dialect, database = dialect_of(task), task.databases[0]
    schema = dialect.schema(database).require_tables(database)
    stated(database, dialect)
    return schema


def sample_for_selector(tasks: Sequence[SqlTask]) -> Sequence[SqlTask]:
    """Each database costs an index of its values, so their number is limited too."""
    with_golds = [task for task in tasks if task.has_gold and task.databases]
    databases = list(dict.fromkeys(task.databases[0] for task in with_golds))
    chosen = set(evenly_spaced(databases, SELECTOR_DATABASES))
    return evenly_spaced([task for task in with_golds if task.databases[0] in chosen], SELECTOR_QUESTIONS)
