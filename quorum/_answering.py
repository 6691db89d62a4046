"""The model that the process of a Python program keeps between questions (quorum/_work.py)."""

from contextlib import ExitStack, closing
from pathlib import Path
from typing import TYPE_CHECKING

from conf.events import Lines, listening
from conf.terminal import say
from quorum.results import Answer

if TYPE_CHECKING:
    from operate.ask.answer import VotedAnswer


class Answering:
    """`opened` closes it."""

    def __init__(self, opened: ExitStack) -> None:
        self._opened = opened
        self._tables: dict[Path, Path] = {}

    def load(
        self,
        source: str,
        checkpoint: str | None,
        name: str | None,
        server: str | None,
        seed: int,
        timeout: float | None,
        fallback: dict[str, object],
    ) -> None:
        from operate.ask.asker import Asker, open_sampler
        from operate.ask.model import open_model

        with listening(Lines(say)):
            model = open_model(source, checkpoint, name, served=server is not None, timeout=timeout, fallback=fallback)
        self._asker = self._opened.enter_context(closing(Asker(model, open_sampler(model, seed=seed, server=server))))

    def ask(
        self, text: str, evidence: str, database: Path, is_table: bool, n: int | None, repair: bool | None
    ) -> Answer | str:
        """The answer, or why the model has none. `database` does not depend on the working directory."""
        from operate.ask.answer import NoAnswer
        from operate.ask.asker import Question
        from operate.ask.databases import as_df, check_database

        if is_table:
            if database not in self._tables:
                self._tables[database] = self._opened.enter_context(as_df(database))
            database = self._tables[database]
        check_database(database)
        try:
            question = Question(text=text, database=database, evidence=evidence)
            return _answer(self._asker.ask(question, n=n, repair=repair))
        except NoAnswer as error:
            return str(error)


def _answer(voted: "VotedAnswer") -> Answer:
    return Answer(
        sql=voted.sql,
        columns=voted.execution.columns,
        rows=voted.execution.rows,
        agreeing=voted.agreeing,
        ran=voted.ran,
        candidates=voted.candidates,
        repaired=voted.repaired,
        written_sql=voted.written_sql or voted.sql,
        changes=voted.changes,
        notes=voted.notes,
        certainty=voted.trust.certainty,
        confidence=voted.trust.confidence,
        basis=voted.trust.basis,
        reasons=voted.trust.reasons,
        similar=tuple((one.question, one.sql) for one in voted.trust.similar),
        author=voted.trust.author,
        cost_usd=voted.trust.cost_usd,
        formatted_sql=voted.formatted_sql,
        meaning=voted.meaning,
    )
