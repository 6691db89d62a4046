"""Measures this trainer alone with random weights of any shape: generation, training and weight updates on a device.

Prompts are the quickstart's questions, filled with evidence up to the required length. Completion lengths come from a
recorded distribution. Rewards are computed but mean nothing, and every group is kept.
"""

import os
import subprocess
from pathlib import Path
from statistics import fmean, median
from typing import Any

from conf.loading.quoting import quoted
from conf.machine.cpu_environment import cpu_environment
from conf.runtime.errors import QuorumError
from conf.runtime.logged_process import RunFailed
from conf.runtime.processes import module_command
from conf.schema.measure import ThroughputConfig
from measure.throughput.arithmetic import utilisation
from measure.throughput.blocks import TAIL, Step, our_block
from measure.throughput.workloads import Workload, random_weights, sized_settings
from records.files import read_rows
from rollout.models.shape import ModelShape, shape_of
from rollout.replayed_lengths import typical_lengths

PEAK_TIMEOUT_S = 120.0


def summary(steps: list[Step], shape: ModelShape, peak: float) -> dict[str, Any]:
    """Medians over the measured steps. Utilisation is a share of `peak` FLOP/s."""

    def middle(stage: str) -> float:
        return median(step.seconds[stage] for step in steps)

    wall = median(step.wall_s for step in steps if step.wall_s is not None)
    forwarded = fmean(step.tokens_forwarded for step in steps)
    waited = middle("generate") + middle("score")
    generated = fmean(step.generated_tokens for step in steps)
    memory = [step.row.get("perf/gpu_memory_gib") for step in steps]
    parts = ("pause", "transfer", "resume")
    return {
        "parameters": shape.parameters,
        "peak_tflops": peak / 1e12,
        "step_s": wall,
        "completions_per_s": fmean(step.completions for step in steps) / wall,
        "generated_tokens_per_s": generated / middle("generate") if middle("generate") else 0.0,
        "train_tokens_per_s": forwarded / middle("train") if middle("train") else 0.0,
        "mfu_train": utilisation(shape, tokens=forwarded, seconds=middle("train"), peak=peak),
        "mfu_wall": utilisation(shape, tokens=forwarded, seconds=wall, peak=peak),
        "sync_s": middle("sync"),
        "sync_parts_s": {part: median(step.row.get(f"perf/sync_{part}_s") or 0.0 for step in steps) for part in parts},
        "trainer_wait_share": waited / wall,
        "completion_tokens_mean": generated / fmean(step.completions for step in steps),
        "gpu_memory_gib": max((value for value in memory if value is not None), default=None),
        "rss_gib": max(step.row["perf/rss_gib"] for step in steps),
    }


def measure(config: ThroughputConfig, folder: Path) -> dict[str, Any]:
    """Runs one block and returns its figures. Raises RunFailed, ShapeUnknown."""
    shape = shape_of(config.model)
    workload = _workload(config, folder)
    steps = config.warmup_steps + config.steps + TAIL
    block, _ = our_block(workload, "synchronous", config, folder, name="alone", steps=steps, seed=config.seed)
    tflops = config.measure.peak_tflops
    peak = tflops * 1e12 if tflops is not None else measured_peak(config)
    return summary(block.measured(config.warmup_steps, config.steps), shape, peak)


def show(figures: dict[str, Any]) -> str:
    return "".join(f"{name:<26}{value}\n" for name, value in figures.items())


def _workload(config: ThroughputConfig, folder: Path) -> Workload:
    policy, tasks = random_weights(config, folder)
    lengths = folder / "lengths.txt"
    lengths.write_text("\n".join(map(str, _lengths(config))) + "\n", encoding="utf-8")
    return Workload(
        name="alone",
        policy=policy,
        micro_batch=1,
        variants=("synchronous",),
        settings=settings_of(config, policy=policy, tasks=tasks, lengths=lengths),
    )


def settings_of(config: ThroughputConfig, *, policy: Path, tasks: Path, lengths: Path) -> tuple[str, ...]:
    """The settings for `quorum train`."""
    sized = sized_settings(config, policy=policy, tasks=tasks, max_tokens=config.measure.max_tokens)
    return (*sized, f"rollout.lengths={quoted(str(lengths))}", *config.settings)


def _lengths(config: ThroughputConfig) -> list[int]:
    sizes = config.measure
    if sizes.lengths is None:
        return typical_lengths(sizes.completion_tokens)
    lengths = [c["tokens"] for row in read_rows(Path(sizes.lengths)) for c in row["completions"] if c["tokens"]]
    if not lengths:
        raise QuorumError(f"measure.lengths={sizes.lengths}: no samples.jsonl with completions")
    return lengths


def measured_peak(config: ThroughputConfig, cpu_dtype: str = "float32") -> float:
    """The present speed of matrix products, FLOP/s, in the precision of the training. Raises RunFailed."""
    kind = ("bfloat16", "cuda") if config.device == "gpu" else (cpu_dtype, "cpu")
    environment = os.environ | (cpu_environment(local=True) if config.device == "cpu" else {})
    command = module_command("measure.throughput.peak", str(config.cores), *kind)
    done = subprocess.run(command, capture_output=True, text=True, timeout=PEAK_TIMEOUT_S, env=environment)
    if done.returncode:
        raise RunFailed(f"the machine's peak could not be measured: {done.stderr.strip().splitlines()[-1:]}")
    return float(done.stdout)
