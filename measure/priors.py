"""python -m measure.priors: fits the coefficients of the look-up, and the priors of the confidence that need no model.

Each --database names two files of questions with SQL about one database: the known ones, and those that are asked. Take
both from training questions. --without leaves a database out of the fit, and still scores it. A proposal is right if it
gives the gold's result.

The search for proposals depends on the coefficients. So it starts from round numbers that no data has set, and search
and fit take turns. The confidence is that of a look-up that leads and answers alone. The priors of `model` and
`repaired` need a trained model, and are not fitted: `constant` includes that the model has not spoken.

The output is a JSON object. `coefficients` are for selection/lookup/ranking.py, and `priors` for LED_SIGNS in
selection/confidence/chance.py. `scores` has for each database, with the fitted and with the shipped constants: how many
first proposals are `right`, and the mean log loss of the proposals' probabilities and of the confidence.

Example:
  python -m measure.priors --database geo geo_a.jsonl geo_b.jsonl --database shop a.jsonl b.jsonl --without geo
"""

import json
import sys
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Sequence
from dataclasses import dataclass, field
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
from selection.lookup import KnownQuestion, Lookup, Proposal
from selection.lookup.ranking import COEFFICIENTS, Features
from selection.lookup.search import KEPT
from selection.replies import Sampled
from selection.weighing import PROPOSALS, start_weights
from trainer.evaluation.evaluate import evaluation_reward
from trainer.evaluation.known_questions import known_questions

START = dict.fromkeys(Features._fields, 0.0) | {"agreement": 1.0, "sameness": 1.0}
START |= dict.fromkeys(("missing", "surplus", "changes", "misfit", "unused"), -1.0)
ROUNDS = 2
DEVIATION = 2.0
"""Of the normal prior around the start of a fit. It only keeps a coefficient finite that the data does not bound."""
NEEDS_MODEL = ("model", "repaired")
LEAST_CHANCE = 1e-4
"""In a log loss. A confidence has four decimals, and so may be 0."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Trial:
    """One asked question with its proposals."""

    task: SqlTask
    lookup: Lookup
    proposals: Sequence[Proposal]
    rights: tuple[bool, ...]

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


@dataclass(kw_only=True)
class Database:
    """The questions about one database. Each query is judged once. The methods raise DatabaseUnreadable."""

    known: Sequence[KnownQuestion]
    asked: Sequence[SqlTask]
    pool: ExecutorPool
    _judged: dict[tuple[str, str], bool] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._verdicts = Verdicts(evaluation_reward(RewardConfig(), "primary"), self.pool)
        checks = self._verdicts.check_many(self.asked)
        usable = [task for task, check in zip(self.asked, checks, strict=True) if check.usable]
        if len(usable) < len(self.asked):
            say(f"{len(self.asked) - len(usable)} asked questions are left out, since their gold does not run")
        self.asked = usable

    def ask(self, coefficients: Features, sizes: Sequence[int] = ()) -> list[Trial]:
        """The trials with all known questions, and with each of these smaller numbers of them."""
        smaller = [size for size in sizes if size < len(self.known)]
        trials = []
        for size in (*smaller, len(self.known)):
            lookup = Lookup(evenly_spaced(self.known, size), pool=self.pool, coefficients=coefficients)
            for task in self.asked:
                proposals = lookup.propose(task, KEPT)
                if any(proposal.features is None for proposal in proposals):  # it is known word for word
                    continue
                rights = self._judge(task, [proposal.sql for proposal in proposals])
                trials.append(Trial(task=task, lookup=lookup, proposals=proposals, rights=rights))
        return trials

    def answer(self, trials: Sequence[Trial]) -> list[tuple[Signs, bool]]:
        """The signs of each answer that the look-up gives alone, and whether it is right."""
        carried = Carried(weights=dict(start_weights(lookup_leads=True)), lookup_leads=True)
        answers: list[tuple[Signs, bool]] = []
        for trial in trials:
            task, proposals = trial.task, trial.proposals[:PROPOSALS]
            if not proposals:
                continue
            answer = choose(
                task, Sampled(), proposals, carried=carried, executors=self.pool, budget=carried.budget
            ).answer
            if isinstance(answer, NoAnswer):
                continue
            query = Query(database=task.databases[0], sql=answer.sql, budget=carried.budget, dialect=task.dialect)
            doubts = find_doubts(task, trial.lookup, Probe(query=query, executors=self.pool))
            [right] = self._judge(task, [answer.sql])
            answers.append(({**answer.signs, **doubts.signs}, right))
        return answers

    def _judge(self, task: SqlTask, sqls: Sequence[str]) -> tuple[bool, ...]:
        if new := [sql for sql in sqls if (task.id, sql) not in self._judged]:
            [compared] = self._verdicts.compare([(task, new)])
            for sql in new:
                if not compared.usable or compared.of(sql).executed.unscorable:
                    raise DatabaseUnreadable(f"{task.databases[0]}: the proposals for {task.id} could not be executed")
                self._judged[task.id, sql] = compared.of(sql).executed.level == RIGHT
        return tuple(self._judged[task.id, sql] for sql in sqls)


def read_database(known: str, asked: str, pool: ExecutorPool) -> Database:
    """Raises QuorumError."""
    tasks = load_jsonl(JsonlData(train=known, heldout=asked))
    pairs = known_questions(tasks.train)
    questions = [task for task in tasks.heldout if task.has_gold and task.needs_query and not task.earlier]
    if not pairs or not questions:
        raise QuorumError(f"{known} and {asked} both need questions with SQL")
    return Database(known=pairs, asked=questions, pool=pool)


def fit_coefficients(databases: Sequence[Database], sizes: Sequence[int]) -> Features:
    coefficients = Features(**START)
    for _ in range(ROUNDS):
        options = [trial.options for database in databases for trial in database.ask(coefficients, sizes)]
        coefficients = Features(**fit_weights(options, START, DEVIATION))
    return coefficients


def fit_priors(databases: Sequence[Database], coefficients: Features, sizes: Sequence[int]) -> dict[str, float]:
    """A logistic regression: the choice between an answer's signs and none."""
    options = []
    for database in databases:
        for signs, right in database.answer(database.ask(coefficients, sizes)):
            options.append(JudgedOptions(signals=(dict(signs), {}), right=(right, not right)))
    start = {name: 0.0 for name in LED_SIGNS if name not in NEEDS_MODEL}
    return fit_weights(options, start, DEVIATION)


