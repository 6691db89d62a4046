"""Compares the speed of this code with that of another checkout: `python -m measure.checkouts OTHER`.

Both run their own `experiment=smollm2_spider` from the same model, in turn and with this Python. For `all_weights`,
this code freezes nothing. The first step of a training is not counted, because it pays for what is done once. Memory is
the peak of all processes of a run.

`--measures adapters` is for a model of billions of weights, and is not among the default ones. Both train adapters of
rank 8 on bfloat16 weights, with one group of 8 completions a step, which is what fits into 24 GiB with older code.

`--measures finer_small` times the GRPO of that recipe on the demo databases, and `vote` its first evaluation, with 30
candidates for each of 100 questions. They need no `--data`. Each round of a training has another seed.
`--measures wtq` times the GRPO of that recipe, and `wtq_greedy` its evaluation of 1,000 dev questions. Their `--data`
is WikiTableQuestions.
`--measures sft_start` times a whole run of `quorum sft` with one step and empty caches.
"""

import argparse
import json
import os
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from conf.loading.quoting import quoted
from conf.runtime.logged_process import RunFailed, run_process
from conf.runtime.output import new_file, replace_text
from conf.runtime.processes import ROOT
from conf.runtime.terminal import aligned, tell_errors
from records.files import read_rows
from records.run.heldout import METRICS

TIMEOUT_S = 7200.0
RECIPE = ("experiment=smollm2_spider", "data.train_file=train_rows.json")
VARIANTS = {"all_weights": ("learner.frozen=[]", "learner.learning_rate=4.0e-6")}
"""Further settings of GRPO. Each is compared with the other checkout's plain recipe."""
ADAPTERS = (
    *("experiment=own_data_large", "data=spider", "data.train_file=train_rows.json", "data.train_size=64"),
    "reward=binary",
    *("prompt.schema_format=compact", "prompt.example_values=0", "prompt.linking=none", "prompt.max_tokens=500"),
    *("rollout.sampling.max_tokens=80", "rollout.engine.kv_cache_gib=0.5", "learner.lora.rank=8"),
    *("pipeline.prompts_per_step=1", "pipeline.probe=false", "algo.unsolved=compare", "algo.drop_zero_variance=false"),
    *("sft.enabled=false", "evaluation=none", "evaluation.every=0", "evaluation.patience=null"),
    *("evaluation.before=false", "evaluation.after=false"),
    *("checkpoint.every=0", "checkpoint.last=false", "checkpoint.best=false"),
)
"""Every group is trained, so that both sides do the same work whatever they sample."""
FINER_SMALL = (
    *("experiment=finer_small", "model=pretrained", "sft.enabled=false", "pipeline.minutes=null"),
    *("evaluation.before=false", "evaluation.after=false", "checkpoint.every=0", "checkpoint.last=false"),
)
WTQ = (
    *("experiment=wtq", "model.starter=null", "sft.enabled=false"),
    *("rollout.sampling.temperature=1", "learner.learning_rate=2e-4"),
    *("evaluation.every=0", "evaluation.after=false", "checkpoint.every=0", "checkpoint.last=false"),
)
"""Temperature and rate decide how many groups are trained, so both sides get the same ones."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Speed:
    per_second: float
    """Completions of GRPO, examples of SFT, runs of one SFT step, candidates of the benchmark, or asked questions."""
    peak_gib: float | None = None
    sampled_per_second: float | None = None
    """Tokens of GRPO, in the time of sampling alone."""
    reward: float | None = None
    """The mean over the counted steps, like `mismatch`, the difference between engine and learner in nats a token."""
    mismatch: float | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class Side:
    """One checkout, and the new folder of one of its measurements."""

    checkout: Path
    folder: Path
    given: argparse.Namespace
    settings: Sequence[str] = ()
    """Of this side's trainings."""

    def run(self, module: str, *settings: str) -> None:
        """Raises RunFailed."""
        common = [f"model.path={quoted(str(self.given.model))}"]
        if FINER_SMALL[0] not in settings:
            common.append(f"data.root={quoted(str(self.given.data))}")
        log, variables = self.folder.with_suffix(".log"), os.environ | {"PYTHONPATH": str(self.checkout)}
        command = [sys.executable, "-P", "-m", module, *common, *settings]
        if run_process(command, name=self.folder.name, log=log, timeout_s=TIMEOUT_S, environment=variables):
            raise RunFailed(f"{self.folder.name} failed: see {log}")

    def train(self, module: str, *settings: str, recipe: Sequence[str] = RECIPE) -> list[dict[str, float]]:
        """The rows of metrics of a run of the recipe."""
        place = (f"run.dir={quoted(str(self.folder.parent))}", f"run.name={self.folder.name}")
        self.run(module, *recipe, *place, *self.given.settings, *self.settings, *settings)
        return list(read_rows(self.folder / METRICS))


