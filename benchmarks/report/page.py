"""report.html of one benchmark run: scores, curves, voters, errors, and a browser of wrong answers."""

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from markupsafe import Markup

from benchmarks.carried import describe_carried, describe_step
from benchmarks.carriers import ScoredQuestion, Table
from benchmarks.folder import write_whole
from benchmarks.repair.figures import describe_repair, repaired_answers
from benchmarks.scoring.audit import problem_rows
from records.report.chart import Chart, Drawn, Series, between, draw
from records.report.page import Tile, render, share
from records.report.reliability import reliability_chart

PACKAGE = "benchmarks.report"
NAMES = {
    "exec": "execution match",
    "exec_relaxed": "execution match, form aside",
    "exec_no_constants": "execution match, constants refused",
    "exact": "exact set match",
    "exec_keep_distinct": "execution match, DISTINCT kept",
    "exec_corrected": "execution match, script's bugs corrected",
    "ex": "execution accuracy (EX)",
    "ex_corrected": "EX, script's bugs corrected",
    "soft_f1": "Soft-F1",
    "soft_f1_unordered": "Soft-F1, any row order",
    "ves": "VES",
    "r_ves": "R-VES",
    "value": "right result",
    "strict": "right result and column names",
    "strict_folded": "the same, letter case of names aside",
    "parses": "can be parsed",
    "runs": "runs",
    "tables_f1": "notes: F1 of tables",
    "columns_f1": "notes: F1 of columns",
    "values_f1": "notes: F1 of values",
    "parts_f1": "F1 of the parts",
    "dsl_parses": "in the metric language",
    "dsl_compiles": "compiles to SQL",
    "carry_f1": "notes: F1 of keep, change and drop",
    "consistent": "notes describe their query",
    "in_model": "items in the semantic model",
}


def write_report(
    file: Path,
    summary: Mapping[str, Any],
    questions: Sequence[ScoredQuestion],
    metrics: Sequence[str],
    tables: Sequence[Table] = (),
) -> None:
    """One self-contained page, with more tables if given."""
    failures = [_failure(j, metrics) for j in questions if j.exhibit]
    repaired = " with repair" if summary.get("repair") and summary["repair"]["official"] else ""
    text = render(
        "benchmark.html.j2",
        package=PACKAGE,
        scripts=["chart.js", "failures.js"],
        title=f"{summary['data']}: {share(_mean(summary['totals'][metrics[0]]))} {NAMES[metrics[0]]}{repaired}",
        lead=_lead(summary),
        remarks=[
            one for one in (describe_carried(summary.get("carried")), describe_repair(summary.get("repair"))) if one
        ],
        repaired=repaired_answers(questions, metrics[0]),
        tiles=_tiles(summary, metrics),
        by_level=_levels(summary, metrics),
        tables=tables,
        reliability=reliability_chart(summary.get("confidence", {})),
        more_candidates=_curves(summary) if summary["n"] > 1 else None,
        voters=sorted(summary["voters"].items(), key=lambda item: -(_mean(item[1]) or 0)) if summary["n"] > 1 else (),
        error_kinds=summary["error_kinds"],
        databases=_databases(questions, metrics[0]),
        gold_problems=problem_rows(questions),
        refuted=summary["refuted"],
        failures=_as_json(failures),
        levels_of_failures=sorted({failure["level"] for failure in failures}),
        databases_of_failures=sorted({failure["db_id"] for failure in failures}),
    )
    write_whole(file, text)


def _mean(interval: Mapping[str, float] | None) -> float | None:
    return interval["mean"] if interval else None


def _lead(summary: Mapping[str, Any]) -> str:
    n, seconds = summary["n"], summary["seconds"]["score"]
    voting = f"{n} candidates a question, selection {summary['selection']}" if n > 1 else "one answer each"
    source = f"answers from {summary['source']}{describe_step(summary.get('step'))}"
    parts = [f"{summary['questions']} questions", source, voting]
    if summary["limit"]:
        parts.append("only the first questions of the set, so no benchmark number")
    tokens = summary["tokens"]
    if any(tokens.values()):
        made = f"{summary['seconds']['generate']:.0f} s of generation"
        parts.append(f"{made}, {tokens['prompt']:,} prompt and {tokens['completion']:,} completion tokens")
    if summary["requests"]:
        parts.append(f"{summary['requests']:,} requests")
    return "; ".join([*parts, f"{seconds:.1f} s of scoring"])


