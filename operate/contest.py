"""quorum contest: tunes a model on your questions about tables, and finds out whether it beats other models.

  input=FILE         the questions, as for `quorum data build` (or demo.questions=N for made ones)
  models=[A,...]     the models to compare with, such as api:NAME@URL for a hosted one
  tune=[NAME=VALUE]  settings of `quorum sft`, above all experiment=NAME, which chooses the model to tune
  grpo=[NAME=VALUE]  settings of `quorum train`: GRPO goes on from the tuned model, and both are compared
  output=DIR         receives data/, the models in tuned/ and grpo/, and the result in comparison/report.html
  config=FILE        the same settings as a YAML file; where both give one, the command line wins

It builds the data, lets the other models answer the test questions, tunes yours, and compares all of them. The other
models answer first, because a wrong key or address then shows before the long step. Use preview=10 to look at the data
before anything is trained or paid for. The same command continues where it was stopped.

Examples:
  quorum contest input=questions.parquet models=[api:NAME@https://host/v1] output=DIR preview=10
  quorum contest input=questions.parquet models=[api:NAME@https://host/v1] tune=[experiment=NAME] output=DIR
  quorum contest demo.questions=600 demo.tables=30 models=[runs/quickstart] grpo=[pipeline.steps=40] output=DIR
"""

import json
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from hashlib import file_digest
from math import inf
from pathlib import Path
from typing import Any

from benchmarks.head_to_head.run import begin, measure
from conf.command_line.cli import run_entrypoint
from conf.loading.load import load, name_experiment
from conf.loading.own_data import choose_experiment, typed_values
from conf.loading.quoting import quoted
from conf.loading.settings_file import expanded
from conf.paths import absolute
from conf.runtime.errors import ConfigError, QuorumError
from conf.runtime.output import replace_text
from conf.runtime.terminal import say, table, tell, visible
from conf.schema.contest import ContestConfig
from conf.schema.curation import BuildConfig
from conf.schema.data import JsonlData
from conf.schema.head_to_head import HeadToHeadConfig
from conf.schema.reward import BudgetConfig
from conf.schema.root import TrainConfig
from curation.single_table.build import build
from querying.sql.executor import ExecutorPool
from querying.sql.query import Query
from rollout.prompt.schema import SchemaReader
from rollout.tasks.jsonl import read_split
from rollout.tasks.records import evenly_spaced
from trainer.planned_runs import PlannedRun, finished, train
from trainer.start.inputs import load_inputs

