"""Scores shipped models on business questions: `python -m trials.business MODEL ... --output FILE`.

Each question is asked as `quorum ask` asks it, and a declined answer is wrong. All queries run on
the day for which the questions were written, so that "last year" keeps its answer. The models take turns for each
question. Their times leave out the first answer about each database.
"""

import argparse
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass, fields
from math import nan
from pathlib import Path
from statistics import fmean, median
from tempfile import TemporaryDirectory

from conf.errors import QuorumError
from conf.output import new_file, replace_text
from conf.schema.reward import BudgetConfig
from conf.terminal import aligned, say, tell_errors
from operate.ask.asker import Asker, Question, open_sampler, task_of
from operate.ask.model import AskedModel, choose_source, open_model
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.reader import Reader
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.tokenizer import open_tokenizer
from selection.answer import VotedAnswer
from trials.business.sets import list_sets
from trials.business.verdicts import MOST_EXTRA, Case, has_columns, is_right, read_cases

QUESTIONS = Path(__file__).with_name("questions")
DEFAULT = "default"
"""In place of a model's name: what answers if the user names none."""
BUDGET = BudgetConfig(clock="2026-12-31 12:00:00")


@dataclass(frozen=True, kw_only=True, slots=True)
class Verdict:
    """Of one model on one question."""

    source: str
    question: str
    sql: str | None
    period: bool
    right: bool
    right_with_extra_columns: bool
    doubted: bool
    """The answer shows a reason for doubt."""
    prompt_has_columns: bool | None
    """None if the question's line lists no columns."""
    seconds: float


class DatedModel(AskedModel):
    """Its candidates see the day of the questions. In a later year, "this year" finds nothing and loses the vote."""

    def budget(self, task: SqlTask) -> BudgetConfig:
        return super().budget(task).model_copy(update={"clock": BUDGET.clock})


class Contestant:
    """One model. Close it to free it."""

    def __init__(self, name: str) -> None:
        opened = open_model(choose_source(None, has_database=True) if name == DEFAULT else name)
        self._model = DatedModel(**{field.name: getattr(opened, field.name) for field in fields(opened)})
        self._asker = Asker(self._model, open_sampler(self._model))
        self._renderer = DialogRenderer(self._model.carried.prompt, open_tokenizer(self._model.policy))
        self.warm_up, self.close = self._asker.warm_up, self._asker.close

    def judge(self, case: Case, reader: Reader) -> Verdict:
        """Raises QuorumError."""
        question = Question(text=case.question, database=Path(reader.database), evidence=case.evidence)
        began = time.perf_counter()
        [answer] = self._asker.ask_each([question])
        seconds = time.perf_counter() - began

        shown = answer.sql if isinstance(answer, VotedAnswer) and not answer.trust.declined else None
        rows = reader.rows(shown, may_fail=True) if shown else ()
        prompt = self._renderer.render(task_of(self._model, question)).text if case.columns else None
        return Verdict(
            source=question.database.name,
            question=case.question,
            sql=shown,
            period=case.period,
            right=is_right(case, rows),
            right_with_extra_columns=is_right(case, rows, extra=MOST_EXTRA),
            doubted=bool(answer.trust.reasons),
            prompt_has_columns=has_columns(case, prompt) if prompt else None,
            seconds=round(seconds, 3),
        )


def judge_all(
    contestants: Sequence[Contestant], sets: Sequence[tuple[Path, Path]], pool: ExecutorPool
) -> Iterator[list[Verdict]]:
    """For each question, the verdict of each model. Raises QuorumError."""
    for database, questions in sets:
        say(f"asking about {database.name}")
        reader = Reader(database=str(database.absolute()), pool=pool, budget=BUDGET)
        for contestant in contestants:
            contestant.warm_up(database)
        for case in read_cases(questions, reader):
            yield [contestant.judge(case, reader) for contestant in contestants]


def summarise(verdicts: Sequence[Verdict]) -> dict[str, float]:
    """The mean of each measure, apart from those that no question has."""
    wrong_results = [verdict for verdict in verdicts if verdict.sql and not verdict.right]
    prompts = [verdict.prompt_has_columns for verdict in verdicts]
    measures: dict[str, list[float]] = {
        "right": [verdict.right for verdict in verdicts],
        "right with a period": [verdict.right for verdict in verdicts if verdict.period],
        "right on a CSV file": [verdict.right for verdict in verdicts if verdict.source.endswith((".csv", ".tsv"))],
        "right with extra columns": [verdict.right_with_extra_columns for verdict in verdicts],
        "no result": [verdict.sql is None for verdict in verdicts],
        "wrong results with a doubt": [verdict.doubted for verdict in wrong_results],
        "right results with a doubt": [verdict.doubted for verdict in verdicts if verdict.right],
        "prompt has the columns": [has_all for has_all in prompts if has_all is not None],
        "mean seconds": [verdict.seconds for verdict in verdicts],
    }
    for verdict in verdicts:
        measures.setdefault(f"right on {verdict.source}", []).append(verdict.right)
    means = {name: fmean(values) for name, values in measures.items() if values}
    return means | {"median seconds": median(measures["mean seconds"]), "questions": len(verdicts)}


def run_in_checkout(checkout: Path, arguments: Sequence[str]) -> int:
    """Runs this trial, with its rule for a right answer, on the product of another checkout. Raises QuorumError."""
    if not (checkout / "operate" / "ask").is_dir():
        raise QuorumError(f"--checkout: {checkout} is no checkout of Quorum")
    with TemporaryDirectory() as folder:
        Path(folder, "trials").symlink_to(Path(__file__).absolute().parents[1])
        environment = os.environ | {"PYTHONPATH": os.pathsep.join([folder, str(checkout.absolute())])}
        return subprocess.call([sys.executable, "-P", "-m", "trials.business", *arguments], env=environment)


@tell_errors
def main(arguments: Sequence[str]) -> int:
    control = argparse.ArgumentParser(add_help=False)
    control.add_argument("--checkout", type=Path, help="another checkout of Quorum, which then answers")
    parser = argparse.ArgumentParser(prog="python -m trials.business", description=__doc__, parents=[control])
    parser.add_argument("models", metavar="MODEL", nargs="+", help=f"a model of `quorum ask`, or `{DEFAULT}`")
    parser.add_argument("--questions", type=Path, nargs="+", default=[QUESTIONS], help="other folders or JSONL files")
    parser.add_argument("--data", type=Path, help="the folder of the databases, if they are not beside the questions")
    parser.add_argument("--output", type=Path, required=True, help="a new JSON file for the verdicts")
    given = parser.parse_args(arguments)
    if given.checkout:
        return run_in_checkout(given.checkout, control.parse_known_args(arguments)[1])

    output = new_file("--output", given.output)
    sets = [pair for path in given.questions for pair in list_sets(path, given.data)]
    with ExitStack() as stack:
        contestants = [stack.enter_context(closing(Contestant(name))) for name in given.models]
        by_question = list(judge_all(contestants, sets, stack.enter_context(ExecutorPool(1))))

    by_model = dict(zip(given.models, zip(*by_question, strict=True), strict=True))
    summaries = {name: summarise(own) for name, own in by_model.items()}
    found = {name: {"summary": summaries[name], "verdicts": list(map(asdict, own))} for name, own in by_model.items()}
    replace_text(output, json.dumps(found) + "\n")
    measures = dict.fromkeys(measure for summary in summaries.values() for measure in summary)
    rows = [[measure, *(f"{summary.get(measure, nan):.3f}" for summary in summaries.values())] for measure in measures]
    sys.stdout.writelines(f"{line}\n" for line in aligned([["", *summaries], *rows]))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
