"""What the search and the look-up know of the databases. Each is read when a question first needs it."""

from collections import Counter
from collections.abc import Callable, Sequence

from conf.schema.reward import BudgetConfig
from querying.carriers import SqlTask
from querying.sql.executor import ExecutorPool
from querying.sql.keys import Key
from querying.sql.probe import Probe
from querying.sql.query import Query
from rollout.linking.cells import NamedCells
from rollout.prompt.schema import SchemaReader
from selection.lookup import KnownQuestion
from selection.wording import text_key
from trainer.search.hinted import Hinted, locate_hints
from trainer.search.mentions import Mentions
from trainer.search.needs import NeedReader, Needs
from trainer.search.tables import Tables

MAX_CELLS = 3_000_000
"""Most cells in memory, of all databases together."""


class Databases:
    """`seen` has the keys of gold queries, and `known` the user's own questions with their queries. `shows_cells`: the
    prompt has the hint of prompt.linking=cells. No table is read once it is `late`. The methods raise
    DatabaseUnreadable.
    """

    def __init__(
        self,
        tasks: Sequence[SqlTask],
        pool: ExecutorPool,
        budget: BudgetConfig,
        *,
        seen: Sequence[Key] = (),
        known: Sequence[KnownQuestion] = (),
        shows_cells: bool = False,
        late: Callable[[], bool] = lambda: False,
    ) -> None:
        self._pool, self._budget, self._seen, self._late = pool, budget, seen, late
        self._asked = Counter(word for task in tasks for word in set(text_key(task.question).split()))
        # A known question does not say which database it is about.
        self._known = known if len({task.databases[0] for task in tasks}) == 1 else ()
        self._tables: dict[str, Tables] = {}
        self._readers: dict[str, NeedReader] = {}
        self._cells = NamedCells() if shows_cells else None
        self._schemas = SchemaReader(example_values=0)

    @property
    def left_out(self) -> tuple[str, ...]:
        """The names of the tables that are not in memory."""
        return tuple(name for tables in self._tables.values() for name in tables.left_out)

    def tables_of(self, task: SqlTask) -> Tables:
        if (database := task.databases[0]) not in self._tables:
            query = Query(database=database, sql="", budget=self._budget, dialect=task.dialect)
            room = MAX_CELLS - sum(tables.cells for tables in self._tables.values())
            self._tables[database] = Tables(Probe(query=query, executors=self._pool), room, self._seen, self._late)
        return self._tables[database]

    def hints_of(self, task: SqlTask, mentions: Mentions) -> list[Hinted]:
        """The further conditions that the task's prompt shows."""
        if self._cells is None:
            return []
        matches = self._cells.find(task, self._schemas.read(task))
        return list(locate_hints(matches, mentions, self.tables_of(task)))

    def needs_of(self, task: SqlTask, mentions: Mentions | None = None) -> Needs:
        """What a query for the task must have. `mentions` saves reading the question again."""
        tables = self.tables_of(task)
        if (database := task.databases[0]) not in self._readers:
            self._readers[database] = NeedReader(tables, self._asked, self._known)
        return self._readers[database].read(mentions or Mentions(task.question, task.evidence, tables))
