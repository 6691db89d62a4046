"""The measured workloads as settings of the trainer, with the policy and data that they need.

* short: the quickstart's own step, with its fine-tuned policy
* long: prompts of 600 tokens, completions of up to 100, 32 for each prompt. The policy has random weights, which hardly
  ever end a completion. So this shows only speed: no answer earns anything, and groups that teach nothing must be kept
* device: the same with a policy of any published shape and the sizes in `measure`
* spider: real questions for a pretrained policy, as in experiment=smollm2_spider
* smollm3_spider: the step of that experiment with a compact schema, whose questions are about one database. Both sides
  train adapters
* one_database: the step of experiment=one_database, with the policy, questions and prompts of a trained project
* finer_small: the step of experiment=finer_small, with its KL term, its rewards and every completion trained. Policy,
  questions and prompts are those with which a run of it began GRPO
* distil: the step of experiment=distil_smollm2, beside TRL's DistillationTrainer
* agent: episodes with tools for a pretrained policy, as in experiment=agent_smollm2, but with all weights trained
* tools: episodes with the environment and the reward of examples/glossary.py, which both trainers take unchanged

Every workload runs on config.device, and config.settings apply to both trainers.
"""

from dataclasses import dataclass, replace
from pathlib import Path

from conf.loading.load import load
from conf.loading.quoting import quoted
from conf.runtime.logged_process import RunFailed, run_process
from conf.runtime.processes import module_command
from conf.schema.data import DemoData
from conf.schema.learner import PretrainedModel
from conf.schema.measure import ThroughputConfig, Variant
from conf.schema.root import TrainConfig
from measure.throughput.long_tasks import write_long_tasks
from measure.throughput.one_database import PLAIN_GRPO, find_run, find_sft_policy, read_questions
from measure.throughput.tools import EXAMPLE, prepare_teaching, write_questions
from records.models.model_folder import model_folder
from rollout.prompt.tokenizer import load_tokenizer

VARIANTS: dict[Variant, tuple[str, ...]] = {
    "synchronous": ("algo.drop_zero_variance=false", "pipeline.max_staleness=0"),
    "dropping": ("algo.drop_zero_variance=true", "pipeline.max_staleness=0"),
    "one_step_ahead": ("algo.drop_zero_variance=false", "pipeline.max_staleness=1"),
    "dropping_one_step_ahead": ("algo.drop_zero_variance=true", "pipeline.max_staleness=1"),
}
_RANKS = ("learner.ranks=2", "learner.threads=1")
DEVICES = {
    # As the quickstart trains its own policy, which is a folder here.
    "cpu": ("cluster=local", "rollout.sampling.max_tokens=64", "learner.learning_rate=3.0e-4"),
    "gpu": ("cluster=single_gpu", "learner=finer", "learner.schedule=constant", "rollout=finer"),
}
QUICKSTART_PROMPT = 192
LONG_PROMPT = 600
LONG_COMPLETION = 100
LONG_PROMPTS_PER_STEP = 4
LONG_TASKS = 256
MOST_TASKS = 1024
MICRO_BATCH = {
    "short": 64,
    "long": 32,
    "device": 16,
    "spider": 4,
    "smollm3_spider": 1,
    "sft": 8,
    "agent": 2,
    "tools": 2,
    "one_database": 16,
    "finer_small": 8,
    "distil": 8,
}
"""Completions, or examples, in one of TRL's forward passes, unless that is tuned. With real prompts, 8 may not fit into
24 GiB."""
POLICY_TIMEOUT_S = 3600.0


@dataclass(frozen=True, kw_only=True, slots=True)
class Workload:
    name: str
    policy: Path
    settings: tuple[str, ...]
    """Settings for `quorum train`, without variant, seed, steps and run folder."""
    micro_batch: int
    variants: tuple[Variant, ...]
    tunes_micro_batch: bool = False
    """Whether a comparison replaces `micro_batch` by the fastest number."""


