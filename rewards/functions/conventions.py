"""Finds out whether a reward function expects the arguments of TRL, or those of release 0.6.0.

They differ in the form of the completions, the types of a table's cells, and the `database` of an SQL script. A
function gets TRL's until its calls show that it needs the others: it fails on TRL's alone, or it reacts only to the
others. A function may keep a state or cost money, so it is called again only after a failure or a hint in its code.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace

from rewards.functions.arguments import Call, Convention
from rewards.functions.process import FunctionRaised, Mentions, Reply

OF_RELEASE = {"0.6.0": Convention(earlier_prompt=True, written_cells=True, script=True), "0.7.0": Convention()}
MAX_COMPARISONS = 100
"""Groups for which a function is called in two ways, as long as both give the same values."""
_OTHER_FORM = {"texts": "messages", "messages": "texts"}
_WRONG_FORM = {
    "texts": re.compile(r"string indices must be integers|'str' object has no attribute 'get'"),
    "messages": re.compile(
        r"""bytes-like object, got 'list'|'list' object has no attribute|concatenate str \(not "list"\)"""
        r"""|concatenate list \(not "str"\)|must be str[\w ,]*, not list|expected str instance, list found"""
    ),
}
"""What Python says when code that was written for the other form gets this one."""
_WRONG_TYPE = ("TypeError", "AttributeError", "KeyError")
_FILE_READERS = ("open", "read_text", "read_bytes", "basename", "dirname", "stem", "suffix", "parent")
_TABLE_READERS = ("read_text", "read_bytes", "read_csv", "load", "safe_load", "connect", "environ", "getenv")
_WRITING_MODE = re.compile(r"[awx][bt]?")


@dataclass(frozen=True, kw_only=True, slots=True)
class _Doubt:
    """A reason to try a function with another convention."""

    other: Convention
    place: str
    """The line of the function's code."""
    control: Call | None
    """The same group with other contents in the doubted argument; None if it cannot have any."""
    remedy: str