def _accuracy(label: str, interval: Mapping[str, float] | None) -> Tile:
    note = between(interval["low"], interval["high"], "share") if interval else ""
    return Tile(label=label, value=share(_mean(interval)), note=note)


def _tiles(summary: Mapping[str, Any], metrics: Sequence[str]) -> list[Tile]:
    tiles = [_accuracy(NAMES[metric], summary["totals"][metric]) for metric in metrics]
    if summary.get("repair"):
        other = "without" if summary["repair"]["official"] else "with"
        tiles.insert(
            1, _accuracy(f"{NAMES[metrics[0]]} {other} repair", summary["repair"][other]["totals"][metrics[0]])
        )
    if summary["n"] > 1:
        tiles.append(Tile(label=f"recall@{summary['n']}", value=share(summary["recall_at"][-1])))
        tiles.append(_accuracy("mean@n", summary["mean_at_n"]))
    if summary["greedy"]:
        tiles.append(_accuracy("greedy", summary["greedy"]))
    if summary["refuted"]:
        tiles.append(_accuracy("right answers refuted", summary["refuted"]["share"]))
    counts = (
        ("could not be scored", summary["unscorable"], "left out of every mean"),
        ("questions that lost answers", summary["incomplete"], "left out of recall, pass, mean@n and voters"),
        ("gold queries failed", len(summary["gold_errors"]), "counted as wrong"),
        ("answers cut off", summary.get("cut", 0), "at sampling.max_tokens; scored as they are"),
    )
    return tiles + [Tile(label=label, value=str(count), note=note) for label, count, note in counts if count]


def _levels(summary: Mapping[str, Any], metrics: Sequence[str]) -> tuple[list[str], list[list[str]]]:
    """The head of the table, and its rows."""
    parts = {"all": summary["totals"], **summary["by_level"]}
    rows = [
        [name, str(part["questions"]), *(share(_mean(part[metric])) for metric in metrics)]
        for name, part in parts.items()
    ]
    return ["", "questions", *(NAMES[metric] for metric in metrics)], rows


def _curves(summary: Mapping[str, Any]) -> Drawn:
    curves = {"recall@k, the first k": summary["recall_at"], "pass@k, any k": summary["pass_at"]}
    return draw(
        Chart(
            title="More candidates",
            note="Questions with a right answer among k candidates",
            unit="share",
            x="k",
            series=tuple(Series(label=name, points=tuple(enumerate(line, start=1))) for name, line in curves.items()),
        )
    )


def _databases(questions: Sequence[ScoredQuestion], metric: str) -> list[tuple[str, str, str]]:
    """(name, questions, share of right answers), the hardest first."""
    scored = [j for j in questions if not j.unscorable]
    totals = Counter(j.verdict["db_id"] for j in scored)
    right = Counter(j.verdict["db_id"] for j in scored if j.verdict[metric])
    rows = sorted(((name, right[name] / total, total) for name, total in totals.items()), key=lambda row: row[1])
    return [(name, str(total), share(found)) for name, found, total in rows]


def _failure(question: ScoredQuestion, metrics: Sequence[str]) -> dict[str, Any]:
    verdict = question.verdict
    marks = [[f"{metric} {verdict[metric]}", _kind(verdict[metric])] for metric in metrics[1:]]
    if len(question.rights) > 1:
        found = f"{sum(question.rights)} of {len(question.rights)} candidates right"
        marks.append([found, "good" if any(question.rights) else "bad"])
    if verdict.get("repaired") or verdict.get("resampled"):
        right = verdict["with_repair"][metrics[0]]
        marks.append([f"{'right' if right else 'not right'} with repair", "good" if right else "bad"])
    if question.gold_error:
        marks.append(["gold failed", "bad"])
    if verdict[metrics[0]]:
        marks.append(["right, but refuted", "bad"])
    key = verdict.get("index", verdict.get("question_id"))
    shown = {"key": key, "db_id": verdict["db_id"], "level": question.level, "sql": verdict["sql"], "marks": marks}
    return shown | question.exhibit


def _kind(value: float | None) -> str:
    """The colour for the value of a metric: full, zero, or between."""
    return "good" if value == 1 else "bad" if value == 0 else ""


def _as_json(failures: Sequence[Mapping[str, Any]]) -> Markup:
    """JSON for a script element. "<" is escaped: in JSON it only occurs in strings, and a string could otherwise end
    the element.
    """
    return Markup(json.dumps(failures, ensure_ascii=False).replace("<", "\\u003c"))
