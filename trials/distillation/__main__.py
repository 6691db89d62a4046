"""python -m trials.distillation: measures experiment=distil_smollm2 on Spider dev, and its control.

Each stage writes the questions into FOLDER if they are not there, and goes on where it was stopped.
  questions  does only that.
  student    trains two seeds, and compares their greedy answers with those of the start and of the teacher.
  control    lets the teacher answer the same questions, and runs SFT on these answers for the rest of the same
             minutes, also with two seeds. It compares the results with the students, which must exist.

With --cosql, the questions are about other databases than Spider dev. Without it, they are a half of Spider dev, and
the other half is scored.

Example:
  python -m trials.distillation student runs/distil --spider spider --cosql cosql_train.json
"""

import subprocess
import sys
import time
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Sequence
from pathlib import Path

from conf.loading.quoting import quoted
from conf.runtime.errors import QuorumError
from conf.runtime.processes import module_command
from conf.runtime.terminal import tell_errors
from trials.distillation.questions import TEST, split_dev, write_answers, write_questions

START, TEACHER = "smollm2_135m_sql_v2", "smollm2_360m_sql_grpo"
SFT = (
    *("experiment=starter_corpus", f"model={START}", "sft.spellings=1", "sft.learning_rate=1.0e-4", "sft.threads=2"),
    *("sft.epochs=50", "sft.evaluate=true", "sft.every=100"),
)
"""As for a student, time ends it, and the validation set chooses its checkpoint."""


def _run(module: str, *arguments: str) -> None:
    if code := subprocess.run(module_command(module, *arguments), check=False).returncode:
        raise QuorumError(f"{module} {' '.join(arguments)} ended with exit code {code}")


def _name_data(given: Namespace, train: str) -> list[str]:
    files = {"data.train": given.folder / train, "data.heldout": given.folder / "heldout.jsonl"}
    sizes = [f"evaluation.tasks={given.validation}", *([f"data.train_size={given.size}"] if given.size else [])]
    return [*(f"{name}={quoted(str(file))}" for name, file in files.items()), *sizes]


def _name_run(given: Namespace, name: str) -> list[str]:
    return [f"run.dir={quoted(str(given.folder))}", f"run.name={name}", "resume=auto"]


def _score(given: Namespace, name: str, model: str | Path) -> str:
    """Returns the folder of the model's greedy answers to the dev questions."""
    output = given.folder / f"dev-{name}"
    if (output / "scores.json").is_file():
        return str(output)
    questions = given.dev if given.cosql else given.folder / TEST
    places = {"data.root": given.spider, "data.questions": questions, "model.path": model, "output": output}
    written = (f"{setting}={quoted(str(value))}" for setting, value in places.items())
    engine = ("engine.dtype=float32", "engine.threads=2")
    _run("benchmarks.spider", *written, *engine, "sampling.n=1", "sampling.temperature=0")
    return str(output)


def _measure_students(given: Namespace) -> None:
    scored = [_score(given, "start", START), _score(given, "teacher", TEACHER)]
    for seed in range(given.seeds):
        name, own = f"student-{seed}", (f"seed={seed}", f"pipeline.minutes={given.minutes}")
        _run("trainer", "experiment=distil_smollm2", *_name_data(given, "train.jsonl"), *_name_run(given, name), *own)
        scored.append(_score(given, name, given.folder / name))
    _run("benchmarks.compare", *scored, f"output={quoted(str(given.folder / 'students.html'))}")


def _measure_controls(given: Namespace) -> None:
    scored = [given.folder / f"dev-student-{seed}" for seed in range(given.seeds)]
    if not all((folder / "scores.json").is_file() for folder in scored):
        raise QuorumError(f"{given.folder} lacks the students' scores: run the stage `student` first")
    spent = given.folder / "teacher_minutes.txt"
    if not spent.is_file():
        began = time.monotonic()
        write_answers(given.folder / "answers.jsonl", ["experiment=distil_smollm2", *_name_data(given, "train.jsonl")])
        spent.write_text(f"{(time.monotonic() - began) / 60:.2f}\n")
    minutes = given.minutes - float(spent.read_text())
    if minutes <= 0:
        raise QuorumError(f"the teacher's answers took all {given.minutes:g} minutes: raise --minutes")
    for seed in range(given.seeds):
        name, own = f"control-{seed}", (f"sft.seed={seed}", f"sft.minutes={minutes:.2f}")
        _run("trainer.sft", *SFT, *_name_data(given, "answers.jsonl"), *_name_run(given, name), *own)
        scored.append(Path(_score(given, name, given.folder / name)))
    _run("benchmarks.compare", *map(str, scored), f"output={quoted(str(given.folder / 'controls.html'))}")


@tell_errors
def main(arguments: Sequence[str]) -> int:
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("stage", choices=("questions", "student", "control"))
    parser.add_argument("folder", type=lambda text: Path(text).resolve())
    parser.add_argument("--spider", type=Path, required=True, help="the folder of `quorum data spider`")
    parser.add_argument("--cosql", type=Path, help="CoSQL's cosql_train.json")
    parser.add_argument("--dev", default="dev_with_database.json", help="the file of Spider's questions to score")
    parser.add_argument("--minutes", type=float, default=15.0, help="of each training")
    parser.add_argument("--seeds", type=int, default=2)
    parser.add_argument("--validation", type=int, default=200, help="questions of an evaluation during a training")
    parser.add_argument("--size", type=int, help="training questions (default: all)")
    given = parser.parse_args(arguments)
    is_new = not (given.folder / "train.jsonl").is_file()
    if is_new and given.cosql:
        write_questions(given.folder, given.spider, given.cosql)
    elif is_new:
        split_dev(given.folder, given.spider, given.dev)
    elif (given.folder / TEST).is_file() == bool(given.cosql):
        raise QuorumError(
            f"{given.folder} was begun {'without' if given.cosql else 'with'} --cosql: go on in the same way"
        )
    if given.stage == "student":
        _measure_students(given)
    elif given.stage == "control":
        _measure_controls(given)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
