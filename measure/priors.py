"""python -m measure.priors: fits the coefficients of the look-up, and the priors of the confidence that need no model.

Each --database names the training and the test questions of one database, with SQL. Only training questions are fitted
on: up to 60 of each database are asked, and the others are known. A proposal is right if it gives the gold's result.

The search for proposals depends on the coefficients. So it starts from round numbers that no data has set, and search
and fit take turns. The confidence is that of a look-up that leads and answers alone. The priors of `model` and
`repaired` need a trained model, and are not fitted: `constant` includes that the model has not spoken.

The output is a JSON object. `coefficients` are for selection/lookup/ranking.py, and `priors` for LED_SIGNS in
selection/confidence/chance.py. Of several databases, each is also left out of one fit, whose constants are in
`without`. `scores` is of each database's test questions, with all its training questions known: by the `shipped`
constants, and by those fitted `without` it. It says how many first proposals are `right`, and gives the mean log loss
of the proposals' probabilities and of the confidence.

Example:
  python -m measure.priors --database geo geo/train.jsonl geo/test.jsonl --database shop train.jsonl test.jsonl
"""

import json
import sys
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import fsum, log
from statistics import fmean

from conf.errors import QuorumError
from conf.schema.data import JsonlData
from conf.schema.reward import RewardConfig
from conf.terminal import say, tell_errors
from rewards.carriers import SqlTask
from rewards.combine import RIGHT
from rewards.sql.executor import ExecutorPool
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from rewards.sql.schema import DatabaseUnreadable
from rewards.verdicts import Verdicts
from rollout.tasks.jsonl import load_jsonl
from rollout.tasks.records import evenly_spaced
from selection.answer import NoAnswer
from selection.carried import Carried
from selection.choice import choose
from selection.confidence.chance import LED_SIGNS, Signs, estimate_chance
from selection.confidence.doubts import find_doubts
from selection.fitting import JudgedOptions, fit_weights
from selection.lookup import Lookup, Proposal
from selection.lookup.ranking import COEFFICIENTS, Features
from selection.lookup.search import KEPT
from selection.meaning.review import Review
from selection.replies import Sampled
from selection.weighing import PROPOSALS, start_weights
from trainer.evaluation.evaluate import evaluation_reward
from trainer.evaluation.known_questions import known_questions

