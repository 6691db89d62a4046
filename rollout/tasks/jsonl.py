"""Your own questions, in any format that querying/tables/records.py reads. docs/data.md lists the fields."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, replace
from functools import cache, partial
from itertools import groupby
from operator import itemgetter
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from conf.hub_data import on_hub, parse_hub_name
from conf.paths import plain_path
from conf.runtime.errors import first_line
from conf.runtime.server_address import SERVERS, server_name
from conf.schema.data import JsonlData, QuestionColumns, list_files
from querying.answers.doubts import warn_of_doubts
from querying.answers.reader import AnswerInvalid, read_known_answer
from querying.carriers import Expected, KnownAnswer, SqlTask
from querying.question_rows.keys import parse_cells, read_keyed
from querying.sql.files import SUFFIXES, describe_absence, engine_of, instance_files, is_present, on_server
from querying.sql.pasted import mend_pasted
from querying.sql.scripts.rows import get_script_digest, is_script_text, store_row_script
from querying.words import split_words
from rewards.outcomes import is_bare
from rollout.tasks.carriers import NEW, DatabasesMissing, DataError, Dropped, Split, TaskSet, Trace
from rollout.tasks.earlier_grown import add_lost_sources
from rollout.tasks.heldout import hold_out, hold_out_share
from rollout.tasks.messages import MESSAGE_FIELDS, MessageRow, read_message_row
from rollout.tasks.records import Loaded, Record, evenly_spaced, with_databases
from rollout.tasks.unlabelled import get_unlabelled_split

FIELDS = frozenset(
    {"id", "question", "database", "databases", "db_id", "sql", "ordered", "evidence", "difficulty", "trace"}
    | {"answer", "expected", "language", "schema", "source"}
)
"""The last two are for readers: a prompt shows the schema of the database itself."""
NEEDED = (("question",), ("sql", "answer", "expected"))
"""A file has one key of each group."""

GROWN = "grown"
"""The `source` of the tasks of data.grown."""

_MAKERS = ("template: ", "variant of ", "contrast: ")
"""Begin the `source` of a made line."""
_EXPECTED = TypeAdapter(Expected)
_EXPECTED_FIELDS = frozenset(field.name for field in fields(Expected))
_MISSING = "correct their paths in the file, or set data.databases to the folder that holds them"


def load_jsonl(config: JsonlData) -> TaskSet:
    """The training and held-out tasks. The training tasks are also used for supervised fine-tuning. Raises
    DataError.
    """
    found = _load_splits(config)
    if config.grown is not None:
        found = _add_grown(found, config, Path(config.grown))
    unscored = (
        Dropped(id=task.id, reason="gold missing", detail="a held-out row needs 'sql', 'answer' or 'expected'")
        for task in found.heldout
        if not task.databases
    )
    return replace(
        found,
        train=tuple(task for task in found.train if task.databases),
        heldout=tuple(task for task in found.heldout if task.databases),
        dropped=(*found.dropped, *unscored),
    )


def _load_splits(config: JsonlData) -> TaskSet:
    """The splits, which still have the rows that can only be imitated."""
    read = partial(read_split, config, imitates=True)
    if config.heldout_databases is not None:
        found, traces = read(list_files(config.train), "train", None)
        return hold_out(with_databases(found, _MISSING), config, traces)
    if config.heldout_share is not None:
        found, traces = read(list_files(config.train), "train", None)
        return hold_out_share(with_databases(found, _MISSING), config, traces)
    train, traces = read(list_files(config.train), "train", config.train_size)
    heldout = Loaded()
    if config.heldout is not None:
        heldout, _ = read(list_files(config.heldout), "heldout", config.heldout_size)
    with_databases(train, _MISSING)
    with_databases(heldout, _MISSING)
    sft = train
    if config.sft is not None:
        sft, taught = read(list_files(config.sft), "sft", None)
        traces |= taught
    return TaskSet(
        sft=sft.tasks,
        train=train.tasks,
        heldout=heldout.tasks,
        dropped=train.dropped + heldout.dropped + (sft.dropped if sft is not train else ()),
        traces=traces,
    )


def _add_grown(found: TaskSet, config: JsonlData, file: Path) -> TaskSet:
    """The tasks with those of `file` for SFT, except any that would give away a held-out question or database. Raises
    DataError.
    """
    grown, traces = read_split(config, file, "sft", None)
    with_databases(grown, _MISSING)
    if bare := next((task for task in grown.tasks if not task.gold_sqls), None):
        raise DataError(f"data.grown={file}: {bare.id} has no 'sql', and synthetic questions are only imitated")
    asked = {split_words(task.question, names=False) for task in found.heldout}
    hidden = {path for task in found.heldout for path in task.databases if config.heldout_databases is not None}
    taken = {task.id for task in (*found.sft, *found.train, *found.heldout)}
    tasks, shown = list(found.sft), dict(found.traces)
    for task in grown.tasks:
        if split_words(task.question, names=False) not in asked and hidden.isdisjoint(task.databases):
            name = f"{GROWN}:{task.id}"
            while name in taken:
                name += "+"
            taken.add(name)
            tasks.append(replace(task, id=name, source=GROWN))
            if task.id in traces:
                shown[name] = traces[task.id]
    return replace(found, sft=tuple(tasks), traces=shown, dropped=found.dropped + grown.dropped)


def read_split(
    config: JsonlData, file: Path | Sequence[Path], split: Split, size: int | None, *, imitates: bool = False
) -> tuple[Loaded, dict[str, Trace]]:
    """The tasks of one file or of several, and their traces by task id. `imitates`: a row of messages that ends with
    an answer needs no gold and no database. Raises DataError.
    """
    if config.database is not None and (absence := describe_absence(config.database, "there is no such file")):
        raise DatabasesMissing(f"data.database={absence}")
    files = [file] if isinstance(file, Path) else file
    for one in files:
        if split == "heldout" and on_hub(one) and parse_hub_name(one).split is None:
            raise DataError(f"{one}: name the split on which to measure, as in {one}:test")
    rows = evenly_spaced(read_files(config, files), size)
    loaded, traces = read_rows(config, rows, split, imitates=imitates)
    warn_of_doubts((task, task.where) for task in loaded.tasks)
    return loaded, traces


def read_files(config: JsonlData, files: Sequence[Path]) -> list[tuple[Path, Record]]:
    """The records of all files, each with its file, numbered as if the files were one. An id that an earlier file has
    gets the number of its own file, because each may count from 0. Raises DataError.
    """
    rows: list[tuple[Path, Record]] = []
    for number, file in enumerate(files, start=1):
        first, taken = len(rows), {record.name("id") for _, record in rows}
        for record in read_question_records(file, config.columns, database_keys=_list_database_keys(config)):
            if first:
                name = record.name("id")
                renamed = {"id": f"{name}@{number}"} if name and name in taken else {}
                record = replace(record, index=first + record.index, fields=record.fields | renamed)
            rows.append((file, record))
    return rows


def _list_database_keys(config: JsonlData) -> tuple[str, ...]:
    """The keys of which a row needs one to name its database; () if it needs none."""
    if config.database is not None:
        return ()
    return ("database", "databases") if config.databases is None else ("database", "databases", "db_id")


def read_rows(
    config: JsonlData, rows: Sequence[tuple[Path, Record]], split: Split, *, imitates: bool = False
) -> tuple[Loaded, dict[str, Trace]]:
    """Like `read_split`, for some of what `read_files` gives. Raises DataError."""
    loaded, traces = Loaded(), dict[str, Trace]()
    for file, own in groupby(rows, key=itemgetter(0)):
        part, taught = read_tasks(config, file, [record for _, record in own], split, imitates=imitates)
        loaded = Loaded(tasks=loaded.tasks + part.tasks, dropped=loaded.dropped + part.dropped)
        traces |= taught
    return loaded, traces


def read_question_records(
    file: Path,
    columns: QuestionColumns | None = None,
    also: frozenset[str] = frozenset(),
    *,
    folder: Path | None = None,
    database_keys: Sequence[str] = (),
) -> list[Record]:
    """The lines of a file with the fields of docs/data.md. `also`: further keys that the caller reads. `folder`: where
    the lines come from, if the file is a copy. `database_keys`: as for `unify_layout`. Raises DataError.
    """
    named = columns.model_dump() if columns else None
    # The turns of a conversation get their history from each other, so they have no messages of their own.
    records = read_keyed(
        file,
        FIELDS | also,
        named,
        needed=(NEEDED[0], (*NEEDED[1], "question")) if get_unlabelled_split() else NEEDED,
        with_messages=() if also else MESSAGE_FIELDS,
        database_keys=database_keys,
    )
    return [parse_cells(record) for record in add_lost_sources(records, folder or file.parent)]


def read_tasks(
    config: JsonlData, file: Path, records: Sequence[Record], split: Split, *, imitates: bool = False
) -> tuple[Loaded, dict[str, Trace]]:
    """Like `read_split`, for records of this file. Raises DataError."""
    tasks: dict[str, SqlTask] = {}
    dropped: list[Dropped] = []
    traces: dict[str, Trace] = {}
    # Many rows name the same database, and the disk is asked once for all of them.
    list_instances, is_there, find_engine = cache(_list_instances), cache(is_present), cache(engine_of)
    for record in records:
        task_id = _task_id(record, split)
        if task_id in tasks:
            raise DataError(f"{record.where}: id '{task_id}' is used twice")
        row = read_message_row(record)
        lacks_gold = all(record.fields.get(key) in (None, "", []) for key in NEEDED[1])
        unlabelled = lacks_gold and split == get_unlabelled_split() and not (row and row.transcript)
        if row is not None and lacks_gold and not unlabelled:
            tasks[task_id] = _without_gold(record, row, task_id, split, imitates=imitates)
            continue
        expected = _expected(record, split, rates=imitates)
        needs_gold = not unlabelled and (expected is None or expected.outcome == "sql")
        golds, answer = _golds_and_answer(record) if needs_gold else ((), None)
        db_id, databases = _databases(config, file, record, list_instances)
        missing = [path for path in databases if not is_there(path)]
        if missing or not databases:
            path = missing[0] if missing else f"{config.databases}/{db_id}/{db_id}.sqlite"
            dropped.append(Dropped(id=task_id, reason="database missing", detail=f"{record.where}: no file {path}"))
            continue
        tasks[task_id] = SqlTask(
            id=task_id,
            db_id=db_id,
            dialect=_dialect(record, databases, find_engine),
            question=_question(record, row),
            evidence=record.optional_text("evidence"),
            gold_sqls=golds,
            answer=answer,
            databases=databases if golds or answer is None else databases[:1],  # an answer is that of one instance
            denotation=config.denotation,
            ordered=record.flag("ordered"),
            split=split,
            difficulty=record.name("difficulty") or None,
            language=record.optional_text("language") or None,
            source=NEW if record.fields.get("source") == NEW else "",
            made=is_made(record.fields),
            expected=expected,
            messages=row.prompt if row else (),
            transcript=row.transcript if row else None,
            columns=record.columns,
            written=record.written,
            where=record.where if answer else "",
            unlabelled=unlabelled,
        )
        if record.fields.get("trace") is not None:
            traces[task_id] = _trace(record)
    return Loaded(tasks=tuple(tasks.values()), dropped=tuple(dropped)), traces


def is_made(fields: Mapping[str, object]) -> bool:
    """Whether `quorum new` or `quorum data grow` has made a line."""
    return str(fields.get("source")).startswith(_MAKERS)


def _task_id(record: Record, split: Split) -> str:
    return record.name("id") or f"jsonl-{split}-{record.index}"


def _question(record: Record, row: MessageRow | None) -> str:
    return record.text("question") if row is None or "question" in record.fields else row.prompt[-1][1]


def _without_gold(record: Record, row: MessageRow, id: str, split: Split, *, imitates: bool) -> SqlTask:
    """The task of a row that can only be imitated. Its database is not opened, but its name decides whether the row is
    held out. Raises DataError.
    """
    if row.transcript is None or not imitates:
        raise DataError(
            f"{record.where}: key 'sql' is missing: answers to 'messages' are scored by gold queries; if they have "
            "another name, write data.columns.sql=NAME"
        )
    database = record.fields.get("database")
    if is_script_text(database):
        database = _store_script(record)[0]
    return SqlTask(
        id=id,
        db_id=record.name("db_id") or (Path(server_name(database)).stem if isinstance(database, str) else ""),
        question=_question(record, row),
        gold_sqls=(),
        databases=(),
        split=split,
        messages=row.prompt,
        transcript=row.transcript,
    )


def _reject_unknown(record: Record, known: frozenset[str]) -> None:
    unknown = sorted(set(record.fields) - known)
    if unknown:
        raise DataError(f"{record.where}: unknown key '{unknown[0]}' (known: {', '.join(sorted(known))})")


def _strings(record: Record, key: str) -> tuple[str, ...]:
    """A string, or a list of at least one string, as a tuple. Raises DataError."""
    value = record.fields.get(key)
    if not isinstance(value, list):
        return (record.text(key),)
    if not value:
        raise DataError(f"{record.where}: '{key}' must be a string or a list of non-empty strings")
    return tuple(replace(record, fields={key: item}).text(key) for item in value)


def _golds_and_answer(record: Record) -> tuple[tuple[str, ...], KnownAnswer | None]:
    """The gold queries and the known answer, of which a line needs one. Raises DataError."""
    if record.fields.get("answer") is None:
        if "sql" not in record.fields:
            found = ", ".join(sorted(record.fields)) or "none"
            raise DataError(f"{record.where}: key 'sql' is missing (found: {found}): give 'sql', 'answer' or both")
        return _strings(record, "sql"), None
    try:
        answer = read_known_answer(record.fields["answer"])
    except AnswerInvalid as error:
        raise DataError(f"{record.where}: 'answer' {error}") from error
    # A table with both columns has a blank where nobody wrote the query.
    return () if record.fields.get("sql") in (None, "", []) else _strings(record, "sql"), answer


def _expected(record: Record, split: Split, *, rates: bool) -> Expected | None:
    """How a model should respond, from an object with the fields of `Expected`. `rates`: an unanswerable question may
    serve only to fit a confidence, which needs no more than that word. Raises DataError.
    """
    value = record.fields.get("expected")
    if value is None:
        return None
    if isinstance(value, str) and value.strip().casefold() == "unanswerable":
        value = {"outcome": "unanswerable"}
    if isinstance(value, dict):
        value = {name: own for name, own in value.items() if own is not None}  # Parquet has null for what is absent
        _reject_unknown(replace(record, where=f"{record.where} expected", fields=value), _EXPECTED_FIELDS)
    try:
        expected = _EXPECTED.validate_python(value)
    except ValidationError as error:
        raise DataError(f"{record.where}: 'expected': {first_line(error, otherwise='it cannot be read')}") from error
    # Training on it would pay for a bare claim.
    if is_bare(expected) and (split == "heldout" or (rates and expected.outcome == "unanswerable")):
        return expected
    # Without them, no response would be right.
    if expected.outcome == "clarify" and len(expected.options) < 2:
        raise DataError(f"{record.where}: 'expected' with outcome clarify needs at least two 'options'")
    if expected.outcome == "unanswerable" and not (expected.missing or "").strip():
        raise DataError(f"{record.where}: 'expected' with outcome unanswerable needs 'missing'")
    return expected


def _list_instances(folder: str, db_id: str) -> tuple[str, ...]:
    return instance_files(Path(folder), db_id, SUFFIXES)


def _databases(
    config: JsonlData, file: Path, record: Record, list_instances: Callable[[str, str], tuple[str, ...]]
) -> tuple[str, tuple[str, ...]]:
    """The db_id and the databases. Relative paths start at the folder of the question file."""
    named = [key for key in ("database", "databases") if record.fields.get(key) not in (None, "")]
    if len(named) == 2:
        raise DataError(f"{record.where}: give 'database' or 'databases', not both")
    if is_script_text(record.fields.get("database")):
        name, path = _store_script(record)
        return record.name("db_id") or name, (path,)
    if named:
        folder = Path.cwd() if on_hub(file) else file.parent
        value = record.fields[named[0]]
        places = _strings(record, named[0]) if not isinstance(value, dict) else (_path(_place(record)),)
        paths = tuple(path if on_server(path) else str(folder / plain_path(path)) for path in places)
        return record.name("db_id") or Path(server_name(paths[0])).stem, paths
    if config.database is not None and ("db_id" not in record.fields or config.databases is None):
        return record.name("db_id") or Path(server_name(config.database)).stem, (config.database,)
    if "db_id" not in record.fields:
        raise DataError(
            f"{record.where}: a question needs 'database' (a path) or 'db_id' (with data.databases set), unless "
            "data.database names one for all; data.columns.database=NAME names a column of paths or of scripts"
        )
    db_id = record.name("db_id") or record.text("db_id")
    if config.databases is None:
        raise DataError(f"{record.where}: names db_id '{db_id}', so data.databases must name the folder of databases")
    return db_id, list_instances(config.databases, db_id)


def _store_script(record: Record) -> tuple[str, str]:
    """A name for the database that the row's own script makes, and its path. Raises DataError."""
    script = record.text("database").replace("\r\n", "\n")
    path = store_row_script(mend_pasted(script))
    return f"script_{get_script_digest(path)[:12]}", path


