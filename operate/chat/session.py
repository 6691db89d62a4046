"""The state of a chat, behind the terminal, the page and MCP: its exchanges, and the verdicts on them."""

import os
from argparse import Namespace
from collections.abc import Mapping, Sequence
from pathlib import Path

from conf.errors import QuorumError
from conf.events import Lines, listening
from conf.schema.data import JsonlData
from conf.terminal import say
from operate.ask.asker import Question, task_of
from operate.ask.model import open_named
from operate.ask.training_file import TrainingFile
from operate.ask.verified import read_own_data
from operate.chat.exchange import Exchange, Result, Verdict
from operate.chat.replies import Replier
from operate.serve import name_databases
from rewards.carriers import SqlTask
from rewards.sql.files import on_server

DEFAULT_FILE = Path("chat.jsonl")
"""The training file of a model that has none of its own."""


class Session:
    """Close it to end its processes. Not thread-safe."""

    def __init__(self, replier: Replier, databases: Mapping[str, Path], training: TrainingFile, *, verb: str) -> None:
        """`verb` is the command, which new lines name as their source."""
        self.replier, self.databases, self.training, self._verb = replier, databases, training, verb
        self.exchanges: list[Exchange] = []

    @property
    def follows_by_default(self) -> bool:
        """A model that was trained on single questions gets earlier ones only on request, because its prompt is then
        no longer that of its training.
        """
        model = self.replier.model
        return model.plain or model.carried.history is not None

    def ask(self, text: str, *, db: str | None = None, follows: int | None = None) -> Exchange:
        """`follows` is the id of the exchange that the question continues. Raises QuorumError for a wrong argument, and
        if the model or the database fails.
        """
        before = None if follows is None else self._find(follows)
        if db is None and (before or len(self.databases) == 1):
            db = before.db if before else next(iter(self.databases))
        if db is None or db not in self.databases:
            raise QuorumError(f"db: choose one of {', '.join(self.databases)}")
        if before and before.db != db:
            raise QuorumError(f"answer {before.id} is about {before.db}, and so is a follow-up")
        reply = self.replier.reply(Question(text=text, database=self.databases[db]), before)
        id = len(self.exchanges) + 1
        made = Exchange(id=id, db=db, question=text.strip(), reply=reply, follows=before, remembered=reply.remembered)
        self.exchanges.append(made)
        return made

    def judge(self, id: int, verdict: Verdict, *, sql: str | None = None, question: str | None = None) -> Exchange:
        """Files a verdict on the query that was shown last. `sql` is the right query in its place, and is executed
        first. `question` is the wording for training, which a follow-up needs. Raises QuorumError.
        """
        exchange = self._find(id)
        shown, approves = exchange.shown, sql is not None or verdict == "right"
        if sql is None and verdict == "right" and shown is None:
            raise QuorumError("this answer has no query: give the right one")
        if exchange.follows and question is None and approves:
            raise QuorumError("training shows a follow-up without the earlier questions: write the question in full")
        if question is None:
            question = exchange.filed_as or exchange.full_question
        task = task_of(self.replier.model, Question(text=question, database=self.databases[exchange.db]))
        right, remembered = (shown, exchange.remembered) if approves else (None, exchange.reply.remembered)
        if sql is not None:
            right, remembered = self._execute(task, sql.strip())
        own = exchange.reply.result
        correction = None if right and own and right.sql == own.sql else right
        wrong = shown.sql if shown and (right is None or right.sql != shown.sql) else None
        exchange.filed = self.training.record(
            task,
            right=right.sql if right else None,
            wrong=wrong,
            source=f"{self._verb}: {'corrected' if correction else 'right' if right else 'wrong'}",
            withheld="many wrong queries return no rows too" if right and not right.count else "",
            reworded=(exchange.filed_as, shown.sql) if shown and exchange.filed_as not in ("", task.question) else None,
        )
        # Many wrong queries return no rows too.
        self.replier.verified.judge(task, right=right.sql if right and right.count else None, wrong=wrong)
        exchange.verdict, exchange.filed_as = "right" if right else "wrong", task.question
        exchange.correction, exchange.remembered = correction, remembered
        return exchange

    def close(self) -> None:
        self.replier.close()

    def _execute(self, task: SqlTask, sql: str) -> tuple[Result, str]:
        """The result of the user's query, and how a follow-up shows it."""
        if not sql or any("\ud800" <= character <= "\udfff" for character in sql):
            raise QuorumError("the query is empty, or no UTF-8 text")
        ran = self.replier.execute(task, sql)
        if ran.status != "ok":
            raise QuorumError(f"the query fails, so nothing was saved: {ran.error}")
        return Result.of(sql, ran, task.dialect), self.replier.remember(task, sql, ran)

    def _find(self, id: int) -> Exchange:
        if not 1 <= id <= len(self.exchanges):
            raise QuorumError(f"there is no answer {id} in this chat")
        return self.exchanges[id - 1]


def open_session(arguments: Namespace, databases: Sequence[str], *, verb: str) -> Session:
    """Checks the arguments of `quorum chat` or `quorum mcp`. No engine starts. Raises QuorumError."""
    named = name_databases(databases)
    step_in_name = "@" in arguments.run and not os.path.exists(arguments.run)
    if arguments.server and (arguments.checkpoint is not None or step_in_name):
        raise QuorumError("--server answers with the checkpoint that it serves: choose it for `quorum serve`")
    with listening(Lines(say)):
        model = open_named(arguments, served=arguments.server is not None)
    data = read_own_data(model.folder)
    if data is not None and arguments.train is None:
        say("a run cannot be resumed once its training file has grown: if you may want to, give --train FILE")
    if data is None:
        first = next(iter(named.values()))
        data = JsonlData(train=str(DEFAULT_FILE.absolute()), database=None if on_server(first) else str(first))
    training = TrainingFile(data, arguments.heldout, arguments.train and arguments.train.absolute())
    replier = Replier(model, n=arguments.n, repair=arguments.repair, server=arguments.server, data=data)
    if arguments.train is not None:
        replier.verified.add_file(training.source)
    try:
        training.check()
    except QuorumError as error:
        if arguments.train is not None or arguments.heldout:
            raise
        # A run that has moved to another machine can still be asked.
        say(f"no question can be added to the training file, so choose another with --train: {error}")
    return Session(replier, named, training, verb=verb)