SHOWN_ROWS = 5
WIDTH = 110
BEFORE_GRPO: dict[str, Any] = {
    **dict.fromkeys(("seed", "model", "data", "prompt", "environment", "sft"), True),
    "learner": {"lora"},
    "evaluation": {"tasks"},
}
"""The settings that decide the fine-tuned model. The training with GRPO finds this model by them."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Steps:
    """The settings of each step."""

    build: BuildConfig
    trainings: tuple[PlannedRun, ...]
    """The fine-tuning, and GRPO where it is wanted."""
    comparison: HeadToHeadConfig


def planned(config: ContestConfig) -> Steps:
    """Raises ConfigError for settings that one of the steps refuses."""
    output = Path(config.output)
    data, trainings = output / "data", _trainings(config)
    source = [f"input={quoted(config.input)}"] if config.input is not None else []
    if config.demo is not None:
        source += [f"demo.questions={config.demo.questions}", f"demo.tables={config.demo.tables}"]
    models = (*(str(one.folder) for one in trainings), *config.models)
    comparison = [
        *(f"data.questions={quoted(f'{data}/test.parquet')}", f"output={quoted(f'{output}/comparison')}"),
        f"models=[{','.join(map(quoted, models))}]",
        *([f"judge={quoted(config.judge)}"] if config.judge is not None else []),
    ]
    here = Path.cwd()
    made = load(BuildConfig, "data_build", ["task=single_table", *source, *config.build, f"output={quoted(str(data))}"])
    if made.format != "parquet":
        raise ConfigError(f"build=[format={made.format}]: the steps of a contest read Parquet files: leave format out")
    compared = load(HeadToHeadConfig, "head_to_head", ["prompt=single_table", *config.compare, *comparison])
    if compared.plan:
        raise ConfigError("compare=[plan=true] would end the contest without a result: leave plan out")
    return Steps(build=absolute(made, here), trainings=trainings, comparison=absolute(compared, here))


def _trainings(config: ContestConfig) -> tuple[PlannedRun, ...]:
    """Raises ConfigError, also for GRPO that would not go on from the tuned model."""
    data, folder = f"{config.output}/data", Path(config.output)
    common = (
        *("data=jsonl", f"data.train={quoted(f'{data}/train.parquet')}"),
        *(f"data.heldout={quoted(f'{data}/valid.parquet')}", "logging.progress=plain", *config.tune),
    )
    if config.grpo is not None and choose_experiment([*common, *config.grpo]) != choose_experiment(common):
        common = tuple(name_experiment(TrainConfig, common))  # both trainings need the same recipe
    own = (f"run.dir={quoted(config.output)}", "resume=auto")
    tuning = PlannedRun(module="trainer.sft", folder=folder / "tuned", arguments=(*common, *own, "run.name=tuned"))
    start = _decisive(tuning)
    if config.grpo is None:
        return (tuning,)
    grpo = PlannedRun(folder=folder / "grpo", arguments=(*common, *config.grpo, *own, "run.name=grpo"))
    changed = [name for name, value in _decisive(grpo).items() if value != start[name]]
    if changed:
        raise ConfigError(f"grpo=[...] changes {changed[0]}, on which the tuned model depends: use tune=[...] for that")
    return tuning, grpo


def _decisive(training: PlannedRun) -> dict[str, Any]:
    # An implied experiment moves its time limit to the SFT stage when GRPO has a number of steps.
    implied = None if "sft.minutes" in typed_values(training.arguments) else {"sft": {"minutes"}}
    return load(TrainConfig, "train", training.arguments).model_dump(include=BEFORE_GRPO, exclude=implied)


def run(config: ContestConfig) -> int:
    """Does the steps that are missing. Raises QuorumError."""
    steps = planned(config)
    data = Path(steps.build.output)
    _same(data.with_suffix(".json"), steps.build.model_dump(mode="json", exclude={"executors"}))
    if not (data / "build.json").is_file():
        with _step("data"):
            sys.stdout.writelines(f"{visible(line)}\n" for line in build(steps.build).lines())
    _check(data)
    if config.preview is not None:
        sys.stdout.writelines(f"{line}\n" for line in samples(data / "train.parquet", config.preview))
        return 0
    for training in steps.trainings:
        _same(training.folder.with_suffix(".json"), training.arguments)
    if not all(map(finished, steps.trainings)):
        load_inputs(load(TrainConfig, "train", steps.trainings[-1].arguments), None)
        with _step("answers of the other models"):  # also refuses a folder with another comparison
            begin(steps.comparison, config.models)
    for training in steps.trainings:
        if not finished(training):
            with _step(f"training, see {training.log}"):
                train(training, timeout_s=inf)  # it ends by itself when it makes no progress
    with _step("comparison"):
        return measure(steps.comparison)


@contextmanager
def _step(name: str) -> Iterator[None]:
    """Says when a step begins, and how long it took."""
    say(f"{name} ...")
    started = time.monotonic()
    yield
    say(f"{name}: {time.monotonic() - started:.0f} s")


def _same(file: Path, settings: object) -> None:
    """Writes down the settings of a step. Raises QuorumError if its folder has results of others."""
    text, folder = json.dumps(settings, indent=1) + "\n", file.with_suffix("")
    known = file.read_text(encoding="utf-8") if file.is_file() else text
    if known != text and folder.is_dir() and any(folder.iterdir()):
        raise QuorumError(f"{folder} was begun with other settings ({file}): choose another output")
    file.parent.mkdir(parents=True, exist_ok=True)
    replace_text(file, text)


def _check(data: Path) -> None:
    """Raises QuorumError for data without a split that a later step needs, and for an input that has changed since."""
    for split in ("train", "valid", "test"):
        if not (data / f"{split}.parquet").is_file():
            raise QuorumError(f"{data} has no questions in {split}: more tables are needed, or a larger share of them")
    for name, digest in json.loads((data / "build.json").read_text(encoding="utf-8"))["inputs"].items():
        if Path(name).is_file():
            with open(name, "rb") as stream:
                if file_digest(stream, "sha256").hexdigest() != digest:
                    raise QuorumError(f"{name} has changed since {data} was made from it: choose another output")


def samples(file: Path, count: int) -> Iterator[str]:
    """The lines that show some questions, evenly spaced over the file, each with its table, gold query and result."""
    found, _ = read_split(JsonlData(train=str(file)), file, "train", None)
    tasks, schemas = evenly_spaced(found.tasks, count), SchemaReader(2)
    queries = [
        Query(database=task.databases[0], sql=task.gold_sqls[0], budget=BudgetConfig(), dialect=task.dialect)
        for task in tasks
    ]
    with ExecutorPool(1) as pool:
        results = pool.run(queries)
    for task, result in zip(tasks, results, strict=True):
        yield from ("", visible(task.question), visible(schemas.text(task, "ddl"), lines=True))
        yield from (visible(task.gold_sqls[0]), "", *table(result.columns, result.rows[:SHOWN_ROWS], width=WIDTH))
        if len(result.rows) > SHOWN_ROWS:
            yield f"and {len(result.rows) - SHOWN_ROWS} more rows"


def main(arguments: Sequence[str]) -> int:
    """See conf.command_line.cli for exit codes."""
    try:
        settings = expanded(arguments, lists=("build", "tune", "grpo", "compare"))
    except ConfigError as error:
        return tell(error)
    return run_entrypoint(ContestConfig, "contest", run, __doc__ or "", settings)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
