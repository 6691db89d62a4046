"""One block of a comparison: some steps of this trainer or of TRL in a process of its own, with their measurements."""

import json
import math
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

from conf.loading.quoting import quoted
from conf.machine.cpu_environment import cpu_environment
from conf.runtime.logged_process import RunFailed, run_process
from conf.runtime.processes import module_command
from conf.schema.measure import ThroughputConfig, Variant
from measure.throughput.arithmetic import GroupLengths
from measure.throughput.workloads import VARIANTS, Workload, two_cores
from records.files import read_rows

STAGES = ("generate", "score", "train", "sync")


@dataclass(frozen=True, kw_only=True, slots=True)
class Step:
    """The measurements of one optimizer step."""

    wall_s: float | None
    """Time since the end of the step before; None for the first."""
    completions: float
    generated_tokens: float
    tokens_trained: float
    """Completion tokens in the loss."""
    tokens_forwarded: float
    """Tokens that the learner computed, including prompts and padding."""
    seconds: dict[str, float]
    """Time that the trainer waited for each stage."""
    reward: float
    """NaN if only a teacher has judged the step."""
    row: dict[str, Any]
    """The original record."""


def our_steps(folder: Path) -> list[Step]:
    """The steps in a run folder. Wall time is measured from one row to the next, so that nothing between steps is left
    out.
    """
    rows = [row for row in read_rows(folder / "metrics.jsonl") if row.get("perf/completions") is not None]
    return [
        Step(
            wall_s=None if before is None else row["perf/elapsed_s"] - before["perf/elapsed_s"],
            completions=row["perf/completions"],
            generated_tokens=row["perf/generated_tokens"],
            tokens_trained=row.get("perf/tokens_trained") or 0.0,
            tokens_forwarded=row.get("perf/tokens_forwarded") or 0.0,
            seconds={stage: row.get(f"perf/{stage}_s") or 0.0 for stage in STAGES},
            reward=row.get("reward/total/mean", math.nan),
            row=row,
        )
        for before, row in zip([None, *rows[:-1]], rows, strict=True)
    ]


def peer_steps(file: Path) -> list[Step]:
    """The steps in the file of measure/throughput/peer.py. Training is the rest of a step after generation and
    scoring.
    """
    rows = list(read_rows(file))
    steps = []
    for before, row in zip([None, *rows[:-1]], rows, strict=True):
        wall = None if before is None else row["end"] - before["end"]
        known = row["seconds"]
        rest = 0.0 if wall is None else wall - sum(known.values())
        steps.append(
            Step(
                wall_s=wall,
                completions=row["completions"],
                generated_tokens=row["generated_tokens"],
                tokens_trained=row["tokens_trained"],
                tokens_forwarded=row["tokens_forwarded"],
                seconds=known | {"train": rest, "sync": 0.0},
                reward=math.nan if row["reward"] is None else row["reward"],
                row=row,
            )
        )
    return steps


def our_tasks(folder: Path) -> list[set[str]]:
    """Ids of the tasks in each step."""
    return [{entry[1] for entry in (*row["trained"], *row["dropped"])} for row in read_rows(folder / "ledger.jsonl")]


def recorded_lengths(folder: Path, *, step: int) -> list[GroupLengths]:
    """Lengths of the groups that a run wrote with all texts at `step`."""
    rows = [row for row in read_rows(folder / "samples.jsonl") if row["step"] == step]
    written = [[(c["text"], c["tokens"]) for c in row["completions"]] for row in rows]
    return [
        GroupLengths(
            prompt=row["prompt_tokens"],
            completions=tuple(tokens for _, tokens in completions),
            distinct=tuple(tokens for _, tokens in dict.fromkeys(completions)),
        )
        for row, completions in zip(rows, written, strict=True)
    ]


@dataclass(frozen=True, kw_only=True, slots=True)
class Figures:
    """Medians over the measured steps of all blocks."""

    steps: int
    step_s: float
    completions_per_s: float
    generated_tokens_per_s: float
    trained_over_forwarded: float
    """Completion tokens in the loss divided by all tokens that the learner computed."""
    seconds_by_stage: dict[str, float]
    by_round: tuple[float, ...]
    """Completions a second in each block. They show whether the machine's speed changed."""


def figures(blocks: Sequence[Sequence[Step]]) -> Figures:
    """The results of at least one block with at least one step, each with its wall time."""
    steps = [step for block in blocks for step in block]
    forwarded = sum(step.tokens_forwarded for step in steps)
    stages = {stage: median(step.seconds[stage] for step in steps) for stage in STAGES}
    wall = median(_walls(steps))
    return Figures(
        steps=len(steps),
        step_s=wall,
        completions_per_s=_rate(steps),
        generated_tokens_per_s=median(step.generated_tokens for step in steps) / wall,
        trained_over_forwarded=sum(step.tokens_trained for step in steps) / forwarded if forwarded else 0.0,
        seconds_by_stage=stages | {"other": max(0.0, wall - sum(stages.values()))},
        by_round=tuple(_rate(block) for block in blocks),
    )


