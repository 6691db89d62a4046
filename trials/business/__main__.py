"""Scores shipped models on the business questions of questions/: `python -m trials.business MODEL ... --output FILE`.

Each question is asked as `quorum ask` asks it, and a declined answer is wrong. All queries run on
the day for which the questions were written, so that "last year" keeps its answer. The models take turns for each
question. Their times leave out the first answer about each database.
"""

import argparse
import json
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass, fields
from pathlib import Path
from statistics import fmean, median

from conf.output import new_file, replace_text
from conf.schema.reward import BudgetConfig
from conf.terminal import aligned, say, tell_errors
from operate.ask.asker import Asker, Question, open_sampler, task_of
from operate.ask.model import AskedModel, open_model
from rewards.carriers import SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.reader import Reader
from rollout.prompt.dialog import DialogRenderer
from rollout.prompt.tokenizer import open_tokenizer
from selection.answer import VotedAnswer
from trials.business.verdicts import MOST_EXTRA, Case, has_columns, is_right, read_cases

QUESTIONS = Path(__file__).with_name("questions")
BUDGET = BudgetConfig(clock="2026-12-31 12:00:00")


@dataclass(frozen=True, kw_only=True, slots=True)
class Verdict:
    """Of one model on one question."""

    source: str
    period: bool
    right: bool
    right_with_extra_columns: bool
    prompt_has_columns: bool
    seconds: float


class DatedModel(AskedModel):
    """Its candidates see the day of the questions. In a later year, "this year" finds nothing and loses the vote."""

    def budget(self, task: SqlTask) -> BudgetConfig:
        return super().budget(task).model_copy(update={"clock": BUDGET.clock})


class Contestant:
    """One model. Close it to free it."""

    def __init__(self, name: str) -> None:
        opened = open_model(name)
        self._model = DatedModel(**{field.name: getattr(opened, field.name) for field in fields(opened)})
        self._asker = Asker(self._model, open_sampler(self._model))
        self._renderer = DialogRenderer(self._model.carried.prompt, open_tokenizer(self._model.policy))
        self.warm_up, self.close = self._asker.warm_up, self._asker.close

    def judge(self, case: Case, reader: Reader) -> Verdict:
        """Raises QuorumError."""
        question = Question(text=case.question, database=Path(reader.database))
        began = time.perf_counter()
        [answer] = self._asker.ask_each([question])
        seconds = time.perf_counter() - began

        shown = answer.sql if isinstance(answer, VotedAnswer) and not answer.trust.declined else None
        rows = reader.rows(shown, may_fail=True) if shown else ()
        return Verdict(
            source=question.database.name,
            period=case.period,
            right=is_right(case, rows),
            right_with_extra_columns=is_right(case, rows, extra=MOST_EXTRA),
            prompt_has_columns=has_columns(case, self._renderer.render(task_of(self._model, question)).text),
            seconds=round(seconds, 3),
        )


def judge_all(contestants: Sequence[Contestant], folder: Path, pool: ExecutorPool) -> Iterator[list[Verdict]]:
    """For each question, the verdict of each model. Raises QuorumError."""
    for database in sorted((*folder.glob("*.sqlite"), *folder.glob("*.csv"))):
        say(f"asking about {database.name}")
        reader = Reader(database=str(database.absolute()), pool=pool, budget=BUDGET)
        for contestant in contestants:
            contestant.warm_up(database)
        for case in read_cases(database.with_suffix(".jsonl")):
            yield [contestant.judge(case, reader) for contestant in contestants]


def summarise(verdicts: Sequence[Verdict]) -> dict[str, float]:
    return {
        "right": fmean(verdict.right for verdict in verdicts),
        "right with a period": fmean(verdict.right for verdict in verdicts if verdict.period),
        "right on a CSV file": fmean(verdict.right for verdict in verdicts if verdict.source.endswith(".csv")),
        "right with extra columns": fmean(verdict.right_with_extra_columns for verdict in verdicts),
        "prompt has the columns": fmean(verdict.prompt_has_columns for verdict in verdicts),
        "mean seconds": fmean(verdict.seconds for verdict in verdicts),
        "median seconds": median(verdict.seconds for verdict in verdicts),
    }


@tell_errors
def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m trials.business", description=__doc__)
    parser.add_argument("models", metavar="MODEL", nargs="+", help="a model, as `quorum ask` takes it")
    parser.add_argument("--questions", type=Path, default=QUESTIONS, help="another folder of the same form")
    parser.add_argument("--output", type=Path, required=True, help="a new JSON file for the verdicts")
    given = parser.parse_args(arguments)
    output = new_file("--output", given.output)
    with ExitStack() as stack:
        contestants = [stack.enter_context(closing(Contestant(name))) for name in given.models]
        by_question = list(judge_all(contestants, given.questions, stack.enter_context(ExecutorPool(1))))

    by_model = dict(zip(given.models, zip(*by_question, strict=True), strict=True))
    summaries = {name: summarise(own) for name, own in by_model.items()}
    found = {name: {"summary": summaries[name], "verdicts": list(map(asdict, own))} for name, own in by_model.items()}
    replace_text(output, json.dumps(found) + "\n")
    measures = next(iter(summaries.values()))
    rows = [[measure, *(f"{summary[measure]:.3f}" for summary in summaries.values())] for measure in measures]
    sys.stdout.writelines(f"{line}\n" for line in aligned([["", *summaries], *rows]))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
