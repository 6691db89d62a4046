"""Settings of the questions of a benchmark: one variant for each published layout, and for your own files."""

from typing import Annotated, Literal

from pydantic import Field, NonNegativeInt

from conf.schema.base import PathBelow, PathText, Section
from conf.schema.data import Denotation, DialogColumns, MadeDialogs, QuestionColumns, QuestionFiles, Taught


class SpiderQuestions(Section):
    """Spider in its published layout: ROOT/dev.json, tables.json, database/<db_id>/*.sqlite."""

    type: Literal["spider"] = "spider"
    root: PathText
    """Folder of the data set."""
    split: Literal["dev", "test", "train"] = "dev"
    """The published question file to use."""
    questions: PathBelow | None = None
    """Another question file than the split's, relative to root."""
    tables: PathBelow | None = None
    """Another schema file than the split's, relative to root. Exact set match reads the foreign keys from it."""
    databases: PathBelow | None = None
    """Another database folder than the split's, relative to root, such as that of the test-suite databases."""


class BirdQuestions(Section):
    """BIRD in its published layout: ROOT/dev.json, dev_databases/<db_id>/<db_id>.sqlite; also train and mini-dev."""

    type: Literal["bird"] = "bird"
    root: PathText
    """Folder of the data set."""
    split: Literal["dev", "train", "mini_dev"] = "dev"
    """The published question file to use."""
    questions: PathBelow | None = None
    """Another question file than the split's, relative to root."""
    databases: PathBelow | None = None
    """Another database folder than the split's, relative to root."""


class WtqQuestions(Section):
    """WikiTableQuestions in its published layout: ROOT/data/*.tsv, csv/*/*.tsv, tagged/data/*.tagged."""

    type: Literal["wtq"] = "wtq"
    root: PathText
    """Folder of the data set."""
    split: Literal["test", "dev", "train"] = "test"
    """The published question file to use. test: pristine-unseen-tables. dev and train: the parts of random-split-1."""


class JsonlQuestions(Section):
    """Your own questions."""

    type: Literal["jsonl"] = "jsonl"
    questions: QuestionFiles
    """JSON lines, a JSON list, a CSV, TSV, .xlsx or Parquet file, hub:OWNER/NAME:SPLIT, or a list of these
    (docs/data.md, jsonl)."""
    database: PathText | None = None
    """The database file of all lines that name none (null: each line names its own)."""
    databases: PathText | None = None
    """Folder with <db_id>/<db_id>.{sqlite,duckdb,pgsql,mysql}, for lines that give a db_id instead of a database."""
    columns: QuestionColumns = QuestionColumns()
    denotation: Denotation = "value"
    """When two results are equal. value: the same rows equally often, in the same order if the gold query sorts; floats
    up to 1e-6. relaxed: also with more columns, in another order, or rounded. spider: exact numbers; columns may be in
    another order. bird: the same set of rows."""


class _PublishedDialogs(Taught):
    root: PathText
    """Folder of the data set."""
    split: Literal["dev", "train"] = "dev"
    """The published file of conversations to use."""
    questions: PathBelow | None = None
    """Another file of conversations than the split's, relative to root."""
    tables: PathBelow | None = None
    """Another schema file than ROOT/tables.json, relative to root. Exact set match reads the foreign keys from it."""
    databases: PathBelow | None = None
    """Another database folder than ROOT/database, relative to root, such as that of Spider."""


class SparcQuestions(_PublishedDialogs):
    """SParC in its published layout: ROOT/dev.json, tables.json, database/<db_id>/*.sqlite."""

    type: Literal["sparc"] = "sparc"


class CosqlQuestions(_PublishedDialogs):
    """CoSQL in its published layout: ROOT/sql_state_tracking/cosql_dev.json, tables.json, database/<db_id>/*.sqlite."""

    type: Literal["cosql"] = "cosql"
    acts: bool = False
    """Make each question back a turn of its own, in which the model must ask back (docs/dialogs.md). false: it stays a
    part of the user's text, as in the official evaluation."""


class InteractQuestions(Taught):
    """BIRD-Interact's tasks for SQLite: ROOT/mini_interact.jsonl, <db>/<db>.sqlite, <db>/<db>_kb.jsonl."""

    type: Literal["interact"] = "interact"
    root: PathText
    """Folder of the data set."""
    questions: PathBelow = "mini_interact.jsonl"
    """File of the tasks with their gold queries, relative to root."""
    patience: NonNegativeInt = 3
    """Questions back that the user answers, beside one for each critical vague term."""


class DialogLines(Taught):
    """Your own conversations in one file."""

    type: Literal["jsonl"] = "jsonl"
    questions: PathText
    """One turn a line, with the fields of your own questions (docs/data.md, jsonl) and `dialog` and `turn`."""
    databases: PathText | None = None
    """Folder with <db_id>/<db_id>.{sqlite,duckdb,pgsql,mysql}, for lines that give a db_id instead of a database."""
    columns: DialogColumns = DialogColumns()


DialogQuestions = Annotated[
    SparcQuestions | CosqlQuestions | InteractQuestions | DialogLines | MadeDialogs, Field(discriminator="type")
]
