"""The results of an ablation: reads the runs, computes means over seeds and paired differences, and makes the table and
the plot.

Differences are computed for each seed, so that the differences between SFT stages do not add to their spread.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, stdev
from typing import Any

from records.files import read_rows
from records.report.chart import Chart, Series, draw
from records.report.page import picture
from rewards.components.list import PUBLISHED

METRICS = {"greedy": "eval/greedy_ex", "mean": "eval/mean_at_n", "vote": "eval/vote_ex", "recall": "eval/recall_at_n"}
LABELS = {
    "finer": "finer (all components)",
    "ranked": "ranked",
    "near_miss": "near miss",
    **{f"without_{name}": f"finer without {name}" for name in PUBLISHED},
    "execution_only": "execution alone",
    "with_atomic": "format + execution + atomic",
    "with_memory": "format + execution + memory",
    "published": "the published total",
    "dense": "dense",
    "without_reasoning": "without reasoning",
}

Curve = Mapping[int, Mapping[str, float]]
"""Optimizer steps done -> held-out accuracies by name in METRICS, in [0, 1]."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Outcome:
    """The result of one run."""

    variant: str
    seed: int
    curve: Curve
    minutes: float


@dataclass(frozen=True, kw_only=True, slots=True)
class Spread:
    """The mean and deviation of a value over seeds."""

    mean: float
    deviation: float
    """Sample standard deviation; 0 for one seed."""
    low: float
    high: float


@dataclass(frozen=True, kw_only=True, slots=True)
class VariantResult:
    seeds: tuple[int, ...]
    curve: Mapping[int, Mapping[str, Spread]]
    """Steps at which the runs of all seeds were evaluated. Step 0 is the fine-tuned policy."""
    gain: Mapping[str, Spread]
    """Accuracies after the last step minus those of the reference with the same seed. For the reference itself, minus
    its own at step 0."""
    minutes: float
    """Mean wall time of a run."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    reference: str
    variants: Mapping[str, VariantResult]
    outcomes: tuple[Outcome, ...]


def label_variant(variant: str) -> str:
    """The name of an arm in tables."""
    return LABELS.get(variant, variant)


def read_run(folder: Path, *, variant: str, seed: int, start: Path | None = None) -> Outcome:
    """The evaluations of a finished run. `start`: the run that evaluated the same policy before training.

    Raises OSError, ValueError or KeyError for a folder without a run.
    """
    summary = json.loads((folder / "summary.json").read_text(encoding="utf-8"))
    curve = _read_curve(folder)
    if start is not None:
        curve = {0: _read_curve(start)[0], **curve}
    return Outcome(variant=variant, seed=seed, curve=curve, minutes=summary["wall_s"] / 60)


def _read_curve(folder: Path) -> dict[int, dict[str, float]]:
    curve: dict[int, dict[str, float]] = {}
    for row in read_rows(folder / "metrics.jsonl"):
        found = {name: row[key] for name, key in METRICS.items() if row.get(key) is not None}
        if found:
            curve[row["step"]] = found
    return curve


def compare(outcomes: Sequence[Outcome], *, reference: str) -> Comparison:
    """Compares the variants, each over the seeds with which it has run. The reference must have run with all of
    them.
    """
    by_seed = {outcome.seed: outcome for outcome in outcomes if outcome.variant == reference}
    names = dict.fromkeys(outcome.variant for outcome in outcomes)
    variants = {
        name: _variant([o for o in outcomes if o.variant == name], by_seed, name == reference) for name in names
    }
    return Comparison(reference=reference, variants=variants, outcomes=tuple(outcomes))


def _variant(outcomes: Sequence[Outcome], reference: Mapping[int, Outcome], is_reference: bool) -> VariantResult:
    # A run without an evaluation of step 0 starts from the reference's policy.
    curves = [{0: reference[outcome.seed].curve[0], **outcome.curve} for outcome in outcomes]
    steps = sorted(set.intersection(*(set(curve) for curve in curves)))
    ends = {seed: outcome.curve[max(outcome.curve)] for seed, outcome in reference.items()}
    bases = [curve[0] if is_reference else ends[outcome.seed] for outcome, curve in zip(outcomes, curves, strict=True)]
    measured = [name for name in METRICS if all(name in row for row in (*bases, curves[0][steps[-1]]))]
    return VariantResult(
        seeds=tuple(outcome.seed for outcome in outcomes),
        curve={step: {name: spread([c[step][name] for c in curves]) for name in measured} for step in steps},
        gain={
            name: spread([c[steps[-1]][name] - base[name] for c, base in zip(curves, bases, strict=True)])
            for name in measured
        },
        minutes=fmean(outcome.minutes for outcome in outcomes),
    )


def spread(values: Sequence[float]) -> Spread:
    """The spread of at least one value."""
    return Spread(
        mean=fmean(values),
        deviation=stdev(values) if len(values) > 1 else 0.0,
        low=min(values),
        high=max(values),
    )


def markdown(comparison: Comparison, *, n: int) -> str:
    """The table: accuracies after the last step in percent, as mean and standard deviation over seeds, and the paired
    difference to the reference in points.
    """
    reference = comparison.variants[comparison.reference]
    head = (
        "reward",
        "greedy",
        f"mean of {n}",
        f"voting of {n}",
        f"recall@{n}",
        f"mean of {n}, less finer's, by seed",
        "minutes",
    )
    lines = [_row(head), _row(("---",) * len(head))]
    start = [_percent(reference.curve[0][name]) for name in METRICS]
    lines.append(_row(("before training", *start, "", "")))
    for name, result in comparison.variants.items():
        last = result.curve[max(result.curve)]
        difference = "" if name == comparison.reference else _points(result.gain["mean"])
        cells = [_percent(last[metric]) for metric in METRICS]
        lines.append(_row((label_variant(name), *cells, difference, f"{result.minutes:.1f}")))
    return "\n".join(lines) + "\n"


def _row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"


def _percent(value: Spread) -> str:
    around = f" ± {100 * value.deviation:.1f}" if value.deviation else ""
    return f"{100 * value.mean:.1f}{around}"


def _points(value: Spread) -> str:
    return f"{100 * value.mean:+.1f} ({100 * value.low:+.1f} to {100 * value.high:+.1f})"


def as_json(comparison: Comparison) -> dict[str, Any]:
    """Every run's curve, and the spreads over seeds."""
    return {
        "reference": comparison.reference,
        "runs": [
            {"variant": o.variant, "seed": o.seed, "minutes": o.minutes, "curve": o.curve} for o in comparison.outcomes
        ],
        "variants": {
            name: {
                "seeds": result.seeds,
                "curve": {step: _plain(row) for step, row in result.curve.items()},
                "gain": _plain(result.gain),
                "minutes": result.minutes,
            }
            for name, result in comparison.variants.items()
        },
    }