class ConventionChooser:
    """Calls one function, for one caller at a time. `invoke` raises FunctionFailed."""

    def __init__(self, invoke: Callable[[Call, Convention], Reply], mentions: Mentions, release: str | None) -> None:
        """`release` began the run, if the function is to keep that release's arguments."""
        self.notes: set[str] = set()
        """What the user should know about the calls so far."""
        self._invoke, self._mentions = invoke, mentions
        self._convention = OF_RELEASE[release] if release else Convention()
        checks = () if release else (self._doubt_form, self._doubt_cells, self._doubt_database)
        self._comparisons = dict.fromkeys(checks, 0)
        """For each check that is still open, the groups that have not decided it."""
        self._values: set[float | None] = set()
        """The function's values, until two of them differ."""
        self._first_cells: dict[str, object] = {}
        self._unreacting_groups = 0
        """Those with other cells than the first, while the function has had only one value."""

    def fetch(self, call: Call) -> Reply:
        """The function's values for a group. Raises FunctionFailed."""
        try:
            reply = self._invoke(call, self._convention)
        except FunctionRaised as error:
            reply = self._recover(call, error)
        if len(self._values) < 2:
            self._values.update(reply.values)
        for check in list(self._comparisons):
            if (doubt := check(call)) is None:
                continue
            self._comparisons[check] += 1
            other = doubt.other.describe_change(self._convention)
            self.notes.add(f"is called again for some groups, to see whether it needs {other} ({doubt.place})")
            if decided := self._compare(call, reply, doubt, is_last=self._comparisons[check] >= MAX_COMPARISONS):
                reply = decided
                del self._comparisons[check]
        return reply

    def _recover(self, call: Call, error: FunctionRaised) -> Reply:
        """Tries the conventions to which the errors lead. Raises FunctionFailed."""
        failures = [(self._convention, error)]
        for failed, failure in failures:  # the list grows, since a function may need several changes
            for other in self._list_alternatives(call, failed, str(failure)):
                if any(other == tried for tried, _ in failures):
                    continue
                try:
                    reply = self._invoke(call, other)
                except FunctionRaised as next_failure:
                    failures.append((other, next_failure))
                    continue
                if not str(error).startswith(_WRONG_TYPE):
                    with suppress(FunctionRaised):  # a passing failure, as of a network, says nothing about arguments
                        return self._invoke(call, self._convention)
                self._adopt(other, f"it fails otherwise: {error}")
                return reply
        own = (failure for failed, failure in failures if not _WRONG_FORM[call.find_form(failed)].search(str(failure)))
        raise next(own, error)

    def _list_alternatives(self, call: Call, failed: Convention, error: str) -> Iterator[Convention]:
        """Once a function has returned values, only an error that points to an argument changes that argument."""
        is_untried = not self._values
        form = call.find_form(failed)
        if failed.form is None and (_WRONG_FORM[form].search(error) or (is_untried and form != call.earlier.form)):
            yield replace(failed, form=_OTHER_FORM[form])
        if call.written_cells and (is_untried or error.startswith(_WRONG_TYPE) or self._locate_cell_text(call)):
            yield replace(failed, written_cells=True)
        if call.script and self._mentions.locate("database") and (is_untried or error.startswith("UnicodeDecodeError")):
            yield replace(failed, script=True)

    def _compare(self, call: Call, reply: Reply, doubt: _Doubt, *, is_last: bool) -> Reply | None:
        """Returns the reply that counts; None if this group leaves the doubt open."""
        try:
            other = self._invoke(call, doubt.other)
        except FunctionRaised:
            return reply
        if other.values == reply.values and not is_last:
            return None
        if other.values != reply.values and doubt.control is not None:
            with suppress(FunctionRaised):
                reads_other = self._invoke(doubt.control, doubt.other).values != other.values
                if reads_other and self._is_blind(reply, doubt):
                    self._adopt(doubt.other, f"it reacts only to those ({doubt.place})")
                    return other
        expected = doubt.other.describe_change(self._convention)
        self.notes.add(f"may expect {expected}, as in Quorum 0.6.0. If so, change {doubt.place}: {doubt.remedy}")
        return reply

    def _is_blind(self, reply: Reply, doubt: _Doubt) -> bool:
        """Whether the present argument earns just what a meaningless one does. Raises FunctionFailed."""
        assert doubt.control is not None
        convention = replace(doubt.other, form=self._convention.form)
        return self._invoke(doubt.control, convention).values == reply.values

    def _adopt(self, convention: Convention, reason: str) -> None:
        self.notes.add(f"gets {convention.describe_change(self._convention)} from now on, because {reason}")
        self._convention = convention

    def _doubt_form(self, call: Call) -> _Doubt | None:
        place = self._mentions.locate("completions", "prompts")
        if place is None or self._convention.form or call.prompt.form == call.earlier.form:
            return None
        reads_messages = "content" in self._mentions.texts
        if call.prompt.form == "messages" and not reads_messages:
            remedy = "the text of a completion is completion[0]['content']"
        elif call.prompt.form == "texts" and reads_messages and len(self._values) < 2:
            remedy = "each completion is a text"
        else:
            return None
        other = replace(self._convention, form=call.earlier.form)
        return _Doubt(other=other, place=place, control=call.blank_texts(), remedy=remedy)

    def _doubt_cells(self, call: Call) -> _Doubt | None:
        cells = self._list_read_cells(call)
        place = self._locate_cell_text(call)
        self._first_cells = cells | self._first_cells
        varied = [name for name, text in cells.items() if text != self._first_cells[name]]
        if self._convention.written_cells:
            return None
        if place is None and len(self._values) < 2 and (reading := self._mentions.locate(*varied)):
            # Many a bonus is 0 for long, so that alone is no reason to call the function again.
            if self._reads_tables():
                place = reading
            else:
                self._count_unreacting_group(reading)
        if place is None:
            return None
        # With a space, a text equals no literal, and still converts to the same number.
        spaced = {name: f"{text} " for name, text in cells.items()}
        return _Doubt(
            other=replace(self._convention, written_cells=True),
            place=place,
            control=replace(call, written_cells=call.written_cells | spaced),
            remedy=f"it gets numbers, truth values or None in {', '.join(cells)}",
        )

    def _reads_tables(self) -> bool:
        """Whether the function may look texts up outside of its code. A file that it opens to write is a log."""
        names = self._mentions.names
        writes = any(map(_WRITING_MODE.fullmatch, self._mentions.texts))
        return any(name in names for name in _TABLE_READERS) or ("open" in names and not writes)

    def _count_unreacting_group(self, place: str) -> None:
        self._unreacting_groups += 1
        if self._unreacting_groups == MAX_COMPARISONS:
            self.notes.add(
                f"has given one value for {MAX_COMPARISONS} groups with different cells. If it expects their texts, as "
                f"in Quorum 0.6.0, change {place}: it gets numbers, truth values or None"
            )

    def _doubt_database(self, call: Call) -> _Doubt | None:
        place = self._mentions.locate("database")
        if place is None or call.script is None or self._convention.script or not self._mentions.locate(*_FILE_READERS):
            return None
        other = replace(self._convention, script=True)
        return _Doubt(other=other, place=place, control=None, remedy="it gets the SQLite file that the script makes")

    def _list_read_cells(self, call: Call) -> dict[str, str]:
        """The texts of the typed cells whose columns the function names."""
        cells = call.written_cells.items()
        return {name: text for name, text in cells if isinstance(text, str) and self._mentions.locate(name)}

    def _locate_cell_text(self, call: Call) -> str | None:
        """Where the function has the text of such a cell, as in `hard == "True"`."""
        places = map(self._mentions.texts.get, self._list_read_cells(call).values())
        return next(filter(None, places), None)
