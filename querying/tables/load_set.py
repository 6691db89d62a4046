"""Loads the files of a folder or archive, or the sheets of a workbook, into one database, and says what it did.

Each file is read alone first. One that leaves something open is read again with what the others show: the other parts
of its table, and for dates the whole folder. Parts are then united (wholes.py, unite.py).
"""

import os
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import duckdb

from querying.quoting import quote_name
from querying.tables.choices import Assumption, OpenChoice
from querying.tables.columns import Conventions
from querying.tables.evidence import Part
from querying.tables.file_names import FileName, choose_free
from querying.tables.layout import find_common_folder
from querying.tables.limits import FileEmpty, FileUnreadable
from querying.tables.load import Loaded, load_table
from querying.tables.settings import advise, read_settings
from querying.tables.sheets import name_tables
from querying.tables.unite import AS_WRITTEN, add_name, carry_choices, list_files, unite_parts
from querying.tables.wholes import NO_HEADER, Whole, find_main_sheets, find_wholes, group_by_columns
from querying.tables.workbook import list_sheets
from querying.tables.writer import Connect

_TOLD_PARTS = 3
"""The same note is told for so many parts of a table."""


@dataclass(frozen=True, kw_only=True, slots=True)
class LoadedSet:
    """What loading a folder has shown.

    >>> LoadedSet(lines=["(sales.csv) has 1 row and 1 column: day DATE"], dates="dmy", choices=[]).dates
    'dmy'
    """

    lines: Sequence[str]
    """For the user. Each continues a sentence that begins with the folder's name."""
    dates: str | None
    """The order of day and month, if the files show one and agree."""
    choices: Sequence[OpenChoice]


def load_set(
    connect: Connect,
    folder: Path,
    paths: Sequence[str],
    name: str,
    scratch: Path,
    assumed: Assumption,
    text: Sequence[str] = (),
) -> LoadedSet:
    """`paths` start at `folder`, which the user calls `name`. `text`: columns that the caller knows to be texts.
    Raises FileUnreadable, duckdb.Error and OSError.
    """
    return _SetLoader(connect, folder, name_tables(folder, paths, name), scratch, assumed, text).load()


