"""What only whole conversations show: how many are right from end to end, and what a wrong answer does to later turns.

The turns of one conversation resemble each other, so every interval counts them as fewer independent ones.
"""

from collections.abc import Callable, Mapping, Sequence
from itertools import groupby, takewhile
from typing import Any

from benchmarks.carriers import ScoredQuestion, Table
from conf.schema.data import Taught
from records.statistics.intervals import Interval, clustered_share, gap_interval, mean_interval

Verdict = Mapping[str, Any]
DECISIVE = ("value", "exact", "exec")
"""The metrics that can call a whole conversation right."""
BEFORE = {None: "right", "rows": "wrong rows", "empty": "no rows", "error": "an error"}
"""The answers to the turn before, by `fault`."""
PHASES = ((0.7, 0.5), (0.3, 0.2))
"""What BIRD-Interact pays for a question and for its follow-up, at the first try and at the second."""


def analyse(
    scored: Sequence[ScoredQuestion], *, history: str, taught: Taught, model: str | None
) -> tuple[dict[str, Any], list[Table]]:
    """The figures for scores.json, and the tables for readers. `model` is None for the answers of a file."""
    verdicts = [one.verdict for one in scored]
    metrics = [name for name in DECISIVE if name in verdicts[0]]
    dialogs = [list(turns) for _, turns in groupby(verdicts, key=lambda verdict: verdict["dialog"])]
    followed = [(before, turn) for turns in dialogs for before, turn in zip(turns, turns[1:], strict=False)]
    whole = {metric: conversations([[turn[metric] for turn in turns] for turns in dialogs]) for metric in metrics}
    kinds = _grouped([turn for _, turn in followed], metrics, lambda turn: turn["follow_up"])
    faults = {id(turn): BEFORE[before["fault"]] for before, turn in followed if before["value"] is not None}
    known = [turn for _, turn in followed if id(turn) in faults]
    after = _grouped(known, metrics[:1], lambda turn: faults[id(turn)])
    planted = _grouped(
        [turn for _, turn in followed if history.startswith("seeded")],
        metrics,
        lambda turn: "planted mistake" if turn["planted"] else "gold query",
    )
    replies = _grouped(verdicts, ("value", "act"), lambda turn: turn["expected"])
    interact = {"all": _interaction(dialogs)} if "asked" in verdicts[0] else {}
    figures = {
        "history": history,
        "arm": taught.arm,
        "observations": taught.observed,
        "leakage": verdicts[0]["leakage"],
        "model": model,
        "dialogs": len(dialogs),
        "conversations": whole,
        "by_follow_up": kinds,
        "by_answer_before": after,
        "by_query_before": planted,
        "by_reply": replies,
        "interact": interact.get("all"),
    }
    tables = [
        _table(f"Conversations ({len(dialogs)})", whole),
        _table("By what a follow-up changes", kinds),
        _table("By the answer to the turn before", after),
        *([_table("By the query that the prompt shows before", planted)] if planted else []),
        *([_table("By the right kind of reply", replies)] if len(replies) > 1 else []),
        *([_table("With a user who answers", interact)] if interact else []),
    ]
    return {name: _plain(figure) for name, figure in figures.items()}, tables


def conversations(dialogs: Sequence[Sequence[int | None]]) -> dict[str, Interval | None]:
    """The figures of one metric, from the verdicts on the turns of each conversation; None for an unscorable turn.

    `question` and `interaction` are the official question match and interaction match: the share of right turns, and
    of conversations with right turns only. `carry_error` is how much more often a turn is right after right turns only
    than after a wrong one. `recovery` is the share of right turns directly after a wrong one. A conversation with an
    unscorable turn counts only in `question`.
    """
    turns = [(right, str(place)) for place, own in enumerate(dialogs) for right in own if right is not None]
    whole = {str(place): [bool(right) for right in own] for place, own in enumerate(dialogs) if None not in own}
    later = [(own[turn], own[:turn], place) for place, own in whole.items() for turn in range(1, len(own))]
    after_right = _share([(now, place) for now, before, place in later if all(before)])
    after_wrong = _share([(now, place) for now, before, place in later if not all(before)])
    return {
        "question": _share(turns),
        "interaction": mean_interval([all(own) for own in whole.values()]) if whole else None,
        "carry_error": gap_interval(after_right, after_wrong) if after_right and after_wrong else None,
        "recovery": _share([(now, place) for now, before, place in later if not before[-1]]),
    }


def _interaction(dialogs: Sequence[Sequence[Verdict]]) -> dict[str, Any]:
    """BIRD-Interact's reward: a follow-up pays only after a right answer. Unscorable conversations are left out."""
    scored = [turns for turns in dialogs if all(turn["value"] is not None for turn in turns)]
    solved = [takewhile(lambda turn: turn["value"], turns) for turns in scored]
    rewards = [sum(paid[turn["retried"]] for paid, turn in zip(PHASES, own, strict=False)) for own in solved]
    return {
        "reward": mean_interval(rewards) if rewards else None,
        "questions_back": sum(turns[0]["asked"] for turns in dialogs),
    }


def _share(turns: Sequence[tuple[int, str]]) -> Interval | None:
    """The share of right turns. Each has the name of its conversation."""
    return clustered_share([value for value, _ in turns], [name for _, name in turns]) if turns else None


def _grouped(
    turns: Sequence[Verdict], metrics: Sequence[str], kind: Callable[[Verdict], str]
) -> dict[str, dict[str, Any]]:
    """The number of turns of each kind, the most frequent first, and their share of right ones by each metric."""
    groups: dict[str, list[Verdict]] = {}
    for turn in turns:
        groups.setdefault(kind(turn), []).append(turn)
    return {
        name: {"turns": len(own)}
        | {metric: _share([(v[metric], str(v["dialog"])) for v in own if v[metric] is not None]) for metric in metrics}
        for name, own in sorted(groups.items(), key=lambda item: -len(item[1]))
    }


def _table(title: str, rows: Mapping[str, Mapping[str, Any]]) -> Table:
    head = ["", *(name.replace("_", " ") for name in next(iter(rows.values()), {}))]
    return title, head, [[name, *map(_cell, row.values())] for name, row in rows.items()]


def _cell(value: Interval | int | None) -> str:
    if isinstance(value, Interval):
        return f"{100 * value.mean:.1f} ({100 * value.low:.1f} to {100 * value.high:.1f})"
    return "-" if value is None else str(value)


def _plain(figure: Any) -> Any:
    """Intervals as objects of scores.json."""
    if isinstance(figure, Interval):
        return {name: round(value, 6) for name, value in figure._asdict().items()}
    return {name: _plain(one) for name, one in figure.items()} if isinstance(figure, Mapping) else figure
