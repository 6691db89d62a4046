"""python -m measure.throughput.sft_peak SETTINGS: the share of the matrix peak that SFT and GRPO's training reach.

It takes the settings of `quorum train` for a CPU, starts neither Ray nor an engine, and keeps nothing. SFT makes all
its epochs over the examples of a few steps. One learner rank makes a few steps on groups in which most completions are
the known answer, and the others go on with another answer from a random place. Each stage has its own threads, and is
compared with the peak of as many. A step before warms up. Only the products that the gradients need are counted.

Example:
  python -m measure.throughput.sft_peak config=PROJECT/quorum.yaml
"""

import os
import random
import sys
import time
from collections.abc import Sequence
from concurrent.futures import BrokenExecutor, ProcessPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from math import ceil
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory

from conf.cli import run_entrypoint
from conf.errors import ConfigError, QuorumError
from conf.schema.root import TrainConfig
from conf.web.address import reserve_port
from measure.throughput.arithmetic import layer_products
from rollout.processor import training_environment
from rollout.shape import ModelShape, shape_of
from rollout.tasks import mix_weights
from trainer.batch.sequences import TrainingSequence
from trainer.batch.tree import Tokens, prefix_tree
from trainer.learner.spec import LearnerSpec, Rendezvous
from trainer.sft.cache import seed_of
from trainer.sft.example import Example
from trainer.sft.order import steps_of

STEPS = 4
"""Measured steps of GRPO, and of each epoch of SFT."""
WITH_SIGNAL, WRONG = 0.25, 0.25
"""After SFT on one database: the share of groups whose rewards differ, and of wrong completions in these."""