def grpo(side: Side, more: Sequence[str] = ()) -> Speed:
    alone = ("sft.enabled=false", "evaluation.before=false", "evaluation.after=false", "checkpoint.every=0")
    return _rate_of_steps(side.train("trainer", *alone, f"pipeline.steps={side.given.steps + 1}", *more))


def adapters(side: Side) -> Speed:
    return _rate_of_steps(side.train("trainer", f"pipeline.steps={side.given.steps + 1}", recipe=ADAPTERS))


def finer_small(side: Side) -> Speed:
    return _rate_of_steps(side.train("trainer", f"pipeline.steps={side.given.steps + 1}", recipe=FINER_SMALL))


def vote(side: Side) -> Speed:
    rows = side.train("trainer", "pipeline.steps=1", recipe=[one for one in FINER_SMALL if ".before=" not in one])
    return _rate_of_evaluation(rows)


def wtq(side: Side) -> Speed:
    recipe = (*WTQ, "evaluation.before=false")
    return _rate_of_steps(side.train("trainer", f"pipeline.steps={side.given.steps + 1}", recipe=recipe))


def wtq_greedy(side: Side) -> Speed:
    return _rate_of_evaluation(side.train("trainer", "pipeline.steps=1", recipe=(*WTQ, "evaluation.tasks=1000")))


def _rate_of_evaluation(rows: Sequence[dict[str, float]]) -> Speed:
    evaluated = next(row for row in rows if "perf/evaluate_s" in row)
    return Speed(per_second=evaluated["eval/tasks"] / evaluated["perf/evaluate_s"], peak_gib=_peak(rows))


def _rate_of_steps(rows: Sequence[dict[str, float]]) -> Speed:
    counted = [row for row in rows if row["step"] > 1 and "perf/step_s" in row]

    def mean(name: str) -> float | None:
        values = [row[name] for row in counted if name in row]
        return statistics.fmean(values) if values else None

    completions, seconds = (sum(row[f"perf/{name}"] for row in counted) for name in ("completions", "step_s"))
    tokens, sampling_s = mean("perf/generated_tokens"), mean("perf/generate_s")
    return Speed(
        per_second=completions / seconds,
        peak_gib=_peak(rows),
        sampled_per_second=tokens / sampling_s if tokens and sampling_s else None,
        reward=mean("reward/total/mean"),
        mismatch=mean("mismatch/logp_abs_mean"),
    )


def sft(side: Side) -> Speed:
    size, cache = 24, quoted(str(side.folder.with_suffix(".cache")))
    length = ("sft.epochs=null", f"sft.steps={side.given.steps + 1}", f"sft.batch_size={size}")
    rows = side.train("trainer.sft", *length, "sft.every=0", "sft.evaluate=false", f"sft.cache={cache}")
    first, *_, last = (row for row in rows if "sft/loss" in row)
    seconds = last["perf/elapsed_s"] - first["perf/elapsed_s"]
    return Speed(per_second=size * (last["step"] - first["step"]) / seconds, peak_gib=_peak(rows))


def sft_start(side: Side) -> Speed:
    cache = quoted(str(side.folder.with_suffix(".cache")))
    began = time.monotonic()
    rows = side.train("trainer.sft", "sft.epochs=null", "sft.steps=1", "sft.evaluate=false", f"sft.cache={cache}")
    return Speed(per_second=1 / (time.monotonic() - began), peak_gib=_peak(rows))


