"""What stands between the loop's answer and whoever has asked: the operator's verdicts, and the reasons to decline."""

from collections.abc import Sequence
from functools import partial

from conf.shipped import is_shipped
from operate.ask.journal import Journal
from operate.ask.model import AskedModel
from operate.ask.new_lines import NewLines
from operate.ask.verified import VerifiedQuestions
from rewards.carriers import Execution, SqlTask
from rewards.sql.executor import ExecutorPool
from rewards.sql.probe import Probe
from rewards.sql.query import Query
from selection.answer import NoAnswer, ReplyWithoutQuery, VotedAnswer
from selection.declining import decline, find_objection
from selection.lookup import NO_LOOKUP, Lookup

EXPORTED = "train.jsonl"
"""An export has no such file, but the journal that would lie beside it."""


class LastWord:
    """Thread-safe. Its methods raise DatabaseUnreadable."""

    def __init__(
        self, model: AskedModel, verified: VerifiedQuestions, lookup: Lookup | None, executors: ExecutorPool
    ) -> None:
        self._model, self._verified, self._executors = model, verified, executors
        self._new_lines = NewLines(lookup, verified) if lookup else None
        if model.folder:
            verified.add_export(Journal(model.folder / EXPORTED))

    def choose_lookup(self, task: SqlTask) -> Lookup | None:
        """The model's, with the new lines if they matter for this question."""
        return self._new_lines.choose_lookup(task) if self._new_lines else None

    def check(self, task: SqlTask, answer: VotedAnswer | NoAnswer, lookup: Lookup | None) -> VotedAnswer | NoAnswer:
        """The answer as the verdicts leave it, and declined if it should not be shown."""
        answer = self.obey(task, answer)
        if answer.trust.declined or answer.trust.accepted or isinstance(answer, ReplyWithoutQuery):
            return answer
        # The shipped model knows no other words than those of the database. A larger one may.
        known = NO_LOOKUP if is_shipped(self._model.name) else lookup
        objection = find_objection(task, answer, known)
        return decline(answer, objection) if objection else answer

    def obey(self, task: SqlTask, answer: VotedAnswer | NoAnswer) -> VotedAnswer | NoAnswer:
        """No verdict is about a follow-up."""
        if task.earlier:
            return answer
        verified = self._verified.verify(task) if answer.trust.certainty == "verified" else None
        return self._verified.rulings.apply(
            task,
            answer,
            partial(self._run, task),
            is_own=verified is not None and not verified.exchanged,
            is_unanswerable=self._verified.is_unanswerable(task),
        )

    def _run(self, task: SqlTask, sqls: Sequence[str]) -> list[Execution]:
        query = Query(database=task.databases[0], sql="", budget=self._model.budget(task), dialect=task.dialect)
        return Probe(query=query, executors=self._executors).run(sqls)
