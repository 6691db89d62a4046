"""What the SFT stage adds to the loop of transformers' Trainer: reports, a trial pass, decisions by the clock, a stop.

Every rank runs them. The trainer's clock and its view of a stop are the same on all ranks, so all decide alike.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from transformers import EarlyStoppingCallback, TrainerCallback

from conf.schema.stages import SftConfig as Settings
from trainer.preemption import Preempted
from trainer.sft.example import Example
from trainer.sft.progress import ACCURACY, Activity, SftProgress, StopChannel

if TYPE_CHECKING:
    from trainer.sft.trainer import PackedTrainer

SAVE_EVERY_S = 120.0
"""Longest time without a checkpoint, seconds, if saving is quick."""
SAVE_SHARE = 0.05
"""Largest share of the time that these checkpoints take."""
COOLING_SHARE = 0.4
"""The last part of sft.minutes, in which the learning rate falls."""


class Reporting(TrainerCallback):
    def __init__(self, report: Callable[[SftProgress], None], trainer: "PackedTrainer") -> None:
        self._report, self._trainer = report, trainer

    def on_train_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        """Reports the progress of earlier parts again."""
        self._trainer.go_on()
        for entry in state.log_history:
            self._tell(entry, state.max_steps)

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        # A stage whose reports end before its last step counts as one that the clock has ended.
        control.should_log |= self._trainer.report_due or state.global_step == state.max_steps

    def on_log(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._tell(state.log_history[-1], state.max_steps)

    def _tell(self, entry: dict[str, Any], steps: int) -> None:
        progress = SftProgress.of(entry, steps)
        if progress is not None:
            self._report(progress)


class Trial(TrainerCallback):
    """Tries the largest steps, once the model is on its device and the optimizer exists."""

    def __init__(self, trainer: "PackedTrainer", steps: Sequence[Sequence[Example]]) -> None:
        self._trainer, self._steps = trainer, steps

    def on_train_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        keywords["model"].train()  # or activations are kept despite gradient checkpointing
        self._trainer.passes.try_largest(self._steps, keywords["optimizer"])


class TimeLimit(TrainerCallback):
    """Makes the step in which sft.minutes end the last one. It is evaluated and saved like any last step. Before,
    the learning rate falls to 0 with the time, since the schedule by steps does not reach its end.
    """

    def __init__(self, config: Settings, trainer: "PackedTrainer") -> None:
        self._config, self._trainer = config, trainer

    def on_step_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        if self._config.minutes is not None:
            left = max(0.0, 1 - self._trainer.seconds / (60 * self._config.minutes))
            for group in keywords["optimizer"].param_groups:  # the scheduler sets it anew after each step
                group["lr"] = min(group["lr"], args.learning_rate * left / COOLING_SHARE)

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        if self._config.minutes is not None and self._trainer.seconds >= 60 * self._config.minutes:
            control.should_training_stop = control.should_log = True
            control.should_evaluate, control.should_save = self._config.evaluate, bool(self._config.every)


class SaveByTime(TrainerCallback):
    """Adds checkpoints between those of sft.every, so that an interruption costs minutes however slow a step is. They
    are not evaluated, and change no weight.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._due = clock() + SAVE_EVERY_S
        self._last_work = 0.0

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._last_work = self._clock()
        if self._last_work >= self._due:
            # With a report, because the history is all that a checkpoint knows of seconds and tokens.
            control.should_save = control.should_log = True

    def on_evaluate(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._last_work = self._clock()

    def on_save(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        now = self._clock()
        self._due = now + max(SAVE_EVERY_S, (now - self._last_work) / SAVE_SHARE)


class SaveAndStop(TrainerCallback):
    """At the run's request, saves a checkpoint after the present step and its evaluation, and raises Preempted. A last
    step ends the stage as usual.
    """

    def __init__(self, channel: StopChannel, trainer: "PackedTrainer") -> None:
        self._channel, self._trainer = channel, trainer
        self._has_begun = False

    def on_step_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        if not self._has_begun:
            self._has_begun = True
            self._channel.send(Activity.TRAINING)

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        if self._must_stop(control):
            control.should_save = control.should_log = True
        if not control.should_evaluate:
            self._announce_saving(control)

    def on_evaluate(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._announce_saving(control)

    def _announce_saving(self, control: Any) -> None:
        if control.should_save or control.should_training_stop:
            self._channel.send(Activity.SAVING)

    def on_save(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        if self._must_stop(control):
            raise Preempted(f"stopped by SIGTERM in its SFT stage, after saving step {state.global_step}")
        if not control.should_training_stop:  # what follows the last step is saving too
            self._channel.send(Activity.TRAINING)

    def _must_stop(self, control: Any) -> bool:
        return not control.should_training_stop and self._trainer.holds_on_any_rank(self._channel.is_requested())


class Patience(EarlyStoppingCallback):
    """Also counts the evaluations before the checkpoint from which the stage goes on."""

    def on_train_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        evaluated = [entry["step"] for entry in state.log_history if ACCURACY in entry]
        self.early_stopping_patience_counter = sum(step > (state.best_global_step or 0) for step in evaluated)
