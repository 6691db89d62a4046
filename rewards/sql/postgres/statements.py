"""Divides an SQL script into its statements, as psql does: texts, quoted names and comments hide what is in them."""

import codecs
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import IO

_MARK = re.compile(r"""--|/\*|(?<![\w$])[eE]'|['";]|(?<![\w$])\$(?:[^\W\d]\w*)?\$|\\""")
_ESCAPED_END = re.compile(r"(?:[^'\\]|\\.|'')*+'", re.DOTALL)
_COMMENT_MARK = re.compile(r"/\*|\*/")
_ATOMIC = re.compile(r"\s*CREATE\s.*\bBEGIN\s+ATOMIC\b", re.IGNORECASE | re.DOTALL)
_ATOMIC_END = re.compile(r"(?:;|\bATOMIC)\s*END\s*;$", re.IGNORECASE)
_NO_SCRIPTS = {
    b"PGDMP": "it is an archive of pg_dump: `pg_restore -f NEW.pgsql FILE` makes a script of it",
    b"\x1f\x8b": "it is compressed: unpack it with gunzip",
    codecs.BOM_UTF16_LE: "it is UTF-16, as PowerShell's > writes it: use `pg_dump -f FILE`",
}


class ScriptUnfit(Exception):
    """A script cannot be read or run. The message says where and why."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Statement:
    text: str
    code: str
    """`text` with spaces for comments, and underscores for what is inside of quotes. Both have the same length."""
    line: int
    """Where it begins, from 1."""


class Script:
    """Reads a script once. Its reader says when a statement has changed `encoding` or `escapes`. All methods raise
    ScriptUnfit and OSError.
    """

    def __init__(self, file: IO[bytes]) -> None:
        self.encoding = "utf-8"
        self.escapes = False
        """Whether a backslash escapes in every text: standard_conforming_strings is off."""
        self._file = file
        self._number = 0
        self._rest = ""
        """What is left of the current line."""

    def statements(self) -> Iterator[Statement]:
        """Without psql's own commands. The last one may lack its semicolon."""
        texts: list[str] = []
        codes: list[str] = []
        line = 0
        for text, code in self._pieces():
            if not texts:
                if not code.strip():
                    continue
                line, text, code = self._number, text.lstrip(), code.lstrip()
            texts.append(text)
            codes.append(code)
            if code == ";" and _is_whole(whole := "".join(codes)):
                yield Statement(text="".join(texts), code=whole, line=line)
                texts, codes = [], []
        if texts:
            yield Statement(text="".join(texts), code="".join(codes), line=line)

    def rows(self) -> Iterator[str]:
        """The lines behind a COPY."""
        self._rest = ""
        while (line := self._line()) and line.rstrip() != "\\.":
            yield line

    def _line(self) -> str:
        """With its own line break, which may be part of a text; '' at the end."""
        raw = self._file.readline()
        self._number += 1
        if self._number == 1:
            raw = raw.removeprefix(codecs.BOM_UTF8)
            if why := next((why for head, why in _NO_SCRIPTS.items() if raw.startswith(head)), None):
                raise ScriptUnfit(why)
        try:
            return raw.decode(self.encoding)
        except UnicodeDecodeError:
            raise ScriptUnfit(
                f"line {self._number} is not {self.encoding.upper()}: name the script's encoding in its line "
                "SET client_encoding, such as 'LATIN1'"
            ) from None

    def _pieces(self) -> Iterator[tuple[str, str]]:
        """(text, code) of each part. A semicolon is a part of its own."""
        while rest := self._rest or self._line():
            found = _MARK.search(rest)
            if found is None:
                self._rest = ""
                yield rest, rest
                continue
            mark, before, self._rest = found[0], rest[: found.start()], rest[found.end() :]
            yield before, before
            if mark == ";":
                yield mark, mark
            elif mark in ("--", "\\"):
                self._rest = ""
                yield "\n", "\n"
            elif mark == "/*":
                self._skip_comment()
                yield " ", " "
            else:
                inside = self._quoted(mark)
                yield mark + inside, mark + "_" * (len(inside) - 1) + inside[-1]

    def _quoted(self, mark: str) -> str:
        """What follows an opening mark, with the closing one. A doubled quote reads as an end and a beginning."""
        escapes = mark in ("e'", "E'") or (mark == "'" and self.escapes)
        begun, lines = self._number, []
        while rest := self._rest or self._line():
            if escapes:
                end = found.end() if (found := _ESCAPED_END.match(rest)) else 0
            else:
                end = place + len(mark) if (place := rest.find(mark)) >= 0 else 0
            lines.append(rest[:end] if end else rest)
            self._rest = rest[end:] if end else ""
            if end:
                return "".join(lines)
        raise ScriptUnfit(f"the {mark} in line {begun} is never closed")

    def _skip_comment(self) -> None:
        begun, depth = self._number, 1
        while depth:
            rest = self._rest or self._line()
            if not rest:
                raise ScriptUnfit(f"the comment in line {begun} is never closed")
            found = _COMMENT_MARK.search(rest)
            self._rest = rest[found.end() :] if found else ""
            if found:
                depth += 1 if found[0] == "/*" else -1


def _is_whole(code: str) -> bool:
    """A rule has semicolons in brackets, and a function between BEGIN ATOMIC and END."""
    return code.count("(") <= code.count(")") and not (_ATOMIC.match(code) and not _ATOMIC_END.search(code))
