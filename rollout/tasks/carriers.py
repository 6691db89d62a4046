"""The result of a task source: questions by split, answers to imitate, and everything that was left out, with the
reason.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from conf.runtime.errors import DataError as DataError
from querying.carriers import SqlTask

Split = Literal["sft", "train", "heldout"]

NEW = "improve:new"
"""The `source` of the lines that a round of `quorum improve` learns first."""


class DatabasesMissing(DataError):
    """data.database is not there, or the database of no line is."""


DropReason = Literal[
    "database missing",
    "database unreadable",
    "database without rows",
    "episode fails",
    "gold disagrees",
    "gold fails",
    "gold missing",
    "gold order-dependent",
    "gold over budget",
    "gold unscorable",
    "gold without rows",
    "prompt refused",
    "prompt too long",
    "trace not exact",
    "trace too long",
    "trained on",
]
"""database unreadable: the primary instance cannot be read, so no schema can be shown. episode fails: the worked
episode of an agent ends without an answer. gold order-dependent: the rows
of the gold depend on the scan order, or the budget was too small to find out, and the reward does not score such golds.
gold unscorable: the gold could not be executed because another instance is unreadable or the executor was lost twice.
The query itself is never the cause. gold disagrees: its result is not the known answer of its task. gold missing: a
held-out row of messages has nothing to score an answer with. trained on: a held-out question that the run trains on,
or may have trained on. gold without rows: a user's question whose right result is empty on every instance that
decides."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Dropped:
    """A task, or one gold query of a task, that is left out.

    >>> dropped = Dropped(id="train:17", reason="gold fails", detail="no such column: agee")
    """

    id: str
    reason: DropReason
    detail: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Trace:
    """An answer to imitate in supervised fine-tuning.

    >>> trace = Trace(reasoning="Count the rows of dog.", sql="SELECT count(*) FROM dog")
    """

    reasoning: str
    """Text between <think> and </think>; '' when the trace has none."""
    sql: str


@dataclass(frozen=True, kw_only=True, slots=True)
class WorkedEpisode:
    """An episode for an agent to imitate.

    >>> episode = WorkedEpisode(said=("<tool_call>...", "<tool_call>..."), observed=("dog(name, age)",))
    """

    said: tuple[str, ...]
    """What the policy says in each turn."""
    observed: tuple[str, ...]
    """What it observes after each turn but the last."""
    mistakes: frozenset[int] = frozenset()
    """Places in `said` that are shown, but not imitated."""
    group: str = ""
    """Episodes with the same name here begin alike, and are trained together."""
    opening: str = ""
    """What the user's class has added to the prompt."""


@dataclass(frozen=True, kw_only=True, slots=True)
class TaskSet:
    """The tasks of a source, in its order.

    >>> tasks = TaskSet(sft=(), train=(task,), heldout=(other,))  # doctest: +SKIP
    """

    sft: tuple[SqlTask, ...]
    """Tasks for supervised fine-tuning. Sources without a split for it use those of `train`."""
    train: tuple[SqlTask, ...]
    heldout: tuple[SqlTask, ...]
    dropped: tuple[Dropped, ...] = ()
    traces: Mapping[str, Trace] = field(default_factory=dict)
    """The answer to imitate, by task id. An SFT task without one is answered by its first gold query."""
    episodes: Mapping[str, WorkedEpisode] = field(default_factory=dict)
    """For agents: the episode to imitate, by task id."""
    tools: tuple[Mapping[str, Any], ...] = ()
    """The descriptions of the user's own tools, which the prompts of SFT show."""
    openings: Mapping[str, str] = field(default_factory=dict)
    """What the user's class adds to the prompt of an SFT task that has no worked episode, by task id."""
    unanswerable: tuple[SqlTask, ...] = ()
    """Questions that the database cannot answer, where they only fit a confidence (evaluation.lookup)."""
    unchecked: tuple[SqlTask, ...] = ()
    """Further training tasks, each of which a run checks when it draws it (trainer/prepared/deferred.py)."""
    listed: tuple[SqlTask, ...] = ()
    """If `train` is a sample (trainer/prepared/sample.py): all training tasks, in the source's order."""
    unasked: tuple[SqlTask, ...] = ()
    """Further held-out tasks, which no evaluation asks. They are checked while GRPO runs."""

    def list_training(self) -> list[SqlTask]:
        """The checked and the unchecked training tasks, in the order in which a stream gets them."""
        if not self.listed:
            return [*self.train, *self.unchecked]
        remaining = {task.id: task for task in (*self.train, *self.unchecked)}
        return [remaining[task.id] for task in self.listed if task.id in remaining]

    def find_opening(self, task: SqlTask) -> str:
        """What the user's class adds to the prompt of an SFT task."""
        return self.episodes[task.id].opening if task.id in self.episodes else self.openings.get(task.id, "")

    def dropped_counts(self) -> dict[str, int]:
        """The number of dropped items by reason."""
        return dict(Counter(d.reason for d in self.dropped))
