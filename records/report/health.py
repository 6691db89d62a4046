"""The sentences at the top of a run's report: whether the run is healthy, and whether its score is optimistic."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from records.checkpoint import step_of
from records.comparable import select_comparable
from records.damage import RunawayDetector, find_accuracy_fall
from records.heldout import Evaluated
from records.index.collect import checkpoints
from records.no_effect import has_nothing_right
from records.notice_advice import Settings
from records.report.curves import Rows

DEV_FILE = "dev.json"
"""How the names of the benchmarks' dev sets end, on which scores are published."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Health:
    """The verdict on a run's latest policy.

    >>> health = Health(state="damaged", label="Not healthy", reason="the entropy has run away")
    """

    state: Literal["healthy", "damaged", "doubtful", "unknown"]
    label: str
    reason: str


def judge_health(rows: Rows, evaluations: Sequence[Evaluated], settings: Settings, *, has_warnings: bool) -> Health:
    """Judges a run by GRPO's metrics and its comparable evaluations, so also one from before these notices existed.
    `has_warnings`: whether the report shows a notice or a failure.
    """
    runaway = RunawayDetector(settings)
    for row in rows:
        runaway.add(row)
    found = [damage.seen for damage in (find_accuracy_fall(evaluations), *runaway.find()) if damage is not None]
    if found:
        return Health(state="damaged", label="Not healthy", reason="; ".join(found))
    if has_warnings:
        return Health(state="doubtful", label="Needs attention", reason="see what the run has reported below")
    if has_nothing_right(rows):
        return Health(state="doubtful", label="Needs attention", reason="not one sampled completion was right")
    bounded = f"; {' and '.join(runaway.judged)} stayed within bounds in the latest steps" if runaway.judged else ""
    if len(evaluations) < 2:
        reason = f"the run has no two evaluations whose answers can be compared{bounded}"
        return Health(state="unknown", label="Health not known", reason=reason)
    latest = evaluations[-1]
    if not latest.right:  # with few right answers before, no test can show the fall
        reason = f"no validation answer was right at step {latest.step}"
        return Health(state="doubtful", label="Needs attention", reason=reason)
    accuracy = f"accuracy on {len(latest.verdicts)} validation questions"
    reason = f"at step {latest.step}, {accuracy} is not below its best by more than chance{bounded}"
    return Health(state="healthy", label="Healthy", reason=reason)


def describe_optimism(run: Path, rows: Rows, settings: Settings) -> str:
    """Returns a warning if the run's folder stands for the best of several evaluated policies, and otherwise ''."""
    steps = {row["step"] for row in select_comparable(rows)}
    if not settings.get("checkpoint.best"):
        steps &= set(map(step_of, checkpoints(run)))
    if len(steps) < 2:
        return ""
    chosen = f"The run's model was chosen among {len(steps)} on the validation set, so its score there is optimistic."
    if str(settings.get("data.heldout_file")).endswith(DEV_FILE) and not settings.get("data.heldout_databases"):
        return f"{chosen} That set is the benchmark's dev set: report the score of the last checkpoint (RUN@last)."
    return chosen
