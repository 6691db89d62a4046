"""What the files, the terminal and the page say about repairs."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from benchmarks.carriers import Predictions, ScoredQuestion, Table
from benchmarks.repair.scoring import Rescored

Summary = dict[str, Any]
FIGURES = ("unscorable", "totals", "by_level", "error_kinds", "greedy", "mean_at_n", "recall_at", "pass_at", "voters")
"""The figures of scores.json that are given with and without repair."""


def mark_question(one: Rescored, metrics: Sequence[str], *, official: bool) -> ScoredQuestion:
    """The score that counts, whose verdict also has both answers and the changes. `official`: the repaired one."""
    counting = one.after if official else one.before
    marks = {
        "repaired": bool(one.answer.changes),
        "resampled": one.resampled,
        "without_repair": {name: one.before.verdict[name] for name in ("sql", *metrics)},
        "with_repair": {name: one.after.verdict[name] for name in ("sql", *metrics)}
        | {"original": one.answer.original, "changes": list(one.answer.changes)},
    }
    return replace(counting, verdict=counting.verdict | marks)


def candidate_repairs(one: Rescored) -> dict[str, Any]:
    """The field `repairs` of a question's line in candidates.jsonl."""
    mends = one.by_query.values()
    return {"repairs": [{"original": mend.original, "sql": mend.sql, "changes": mend.changes} for mend in mends]}


def summarise_repair(
    rescored: Sequence[Rescored],
    summarise: Callable[[Sequence[ScoredQuestion]], Summary],
    *,
    metric: str,
    official: bool,
    further: Predictions | None,
) -> Summary:
    """The entry `repair` of scores.json. `further` are the samples for answers that still failed."""
    before, after = summarise([one.before for one in rescored]), summarise([one.after for one in rescored])
    pairs = [(one.before.verdict[metric], one.after.verdict[metric]) for one in rescored]
    samples = () if further is None else further.predictions
    return {
        "official": official,
        "without": {name: before[name] for name in FIGURES},
        "with": {name: after[name] for name in FIGURES},
        "repaired_queries": sum(len(one.by_query) for one in rescored),
        "repaired_answers": sum(bool(one.answer.changes) for one in rescored),
        "won": pairs.count((0, 1)),
        "lost": pairs.count((1, 0)),
        "resampled": {
            "questions": len(samples),
            "answers": sum(one.resampled for one in rescored),
            "prompt_tokens": sum(one.prompt_tokens for one in samples),
            "completion_tokens": sum(one.completion_tokens for one in samples),
        },
    }


def describe_repair(entry: Mapping[str, Any] | None) -> str:
    """A sentence about the entry `repair` of scores.json; '' without repair."""
    if entry is None:
        return ""
    parts = [
        f"the scores are those of the {'repaired answers' if entry['official'] else 'answers as written'}",
        f"repaired answers: {entry['repaired_answers']}",
    ]
    if entry["resampled"]["questions"]:
        parts.append("{answers} of {questions} that still failed were replaced by samples".format(**entry["resampled"]))
    parts.append(f"repair won {entry['won']} and lost {entry['lost']}")
    if (unscorable := entry["with"]["unscorable"] - entry["without"]["unscorable"]) > 0:
        parts.append(f"{unscorable} more questions could not be scored with repair")
    return "; ".join(parts)


def both_scores(entry: Mapping[str, Any], metrics: Sequence[str]) -> Table:
    """The scores without and with repair, in percent."""
    sides = entry["without"], entry["with"]
    found = {metric: [side["totals"][metric] for side in sides] for metric in metrics}
    if sides[0]["greedy"]:
        found["greedy"] = [side["greedy"] for side in sides]
    rows = [[name, *(f"{100 * one['mean']:.2f}" if one else "-" for one in both)] for name, both in found.items()]
    return "Repair", ["", "without repair", "with repair"], rows


def repaired_answers(questions: Sequence[ScoredQuestion], metric: str) -> list[dict[str, Any]]:
    """For the page: each answer that was repaired or sampled again."""
    return [
        {
            "key": next(iter(verdict.values())),
            "question": verdict["question"],
            "resampled": verdict["resampled"],
            "right": verdict["with_repair"][metric],
            **{name: verdict["with_repair"][name] for name in ("original", "sql", "changes")},
        }
        for verdict in (one.verdict for one in questions)
        if verdict.get("repaired") or verdict.get("resampled")
    ]
