"""Where the points of a learning curve fall."""

import math

import pytest

from conf.schema.stages import EvaluationConfig
from trainer.evaluation.schedule import EvaluationSchedule, count_evaluations


@pytest.mark.parametrize(
    ("settings", "steps", "between", "counts"),
    [
        ({"points": 21}, 4000, list(range(200, 4000, 200)), (1, 20)),
        ({"points": 4}, 10, [4, 7], (1, 3)),
        ({"points": 9}, 3, [1, 2], (1, 3)),
        ({"points": 2}, 10, [], (1, 1)),
        ({"points": 4, "every": 5}, 10, [5], (3, 0)),
        ({"points": 4, "before": False, "after": False}, 10, [], (0, 0)),
    ],
)
def test_a_run_makes_the_evaluations_that_its_plan_counts(settings, steps, between, counts):
    config = EvaluationConfig(**settings)
    schedule = EvaluationSchedule(config, steps=steps)
    assert [step for step in range(1, steps) if schedule.advance(step, 1.0, math.inf)] == between
    assert count_evaluations(config, steps) == counts


@pytest.mark.parametrize(("step_s", "between"), [(6.0, [20, 40]), (60.0, [2, 4]), (110.0, [1, 2])])
def test_a_time_limit_gives_all_points_on_a_slow_machine_too(step_s, between):
    schedule = EvaluationSchedule(EvaluationConfig(points=4), steps=10_000)
    steps = range(1, int(360 / step_s))
    assert [step for step in steps if schedule.advance(step, step_s, 361 - step * step_s)] == between


def test_a_resumed_run_keeps_its_spacing():
    schedule = EvaluationSchedule(EvaluationConfig(points=5), steps=40, evaluated=[0, 10])
    assert [step for step in range(16, 40) if schedule.advance(step, 1.0, math.inf)] == [20, 30]


@pytest.mark.parametrize(
    ("minutes", "greedy_s", "voted", "last_s"),
    [(None, 20, None, 122), (10, 5, 100, 30.5), (10, 12, 49, 41.988), (10, 50, 30, 126.5)],
)
def test_the_vote_keeps_to_its_share_of_a_time_limit(minutes, greedy_s, voted, last_s):
    schedule = EvaluationSchedule(EvaluationConfig(points=4), steps=100, minutes=minutes)
    assert schedule.plan_last(greedy_s, questions=100, candidates=0) == pytest.approx(last_s)
    assert schedule.voted_questions == voted