class _SetLoader:
    def __init__(
        self,
        connect: Connect,
        folder: Path,
        files: Sequence[FileName],
        scratch: Path,
        assumed: Assumption,
        text: Sequence[str],
    ) -> None:
        self._connect, self._folder, self._files, self._scratch = connect, folder, files, scratch
        self._assumed, self._text = assumed, text
        self._loaded: dict[FileName, Loaded] = {}
        self._beside: dict[FileName, Conventions] = {}

    def load(self) -> LoadedSet:
        empty = self._load_each()
        if not self._loaded:
            raise FileUnreadable(f"{self._folder} holds no table: its files are empty")
        files = [file for file in self._files if file in self._loaded]
        parts = self._lend_headers([self._make_part(file) for file in files])
        with self._connect() as connection:
            wholes = find_wholes(connection, parts)
        lines = [*self._describe_files(files, wholes), *self._check_sheets(parts)]
        choices = [choice for file in files for choice in self._loaded[file].choices]
        taken = {file.table.lower() for file in files}
        for whole in wholes:
            name = choose_free(f"{whole.name}_all" if whole.name.lower() in taken else whole.name, taken)
            taken.add(name.lower())
            united = unite_parts(self._connect, whole, name, self._load_as_written)
            lines += united.notes
            choices += [*united.choices, *carry_choices(choices, whole, name)]
        for main in find_main_sheets(parts):
            if main.file.folder.lower() not in taken:
                taken.add(main.file.folder.lower())
                add_name(self._connect, main.file.table, main.file.folder)
        lines += _describe_apart(parts, wholes)
        if told := [file.shown for file in empty if not file.is_shard]:
            lines.append(f"has empty files, which were left out: {', '.join(told)}")
        orders = self._gather(files).dates
        return LoadedSet(lines=lines, dates=min(orders) if len(orders) == 1 else None, choices=choices)

    def _load_each(self) -> list[FileName]:
        """Returns the empty files."""
        empty = []
        for file in self._files:
            try:
                self._load_own(file)
            except FileEmpty:
                empty.append(file)
        families: dict[tuple[str, ...], list[FileName]] = {}
        for file in self._files:
            families.setdefault(file.pattern, []).append(file)
        everywhere = self._gather(self._files)
        for family in families.values():
            near = self._gather(family)
            beside = Conventions(dates=near.dates or everywhere.dates, decimal=near.decimal, missing=near.missing)
            for file in family:
                if file in self._loaded and self._loaded[file].open.is_decided_by(beside):
                    self._beside[file] = beside
                    self._load_own(file)
        return empty

    def _make_part(self, file: FileName) -> Part:
        loaded = self._loaded[file]
        try:
            unite = read_settings(self._folder / file.path).unite
        except FileUnreadable:  # only a Parquet file gets here, and its note tells the fault
            unite = None
        return Part(file=file, types=loaded.types, rows=loaded.rows, unite=unite)

    def _check_sheets(self, parts: Sequence[Part]) -> Iterator[str]:
        """Yields the notes on workbooks with several tables. Raises FileUnreadable for a setting that fits no sheet."""
        for path in dict.fromkeys(part.file.path for part in parts if part.file.sheet is not None):
            file = self._folder / path
            columns = {name.lower() for part in parts if part.file.path == path for name in part.types}
            if unknown := [name for name in read_settings(file).text if name.lower() not in columns]:
                raise FileUnreadable(f"{file} has no column {unknown[0]!r}, which its setting `text` names")
            yield from (f"({path}) {note}" for note in list_sheets(file).describe())

    def _lend_headers(self, parts: Sequence[Part]) -> list[Part]:
        """Of a file that was cut into numbered pieces, only the first has the header."""
        headers: dict[tuple[object, ...], list[str]] = {}
        named = []
        for part in parts:
            kind = *part.file.pattern, len(part.types)
            if not all(map(NO_HEADER.fullmatch, part.types)):
                headers.setdefault(kind, list(part.types))
            elif kind in headers:
                with self._connect() as connection:
                    for own, name in zip(part.types, headers[kind], strict=True):
                        connection.execute(
                            f"ALTER TABLE {quote_name(part.file.table)} RENAME {own} TO {quote_name(name)}"
                        )
                part = replace(part, types=dict(zip(headers[kind], part.types.values(), strict=True)))
            named.append(part)
        return named

    def _gather(self, files: Sequence[FileName]) -> Conventions:
        shown = [self._loaded[file].shown for file in files if file in self._loaded]
        return Conventions(
            dates=frozenset(order for one in shown for order in one.dates),
            decimal=frozenset(mark for one in shown for mark in one.decimal),
            missing=frozenset(marker for one in shown for marker in one.missing),
        )

    def _load_own(self, file: FileName) -> None:
        with self._connect() as connection:
            connection.execute(f"DROP TABLE IF EXISTS {quote_name(file.table)}")
            self._loaded[file] = self._load(connection, file, quote_name(file.table))

    def _load_as_written(self, connection: duckdb.DuckDBPyConnection, part: Part, text: Sequence[str]) -> None:
        own = dict(zip(part.types, self._loaded[part.file].types, strict=True))  # its header may be lent
        self._load(connection, part.file, AS_WRITTEN, [own[name] for name in text])
        for name in own:
            if name != own[name]:
                connection.execute(f"ALTER TABLE {AS_WRITTEN} RENAME {own[name]} TO {quote_name(name)}")

    def _load(
        self, connection: duckdb.DuckDBPyConnection, file: FileName, table: str, text: Sequence[str] = ()
    ) -> Loaded:
        path = self._folder / file.path
        if not os.path.getsize(path):
            raise FileEmpty(f"{path} holds no table: it is empty")
        beside = self._beside.get(file, Conventions())
        try:
            with TemporaryDirectory(dir=self._scratch) as own:
                return load_table(
                    connection,
                    path,
                    table,
                    Path(own),
                    sheet=file.sheet,
                    text=self._text,
                    unconverted=text,
                    beside=beside,
                    assumed=self._assumed,
                )
        except duckdb.InvalidInputException as error:
            reason = str(error).partition("\n")[0]
            raise FileUnreadable(f"{path} cannot be loaded as a table: {reason}") from error

    def _describe_files(self, files: Sequence[FileName], wholes: Sequence[Whole]) -> Iterator[str]:
        """Of many parts only the first are described, and those with a note of a new kind."""
        around = find_common_folder([file.path for file in self._files])
        owner = {part.file: place for place, whole in enumerate(wholes) for part in whole.parts}
        told: dict[tuple[int, str], int] = {}
        for file in files:
            loaded = self._loaded[file]
            for kind, line in (("", loaded.summary), *((_name_kind(note), note) for note in loaded.notes)):
                if file in owner:
                    key = owner[file], kind
                    told[key] = told.get(key, 0) + 1
                    if told[key] > _TOLD_PARTS:
                        continue
                yield f"({file.shown.removeprefix(around)}) {line}"


def _name_kind(note: str) -> str:
    """A note without its counts, and without the advice that names its file."""
    return "".join(letter for letter in note.partition(" write `")[0] if not letter.isdigit() and letter != ",")


def _describe_apart(parts: Sequence[Part], wholes: Sequence[Whole]) -> Iterator[str]:
    united = [{part.file for part in whole.parts} for whole in wholes]
    for group in group_by_columns(part for part in parts if part.unite is not False):
        if not any(all(part.file in files for part in group) for files in united):
            advice = advise(Path(group[0].file.path), "unite: true")
            yield (
                f"has the same columns in {list_files(group)}, which stay separate tables, as copies, sums or "
                f"different things: if they are parts of one, {advice}"
            )