START = dict.fromkeys(Features._fields, 0.0) | {"agreement": 1.0, "sameness": 1.0}
START |= dict.fromkeys(("missing", "surplus", "changes", "misfit", "unused"), -1.0)
ROUNDS = 2
MOST_ASKED = 60
"""Of the training questions of one database, so that a large one does not outweigh the others."""
DEVIATION = 2.0
"""Of the normal prior around the start of a fit. It only keeps a coefficient finite that the data does not bound."""
NEEDS_MODEL = ("model", "repaired")
LEAST_CHANCE = 1e-4
"""In a log loss. A confidence has four decimals, and so may be 0."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Constants:
    """What one fit gives."""

    coefficients: Features
    priors: Signs

    def as_json(self) -> dict[str, object]:
        return {"coefficients": self.coefficients._asdict(), "priors": self.priors}


SHIPPED = Constants(coefficients=COEFFICIENTS, priors=LED_SIGNS)


@dataclass(frozen=True, kw_only=True, slots=True)
class Trial:
    """One asked question with its proposals."""

    task: SqlTask
    lookup: Lookup
    proposals: Sequence[Proposal]
    rights: tuple[bool, ...]

    @property
    def is_new(self) -> bool:
        """The proposal for a question that is known word for word has no features."""
        return all(proposal.features is not None for proposal in self.proposals)

    @property
    def options(self) -> JudgedOptions:
        """Each proposal, and last "none of them", which has no features."""
        features = [proposal.features._asdict() for proposal in self.proposals if proposal.features]
        return JudgedOptions(signals=(*features, {}), right=(*self.rights, not any(self.rights)))

    @property
    def chance_of_truth(self) -> float:
        """The probability of its right proposals; if there is none, that of "none of them"."""
        probabilities = [proposal.probability for proposal in self.proposals]
        if not any(self.rights):
            return 1 - fsum(probabilities)
        return fsum(probability for probability, right in zip(probabilities, self.rights, strict=True) if right)


class Database:
    """The questions about one database. Each query is judged once. The methods raise DatabaseUnreadable."""

    def __init__(self, train: Sequence[SqlTask], test: Sequence[SqlTask], sizes: Sequence[int], pool: ExecutorPool):
        """`sizes`: the fit also uses so few known questions."""
        self._pool = pool
        self._verdicts = Verdicts(evaluation_reward(RewardConfig(), "primary"), pool)
        self._judged: dict[tuple[tuple[str, ...], str], bool] = {}
        self._trials: dict[Features, list[Trial]] = {}

        asked = evenly_spaced(train, min(MOST_ASKED, len(train) // 2))
        asked_ids = {task.id for task in asked}
        known = known_questions(task for task in train if task.id not in asked_ids)
        smaller = [size for size in sizes if size < len(known)]
        self._lookups = [Lookup(evenly_spaced(known, size), pool=pool) for size in (*smaller, len(known))]
        self._whole_lookup = Lookup(known_questions(train), pool=pool)
        self._asked = self._keep_usable(asked)
        self._test = self._keep_usable(test)

    def ask(self, coefficients: Features) -> list[Trial]:
        """The trials of a fit: each asked question that is new, with each number of known ones."""
        if coefficients not in self._trials:
            trials = []
            for lookup in self._lookups:
                trials += self._try(self._asked, lookup.with_coefficients(coefficients), KEPT)
            self._trials[coefficients] = [trial for trial in trials if trial.is_new]
        return self._trials[coefficients]

    def test(self, coefficients: Features) -> list[Trial]:
        """The trials of the test questions, with as many proposals as an answer gets."""
        return self._try(self._test, self._whole_lookup.with_coefficients(coefficients), PROPOSALS)

    def answer(self, trials: Sequence[Trial]) -> list[tuple[Signs, bool]]:
        """The signs of each answer that the look-up gives alone, and whether it is right."""
        carried = Carried(weights=dict(start_weights(lookup_leads=True)), lookup_leads=True)
        answers: list[tuple[Signs, bool]] = []
        for trial in trials:
            task, proposals = trial.task, trial.proposals[:PROPOSALS]
            if not proposals:
                continue
            query = Query(database=task.databases[0], sql="", budget=carried.budget, dialect=task.dialect)
            review = Review(task, trial.lookup, Probe(query=query, executors=self._pool))
            answer = choose(
                task, Sampled(), proposals, carried=carried, executors=self._pool, budget=carried.budget, review=review
            ).answer
            if isinstance(answer, NoAnswer):
                continue
            query = replace(query, sql=answer.sql)
            doubts = find_doubts(task, trial.lookup, Probe(query=query, executors=self._pool))
            [right] = self._judge(task, [answer.sql])
            answers.append(({**answer.signs, **doubts.signs}, right))
        return answers

    def _keep_usable(self, tasks: Sequence[SqlTask]) -> list[SqlTask]:
        checks = self._verdicts.check_many(tasks)
        usable = [task for task, check in zip(tasks, checks, strict=True) if check.usable]
        if len(usable) < len(tasks):
            say(f"{len(tasks) - len(usable)} questions are left out, since their gold does not run")
        return usable

    def _try(self, tasks: Sequence[SqlTask], lookup: Lookup, count: int) -> list[Trial]:
        trials = []
        for task in tasks:
            proposals = lookup.propose(task, count)
            rights = self._judge(task, [proposal.sql for proposal in proposals])
            trials.append(Trial(task=task, lookup=lookup, proposals=proposals, rights=rights))
        return trials

    def _judge(self, task: SqlTask, sqls: Sequence[str]) -> tuple[bool, ...]:
        if new := [sql for sql in sqls if (task.gold_sqls, sql) not in self._judged]:
            [compared] = self._verdicts.compare([(task, new)])
            for sql in new:
                if not compared.usable or compared.of(sql).executed.unscorable:
                    raise DatabaseUnreadable(f"{task.databases[0]}: the proposals for {task.id} could not be executed")
                self._judged[task.gold_sqls, sql] = compared.of(sql).executed.level == RIGHT
        return tuple(self._judged[task.gold_sqls, sql] for sql in sqls)


def read_questions(file: str) -> list[SqlTask]:
    """Those with SQL that stand alone. Raises QuorumError."""
    tasks = load_jsonl(JsonlData(train=file)).train
    questions = [task for task in tasks if task.has_gold and task.needs_query and not task.earlier]
    if len(questions) < 2:
        raise QuorumError(f"{file} needs at least two questions with SQL")
    return questions


def fit_constants(databases: Sequence[Database]) -> Constants:
    coefficients = Features(**START)
    for _ in range(ROUNDS):
        options = [trial.options for database in databases for trial in database.ask(coefficients)]
        coefficients = Features(**fit_weights(options, START, DEVIATION))

    # The priors are a logistic regression: the choice between an answer's signs and none.
    options = []
    for database in databases:
        for signs, right in database.answer(database.ask(coefficients)):
            options.append(JudgedOptions(signals=(dict(signs), {}), right=(right, not right)))
    start = {name: 0.0 for name in LED_SIGNS if name not in NEEDS_MODEL}
    return Constants(coefficients=coefficients, priors=fit_weights(options, start, DEVIATION))


def score_database(database: Database, constants: Constants) -> dict[str, float]:
    """Questions that are known word for word count in no loss. Raises QuorumError if the look-up answers no other."""
    trials = database.test(constants.coefficients)
    new = [trial for trial in trials if trial.is_new]
    chances = []
    for signs, right in database.answer(new):
        confidence = estimate_chance(signs, constants.priors)
        chances.append(confidence if right else 1 - confidence)
    if not chances:
        raise QuorumError("a database has no test question that is new, and for which the look-up has a query")
    return {
        "asked": len(trials),
        "right": sum(trial.rights[:1] == (True,) for trial in trials),
        "proposal_loss": _measure_log_loss([trial.chance_of_truth for trial in new]),
        "confidence_loss": _measure_log_loss(chances),
    }


def _measure_log_loss(chances_of_truth: Sequence[float]) -> float:
    return round(-fmean(log(max(chance, LEAST_CHANCE)) for chance in chances_of_truth), 3)


@tell_errors
def main() -> int:
    parser = ArgumentParser(
        "python -m measure.priors", description=__doc__, formatter_class=RawDescriptionHelpFormatter
    )
    parser.add_argument("--database", nargs=3, action="append", required=True, metavar=("NAME", "TRAIN", "TEST"))
    parser.add_argument(
        "--sizes", nargs="*", type=int, default=[30, 120], metavar="N", help="also fit with so few known questions"
    )
    arguments = parser.parse_args()
    names = [name for name, _, _ in arguments.database]
    if len(set(names)) < len(names):
        parser.error("each --database needs a name of its own")
    if min(arguments.sizes, default=1) < 1:
        parser.error("--sizes must be at least 1")

    questions = {name: (read_questions(train), read_questions(test)) for name, train, test in arguments.database}

    without, scores = {}, {}
    with ExecutorPool(1) as pool:
        databases = {name: Database(train, test, arguments.sizes, pool) for name, (train, test) in questions.items()}
        fitted = fit_constants(list(databases.values()))
        for name, database in databases.items():
            scores[name] = {"shipped": score_database(database, SHIPPED)}
            if others := [other for other in databases.values() if other is not database]:
                constants = fit_constants(others)
                without[name] = constants.as_json()
                scores[name]["without"] = score_database(database, constants)
            say(f"{name} is scored")
    found = fitted.as_json() | {"without": without, "scores": scores}
    sys.stdout.write(json.dumps(found, indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