def candidates(side: Side) -> Speed:
    count, n = side.given.questions, 30
    dtype = "auto" if side.checkout == ROOT else "float32"
    entries = json.loads((side.given.data / "dev_with_database.json").read_text(encoding="utf-8"))
    # Runs of neighbours from the whole file: it is sorted by database, and neighbours share their schema.
    starts = range(0, len(entries), len(entries) // max(1, count // 8) + 1)
    chosen = [entry for start in starts for entry in entries[start : start + 8]]
    file = side.folder.with_suffix(".json")
    file.write_text(json.dumps(chosen), encoding="utf-8")
    side.run(
        "benchmarks.spider",
        *(f"data.questions={quoted(str(file))}", f"output={quoted(str(side.folder))}", "prompt=qualified"),
        *(f"sampling.n={n}", "sampling.max_tokens=128", f"engine.dtype={dtype}", "engine.block_size=32", "workers=2"),
    )
    scores = json.loads((side.folder / "scores.json").read_text(encoding="utf-8"))
    return Speed(per_second=n * len(chosen) / scores["seconds"]["generate"])


def _peak(rows: Sequence[dict[str, float]]) -> float:
    return max(row.get("perf/rss_gib", 0.0) for row in rows)


MEASURES: dict[str, Callable[[Side], Speed]] = {
    "grpo": grpo,
    **{name: partial(grpo, more=settings) for name, settings in VARIANTS.items()},
    "sft": sft,
    "sft_start": sft_start,
    "candidates": candidates,
    "adapters": adapters,
    "finer_small": finer_small,
    "vote": vote,
    "wtq": wtq,
    "wtq_greedy": wtq_greedy,
}


def compare(given: argparse.Namespace) -> dict[str, dict[str, list[Speed]]]:
    """For each measure and side, the result of each round. Raises RunFailed."""
    found: dict[str, dict[str, list[Speed]]] = {name: {"other": [], "this": []} for name in given.measures}
    for number in range(given.rounds):
        others: dict[str, Speed] = {}
        seed = (f"seed={number}",)
        for name, sides in found.items():
            plain = "grpo" if name in VARIANTS else name
            if plain not in others:
                folder = given.output / f"{plain}-other-{number}"
                other = Side(checkout=given.other, folder=folder, given=given, settings=(*seed, *given.other_settings))
                others[plain] = MEASURES[plain](other)
            sides["other"].append(others[plain])
            folder = given.output / f"{name}-this-{number}"
            sides["this"].append(MEASURES[name](Side(checkout=ROOT, folder=folder, given=given, settings=seed)))
    return found


def table(found: dict[str, dict[str, list[Speed]]]) -> list[str]:
    """The medians, and their ratio."""
    rows: list[tuple[str, ...]] = [("measure", "other, a second", "this", "ratio", "other, GiB", "this")]
    for name, sides in found.items():
        other, this = (statistics.median(one.per_second for one in sides[label]) for label in ("other", "this"))
        peaks = (max((one.peak_gib or 0.0 for one in sides[label]), default=0.0) for label in ("other", "this"))
        shown = (f"{peak:.1f}" if peak else "-" for peak in peaks)
        rows.append((name, _show_rate(other), _show_rate(this), f"{this / other:.2f}", *shown))
    return aligned(rows)


def _show_rate(per_second: float) -> str:
    return f"{per_second:.2f}" if per_second >= 1 else f"{per_second:.3f}"


def _arguments() -> argparse.Namespace:
    def folder(text: str) -> Path:
        return Path(text).expanduser().resolve()

    parser = argparse.ArgumentParser(prog="python -m measure.checkouts", description=__doc__)
    parser.add_argument("other", metavar="OTHER", type=folder, help="the other checkout")
    parser.add_argument("--model", type=folder, required=True, help="the folder of a model after the recipe's SFT")
    parser.add_argument("--data", type=folder, help="WikiTableQuestions, or Spider after `quorum data spider`")
    parser.add_argument("--output", type=folder, required=True, help="a new folder for the runs and speeds.json")
    parser.add_argument("--measures", nargs="+", choices=MEASURES, default=["grpo", *VARIANTS, "sft", "candidates"])
    parser.add_argument("--steps", type=int, default=8, help="counted steps of a training (default: 8)")
    parser.add_argument("--questions", type=int, default=48, help="questions of the benchmark (default: 48)")
    parser.add_argument("--settings", nargs="+", default=[], help="further settings of every training")
    parser.add_argument("--other-settings", nargs="+", default=[], help="those of the other checkout's alone")
    parser.add_argument("--rounds", type=int, default=1)
    given = parser.parse_args()
    given.measures = [name for name in MEASURES if name in given.measures]
    needed = [given.other / "trainer/__main__.py", given.model / "config.json"]
    if given.data is not None:
        is_wtq = set(given.measures) <= {"wtq", "wtq_greedy"}
        needed.append(given.data / ("data/training.tsv" if is_wtq else "train_rows.json"))
    elif not set(given.measures) <= {"finer_small", "vote"}:
        parser.error("these measures need --data")
    for file in needed:
        if not file.is_file():
            parser.error(f"{file} does not exist")
    if min(given.steps, given.questions, given.rounds) < 1:
        parser.error("--steps, --questions and --rounds must be at least 1")
    return given


@tell_errors
def main() -> int:
    given = _arguments()
    new_file("--output", given.output / "speeds.json")
    found = compare(given)
    replace_text(given.output / "speeds.json", json.dumps(found, default=asdict, indent=1) + "\n")
    sys.stdout.writelines(f"{line}\n" for line in table(found))
    return 0


if __name__ == "__main__":
    sys.exit(main())
