"""TRL's SFTTrainer on packed batches. Its loop, optimizer, schedule, checkpoints, choice of the best checkpoint and
patience are used.

Three things differ. A step's questions are packed into forward passes with a limited number of tokens. Logits over the
vocabulary exist only for a chunk of tokens at a time. The accuracy of greedy answers is measured by whoever started the
stage. Imports torch and TRL.
"""

import time
from collections.abc import Callable, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from datasets import Dataset
from safetensors.torch import save_file
from transformers import EarlyStoppingCallback, PreTrainedTokenizerBase, PrinterCallback, TrainerCallback
from trl import SFTConfig, SFTTrainer

from conf.schema.learner import LearnerConfig
from conf.schema.stages import SftConfig as Settings
from records.heldout import Evaluated
from trainer.learner.policy import Policy
from trainer.sft.corpus import Example
from trainer.sft.offload import HostAdamW
from trainer.sft.passes import SftPasses
from trainer.sft.progress import (
    ACCURACY,
    ANSWERS,
    BY_TIME,
    KEPT,
    NO_RUN,
    MemoryChannel,
    SftProgress,
    choose_step,
    report_interval,
)
from trainer.sft.repeats import keep_lower_outputs

_STATE = "trainer_state.json"
_WEIGHTS = "model.safetensors"
REPORT_EVERY_S = 180.0
"""Reports by steps alone are too rare where sft.minutes end a stage after a small part of its steps."""
SAVE_EVERY_S = 120.0
"""Longest time without a checkpoint, seconds, if saving is quick."""
SAVE_SHARE = 0.05
"""Largest share of the time that these checkpoints take."""
WARMUP_STEPS, TIMED_WARMUP_STEPS = 50, 10
"""Most steps until the highest learning rate. On a CPU, sft.minutes may end a stage after less than a hundred."""
COOLING_SHARE = 0.4
"""The last part of sft.minutes, in which the learning rate falls."""

Report = Callable[[SftProgress], None]
Evaluate = Callable[[int], Evaluated]
"""Steps so far -> the verdicts on the present policy's greedy answers."""


class PackedTrainer(SFTTrainer):
    """Trains `policy`, whose language model is the trainer's model."""

    def __init__(
        self, *, policy: Policy, passes: SftPasses, evaluate: Evaluate | None, offload: bool = False, **keywords: Any
    ) -> None:
        """`offload`: keep the optimizer in host memory."""
        super().__init__(model=policy.language_model, **keywords)
        if offload:
            self.optimizer_cls_and_kwargs = HostAdamW, self.get_optimizer_cls_and_kwargs(self.args)[1]
        self._passes, self._evaluate_policy = passes, evaluate
        self.control: Any
        self._tokens = 0
        self._began = self._reported = time.monotonic()

    def training_step(self, model: Any, inputs: dict[str, list[Example]], num_items_in_batch: Any = None) -> Any:
        """Computes the gradient of a step, and returns its loss."""
        model.train()
        loss, tokens = self._passes.accumulate(inputs["examples"])
        self._tokens += tokens
        return loss

    def evaluate(self, *arguments: Any, **keywords: Any) -> dict[str, float]:
        """Asks for the accuracy. transformers would compute a loss here."""
        assert self._evaluate_policy is not None, "evaluations are off"
        found = self._evaluate_policy(self.state.global_step)
        metrics = {ACCURACY: found.accuracy}
        earlier = {entry["step"]: entry[ACCURACY] for entry in self.state.log_history if ACCURACY in entry}
        self.log({**metrics, ANSWERS: asdict(found), KEPT: choose_step(earlier | {found.step: found.accuracy})})
        self.control = self.callback_handler.on_evaluate(self.args, self.state, self.control, metrics)
        return metrics

    def log(self, logs: dict[str, Any], start_time: float | None = None) -> None:
        """Adds what the run's records need. The trainer's history is saved in its checkpoints."""
        if "loss" in logs:
            logs["tokens"], self._tokens = self._tokens, 0
            if self.report_due:
                logs[BY_TIME], self._reported = True, time.monotonic()
        logs["seconds"] = self.seconds
        super().log(logs, start_time)

    @property
    def report_due(self) -> bool:
        return time.monotonic() - self._reported >= REPORT_EVERY_S

    @property
    def seconds(self) -> float:
        """Time since the stage began, over all its parts."""
        return time.monotonic() - self._began

    def _get_learning_rate(self) -> float:
        """The optimizer's, which the time limit may have lowered below the scheduler's."""
        assert self.optimizer is not None
        return float(self.optimizer.param_groups[0]["lr"])

    def go_on(self) -> None:
        """Adds the seconds of the earlier parts that this one continues."""
        self._began = time.monotonic() - max((entry.get("seconds", 0.0) for entry in self.state.log_history), default=0)

    def create_model_card(self, *arguments: Any, **keywords: Any) -> None:
        """Does nothing: these checkpoints are only for this stage."""

    def _send_telemetry(self) -> None:
        """Does nothing: TRL would tell huggingface.co of every training."""

    def _save(self, output_dir: str | None = None, state_dict: Any = None) -> None:
        """Saves the trained weights with the model's own names, so that transformers can load them."""
        assert output_dir is not None
        Path(output_dir).mkdir(parents=True, exist_ok=True)
        trained = {name: p.detach() for name, p in self.model.named_parameters() if p.requires_grad}
        save_file(trained, Path(output_dir) / _WEIGHTS)