def two_cores(workload: str, variant: Variant) -> tuple[str, ...]:
    """The fastest placement on two cores: two engines and two ranks with one thread each. If generation
    runs during training and prompts are long, it uses only one core. Pretrained policies keep that of their experiment.
    But with a small model, stages that take turns each get both cores, and stages that overlap get one each.
    """
    if workload == "finer_small":
        return ("rollout.engine.threads=1", "learner.threads=1") if variant.endswith("one_step_ahead") else ()
    if workload == "one_database":
        return () if variant.endswith("one_step_ahead") else ("rollout.workers=2", "learner.threads=2")
    if workload in ("spider", "smollm3_spider", "agent", "tools", "distil"):
        return ()
    engines = 1 if workload != "short" and variant.endswith("one_step_ahead") else 2
    return (f"rollout.workers={engines}", *_RANKS)


def make_workload(name: str, config: ThroughputConfig, folder: Path) -> Workload:
    """Makes or finds the workload's policy and data. Raises RunFailed."""
    real = {"spider": _spider, "agent": _agent, "one_database": _one_database, "finer_small": _finer_small}
    real |= {"smollm3_spider": _smollm3_spider, "distil": _distil, "tools": _tools}
    workload = {"short": _short, "long": _long, "device": _device, **real}[name](config, folder)
    # The recorded lengths of an episode lack what its tools have answered.
    tunes = config.trl.micro_batch is None and name not in ("agent", "tools")
    return replace(workload, settings=(*workload.settings, *config.settings), tunes_micro_batch=tunes)


def base_settings(config: ThroughputConfig, policy: Path) -> tuple[str, ...]:
    """Settings for `quorum train` with this policy on config.device. Nothing is evaluated or saved during the run."""
    return (
        "experiment=quickstart",
        *DEVICES[config.device],
        f"prompt.max_tokens={QUICKSTART_PROMPT}",
        *_training_alone(policy),
    )


def _training_alone(policy: Path) -> tuple[str, ...]:
    """Settings without anything before the first step, without evaluations, and without checkpoints."""
    return (
        *policy_settings(policy),
        "sft=none",
        "evaluation=none",
        "evaluation.every=0",
        "checkpoint.every=0",
        "checkpoint.last=false",
        "logging.progress=plain",
    )


def policy_settings(policy: Path) -> tuple[str, ...]:
    return ("model=pretrained", f"model.path={quoted(str(policy))}")


def _short(config: ThroughputConfig, folder: Path) -> Workload:
    policy = fine_tuned(config, folder)
    return Workload(
        name="short",
        policy=policy,
        settings=base_settings(config, policy),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["short"],
        variants=("synchronous", *config.variants),
    )


