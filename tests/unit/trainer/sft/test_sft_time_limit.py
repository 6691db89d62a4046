"""The learning rate of an SFT stage that its minutes end."""

from types import SimpleNamespace

import pytest

from trainer.sft.callbacks import TimeLimit


@pytest.mark.parametrize(
    ("minutes", "seconds", "scheduled", "rate"),
    [(10, 360, 1.0, 1.0), (10, 480, 1.0, 0.5), (10, 480, 0.2, 0.2), (10, 700, 1.0, 0.0), (None, 700, 1.0, 1.0)],
)
def test_the_rate_falls_to_zero_with_the_time_and_never_rises_above_the_schedule(minutes, seconds, scheduled, rate):
    limit = TimeLimit(SimpleNamespace(minutes=minutes), SimpleNamespace(seconds=seconds))
    optimizer = SimpleNamespace(param_groups=[{"lr": scheduled}])
    limit.on_step_begin(SimpleNamespace(learning_rate=1.0), None, None, optimizer=optimizer)
    assert optimizer.param_groups[0]["lr"] == pytest.approx(rate)