def _plain(spreads: Mapping[str, Spread]) -> dict[str, dict[str, float]]:
    return {
        name: {"mean": s.mean, "deviation": s.deviation, "low": s.low, "high": s.high} for name, s in spreads.items()
    }


def plot(comparison: Comparison, *, n: int) -> str:
    """An SVG document with one chart for each variant: its mean over seeds with the range, and the reference in grey
    behind it.
    """
    shown = [name for name in comparison.variants if name != comparison.reference] or [comparison.reference]
    sampled = all("mean" in result.gain for result in comparison.variants.values())
    metric, what = ("mean", f"mean of {n} candidates") if sampled else ("greedy", "greedy")
    spreads = [row[metric] for result in comparison.variants.values() for row in result.curve.values()]
    # One scale for all, so that they can be read against each other.
    values = max(0.0, min(s.low for s in spreads) - 0.02), min(1.0, max(s.high for s in spreads) + 0.02)
    charts = []
    for name in shown:
        series = [_series(name, comparison.variants[name].curve, metric)]
        if name != comparison.reference:
            behind = comparison.variants[comparison.reference].curve
            series.insert(0, _series(comparison.reference, behind, metric, muted=True))
        charts.append(draw(Chart(title=label_variant(name), unit="share", values=values, series=tuple(series))))
    return picture(
        charts,
        title=f"Held-out accuracy, {what}, against optimizer steps",
        note=f"line: mean over seeds; band: lowest to highest seed; grey: {label_variant(comparison.reference)}",
        columns=3,
        named=False,
    )


def _series(name: str, curve: Mapping[int, Mapping[str, Spread]], metric: str, *, muted: bool = False) -> Series:
    steps = sorted(curve)
    return Series(
        label=label_variant(name),
        points=tuple((step, curve[step][metric].mean) for step in steps),
        intervals=tuple((curve[step][metric].low, curve[step][metric].high) for step in steps),
        muted=muted,
    )