class _Reporting(TrainerCallback):
    def __init__(self, report: Report) -> None:
        self._report = report
        self.trainer: PackedTrainer | None = None

    def on_train_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        """Reports the progress of earlier parts again."""
        assert self.trainer is not None
        self.trainer.go_on()
        for entry in state.log_history:
            self._tell(entry, state.max_steps)

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        assert self.trainer is not None
        # A stage whose reports end before its last step counts as one that the clock has ended.
        control.should_log |= self.trainer.report_due or state.global_step == state.max_steps

    def on_log(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._tell(state.log_history[-1], state.max_steps)

    def _tell(self, entry: dict[str, Any], steps: int) -> None:
        progress = SftProgress.of(entry, steps)
        if progress is not None:
            self._report(progress)


class _Trial(TrainerCallback):
    """Tries the largest steps, once the model is on its device and the optimizer exists."""

    def __init__(self, passes: SftPasses, steps: Sequence[Sequence[Example]]) -> None:
        self._passes, self._steps = passes, steps

    def on_train_begin(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        keywords["model"].train()  # or activations are kept despite gradient checkpointing
        self._passes.try_largest(self._steps, keywords["optimizer"])


class _TimeLimit(TrainerCallback):
    """Makes the step in which sft.minutes end the last one. It is evaluated and saved like any last step. Before,
    the learning rate falls to 0 with the time, since the schedule by steps does not reach its end.
    """

    def __init__(self, config: Settings, trainer: PackedTrainer) -> None:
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


class _SaveByTime(TrainerCallback):
    """Adds checkpoints between those of sft.every, so that an interruption costs minutes however slow a step is. They
    are not evaluated, and change no weight.
    """

    def __init__(self) -> None:
        self._due = time.monotonic() + SAVE_EVERY_S
        self._last_work = 0.0

    def on_step_end(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._last_work = time.monotonic()
        if self._last_work >= self._due:
            # With a report, because the history is all that a checkpoint knows of seconds and tokens.
            control.should_save = control.should_log = True

    def on_evaluate(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        self._last_work = time.monotonic()

    def on_save(self, args: Any, state: Any, control: Any, **keywords: Any) -> None:
        now = time.monotonic()
        self._due = now + max(SAVE_EVERY_S, (now - self._last_work) / SAVE_SHARE)


def fine_tune(
    policy: Policy,
    tokenizer: PreTrainedTokenizerBase,
    examples: Sequence[Example],
    steps: Sequence[Sequence[int]],
    *,
    config: Settings,
    learner: LearnerConfig,
    place: Path,
    seed: int,
    gpu: bool,
    report: Report,
    evaluate: Evaluate | None = None,
    memory: MemoryChannel = NO_RUN,
) -> list[dict[str, Any]]:
    """Trains `policy` in place. Each of `steps` has the places of its examples in `examples`. Returns the trainer's
    history.

    `place` is the folder of the stage's checkpoints, and training continues from the last one. With `evaluate`, the
    result is the policy of the best evaluation after step 0.
    """
    last = last_checkpoint(place)
    reporting = _Reporting(report)
    passes = SftPasses(policy, learner, config.packing, "cuda" if gpu else "cpu", memory)

    def collate(rows: list[dict[str, int]]) -> dict[str, list[Example]]:
        return {"examples": [examples[place] for row in rows for place in steps[row["step"]]]}

    order = Dataset.from_dict({"step": list(range(len(steps)))})
    trainer = PackedTrainer(
        policy=policy,
        passes=passes,
        evaluate=evaluate,
        offload=learner.offloads,
        args=_arguments(config, learner, steps=len(steps), seed=seed, gpu=gpu, place=place, fresh=last is None),
        train_dataset=order,
        # transformers asks for one; PackedTrainer.evaluate does not read it.
        eval_dataset=order if evaluate else None,
        data_collator=collate,
        processing_class=tokenizer,
        callbacks=[reporting, *([EarlyStoppingCallback(config.patience)] if evaluate and config.patience else [])],
    )
    reporting.trainer = trainer
    trainer.add_callback(_TimeLimit(config, trainer))
    if memory.tries_largest:
        trainer.add_callback(_Trial(passes, [[examples[place] for place in step] for step in steps]))
    if config.every:
        trainer.add_callback(_SaveByTime())
    # Reports go to `report` alone, not to standard output as well.
    trainer.remove_callback(PrinterCallback)
    with keep_lower_outputs(policy, examples, steps):
        trainer.train(resume_from_checkpoint=None if last is None else str(last))
    history: list[dict[str, Any]] = trainer.state.log_history
    return history


def last_checkpoint(place: Path) -> Path | None:
    """The newest complete one. Its state file is written last."""
    whole = [file.parent for file in place.glob(f"checkpoint-*/{_STATE}")]
    return max(whole, key=lambda folder: int(folder.name.rpartition("-")[2]), default=None)


def _arguments(
    config: Settings, learner: LearnerConfig, *, steps: int, seed: int, gpu: bool, place: Path, fresh: bool
) -> SFTConfig:
    saved: dict[str, Any] = {"save_strategy": "no"}
    if config.every:
        saved = {"save_strategy": "steps", "save_steps": config.every, "save_total_limit": 1}
    if config.evaluate:
        saved |= {
            "eval_strategy": "steps",
            "eval_steps": config.every,
            "eval_on_start": fresh,
            "load_best_model_at_end": True,
            "metric_for_best_model": ACCURACY,
            "greater_is_better": True,
        }
    return SFTConfig(
        output_dir=str(place),
        max_steps=steps,
        per_device_train_batch_size=1,
        learning_rate=config.learning_rate,
        lr_scheduler_type="cosine",
        warmup_steps=min(WARMUP_STEPS if config.minutes is None else TIMED_WARMUP_STEPS, steps // 10),
        max_grad_norm=1.0,
        weight_decay=0.01,
        optim="adamw_torch_fused",
        adam_beta2=0.98,
        max_length=None,
        dataset_kwargs={"skip_prepare_dataset": True},
        remove_unused_columns=False,
        gradient_checkpointing=learner.gradient_checkpointing,
        use_cpu=not gpu,
        bf16=False,
        train_sampling_strategy="sequential",
        seed=seed,
        logging_steps=report_interval(steps),
        report_to="none",
        disable_tqdm=True,
        dataloader_pin_memory=False,
        **saved,
    )
