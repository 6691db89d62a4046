"""report.html of a training run. It works for unfinished runs too, without samples and before the first step."""

from dataclasses import dataclass
from pathlib import Path
from statistics import fmean
from typing import Any

from conf.options import flat
from records.events import EVENTS
from records.files import Json, read_rows, write_atomically
from records.report.curves import Section, sections, sft_section
from records.report.headline import StageShare, costs, results, stage_shares
from records.report.page import Tile, picture, render
from records.report.samples import FIRST_GROUPS, MAX_GROUPS, SampleBrowser, browser, first_and_last, visible
from records.run_folder import (
    CONFIG,
    METRICS,
    REPORT,
    SAMPLES,
    SFT_METRICS,
    RunFolderError,
    is_open,
    read_config,
    read_summary,
)
from records.sinks.console import Pace, duration
from records.states import read_states
from records.summary import VALUE_AWARE, summarise

MAX_EVENTS = 200
"""Number of events that the page shows, newest first."""
IN_PICTURE = ("Held-out accuracy", "Training accuracy", "Combined reward", "Loss")
"""Titles of the charts in a run's picture. Charts without data are left out."""


@dataclass(frozen=True, kw_only=True, slots=True)
class RunView:
    """Everything that the templates show of a run."""

    name: str
    status: str
    """finished, stopped, failed, running, or unfinished. unfinished: there is no summary, and no process writes to the
    folder."""
    error: str
    conclusion: str = ""
    """What GRPO added, if the run has said so."""
    step: int
    steps: int
    """Planned steps, or the steps done if the configuration does not say."""
    facts: tuple[tuple[str, str], ...]
    states: tuple[tuple[str, str], ...]
    """Each part of the run with its state; empty when the run is not active."""
    results: tuple[Tile, ...]
    costs: tuple[Tile, ...]
    stages: tuple[StageShare, ...]
    sections: tuple[Section, ...]
    events: tuple[tuple[str, str, str, str], ...]
    """The events, newest first: sentence, step, time (UTC), duration."""
    events_total: int
    samples: SampleBrowser
    config: str
    versions: tuple[tuple[str, str], ...]


def _config(path: Path) -> tuple[dict[str, Any], str]:
    file = path / CONFIG
    if not file.is_file():
        return {}, ""
    return read_config(path), file.read_text(encoding="utf-8")


def _facts(config: dict[str, Any], *, sft_alone: bool) -> tuple[tuple[str, str], ...]:
    """The model, the data and the main settings. Missing settings are left out."""
    saved = dict(flat(config))
    of_sft = ("Questions a step", saved.get("sft.batch_size")), ("Learning rate", saved.get("sft.learning_rate"))
    of_grpo = (
        ("Loss", saved.get("algo.loss.type")),
        ("Group size", saved.get("rollout.group_size")),
        ("Prompts a step", saved.get("pipeline.prompts_per_step")),
    )
    facts = (
        ("Policy", saved.get("model.path") or saved.get("model.type")),
        ("Data", saved.get("data.type")),
        *(of_sft if sft_alone else of_grpo),
        ("Seed", config.get("seed")),
    )
    return tuple((label, str(value)) for label, value in facts if value is not None)


def require_run(path: Path) -> None:
    """Raises RunFolderError when the folder has no run."""
    if not (path / METRICS).is_file():
        raise RunFolderError(f"{path} is no run folder: it holds no {METRICS}")


def view(path: Path) -> RunView:
    """Reads a run folder. Raises RunFolderError when it is not one, and RecordsDamaged when its files are damaged."""
    require_run(path)
    groups, total = first_and_last(read_rows(path / SAMPLES), first=FIRST_GROUPS, last=MAX_GROUPS - FIRST_GROUPS)
    events = list(read_rows(path / EVENTS))
    return view_of(path, list(read_rows(path / METRICS)), events, browser(groups, total))


def view_of(path: Path, rows: list[Json], events: list[Json], samples: SampleBrowser, *, live: bool = False) -> RunView:
    """The view of a run whose rows were read already. Reads its configuration and summary.

    `live`: a process is about to continue the run, so the summary of the earlier process is ignored.
    """
    config, config_text = _config(path)
    summary = None if live and is_open(path) else read_summary(path)
    status = summary["status"] if summary else "running" if is_open(path) else "unfinished"
    reached, evaluated = _with_latest(summary or _so_far(rows, config), rows, config)
    curves = sections(rows)
    return RunView(
        name=path.resolve().name,
        status=status,
        error=visible(reached["error"] or "", 4_000),
        conclusion=reached.get("conclusion") or "",
        step=reached["steps"],
        steps=_sft_steps(rows) or _planned_steps(config, rows, status) or reached["steps"],
        facts=_facts(config, sft_alone=_sft_steps(rows) is not None),
        states=tuple(read_states(path).items()) if status == "running" else (),
        results=results(reached, evaluated),
        costs=costs(reached),
        stages=tuple(stage_shares(reached["seconds_by_stage"])),
        sections=(*curves[:1], *sft_section(list(read_rows(path / SFT_METRICS))), *curves[1:]),
        events=tuple(_event(row) for row in reversed(events[-MAX_EVENTS:])),
        events_total=len(events),
        samples=samples,
        config=config_text,
        versions=tuple(reached["versions"].items()),
    )


