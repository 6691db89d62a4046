"""Which files are copied, where to, and by which reader."""

import csv
import json
import os
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

from conf.errors import DataError
from curation.pseudonyms.postgres import copy_script
from curation.pseudonyms.replacer import Replacer
from curation.pseudonyms.sqlite import copy_sqlite
from rewards.sql.files import DUCKDB_MARK, SCRIPT_SUFFIX, on_server
from rewards.tables.cells import read_cells
from rewards.tables.limits import FileUnreadable
from rewards.tables.records import read_json_lines, read_lines_text

_BY_SUFFIX = {
    SCRIPT_SUFFIX: "postgres",
    ".parquet": "parquet",
    **dict.fromkeys((".jsonl", ".ndjson", ".json"), "json"),
    **dict.fromkeys((".csv", ".tsv"), "cells"),
    **dict.fromkeys((".txt", ".md", ".sql", ".yaml", ".yml", ".log"), "text"),
}
READABLE = f"SQLite and DuckDB files, and {', '.join(_BY_SUFFIX)}"


def format_of(file: Path) -> str | None:
    """None for a file that cannot be searched. Raises DataError."""
    if not file.is_file():
        return None
    try:
        with file.open("rb") as opened:
            head = opened.read(16)
    except OSError as error:
        raise DataError(f"{file} cannot be read: {error.strerror}") from error
    if head == b"SQLite format 3\0":
        return "sqlite"
    return "duckdb" if head[DUCKDB_MARK[0]] == DUCKDB_MARK[1] else _BY_SUFFIX.get(file.suffix.lower())


class Copier:
    """Copies a file or folder, and the databases that its lines name. All methods raise DataError."""

    def __init__(self, source: Path, replacer: Replacer) -> None:
        self._replacer, self._root = replacer, source if source.is_dir() else source.parent
        self.places: dict[Path, Path] = {}
        """Each file's place in the output, before personal data in its name is replaced."""
        self.left_out: list[Path] = []
        for file in _files_below(source) if source.is_dir() else [source]:
            if format_of(file) is None:
                self.left_out.append(file.relative_to(self._root))
            else:
                self.places[file] = file.relative_to(self._root)
        if not self.places:
            raise DataError(f"input={source} has nothing that can be read: {READABLE}")

    def copy(self, output: Path) -> None:
        """Reads everything once to learn, and once more to write."""
        done = 0
        while pending := list(self.places)[done:]:  # a file of questions adds its databases
            for file in pending:
                self._place(file)
                self._copy(file, None)
            done += len(pending)
        for setting, name in self._replacer.absent_columns():
            raise DataError(f"columns.{setting}: the input has no column {name}: write COLUMN or TABLE.COLUMN")
        self._replacer.learning = False
        for file in self.places:
            target = output / self._place(file)
            target.parent.mkdir(parents=True, exist_ok=True)
            self._copy(file, target)

    def _place(self, file: Path) -> Path:
        column = self._replacer.column("names of files")
        return Path(*(self._replacer.text(part, column) for part in self.places[file].parts))

    def _copy(self, file: Path, target: Path | None) -> None:
        match format_of(file):
            case "sqlite":
                copy_sqlite(file, target, self._replacer)
            case "postgres":
                copy_script(file, target, self._replacer)
            case "duckdb":
                from curation.pseudonyms.columnar import copy_duckdb  # its imports take longer than a small file

                copy_duckdb(file, target, self._replacer)
            case "parquet":
                from curation.pseudonyms.columnar import copy_parquet

                copy_parquet(file, target, self._replacer, partial(self._relinked, file))
            case "cells":
                self._copy_cells(file, target)
            case "json":
                _write(target, self._json(file))
            case _:
                _write(target, self._replacer.text(read_lines_text(file), self._replacer.column(file.name)))

    def _json(self, file: Path) -> str:
        if file.suffix.lower() == ".json":
            try:
                whole = json.loads(read_lines_text(file))
            except (ValueError, RecursionError):
                pass  # JSON lines, or a fault that their reader names with its place
            else:
                new = (
                    [self._record(file, one) for one in whole] if isinstance(whole, list) else self._record(file, whole)
                )
                return json.dumps(new, ensure_ascii=False, indent=1 if isinstance(whole, list) else None) + "\n"
        records = (self._record(file, record.fields) for record in read_json_lines(file))
        return "".join(json.dumps(record, ensure_ascii=False) + "\n" for record in records)

    def _record(self, file: Path, record: Any) -> Any:
        new = self._replacer.value(record, self._replacer.column(file.stem))
        if isinstance(record, dict):
            new |= {key: link for key, value in record.items() if (link := self._relinked(file, key, value))}
        return new

    def _copy_cells(self, file: Path, target: Path | None) -> None:
        try:
            cells = read_cells(file)
            columns = [self._replacer.column(file.stem, name) for name in cells.header]
            with open(target or os.devnull, "w", encoding="utf-8", newline="") as new:
                writer = csv.writer(new, delimiter="\t" if file.suffix.lower() == ".tsv" else ",", lineterminator="\n")
                writer.writerow(self._replacer.text(name, self._replacer.column(file.stem)) for name in cells.header)
                for _, row in cells.rows:
                    writer.writerow(
                        self._relinked(file, name, cell) or self._replacer.value(cell, column)
                        for name, cell, column in zip(cells.header, row, columns, strict=True)
                    )
        except FileUnreadable as error:
            raise DataError(str(error)) from error

    def _relinked(self, file: Path, key: str, value: Any) -> Any:
        """The path of the copy, if a field names a database. Otherwise the new questions would read the original."""
        if key not in ("database", "databases") or not value:
            return None
        if isinstance(value, list):
            return [
                self._relinked(file, key, one) or self._replacer.value(one, self._replacer.column(key)) for one in value
            ]
        if not isinstance(value, str):
            return None
        if on_server(value):
            raise DataError(
                f"{file} names the server's database {value}: name a {SCRIPT_SUFFIX} script of pg_dump instead"
            )
        database = Path(os.path.normpath(file.parent / value))
        if database not in self.places:
            if not os.path.isfile(database):
                self._replacer.notes.add(f"{file.name} names a database that is no file, and so has no copy")
                return None
            if format_of(database) is None:
                raise DataError(f"{file} names the database {value}, but only these can be read: {READABLE}")
            inside = database.is_relative_to(self._root)
            elsewhere = Path("linked", str(len(self.places)), database.name)
            self.places[database] = database.relative_to(self._root) if inside else elsewhere
        return os.path.relpath(self._place(database), self._place(file).parent)


def _files_below(folder: Path) -> Iterator[Path]:
    """Without hidden files. A link to a folder is listed and not followed."""
    try:
        entries = sorted(entry for entry in folder.iterdir() if not entry.name.startswith("."))
    except OSError as error:
        raise DataError(f"{folder} cannot be read: {error.strerror}") from error
    for entry in entries:
        yield from _files_below(entry) if entry.is_dir() and not entry.is_symlink() else [entry]


def _write(target: Path | None, text: str) -> None:
    if target:  # half a surrogate pair becomes the JSON escape that it came from
        target.write_text(text, encoding="utf-8", errors="backslashreplace")
