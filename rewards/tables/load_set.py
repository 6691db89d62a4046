"""Loads the files of a folder or archive into one database, and says what it did.

Each file is read alone first. One that leaves something open is read again with what the others show: the other parts
of its table, and for dates the whole folder. Parts are then united (wholes.py, unite.py).
"""

import os
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import duckdb

from rewards.tables.choices import Assumption, OpenChoice
from rewards.tables.columns import Conventions
from rewards.tables.file_names import FileName, choose_free, read_names
from rewards.tables.layout import find_common_folder
from rewards.tables.limits import FileEmpty, FileUnreadable
from rewards.tables.load import Loaded, load_table
from rewards.tables.unite import AS_WRITTEN, Connect, list_files, quote, unite_parts
from rewards.tables.wholes import NO_HEADER, SKETCHED, Part, Whole, find_wholes, group_by_columns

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
    connect: Connect, folder: Path, paths: Sequence[str], name: str, scratch: Path, assumed: Assumption
) -> LoadedSet:
    """`paths` start at `folder`, which the user calls `name`. Raises FileUnreadable, duckdb.Error and OSError."""
    return _SetLoader(connect, folder, read_names(paths, name), scratch, assumed).load()


class _SetLoader:
    def __init__(
        self, connect: Connect, folder: Path, files: Sequence[FileName], scratch: Path, assumed: Assumption
    ) -> None:
        self._connect, self._folder, self._files, self._scratch = connect, folder, files, scratch
        self._assumed = assumed
        self._loaded: dict[FileName, Loaded] = {}
        self._beside: dict[FileName, Conventions] = {}

    def load(self) -> LoadedSet:
        empty = self._load_each()
        if not self._loaded:
            raise FileUnreadable(f"{self._folder} holds no table: its files are empty")
        files = [file for file in self._files if file in self._loaded]
        parts = [Part(file=file, types=self._loaded[file].types, rows=self._loaded[file].rows) for file in files]
        parts = self._lend_headers(parts)
        wholes = find_wholes(parts, self._sketch)
        lines = list(self._describe_files(files, wholes))
        taken = {file.table.lower() for file in files}
        for whole in wholes:
            name = choose_free(f"{whole.name}_all" if whole.name.lower() in taken else whole.name, taken)
            taken.add(name.lower())
            lines += unite_parts(self._connect, whole, name, self._load_as_written)
        lines += _describe_apart(parts, wholes)
        if told := [file.path for file in empty if not file.is_shard]:
            lines.append(f"has empty files, which were left out: {', '.join(told)}")
        orders = self._gather(files).dates
        choices = [choice for file in files for choice in self._loaded[file].choices]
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
                        connection.execute(f"ALTER TABLE {quote(part.file.table)} RENAME {own} TO {quote(name)}")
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
            connection.execute(f"DROP TABLE IF EXISTS {quote(file.table)}")
            self._loaded[file] = self._load(connection, file, quote(file.table))

    def _load_as_written(self, connection: duckdb.DuckDBPyConnection, part: Part, text: Sequence[str]) -> None:
        own = dict(zip(part.types, self._loaded[part.file].types, strict=True))  # its header may be lent
        self._load(connection, part.file, AS_WRITTEN, [own[name] for name in text])
        for name in own:
            if name != own[name]:
                connection.execute(f"ALTER TABLE {AS_WRITTEN} RENAME {own[name]} TO {quote(name)}")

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
                    connection, path, table, Path(own), unconverted=text, beside=beside, assumed=self._assumed
                )
        except duckdb.InvalidInputException as error:
            reason = str(error).partition("\n")[0]
            raise FileUnreadable(f"{path} cannot be loaded as a table: {reason}") from error

    def _sketch(self, part: Part, columns: Sequence[str]) -> list[int]:
        hashed = f"hash({', '.join(map(quote, columns))})"
        with self._connect() as connection:
            smallest = f"SELECT min({hashed}, {SKETCHED}) FROM {quote(part.file.table)}"
            return sorted(connection.execute(smallest).fetchall()[0][0] or ())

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
                yield f"({file.path.removeprefix(around)}) {line}"


def _name_kind(note: str) -> str:
    """A note without its counts, and without the advice that names its file."""
    return "".join(letter for letter in note.partition(" write `")[0] if not letter.isdigit() and letter != ",")


def _describe_apart(parts: Sequence[Part], wholes: Sequence[Whole]) -> Iterator[str]:
    owner = {part.file: place for place, whole in enumerate(wholes) for part in whole.parts}
    for place, whole in enumerate(wholes):
        patterns = {part.file.pattern for part in whole.parts}
        if unlike := [part for part in parts if part.file.pattern in patterns and owner.get(part.file) != place]:
            yield f"keeps {list_files(unlike)} apart from {list_files(whole.parts)}, because their columns differ"
    for group in group_by_columns(parts):
        if len({owner.get(part.file, part.file) for part in group}) > 1:
            yield (
                f"has the same columns in {list_files(group)}, which stay separate tables, so a question sees only "
                "one: parts of one table have names that differ only in a number, and do not repeat each other's rows"
            )