def _planned_steps(config: dict[str, Any], rows: list[Json], status: str) -> int | None:
    """pipeline.steps. Under a time limit that is only a bound, so the steps are estimated from the pace so far."""
    pipeline = config.get("pipeline", {})
    steps: int | None = pipeline.get("steps")
    if not steps or not pipeline.get("minutes"):
        return steps
    pace, left = Pace(steps, pipeline["minutes"]), None
    made = [row for row in rows if row.get("perf/step_s")][-10:]
    for row in made:
        left = pace.remaining(row)
    if left is None or status == "finished":
        return None
    return int(made[-1]["step"] + left / fmean(row["perf/step_s"] for row in made))


def _sft_steps(rows: list[Json]) -> int | None:
    """The planned steps of a run that is only an SFT stage; None for any other run."""
    planned = [row["sft/steps"] for row in rows if row.get("sft/steps") is not None]
    return int(planned[-1]) if planned else None


def _event(row: Json) -> tuple[str, str, str, str]:
    seconds = row["seconds"]
    took = "" if seconds is None else duration(seconds)
    return visible(row["why"], 4_000), str(row["step"]), row["time"][:19].replace("T", " "), took


_EVALUATED = {
    "greedy_ex_after": "eval/greedy_ex",
    "mean_at_n_after": "eval/mean_at_n",
    "vav_ex_after": "eval/vote_ex",
    "recall_at_n_after": "eval/recall_at_n",
}


def _evaluation(config: dict[str, Any]) -> dict[str, Any]:
    return {"n": 0, "selection": VALUE_AWARE} | config.get("evaluation", {})


def _with_latest(reached: dict[str, Any], rows: list[Json], config: dict[str, Any]) -> tuple[dict[str, Any], int]:
    """The summary with the latest evaluation as its result after training, and the step of that evaluation."""
    evaluated = [row for row in rows if row["step"] and any(row.get(key) is not None for key in _EVALUATED.values())]
    if not evaluated:
        return reached, 0
    step = evaluated[-1]["step"]
    latest: dict[str, float | None] = dict.fromkeys(_EVALUATED)
    for row in evaluated:
        if row["step"] == step:
            latest |= {name: row[key] for name, key in _EVALUATED.items() if row.get(key) is not None}
    if _evaluation(config)["selection"] != VALUE_AWARE:
        latest["vav_ex_after"] = None
    return {**reached, **latest}, step


def _so_far(rows: list[Json], config: dict[str, Any]) -> dict[str, Any]:
    """The summary that the run would have if it ended now."""
    evaluation = _evaluation(config)
    elapsed = [row["perf/elapsed_s"] for row in rows if row.get("perf/elapsed_s") is not None]
    return summarise(
        rows,
        status="stopped",
        wall_s=elapsed[-1] if elapsed else 0.0,
        n=evaluation["n"],
        selection=evaluation["selection"],
        seed=config.get("seed", 0),
        versions={},
    ).as_json()


def render_report(run: RunView) -> str:
    return render("run.html.j2", title=f"{run.name} · Quorum", scripts=["chart.js", "samples.js"], run=run)


def write_report(run_dir: Path) -> Path:
    """Writes report.html into a run folder and returns its path. Raises RunFolderError, RecordsDamaged."""
    path = run_dir / REPORT
    write_atomically(path, render_report(view(run_dir)))
    return path


def write_picture(run_dir: Path, file: Path) -> None:
    """Writes a run's main charts as an SVG file. Raises RunFolderError, RecordsDamaged."""
    run = view(run_dir)
    charts = [chart for section in run.sections for chart in section.charts if chart.title in IN_PICTURE]
    if not charts:
        raise RunFolderError(f"{run_dir} has neither an accuracy nor a reward yet: there is nothing to draw")
    facts = ", ".join(f"{label.lower()}: {value}" for label, value in run.facts)
    write_atomically(file, picture(charts, title=f"{run.name}: {run.step} steps", note=facts, columns=len(charts)))
