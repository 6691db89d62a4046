"""Simulated comparisons: how often the wrong model wins, how often the better one does, and what a judge of known error
looks like in the tables.
"""

import asyncio
import json
import random
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from scipy.stats import binomtest

from benchmarks.comparison import Run
from benchmarks.head_to_head.judge import Verdicts
from benchmarks.head_to_head.results import compared, judge_table
from conf.schema.endpoint import JudgeSettings
from records.statistics.intervals import share_interval
from records.statistics.significance import kappa, questions_needed
from rewards.hosted.endpoint import Choice, Reply
from rewards.hosted.judge import Case

TIMES = 50


def scored(name: str, right: Sequence[int], judged: Sequence[bool | None] | None = None, of_one_table: int = 1) -> Run:
    """A run with these results."""
    votes = judged or [None] * len(right)
    verdicts = {
        place: {"question_id": place, "db_id": str(place // of_one_table), "question": "", "equal": one, "judged": vote}
        for place, (one, vote) in enumerate(zip(right, votes, strict=True))
    }
    return Run(name=name, scores={"benchmark": "jsonl", "totals": {"equal": {}, "judged": {}}}, verdicts=verdicts)


def winner(kinds: Sequence[tuple[int, int]], of_one_table: int = 1) -> str | None:
    """The winner of a comparison. `kinds` says for each question whether the models "good" and "bad" answer it."""
    runs = [
        scored(name, [kind[place] for kind in kinds], of_one_table=of_one_table)
        for place, name in enumerate(("good", "bad"))
    ]
    result = compared(runs, "equal")
    return result.runs[0].name if " wins: " in result.conclusion else None


def simulated(draw: random.Random, questions: int, discordance: float, difference: float) -> str | None:
    """The winner of a simulated comparison. `discordance` is the share of questions that only one model answers."""
    better, worse = (discordance + difference) / 2, (discordance - difference) / 2
    return winner(draw.choices([(1, 0), (0, 1), (1, 1)], [better, worse, 1 - discordance], k=questions))


def test_equal_models_seldom_have_a_winner() -> None:
    draw = random.Random(1)
    winners = [simulated(draw, draw.randint(200, 1000), 0.3, 0.0) for _ in range(TIMES)]
    wrong = TIMES - winners.count(None)
    assert binomtest(wrong, TIMES, 0.05, alternative="greater").pvalue > 0.025


def test_equal_models_that_are_good_at_different_tables_seldom_have_a_winner() -> None:
    """Without the correction for tables, a fifth of these comparisons have one."""
    draw, wrong = random.Random(4), 0
    for _ in range(TIMES):
        kinds = []
        for _ in range(30):
            first = min(max(draw.gauss(0.15, 0.075), 0.0), 0.3)
            kinds += draw.choices([(1, 0), (0, 1), (1, 1)], [first, 0.3 - first, 0.7], k=20)
        wrong += winner(kinds, of_one_table=20) is not None
    assert binomtest(wrong, TIMES, 0.05, alternative="greater").pvalue > 0.025


def test_a_model_that_is_10_points_better_wins_as_often_as_the_number_of_questions_promises() -> None:
    """The number is for 80 % of all tries."""
    draw = random.Random(2)
    shares = [draw.uniform(0.26, 0.6) for _ in range(TIMES)]
    sizes = [questions_needed(share, 0.1) for share in shares]
    assert 200 <= min(sizes) < max(sizes) <= 1000
    winners = [simulated(draw, size, share, 0.1) for size, share in zip(sizes, shares, strict=True)]
    assert "bad" not in winners
    found = share_interval(winners.count("good") / TIMES, TIMES)
    assert found.low < 0.8 < found.high


class WrongOnceInTen:
    """A judge that knows the truth, and says the opposite of it about every tenth answer."""

    async def complete(
        self, messages: Sequence[Mapping[str, Any]], *, n: int = 1, max_tokens: int, **options: Any
    ) -> Reply:
        case = json.loads(messages[-1]["content"])
        place, truth = next(text for text in (case["first"], case["second"]) if text != "gold").split()
        text = json.dumps({"reason": "", "equivalent": (truth == "right") != place.endswith("7")})
        return Reply(choices=(Choice(text=text, tokens=9),) * n, prompt_tokens=99, requests=1)


def test_a_judge_of_known_error_is_recovered(tmp_path: Path) -> None:
    truth = [place // 10 % 2 == 0 for place in range(400)]
    cases = [
        Case(question="", schema="", gold="gold", answer=f"{place} {'right' if one else 'wrong'}")
        for place, one in enumerate(truth)
    ]
    verdicts = Verdicts(WrongOnceInTen(), JudgeSettings(), tmp_path / "judge.jsonl", name="scripted")
    judged = [line["equivalent"] for line in asyncio.run(verdicts.compare(cases, 8))]
    _, _, (row, _) = judge_table([scored("model", [*map(int, truth)], judged)])
    # 10 % of each kind. Half of the agreement is chance, so kappa is (0.9 - 0.5) / (1 - 0.5).
    assert row == ["model", "180", "20", "20", "180", "0.80", "0"]
    assert kappa([True], [True]) is None
