"""The table and the chart that show how well a model knows which answers are right, for a run and for a benchmark."""

from collections.abc import Mapping
from typing import Any

from records.report.chart import Chart, Drawn, Series, draw

Figures = Mapping[str, Mapping[str, Any]]
"""What `summarise_rated` returns."""
POINTS = 39
"""Most points of a curve. A chart smooths longer series."""
TITLE = "How sure the answers are"
NAMES = {"all": "all", "answerable": "answerable", "unseen_shape": "unseen shape", "unanswerable": "unanswerable"}


def reliability_table(figures: Figures) -> tuple[list[str], list[list[str]]]:
    """The head, and a row for each figure. The parts are the columns, so that it fits a phone."""

    def row(label: str, key: str, form: str, of: str | None = None, scale: int = 100) -> list[str]:
        shares = ((part[key], part[of] if of else 1) for part in figures.values())
        return [
            label,
            *(format(scale * one / whole, form) if one is not None and whole else "–" for one, whole in shares),
        ]

    rows = [
        row("questions", "questions", ".0f", scale=1),
        row("right, %", "right", ".1f", "questions"),
        row("not unsure, %", "given", ".1f", "questions"),
        row("right among these, %", "given_right", ".1f", "given"),
        row("area under the ROC curve", "roc_area", ".3f", scale=1),
        row("calibration error, points", "calibration_error", ".1f"),
        row("reliability score", "reliability", ".1f"),
    ]
    return ["", *(NAMES[name] for name in figures)], rows


def reliability_chart(figures: Figures) -> Drawn | None:
    """The share answered against the share right; None if no answer has a confidence."""
    curves = {NAMES[name]: figures[name]["curve"] for name in ("all", "unseen_shape") if name in figures}
    series = tuple(
        Series(label=name, points=tuple((round(100 * taken, 1), right) for taken, right in _thin(curve)))
        for name, curve in curves.items()
        if curve
    )
    note = "Right answers among the most confident ones, by the percentage of questions that is answered"
    return draw(Chart(title="Answered and right", note=note, unit="share", x="%", series=series)) if series else None


def _thin(curve: list[tuple[float, float]]) -> list[tuple[float, float]]:
    """At most POINTS points. The last stays."""
    return curve[:: -(len(curve) // POINTS + 1)][::-1]