Frozen = tuple[tuple[str, ...], int]
Text = tuple[Tokens, int]
"""The tokens of a sequence, and how many of them are its prompt."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Measured:
    steps: Sequence[Sequence[Text]]
    seconds: float
    flops: float


def count_flops(shape: ModelShape, frozen: Frozen, steps: Sequence[Sequence[Text]], *, lower_once: bool) -> float:
    """The operations that the gradients of `steps` need. Each step is one prefix tree, and its last MLP and its logits
    count only where a token is predicted. `lower_once`: the frozen first layers count once for all steps.
    """
    parts, first = frozen
    mlp, per_key = 6 * shape.hidden * shape.intermediate, 4 * shape.heads * shape.head_dim
    per_token, upper = 2 * layer_products(shape), shape.layers - first
    total = 0.0
    for texts in [[text for step in steps for text in step]] if lower_once else steps:
        tokens, keys, _ = _measure_tree(texts)
        total += first * (tokens * per_token + keys * per_key)
    for texts in steps:
        tokens, keys, predicting = _measure_tree(texts)
        # A product costs as much again for the gradient of each factor that needs one.
        total += upper * (tokens * (3 * per_token - mlp * ("mlp" in parts)) + 3 * keys * per_key)
        total -= (tokens - predicting) * mlp * (3 - ("mlp" in parts))
        total += predicting * 2 * shape.hidden * shape.vocabulary * (3 - ("embeddings" in parts))
    return total


def _measure_tree(texts: Sequence[Text]) -> tuple[int, int, int]:
    """Its tokens, the keys that they see in total, and its tokens that predict one of an answer."""
    tree = prefix_tree([ids[:-1] for ids, _ in texts])
    predicting = {place for path, (_, prompt) in zip(tree.paths, texts, strict=True) for place in path[prompt - 1 :]}
    return len(tree.tokens), sum(tree.positions) + len(tree.tokens), len(predicting)


def time_sft(config: TrainConfig, examples: Sequence[Example], base: Path, place: Path) -> Measured:
    from trainer.sft.stage import policy_for, train

    def with_length(**length: float | None) -> TrainConfig:
        sft = config.sft.model_copy(update={"every": 0, "evaluate": False, "minutes": None, "tokens": None} | length)
        return config.model_copy(update={"sft": sft, "pipeline": config.pipeline.model_copy(update={"minutes": None})})

    order = partial(steps_of, seed=seed_of(config), weights=mix_weights(config.data))
    chosen = [examples[one] for step in order(examples, config.sft)[:STEPS] for one in step]
    run = partial(train, policy=policy_for(config, base), base=base, place=place, report=lambda _: None)
    run(with_length(epochs=None, steps=1), examples=examples)
    short = with_length(epochs=max(1.0, config.sft.epochs or 1.0))
    seconds = run(short, examples=chosen)[-1]["seconds"]
    steps = [[(chosen[one].input_ids, chosen[one].prompt_tokens) for one in step] for step in order(chosen, short.sft)]
    flops = count_flops(shape_of(config.model, base), config.sft_frozen, steps, lower_once=True)
    return Measured(steps=steps, seconds=seconds, flops=flops)


def make_groups(config: TrainConfig, examples: Sequence[Example], rng: random.Random) -> list[TrainingSequence]:
    """The sequences of one step of GRPO, without their log-probabilities."""
    sequences, size = [], config.rollout.group_size
    groups, wrong = ceil(WITH_SIGNAL * config.pipeline.prompts_per_step), ceil(WRONG * size)
    for group, example in enumerate(rng.choices(examples, k=groups)):
        prompt, answer = example.input_ids[: example.prompt_tokens], example.input_ids[example.prompt_tokens :]
        for member, other in enumerate(rng.choices(examples, k=size)):
            fork = rng.randrange(len(answer))
            ids = answer if member >= wrong else answer[:fork] + other.input_ids[fork - len(answer) :]
            advantage = (member >= wrong) - 1 + wrong / size
            sequences.append(
                TrainingSequence(
                    group_index=group,
                    prompt_ids=prompt,
                    completion_ids=ids,
                    logprobs=(0.0,) * len(ids),
                    advantage=advantage,
                )
            )
    return sequences


def time_grpo(config: TrainConfig, examples: Sequence[Example], base: Path) -> Measured:
    from trainer.learner.backend import leave_group
    from trainer.learner.rank import LearnerRank

    sampling, rng = config.rollout.sampling, random.Random(config.seed)
    spec = LearnerSpec(
        policy=str(base),
        learner=config.learner,
        algo=config.algo,
        completion_budget=sampling.max_tokens,
        total_updates=1 + STEPS,
        temperature=sampling.temperature,
    )
    rank = LearnerRank(spec, Rendezvous(rank=0, world_size=1, address="127.0.0.1", port=reserve_port(), timeout_s=600))
    steps, seconds = [make_groups(config, examples, rng) for _ in range(1 + STEPS)], []
    for step in steps:
        sampled = [replace(one, logprobs=tuple(own)) for one, own in zip(step, rank.logprobs(step), strict=True)]
        began = time.perf_counter()
        rank.train([sampled])
        seconds.append(time.perf_counter() - began)
    rank.close()
    leave_group()
    texts = [[(one.prompt_ids + one.completion_ids, len(one.prompt_ids)) for one in step] for step in steps[1:]]
    flops = count_flops(shape_of(config.model, base), config.learner.kept, texts, lower_once=False)
    return Measured(steps=texts, seconds=sum(seconds[1:]), flops=flops)


def measure_shares(config: TrainConfig, place: Path) -> str:
    """The table for the terminal. Raises QuorumError."""
    import torch

    from measure.sft_trial import prepare_tasks
    from measure.throughput.peak import peak_flops
    from trainer.learner.policy import quiet_transformers
    from trainer.sft.base_model import base_folder
    from trainer.sft.stage import corpus_of

    quiet_transformers()
    config, tasks = prepare_tasks(config)
    base = base_folder(config, tasks, place)
    examples = corpus_of(config, tasks, base).examples
    stages = {
        "SFT": (config.sft.threads, lambda: time_sft(config, examples, base, place)),
        "GRPO": (config.learner.threads, lambda: time_grpo(config, examples, base)),
    }
    lines = [f"{'':<5}{'threads':>8}{'steps':>7}{'s a step':>10}{'tokens/s':>10}{'GFLOP/s':>9}{'peak':>7}{'share':>8}"]
    for name, (threads, measure) in stages.items():
        found = measure()
        peak, speed = peak_flops(threads, getattr(torch, config.learner.dtype), "cpu"), found.flops / found.seconds
        steps, tokens = len(found.steps), sum(_measure_tree(step)[0] for step in found.steps)
        lines.append(
            f"{name:<5}{threads:>8}{steps:>7}{found.seconds / steps:>10.2f}"
            f"{tokens / found.seconds:>10.0f}{speed / 1e9:>9.1f}{peak / 1e9:>7.0f}{100 * speed / peak:>6.0f} %"
        )
    return "\n".join(lines) + "\n"


def run(config: TrainConfig) -> int:
    if config.cluster.accelerator != "cpu" or config.learner.lora.rank or config.environment.type != "none":
        raise ConfigError("this measures a CPU, without adapters and without an environment")
    # A stage has these variables. They work only in a new process.
    os.environ.update(training_environment(local=True), DS_ACCELERATOR="cpu", GLOO_SOCKET_IFNAME="lo")
    with TemporaryDirectory(prefix="sft-peak-") as place, ProcessPoolExecutor(1, get_context("spawn")) as process:
        try:
            sys.stdout.write(process.submit(measure_shares, config, Path(place)).result())
        except BrokenExecutor as error:
            raise QuorumError("the process was killed: if memory ran out, lower learner.micro_batch_tokens") from error
    return 0


if __name__ == "__main__":
    sys.exit(run_entrypoint(TrainConfig, "train", run, __doc__ or "", sys.argv[1:]))