def _place(record: Record) -> Record:
    """The fields of a `database` that names its engine. Raises DataError."""
    fields = record.fields["database"]
    if set(fields) not in ({"engine", "path"}, {"engine", "name"}):
        raise DataError(f"{record.where}: 'database' must be a path, or an object with 'engine' and 'path' (or 'name')")
    return Record(where=f"{record.where} database", index=record.index, fields=fields)


def _path(place: Record) -> str:
    """Only databases on a server have names."""
    if "path" in place.fields:
        return place.text("path")
    prefix = f"{place.text('engine')}:"
    # For another engine, `_dialect` says what is wrong.
    return (prefix if prefix in SERVERS else SERVERS[0]) + place.text("name")


def _dialect(record: Record, databases: tuple[str, ...], find_engine: Callable[[str], str]) -> str:
    """The engine that reads all of a task's files. Raises DataError."""
    engine, *others = dict.fromkeys(map(find_engine, databases))
    if others:
        raise DataError(f"{record.where}: its databases are of several engines: {engine}, {', '.join(others)}")
    if isinstance(record.fields.get("database"), dict) and (named := _place(record).text("engine")) != engine:
        raise DataError(f"{record.where}: {databases[0]} is a file of {engine}, not of {named}")
    return engine


def _trace(record: Record) -> Trace:
    """Reads a trace: "<think>reasoning</think>SQL", or {"reasoning": ..., "sql": ...}. Raises DataError."""
    value = record.fields["trace"]
    if isinstance(value, dict):
        parts = Record(where=f"{record.where} trace", index=record.index, fields=value)
        return Trace(reasoning=parts.optional_text("reasoning"), sql=parts.text("sql"))
    text = record.text("trace")
    opening, closing = text.count("<think>"), text.count("</think>")
    if not opening and not closing:
        return Trace(reasoning="", sql=text)
    head, _, sql = text.partition("</think>")
    if (opening, closing) != (1, 1) or not head.startswith("<think>") or not sql.strip():
        raise DataError(f"{record.where}: 'trace' must be <think>reasoning</think>SQL, or the SQL alone")
    return Trace(reasoning=head.removeprefix("<think>").strip(), sql=sql.strip())
