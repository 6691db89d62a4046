"""Prepares the new run that goes on from before a run's damage, with a lower learning rate.

The folder retry/ of the damaged run gets the new run's settings, and hard links to the weights from which it starts.
So the command needs none of the user's own settings files, and still works after the checkpoint has been pruned.
trainer/resuming/inherited.py adds what the new run needs of the SFT stage, which it does not repeat.
"""

import shlex
from collections.abc import Collection, Mapping
from itertools import count
from pathlib import Path
from shutil import copytree
from typing import Any

from omegaconf import OmegaConf

from conf.loading.own_data import USUAL
from conf.loading.quoting import quoted
from conf.runtime.output import replace_text, write_folder
from conf.schema.root import TrainConfig
from records.files import read_rows
from records.index.collect import checkpoints
from records.project_paths import make_relative
from records.run.checkpoint import POLICY, step_of
from records.run.heldout import METRICS
from records.run.parent import read_parent
from records.run.run_folder import read_config
from trainer.model_folder import link_or_copy
from trainer.recording.last_lines import find_program
from trainer.recording.recipe_rate import read_recipe_rate
from trainer.resuming.inherited import OWN_SETTINGS, write_inheritance

RETRY = "retry"
RATE_DIVISORS = {"float32": 10, "bfloat16": 3}
"""By learner.update_dtype. In bfloat16 a lower rate also leaves more of the steps to be rounded away."""


def choose_start(accuracies: Mapping[int, float], saved_steps: Collection[int], sound_step: int) -> int:
    """Returns the step of the best evaluated checkpoint, or without one the newest up to `sound_step`.

    0 stands for the model from which GRPO started, which needs no checkpoint.

    >>> choose_start({0: 0.3, 20: 0.6, 40: 0.5}, saved_steps=[40, 50], sound_step=20)
    40
    """
    available = {0, *saved_steps}
    evaluated = available & accuracies.keys()
    if 0 not in accuracies:  # nothing then shows that a later checkpoint is better than the start
        evaluated = {step for step in evaluated if step <= sound_step}
    if evaluated <= {0}:
        return max(step for step in available if step <= sound_step)
    return max(evaluated, key=lambda step: (accuracies[step], step <= sound_step, step))


def prepare_retry(
    config: TrainConfig, run: Path, accuracies: Mapping[int, float], sound_step: int, notice_steps: Collection[int] = ()
) -> str:
    """Writes the new run's files, and returns advice whose last line is the command. `accuracies` are those of the
    run's earlier evaluations, by step. At `notice_steps` it has reported damage. Raises OSError and RecordsDamaged.
    """
    run = run.absolute()
    saved = {step_of(checkpoint): checkpoint for checkpoint in checkpoints(run)}
    step = choose_start(accuracies, saved, sound_step)
    # It is as deep as a checkpoint, because adapters name their base by a relative path.
    folder = run / RETRY / f"step-{step:06d}"
    folder.mkdir(parents=True, exist_ok=True)
    values = config.model_dump(mode="json")
    if step:
        _keep_policy(saved[step], folder)
        write_inheritance(config, run, folder)
        values["model"] = {"type": "pretrained", "path": str(folder / POLICY)}
        values["sft"] = {"enabled": False} | {name: values["sft"][name] for name in sorted(OWN_SETTINGS)}
        values["pipeline"]["steps"] -= step
    else:
        values["model"] = _read_first_model(run)
    name, rate = _find_free_name(run), _lower_rate(config, run, step, notice_steps)
    values["run"]["name"] = name
    values["learner"]["learning_rate"] = rate
    del values["resume"]
    file = folder / "settings.yaml"
    _write_settings(file, values)
    words = [find_program(), "train", f"config={file}", f"run.name={quoted(name)}", f"learner.learning_rate={rate:g}"]
    return f"{_describe_start(config, step, accuracies)}\n{shlex.join(words)}"


def _read_first_model(run: Path) -> dict[str, Any]:
    """The model as the user named it. If that is another run, its best checkpoint may have changed since."""
    model: dict[str, Any] = read_config(run)["model"]
    parent = next((checkpoint for checkpoint in read_parent(run) if checkpoint.is_dir()), None)
    return model if parent is None else model | {"path": str(parent)}


def _keep_policy(checkpoint: Path, folder: Path) -> None:
    if (folder / POLICY).is_dir():  # a run may have started from it already
        return
    with write_folder(folder / POLICY) as hidden:
        copytree(checkpoint / POLICY, hidden, copy_function=link_or_copy, dirs_exist_ok=True)


def _find_free_name(run: Path) -> str:
    names = (f"{run.name}-retry{number}" for number in count(1))
    return next(name for name in names if not run.with_name(name).exists())


def _lower_rate(config: TrainConfig, run: Path, step: int, notice_steps: Collection[int]) -> float:
    """Starts from the rates that were used between `step` and the next notice, because these did the damage. A schedule
    may have kept them far below the setting. A fraction of a much too high rate may be too high still, so the recipe's
    own rate is the limit.
    """
    noticed = min((later for later in notice_steps if later > step), default=config.pipeline.steps)
    rows = (row for row in read_rows(run / METRICS) if step < row["step"] <= noticed)
    used = (row.get("policy/learning_rate") or 0.0 for row in rows)
    highest = max(used, default=0.0) or config.learner.learning_rate
    update_dtype = "bfloat16" if config.learner.updates_in_bfloat16 else "float32"
    return min(float(f"{highest / RATE_DIVISORS[update_dtype]:.2g}"), read_recipe_rate(config, run))


def _write_settings(file: Path, values: dict[str, Any]) -> None:
    # Without a named experiment, a pretrained model on the user's own questions would get another recipe.
    settings = {"experiment": USUAL} | make_relative(_escape_references(values), file.parent)
    replace_text(file, OmegaConf.to_yaml(OmegaConf.create(settings)))


def _escape_references(value: Any) -> Any:
    """In a file of settings, ${...} would refer to another setting."""
    if isinstance(value, dict):
        return {name: _escape_references(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [_escape_references(inner) for inner in value]
    return value.replace("${", "\\${") if isinstance(value, str) else value


def _describe_start(config: TrainConfig, step: int, accuracies: Mapping[int, float]) -> str:
    start = f"go on from the checkpoint of step {step}" if step else "begin again from the model before GRPO"
    score = f"{100 * accuracies[step]:.1f} %" if step in accuracies else "not evaluated"
    advice = f"To {start} ({score}) with a lower learning rate, stop this run if it still trains, and start:"
    best_step = max(accuracies, key=accuracies.__getitem__, default=0)
    is_best_lost = best_step and accuracies[best_step] > accuracies.get(step, 0.0)
    if is_best_lost and not config.checkpoint.best:
        return f"checkpoint.best=true would keep the best model, that of step {best_step}. {advice}"
    return advice