def score_database(database: Database, coefficients: Features, priors: Signs) -> dict[str, float]:
    """With all its known questions. Raises QuorumError if the look-up answers none."""
    trials = database.ask(coefficients)
    chances = []
    for signs, right in database.answer(trials):
        confidence = estimate_chance(signs, priors)
        chances.append(confidence if right else 1 - confidence)
    if not chances:
        raise QuorumError("a database has no asked question that is new, and for which the look-up has a query")
    return {
        "asked": len(trials),
        "right": sum(trial.rights[:1] == (True,) for trial in trials),
        "proposal_loss": _measure_log_loss([trial.chance_of_truth for trial in trials]),
        "confidence_loss": _measure_log_loss(chances),
    }


def _measure_log_loss(chances_of_truth: Sequence[float]) -> float:
    return round(-fmean(log(max(chance, LEAST_CHANCE)) for chance in chances_of_truth), 3)


@tell_errors
def main() -> int:
    parser = ArgumentParser(
        "python -m measure.priors", description=__doc__, formatter_class=RawDescriptionHelpFormatter
    )
    parser.add_argument("--database", nargs=3, action="append", required=True, metavar=("NAME", "KNOWN", "ASKED"))
    parser.add_argument("--without", metavar="NAME", help="the database that is scored, and not fitted on")
    parser.add_argument(
        "--sizes", nargs="*", type=int, default=[30, 120], metavar="N", help="also fit with so few known questions"
    )
    arguments = parser.parse_args()
    names = [name for name, _, _ in arguments.database]
    if len(set(names)) < len(names):
        parser.error("each --database needs a name of its own")
    if arguments.without is not None and (arguments.without not in names or len(names) == 1):
        parser.error(f"--without must name one of several databases, and these are: {', '.join(names)}")
    if min(arguments.sizes, default=1) < 1:
        parser.error("--sizes must be at least 1")

    with ExecutorPool(1) as pool:
        databases = {name: read_database(known, asked, pool) for name, known, asked in arguments.database}
        fitted_on = [database for name, database in databases.items() if name != arguments.without]
        coefficients = fit_coefficients(fitted_on, arguments.sizes)
        priors = fit_priors(fitted_on, coefficients, arguments.sizes)
        scores = {
            name: {
                "fitted": score_database(database, coefficients, priors),
                "shipped": score_database(database, COEFFICIENTS, LED_SIGNS),
            }
            for name, database in databases.items()
        }
    found = {"without": arguments.without, "coefficients": coefficients._asdict(), "priors": priors, "scores": scores}
    sys.stdout.write(json.dumps(found, indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
