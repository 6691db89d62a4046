"""The page of a comparison: leaderboard, paired differences, and the questions on which runs disagree."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from benchmarks.carriers import BenchmarkError
from benchmarks.comparison import Comparison, Pair, Run
from benchmarks.folder import write_whole
from benchmarks.report.page import PACKAGE
from records.report.page import render, share

TITLE = "Comparison of"
MARK_WITHIN = 1000
"""The title of a page is in this many bytes at its start."""
MOST_SHOWN = 60
"""Most disagreements shown for each pair of runs."""


def refuse_other_file(file: Path) -> None:
    """Raises BenchmarkError when `file` exists and is not a page of a comparison."""
    if not file.exists():
        return
    if not file.is_file():  # a device or a pipe has no beginning to look at, and is nothing to replace
        raise BenchmarkError(f"output={file} is not a file: choose another output=FILE")
    try:
        with file.open("rb") as stream:
            begin = stream.read(MARK_WITHIN)
    except OSError as error:
        raise BenchmarkError(f"output={file} cannot be written: {error.strerror}") from error
    # A run's own files may hold the words, in a question for instance.
    if not begin.lower().startswith(b"<!doctype html") or TITLE.encode() not in begin:
        raise BenchmarkError(f"output={file} is not a page of a comparison: choose another output=FILE, or remove it")


def write_comparison(
    file: Path,
    result: Comparison,
    tables: Sequence[tuple[str, Sequence[str], Sequence[Sequence[str]]]] = (),
    *,
    examples: Mapping[str, Sequence[Mapping[str, Any]]] | None = None,
    warnings: Sequence[str] = (),
) -> None:
    """One self-contained page, with more tables if given: title, head and rows. `examples` are answers to show in
    full, by title (benchmarks/head_to_head/examples.py). Raises BenchmarkError.
    """
    text = render(
        "comparison.html.j2",
        package=PACKAGE,
        title=f"{TITLE} {len(result.runs)} runs",
        conclusion=result.conclusion,
        lead=f"{result.runs[0].scores['data']}, {result.metric}, {len(result.keys)} questions",
        board=[(run.name, result.means[run.name]) for run in result.runs],
        by_level=_levels(result),
        pairs=(Pair.COLUMNS, [pair.cells for pair in result.pairs]),
        tables=tables,
        examples={title: found for title, found in (examples or {}).items() if found},
        warnings=warnings,
        disagreements=[_disagreements(result, pair) for pair in result.pairs],
    )
    write_whole(file, text)


def _levels(result: Comparison) -> tuple[list[str], list[list[str]]]:
    """The head of the table, and its rows."""
    levels = list(result.runs[0].scores["by_level"])
    rows = []
    for run in result.runs:
        cells = []
        for level in levels:
            keys = [key for key in result.keys if (run.verdicts[key][run.level] or "unknown") == level]
            values = run.values(result.metric, keys)
            cells.append(share(sum(values) / len(values) if values else None))
        rows.append([run.name, *cells])
    return ["", *levels], rows


def _disagreements(result: Comparison, pair: Pair) -> dict[str, Any]:
    """The first MOST_SHOWN questions that one of the two answers better, with both queries."""
    runs = {run.name: run for run in result.runs}
    first, second = runs[pair.first], runs[pair.second]
    keys = [k for k in result.keys if first.verdicts[k][result.metric] != second.verdicts[k][result.metric]]
    questions = [
        {
            "question": first.verdicts[key]["question"],
            "marks": (f"#{first.verdicts[key][first.key]}", first.verdicts[key]["db_id"]),
            "sides": [_side(run, run.verdicts[key], result.metric) for run in (first, second)],
        }
        for key in keys[:MOST_SHOWN]
    ]
    return {"pair": pair, "count": len(keys), "questions": questions}


def _side(run: Run, verdict: Mapping[str, Any], metric: str) -> dict[str, Any]:
    mark = f"{metric} {verdict[metric]}"
    return {"run": run.name, "mark": mark, "right": bool(verdict[metric]), "sql": verdict["sql"] or "(no SQL)"}