def _walls(steps: Iterable[Step]) -> list[float]:
    walls = [step.wall_s for step in steps]
    return [wall for wall in walls if wall is not None]


def _rate(steps: Sequence[Step]) -> float:
    return median(step.completions for step in steps) / median(_walls(steps))


TAIL = 1
"""Steps at the end of our blocks that are not measured, because nothing is generated during the last one."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Block:
    steps: list[Step]
    """All steps, including the warm-up and the tail."""
    tasks: list[set[str]]
    """Ids of the questions, by step."""

    def measured(self, warmup: int, count: int) -> list[Step]:
        return self.steps[warmup : warmup + count]


def bind(cores: int) -> None:
    """Restricts this process, and all that it starts, to the first `cores` of its cores."""
    allowed = sorted(os.sched_getaffinity(0))
    if len(allowed) < cores:
        raise RunFailed(f"cores={cores}: this process may use {len(allowed)}")
    os.sched_setaffinity(0, allowed[:cores])


def our_block(
    workload: Workload, variant: Variant, config: ThroughputConfig, folder: Path, *, name: str, steps: int, seed: int
) -> tuple[Block, Path]:
    """Runs `steps` optimizer steps. Returns the block and its run folder. Raises RunFailed."""
    placement = two_cores(workload.name, variant) if config.device == "cpu" and config.cores == 2 else ()
    settings = (
        *placement,
        *workload.settings,
        *VARIANTS[variant],
        f"cluster.cpus={config.cores}",
        f"seed={seed}",
        f"pipeline.steps={steps}",
        # Lengths of whole groups, for counting: written in steps that are not measured.
        f"logging.samples_every={max(2, steps)}",
        "logging.samples_groups=4096",
        f"run.dir={quoted(str(folder))}",
        f"run.name={name}",
    )
    log = folder / f"{name}.log"
    code = run_process(module_command("trainer", *settings), name=name, log=log, timeout_s=config.block_timeout_s)
    if code:
        raise RunFailed(f"{name} ended with exit code {code}: see {log}")
    run = folder / name
    return Block(steps=our_steps(run), tasks=our_tasks(run)), run


def peer_block(
    workload: Workload, config: ThroughputConfig, folder: Path, *, name: str, steps: int, seed: int
) -> Block:
    """Runs `steps` optimizer steps of TRL's trainer. Raises RunFailed."""
    output = folder / f"{name}.jsonl"
    spec = {"settings": [*workload.settings, f"seed={seed}"], "steps": steps, "generation": config.trl.generation}
    module = "measure.throughput.peer_distil" if workload.name == "distil" else "measure.throughput.peer"
    _run_peer(module, spec, workload, config, output)
    steps_done = peer_steps(output)
    return Block(steps=steps_done, tasks=[set(step.row["tasks"]) for step in steps_done])


def time_micro_batches(
    workload: Workload, config: ThroughputConfig, folder: Path, groups: Sequence[GroupLengths]
) -> dict[int, float]:
    """TRL's seconds for training one completion, by the size of its micro-batch, for a step with these groups. Raises
    RunFailed.
    """
    output = folder / f"{workload.name}-trl-micro-batch.jsonl"
    lengths = [(group.prompt, completion) for group in groups for completion in group.completions]
    spec = {"settings": workload.settings, "steps": 1, "generation": "transformers", "lengths": lengths}
    _run_peer("measure.throughput.peer_micro_batch", spec, workload, config, output)
    return {row["micro_batch"]: row["completion_s"] for row in read_rows(output)}


def _run_peer(module: str, spec: Mapping[str, Any], workload: Workload, config: ThroughputConfig, output: Path) -> None:
    """Runs a process with TRL that writes `output`. Its SPEC and its log lie beside that file."""
    name, file, log = output.stem, output.with_suffix(".json"), output.with_suffix(".log")
    common = {
        "policy": str(workload.policy),
        "threads": config.cores,
        "micro_batch": workload.micro_batch,
        "output": str(output),
    }
    file.write_text(json.dumps({**spec, **common}), encoding="utf-8")
    environment = os.environ | {"OMP_NUM_THREADS": str(config.cores), "TOKENIZERS_PARALLELISM": "false"}
    if config.device == "cpu":
        environment |= cpu_environment(local=True)
    command = module_command(module, str(file))
    code = run_process(command, name=name, log=log, timeout_s=config.block_timeout_s, environment=environment)
    if code:
        raise RunFailed(f"{name} ended with exit code {code}: see {log}")


def check_same_data(ours: Block, theirs: Block) -> None:
    """Raises RunFailed when two blocks did not use the same questions in the same steps."""
    for number, (mine, other) in enumerate(zip(ours.tasks, theirs.tasks, strict=False), start=1):
        if mine != other:
            raise RunFailed(f"step {number} of the two trainers took different tasks: the comparison would be void")
