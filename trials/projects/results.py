"""The verdicts of the trial, in a file that grows by a line for each project, and their figures."""

from collections.abc import Sequence
from pathlib import Path
from statistics import fmean

from pydantic import BaseModel

from records.files import read_rows
from records.statistics.intervals import difference_interval
from trials.business.contestant import Verdict

SIZES = ("none", "30", "all")
HEADINGS = (
    *("questions", "database", "test", "project", "no training", "won", "lost", "gain, points"),
    *("right, doubted", "wrong, doubted", "the same without training", "time"),
)


class Side(BaseModel):
    """The answers of a project, or of the default models.

    >>> Side(verdicts="Rrw-", seconds=1.0).rights
    [True, True, False, False]
    """

    verdicts: str
    """A letter for each question: R is right, W is wrong, and - has no result. A small letter shows a doubt."""
    seconds: float
    """The mean time of an answer."""

    @classmethod
    def summarise(cls, verdicts: Sequence[Verdict]) -> "Side":
        letters = "".join(map(_write_letter, verdicts))
        return cls(verdicts=letters, seconds=round(fmean(verdict.seconds for verdict in verdicts), 3))

    @property
    def rights(self) -> list[bool]:
        return [letter in "Rr" for letter in self.verdicts]


class Result(BaseModel):
    """One project."""

    database: str
    size: str
    minutes: str | None
    """None: those of `quorum new`."""
    project: Side
    default: Side


def read_results(file: Path) -> list[Result]:
    """None if there is no such file. Raises RecordsDamaged."""
    return [Result.model_validate(row) for row in read_rows(file)]


def add_result(file: Path, result: Result) -> None:
    with file.open("a", encoding="utf-8") as lines:
        lines.write(f"{result.model_dump_json()}\n")


def tabulate(results: Sequence[Result]) -> list[Sequence[str]]:
    """The headings, a row for each project, and one for each size."""
    rows: list[Sequence[str]] = [HEADINGS]
    for size in SIZES:
        if own := [result for result in results if result.size == size]:
            rows += [[size, result.database, *_describe([result])] for result in own]
            rows.append([size, "together", *_describe(own)])
    return rows


def _describe(results: Sequence[Result]) -> list[str]:
    project, default = _join([result.project for result in results]), _join([result.default for result in results])
    pairs = list(zip(project.rights, default.rights, strict=True))
    counts = (
        len(pairs),
        sum(project.rights),
        sum(default.rights),
        pairs.count((True, False)),
        pairs.count((False, True)),
    )
    gain = difference_interval([own - other for own, other in pairs])
    return [
        *map(str, counts),
        f"{100 * gain.mean:+.1f} ({100 * gain.low:+.1f} to {100 * gain.high:+.1f})",
        _share_doubted(project, "r"),
        _share_doubted(project, "w"),
        f"{_share_doubted(default, 'r')} and {_share_doubted(default, 'w')}",
        f"{project.seconds / default.seconds:.2f}",
    ]


def _join(sides: Sequence[Side]) -> Side:
    seconds = fmean([side.seconds for side in sides], [len(side.verdicts) for side in sides])
    return Side(verdicts="".join(side.verdicts for side in sides), seconds=seconds)


def _share_doubted(side: Side, letter: str) -> str:
    answers = side.verdicts.lower().count(letter)
    return f"{100 * side.verdicts.count(letter) / answers:.0f} %" if answers else "-"


def _write_letter(verdict: Verdict) -> str:
    if verdict.sql is None:
        return "-"
    letter = "R" if verdict.right else "W"
    return letter.lower() if verdict.doubted else letter
