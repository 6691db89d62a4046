"""Runs the dump of one database, such as mysqldump or mariadb-dump writes, in a new database. No value is changed.

What only concerns the server that wrote it is left out: the database's name, definers, accounts, privileges and
replication. So is, with a warning, a view or a routine that cannot be made here. A Unicode collation that only the
other make of server has becomes its counterpart. The account that runs a dump can read no file, and no other database.
"""

import logging
import mmap
import os
import re

import pymysql

from conf.events import FILE_NOTES
from rewards.sql.mysql.connections import code_of, is_mariadb, message_of
from rewards.sql.mysql.errors import classify
from rewards.sql.mysql.statements import Content, DumpUnfit, Statement, split_statements

logger = logging.getLogger(FILE_NOTES)


def _pattern(text: str) -> re.Pattern[bytes]:
    return re.compile(text.encode(), re.IGNORECASE | re.DOTALL)


_NAME = r"""(?:`[^`]*`)+|"[^"]*"|'[^']*'|[^\s@`'"*]+"""
_LEFT_OUT = _pattern(
    r"(?:GRANT|REVOKE|FLUSH|CHANGE (?:MASTER|REPLICATION)|(?:START|STOP|RESET) (?:SLAVE|REPLICA|MASTER))\b"
    r"|(?:CREATE|ALTER|DROP) (?:OR REPLACE )?(?:USER|ROLE)\b|DROP (?:DATABASE|SCHEMA)\b"
    r"|SET (?:@@)?(?:GLOBAL\b|(?:SESSION[. ])?SQL_LOG_BIN\b)"
)
_USE = _pattern(rf"USE ?({_NAME})$")
_DATABASE = _pattern(
    rf"(?:CREATE|ALTER) (?:DATABASE|SCHEMA) (?:IF NOT EXISTS )?(?!DEFAULT |CHAR|COLLATE )({_NAME})(.*)"
)
_CHARACTERS = _pattern(r"(?:CHARACTER SET|CHARSET|COLLATE)[ =]+\w+")
_DEFINER = _pattern(rf"\bDEFINER\s*=\s*(?:{_NAME})(?:@(?:{_NAME}))?")
_ACCESSORY = _pattern(
    r"CREATE (?:OR REPLACE )?(?:ALGORITHM ?= ?\w+ )?(?:DEFINER ?= ?.*? )?(?:SQL SECURITY \w+ )?"
    rf"((?:VIEW|FUNCTION|PROCEDURE|EVENT) (?:{_NAME}))"
)
_TRIGGER = _pattern(r"CREATE (?:OR REPLACE )?DEFINER")
_ROWS = _pattern("(?:INSERT|REPLACE) ")
_HEADER = _pattern(r"\n-- Host: [^\n]*Database: ([^\r\n]*)")
_OF_MYSQL = _pattern(r"\butf8mb4_(?:\w+_)?0900_(a[is]_c[is]|bin)\b")
_OF_MARIADB = _pattern(r"\b(utf8mb[34])_uca1400_(?:\w+_)?(a[is]_c[is])\b")
EMPTY, UNKNOWN_COLLATION, WRONG_VALUE = 1065, 1273, 1231
_END_BYTES = 2000


def run_dump(path: str, connection: pymysql.Connection) -> None:
    """Raises DumpUnfit, OSError and pymysql.Error."""
    if not os.path.getsize(path):
        raise DumpUnfit("it is empty")
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        loader = _Loader(connection, content)
        connection.autocommit(False)
        statement = None
        for statement in split_statements(content):
            loader.run(statement)
        if statement is None:
            raise DumpUnfit("it holds only comments (a carriage return alone ends no line)")
        connection.commit()
        if _HEADER.search(content[:_END_BYTES]) and b"-- Dump completed" not in content[-_END_BYTES:]:
            logger.warning("%s lacks its last line, `-- Dump completed`: it may have been cut off", path)
    for note in loader.notes:
        logger.warning("%s: %s", path, note)


class _Loader:
    def __init__(self, connection: pymysql.Connection, content: Content) -> None:
        self._connection = connection
        header = _HEADER.search(content[:_END_BYTES])
        self._name = header[1] if header else b""
        """Of the database where the dump was made."""
        self._filled: set[bytes] = set()
        """The names of the databases in which it has made tables."""
        self.notes: dict[str, None] = {}

    def run(self, statement: Statement) -> None:
        head, text = statement.head, statement.text
        if _LEFT_OUT.match(head):
            return
        if used := _USE.match(head):
            self._name = used[1].strip(b"`\"'")
            return
        if made := _DATABASE.match(head):
            self._name = self._name or made[1].strip(b"`\"'")
            if not (options := _CHARACTERS.findall(made[2])):
                return
            text = b" ".join((b"ALTER DATABASE", *options))
        elif head.upper().startswith(b"CREATE TABLE"):
            self._filled.add(self._name)
            if len(self._filled) > 1:
                raise DumpUnfit(f"line {statement.line} begins a second database: dump only one (mysqldump NAME)")
        elif _ACCESSORY.match(head) or _TRIGGER.match(head):
            text = _DEFINER.sub(b"", text, count=1)
        try:
            self._execute(text, holds_rows=bool(_ROWS.match(head)))
        except pymysql.Error as error:
            accessory = _ACCESSORY.match(head)
            if accessory is None or classify(error)[0] == "unscorable":
                raise DumpUnfit(f"line {statement.line}: {message_of(error)}") from error
            self.notes[f"left out {accessory[1].decode(errors='replace')}: {message_of(error)}"] = None

    def _execute(self, text: bytes, *, holds_rows: bool) -> None:
        """A statement is only changed after the server has refused it."""
        try:
            self._connection.query(text)
        except pymysql.Error as error:
            if code_of(error) == EMPTY:  # a comment for the other make of server
                return
            mended = self._mend(text, error, holds_rows=holds_rows)
            if mended == text:
                raise
            self._execute(mended, holds_rows=holds_rows)

    def _mend(self, text: bytes, error: pymysql.Error, *, holds_rows: bool) -> bytes:
        own_name = re.compile(rb"(?<![\w.`])(?:`%b`|%b)\.(?=[`\w])" % ((re.escape(self._name),) * 2))
        if holds_rows:
            head, bracket, rows = text.partition(b"(")
            return own_name.sub(b"", head) + bracket + rows if self._name else text
        if code_of(error) == UNKNOWN_COLLATION:
            if is_mariadb(self._connection):
                return _OF_MYSQL.sub(self._to_mariadb, text)
            return _OF_MARIADB.sub(self._to_mysql, text)
        if code_of(error) == WRONG_VALUE:  # MySQL 8 has dropped this sql_mode
            return re.sub(rb",NO_AUTO_CREATE_USER|NO_AUTO_CREATE_USER,?", b"", text)
        return own_name.sub(b"", text) if self._name else text

    def _to_mariadb(self, found: re.Match[bytes]) -> bytes:
        new = b"utf8mb4_nopad_bin" if found[1] == b"bin" else b"utf8mb4_uca1400_nopad_" + found[1]
        return self._replace_collation(found[0], new)

    def _to_mysql(self, found: re.Match[bytes]) -> bytes:
        new = b"utf8mb4_0900_" + found[2] if found[1] == b"utf8mb4" else b"utf8mb3_unicode_520_ci"
        return self._replace_collation(found[0], new)

    def _replace_collation(self, old: bytes, new: bytes) -> bytes:
        self.notes[f"this server lacks the collation {old.decode()}, and uses {new.decode()}"] = None
        return new