def _long(config: ThroughputConfig, folder: Path) -> Workload:
    source = fine_tuned(config, folder)
    tasks = folder / "long.jsonl"
    prompt = load(TrainConfig, "train", ["experiment=quickstart"]).prompt
    write_long_tasks(tasks, load_tokenizer(source), prompt, DemoData(), tokens=LONG_PROMPT, count=LONG_TASKS)
    policy = random_policy(config, tokenizer=source, folder=folder)
    return Workload(
        name="long",
        policy=policy,
        settings=(
            *base_settings(config, policy),
            "data=jsonl",
            f"data.train={tasks.resolve()}",
            "data.denotation=spider",
            f"prompt.max_tokens={LONG_PROMPT}",
            f"rollout.sampling.max_tokens={LONG_COMPLETION}",
            "rollout.group_size=32",
            f"pipeline.prompts_per_step={LONG_PROMPTS_PER_STEP}",
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["long"],
        variants=("synchronous", *(v for v in config.variants if not v.startswith("dropping"))),
    )


def _spider(config: ThroughputConfig, folder: Path) -> Workload:
    policy = pretrained(config)
    return Workload(
        name="spider",
        policy=policy,
        settings=(
            *spider_settings(config),
            *_training_alone(policy),
            "learner.schedule=constant",
            "learner.warmup_steps=0",
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["spider"],
        variants=("synchronous", *config.variants),
    )


def _smollm3_spider(config: ThroughputConfig, folder: Path) -> Workload:
    assert config.data_root is not None, "the schema asks for it"
    policy = pretrained(config)
    return Workload(
        name="smollm3_spider",
        policy=policy,
        settings=(
            "experiment=smollm3_spider",
            *("prompt=bare", "prompt.template=finer", "prompt.max_tokens=768"),
            *("algo.sampler.type=by_database", "algo.sampler.questions=4"),
            "cluster=single_gpu" if config.device == "gpu" else "cluster=local",
            f"data.root={quoted(config.data_root)}",
            *_training_alone(policy),
            "learner.warmup_steps=0",
            "algo.trained_completions=null",  # TRL trains every completion
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["smollm3_spider"],
        variants=("synchronous", *config.variants),
    )


def _one_database(config: ThroughputConfig, folder: Path) -> Workload:
    assert config.data_root is not None, "the schema asks for it"
    run, own = find_run(Path(config.data_root).resolve())
    policy = own if config.policy is None else pretrained(config)
    return Workload(
        name="one_database",
        policy=policy,
        settings=(
            "experiment=one_database",
            "cluster=single_gpu" if config.device == "gpu" else "cluster=local",
            *read_questions(run),
            *_training_alone(policy),
            *PLAIN_GRPO,
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["one_database"],
        variants=("synchronous", *config.variants),
    )


def _finer_small(config: ThroughputConfig, folder: Path) -> Workload:
    """The KL term trains groups of equal rewards too, so no variant drops any."""
    assert config.data_root is not None, "the schema asks for it"
    run = Path(config.data_root).resolve()
    policy = find_sft_policy(run) if config.policy is None else pretrained(config)
    return Workload(
        name="finer_small",
        policy=policy,
        settings=(
            "experiment=finer_small",
            "cluster=single_gpu" if config.device == "gpu" else "cluster=local",
            *read_questions(run),
            *_training_alone(policy),
            *PLAIN_GRPO,
            "sft.plans=false",
            "algo.trained_completions=null",
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["finer_small"],
        variants=("synchronous", *(v for v in config.variants if not v.startswith("dropping"))),
    )


def _distil(config: ThroughputConfig, folder: Path) -> Workload:
    """A teacher trains groups of equal rewards too, so no variant drops any."""
    policy = pretrained(config)
    return Workload(
        name="distil",
        policy=policy,
        settings=(
            "experiment=distil_smollm2",
            "cluster=split" if config.device == "gpu" else "cluster=local",
            f"data.train={quoted(f'{config.data_root}/train.jsonl')}",
            *_training_alone(policy),
            *("pipeline.minutes=null", "checkpoint.best=false", "learner.warmup_steps=0"),
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["distil"],
        variants=("synchronous", *(v for v in config.variants if not v.startswith("dropping"))),
    )


def _agent(config: ThroughputConfig, folder: Path) -> Workload:
    policy = pretrained(config)
    return Workload(
        name="agent",
        policy=policy,
        settings=(
            "experiment=agent_smollm2",
            *(DEVICES["gpu"] if config.device == "gpu" else ()),
            f"data.train={quoted(f'{config.data_root}/train.jsonl')}",
            *_training_alone(policy),
            *("learner.lora.rank=0", "learner.learning_rate=1.0e-6", "pipeline.prompts_per_step=2"),
            "reward.outcome.floor_margin=1",  # a weak policy is as good for measuring speed
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["agent"],
        variants=("synchronous", *config.variants),
    )


def _tools(config: ThroughputConfig, folder: Path) -> Workload:
    # The same place for every call, so that the SFT stage is found in its cache.
    questions = write_questions(folder.parent / "tools")
    policy = pretrained(config)
    if config.policy is None:
        policy = _run_sft(prepare_teaching(policy, questions), config.seed, folder)
    return Workload(
        name="tools",
        policy=policy,
        settings=(
            "experiment=grpo",
            "cluster=single_gpu" if config.device == "gpu" else "cluster=local",
            f"data.train={quoted(str(questions))}",
            *_training_alone(policy),
            *(f"environment.factory={quoted(f'{EXAMPLE}:Glossary')}", "environment.turns=3"),
            *("reward=none", f"reward.functions={quoted(f'{EXAMPLE}:same_rows')}"),
            *("prompt.thinking=false", "rollout.sampling.max_tokens=160"),
            *("learner.schedule=constant", "pipeline.prompts_per_step=2"),
        ),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["tools"],
        variants=("synchronous", *config.variants),
    )


def spider_settings(config: ThroughputConfig) -> tuple[str, ...]:
    """Settings for `quorum train` and `quorum sft`: the recipe for real questions, on config.device."""
    assert config.data_root is not None, "the schema asks for it"
    device = DEVICES["gpu"] if config.device == "gpu" else ("cluster=local",)
    return ("experiment=smollm2_spider", *device, f"data.root={quoted(config.data_root)}")


def pretrained(config: ThroughputConfig) -> Path:
    """The folder of config.policy, which may be a run, or otherwise of config.model. Raises ModelFolderMissing."""
    model = config.model if config.policy is None else PretrainedModel(path=config.policy)
    assert isinstance(model, PretrainedModel), "the schema refuses a tiny one"
    return model_folder(model).resolve()


def _device(config: ThroughputConfig, folder: Path) -> Workload:
    """Settings for random weights. They hardly ever end a completion, so for both trainers every completion has
    measure.completion_tokens.
    """
    policy, tasks = random_weights(config, folder)
    return Workload(
        name="device",
        policy=policy,
        settings=sized_settings(config, policy=policy, tasks=tasks, max_tokens=config.measure.completion_tokens),
        micro_batch=config.trl.micro_batch or MICRO_BATCH["device"],
        variants=("synchronous", *(v for v in config.variants if not v.startswith("dropping"))),
    )


def random_weights(config: ThroughputConfig, folder: Path) -> tuple[Path, Path]:
    """A policy with config.model's shape, and a file of questions with the lengths in config.measure. Raises
    RunFailed.
    """
    sizes = config.measure
    source = fine_tuned(config, folder)
    policy = random_policy(config, tokenizer=source, folder=folder)
    tasks = folder / "tasks.jsonl"
    prompt = load(TrainConfig, "train", ["experiment=quickstart"]).prompt
    count = min(MOST_TASKS, sizes.prompts_per_step * (config.warmup_steps + config.steps + 1))
    write_long_tasks(tasks, load_tokenizer(source), prompt, DemoData(), tokens=sizes.prompt_tokens, count=count)
    return policy, tasks


def sized_settings(config: ThroughputConfig, *, policy: Path, tasks: Path, max_tokens: int) -> tuple[str, ...]:
    """Settings for `quorum train`: the sizes in config.measure."""
    sizes = config.measure
    return (
        *base_settings(config, policy),
        "data=jsonl",
        f"data.train={tasks.resolve()}",
        "data.denotation=spider",
        f"prompt.max_tokens={sizes.prompt_tokens}",
        f"rollout.sampling.max_tokens={max_tokens}",
        f"rollout.group_size={sizes.group_size}",
        f"pipeline.prompts_per_step={sizes.prompts_per_step}",
        f"learner.micro_batch_tokens={sizes.micro_batch_tokens}",
    )


def fine_tuned(config: ThroughputConfig, folder: Path) -> Path:
    """The policy from which GRPO starts: the given one, or the quickstart's, which is taken from the trainer's cache or
    made now. Raises RunFailed.
    """
    if config.policy is not None:
        return Path(config.policy).resolve()
    return _run_sft(("experiment=quickstart",), config.seed, folder)


def _run_sft(settings: tuple[str, ...], seed: int, folder: Path) -> Path:
    """Runs `quorum sft`, and returns its policy. Raises RunFailed."""
    log = folder / f"sft-seed{seed}.log"
    place = (f"run.dir={quoted(str(folder))}", f"run.name=sft-seed{seed}", "resume=auto")
    command = module_command("trainer.sft", *settings, f"seed={seed}", *place)
    code = run_process(command, name="the SFT stage", log=log, timeout_s=POLICY_TIMEOUT_S)
    lines = log.read_text(encoding="utf-8").splitlines()
    if code or not lines:
        raise RunFailed(f"the SFT stage ended with exit code {code}: see {log}")
    return Path(lines[-1]).resolve()


def random_policy(config: ThroughputConfig, *, tokenizer: Path, folder: Path) -> Path:
    """A policy with config.model's shape, random weights and the tokenizer of another folder. Raises RunFailed."""
    policy = folder / "random-policy"
    log = folder / "random-policy.log"
    model = config.model.model_dump_json()
    dtype = "bfloat16" if config.device == "gpu" else "float32"
    module = "measure.throughput.random_policy"
    command = module_command(module, model, str(tokenizer), dtype, str(policy))
    code = run_process(command, name="the random policy", log=log, timeout_s=POLICY_TIMEOUT_S)
    if code:
        raise RunFailed(f"the random policy could not be made (exit code {code}): see {log}")
    return policy.resolve()
