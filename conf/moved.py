"""The one table of names that a release offered and that have another form now. All of them keep working.

To rename or move something public, add a line here and a row to docs/upgrading.md. conf/moved_modules.py serves the
modules, and conf/moved_settings.py the command lines. Every package imports this file, so it imports nothing heavy.
"""

from collections.abc import Mapping
from typing import Any

from conf.notice import warn

VERBS = {"warmup": "sft"}
VERB_MODULES = {"warmup": "trainer.sft.warmup"}
"""The module that runs an earlier verb, where that did something else than its successor."""

MODULES = {
    "benchmarks.ablation": "measure.ablation",
    "benchmarks.chaos": "measure.chaos",
    "benchmarks.rewards": "measure.rewards",
    "benchmarks.scaling": "measure.scaling",
    "benchmarks.synthetic": "measure.synthetic",
    "benchmarks.throughput": "measure.throughput",
    "measure.contest": "operate.contest",
    "measure.processes": "conf.logged_process",
    "measure.runs": "trainer.planned_runs",
    "operate.chat.training_file": "operate.ask.training_file",
    "operate.export.origin": "records.origin",
    "operate.trained_run": "records.trained_run",
    "records.index.index": "records.run_index",
    "rewards.components.penalties": "rewards.components.earlier_penalties",
    "rewards.instances.__main__": "curation.instances",
    "rewards.sql.repair.probe": "rewards.sql.probe",
    "rewards.sql.repair.translation.notation": "rewards.tables.notation",
    "rewards.tables.keys": "rewards.record_keys",
    "rollout.benchmark": "measure.engine",
    "rollout.environments.arguments": "rollout.tools.arguments",
    "rollout.environments.calls": "rollout.tools.calls",
    "rollout.environments.tools": "rollout.tools.definitions",
    "rollout.linking.stems": "rollout.stems",
    "rollout.prompt.evidence": "rollout.evidence",
    "rollout.tool_arguments": "rollout.tools.arguments",
    "rollout.tool_calls": "rollout.tools.calls",
    "selection.study": "benchmarks.study",
    "selection.train_reranker": "benchmarks.study.train_reranker",
    "trainer.adapter_policy": "trainer.grpo.adapter_policy",
    "trainer.ask": "operate.ask",
    "trainer.assembly": "trainer.grpo.assembly",
    "trainer.bucket": "trainer.recording.bucket",
    "trainer.changes": "trainer.resuming.changed_settings",
    "trainer.earlier_readers": "trainer.resuming.earlier_readers",
    "trainer.ending": "trainer.pacing.ending",
    "trainer.export": "operate.export",
    "trainer.function_releases": "trainer.resuming.function_releases",
    "trainer.hosts": "trainer.workers.hosts",
    "trainer.inputs": "trainer.start.inputs",
    "trainer.jobs": "operate.jobs",
    "trainer.jobs.settings": "operate.jobs.settings",
    "trainer.kept": "trainer.workers.kept_processes",
    "trainer.launcher": "trainer.start.launcher",
    "trainer.learned_database": "trainer.start.learned_database",
    "trainer.learner.benchmark": "measure.learner",
    "trainer.learner.processor": "rollout.processor",
    "trainer.model_commit": "trainer.resuming.model_commit",
    "trainer.out_of_memory": "trainer.plan.memory_advice",
    "trainer.pace": "trainer.pacing.pace",
    "trainer.parent": "trainer.start.parent_checkpoint",
    "trainer.published_rate": "trainer.checks.published_rate",
    "trainer.registry": "records.index",
    "trainer.replay": "operate.replay",
    "trainer.report": "records.report",
    "trainer.resources": "trainer.start.resources",
    "trainer.result": "trainer.recording.last_lines",
    "trainer.resume": "trainer.resuming.saved_run",
    "trainer.run_record": "trainer.recording.run_record",
    "trainer.saved_settings": "trainer.resuming.saved_settings",
    "trainer.searchable": "trainer.prepared.searchable",
    "trainer.serve": "operate.serve",
    "trainer.services": "trainer.workers.services",
    "trainer.sft.frozen": "trainer.learner.frozen",
    "trainer.simulation": "measure.scaling",
    "trainer.skipped": "trainer.grpo.skipped_batches",
    "trainer.step_metrics": "trainer.recording.step_metrics",
    "trainer.submit": "operate.jobs.command",
    "trainer.training": "trainer.grpo.training",
    "trainer.tuning": "trainer.start.sft_stage",
    "trainer.warmup": "trainer.sft.warmup",
    "trainer.watch": "operate.watch",
}
"""Modules that moved as a whole, for `import` and for `python -m`."""

SUCCESSORS = {"rewards.components.penalties": "COMPONENTS of rewards.components.list", "trainer.warmup": "trainer.sft"}
"""What to use instead, where the module in MODULES exists only to serve the earlier name."""

NAMES: dict[str, dict[str, tuple[str, ...]]] = {
    "rewards.sql.parse": {
        "rewards.sql.completion": ("Extraction", "extract_sql"),
        "rewards.sql.query": ("ParseFailure", "SqlSyntaxError", "SqlTooComplex", "Token"),
        "rewards.sql.sqlite.parse": ("canonical", "has_top_level_order_by", "lex", "parse_query"),
    },
    "rewards.sql.repair.inference": {
        "rewards.sql.inference": ("CONTAINED", "MAX_CHECKS", "MIN_TEXTS", "SAMPLED_ROWS"),
        "rewards.sql.keys": ("infer_keys",),
    },
    "trainer.carriers": {"rollout.carriers": ("ScoredGroup",), "trainer.batch.sequences": ("TrainingSequence",)},
    "trainer.deferred": {
        "trainer.prepared.by_scripts": ("choose_prepared",),
        "trainer.prepared.deferred": ("SUBSTITUTES_TRIED", "DeferredPrompts", "Prepare", "defer_checks"),
    },
    "trainer.guard": {
        "trainer.grpo.learner_guard": ("CAUSE_S", "CONSEQUENCES", "run_watched"),
        "trainer.start.recovery": ("RECOVERABLE", "Recovery", "last_checkpoint"),
    },
    "trainer.preparer": {
        "trainer.prepared.preparer": ("FITTING_IN_A_ROW", "QuestionPreparer"),
        "trainer.sft.gold_tokens": ("GoldTokens",),
    },
}
"""Modules that were divided: the present modules, each with the names that it took."""

PACKAGES = {
    "rollout.tools": (
        "rollout.tools.definitions",
        ("EXAMPLES", "MOST_TABLES", "TOOLS", "Arguments", "ExecuteSql", "FinalAnswer", "GetTableSchema"),
    ),
}
"""Modules whose name is that of a package now: the present module, with the names that it took."""

SETTINGS = {
    "warmup": "sft",
    "job": "workload",
    "data.warmup_size": "data.sft_size",
    "data.train_limit": "data.train_size",
    "data.heldout_limit": "data.heldout_size",
    "data.train_databases": "data.train_database_folder",
} | {
    f"{budget}.{name}": f"{budget}.sqlite.{name}"
    for budget in ("reward.execution.budget", "execution.budget", "budget")
    for name in ("vm_steps", "value_bytes", "heap_mib")
}
"""Settings, sections and groups, in every command that has the present name."""

FOLDERS = {"data.heldout_databases": "data.heldout_database_folder"}
"""Settings that named a folder and take a number now. Only a value that is no number has the earlier meaning."""

OPTIONS = {"reward=strict": "reward=ranked", **{f"warmup={name}": f"sft={name}" for name in ("none", "smoke", "tiny")}}
"""Options of groups, with their successors. A successor has other values, so an earlier option keeps a file of its own,
GROUP/earlier/OPTION.yaml."""

CHOICES = {
    ("ablation", "variants", "strict"): (
        "ranked",
        (
            "reward.execution.instances=primary",
            "reward.execution.constant_answer=score",
            "reward.memory.needs_execution=false",
            "reward.memory.copy_overlap=null",
        ),
    ),
}
"""Items of lists, by command, setting and item: the present item, and the `settings` with which it does the same."""

BENCHMARKS = ("benchmark_spider", "benchmark_bird", "benchmark_demo")
"""Here and below, a command is named by its YAML file."""

_BY_FORMULA = "intervals come from a formula, without resampling"
DROPPED = {("selection_study", "resamples"): _BY_FORMULA} | {
    (command, "metrics.resamples"): _BY_FORMULA for command in BENCHMARKS
}
"""Settings that nothing reads any more, by command and name, with the reason."""

WITHOUT_EFFECT: dict[tuple[str, ...], dict[str, str]] = {
    ("train",): {
        "algo": "old_logprobs resample_limit",
        "algo.importance": "cap floor max_token_staleness mode",
        "algo.kl": "estimator place",
        "algo.loss": "delta epsilon_high epsilon_low ratio_cap temperature_negative temperature_positive",
        "algo.overlong": "factor",
        "data": "heldout_size",
        "evaluation": "n tasks temperature",
        "learner": "threads",
        "learner.lora": "alpha",
        "logging.wandb": "entity project",
        "plan": "decode_efficiency device_overhead_gib gpu_memory_gib link_gb_s memory_gb_s node_memory_gib "
        "peak_tflops prefill_efficiency price_gpu_hour train_efficiency",
        "prompt": "aggregate_rule",
        "rollout": "in_flight",
        "rollout.engine": "fused_decoding gpu_memory_utilization kv_cache_gib threads",
        "sft": "batch_size learning_rate max_tokens stall_timeout_s threads",
    },
    ("train", "score", "reward_http"): {
        "reward.atomic": "weight",
        "reward.atomic.shaping": "beta epsilon gamma power scale type",
        "reward.execution": "weight",
        "reward.format": "min_reasoning_chars weight",
        "reward.memory": "duplicate_cosine keep_failed max_words min_bigram_ratio min_column_density "
        "min_column_mentions min_reasoning_chars min_words neighbours same_database store weight",
        "reward.memory.embedder": "batch_size device dimensions model type",
    },
    ("train", *BENCHMARKS): {"cluster": "colocate cpus gpus_per_node learner_gpus nodes rollout_gpus"},
    BENCHMARKS: {
        "": "workers",
        "engine": "block_size dtype enforce_eager fused_decoding gpu_memory_utilization kv_cache_gib max_model_len "
        "max_num_batched_tokens max_num_seqs prefix_caching tensor_parallel_size threads",
        "metrics": "ves ves_repeats",
        "model": "batch_choices budget_name concurrency key_variable name requests_per_minute retries timeout_s",
        "prompt": "aggregate_rule example_values max_tokens schema_format template thinking",
        "sampling": "greedy max_tokens n temperature top_k top_p",
    },
    ("selection_study", "selection_train"): {"": "split", "data": "heldout_size train_size"},
    ("benchmark_rewards",): {"": "reference_completions repeats soak_completions traces"},
    ("throughput",): {
        "": "workload",
        "learning": "seeds steps",
        "measure": "completion_tokens group_size lengths max_tokens micro_batch_tokens peak_tflops prompt_tokens "
        "prompts_per_step",
        "trl": "generation micro_batch",
    },
    ("chaos",): {"": "at_step faults steps undisturbed", "soaking": "every steps"},
    ("simulation",): {"": "tolerance"},
}
"""Settings that a release accepted where they have no effect, by commands and section. They get a warning there. Every
other setting without effect is refused (conf/effects.py)."""

LATER_CAUSES = frozenset(("audit", "workload"))
"""Settings that take the effect of others away only by values with which no release accepted those others."""


def present_verb(arguments: list[str]) -> list[str]:
    """The command line after `quorum`, with an earlier verb replaced. Names the present verb on stderr."""
    if not arguments or arguments[0] not in VERBS:
        return arguments
    warn(f"`quorum {arguments[0]}` is now `quorum {VERBS[arguments[0]]}`")
    return [VERBS[arguments[0]], *arguments[1:]]


def accepted_without_effect(command: str, name: str) -> bool:
    """Whether a release accepted this setting where it has no effect.

    >>> accepted_without_effect("train", "learner.lora.alpha"), accepted_without_effect("train", "algo.void_turns")
    (True, False)
    """
    section, _, leaf = name.rpartition(".")
    tables = (sections for commands, sections in WITHOUT_EFFECT.items() if command in commands)
    return any(leaf in sections.get(section, "").split() for sections in tables)


def is_folder(value: object) -> bool:
    """Whether the value of a setting in FOLDERS has the earlier meaning."""
    return isinstance(value, str) and not value.strip().isdigit()


def moved(values: dict[str, Any]) -> dict[str, Any]:
    """Renames saved settings to their present names. Changes `values` in place and returns it.

    >>> moved({"reward": {"execution": {"budget": {"vm_steps": 9}}}})
    {'reward': {'execution': {'budget': {'sqlite': {'vm_steps': 9}}}}}
    """
    # A saved number is never text, so here a folder may have digits for a name.
    folders = {old: new for old, new in FOLDERS.items() if isinstance(section_of(values, old).get(leaf_of(old)), str)}
    rename(values, SETTINGS | folders)
    return values


def rename(values: dict[str, Any], names: Mapping[str, str]) -> list[str]:
    """Moves nested settings to their present names, in place. Returns the earlier names that it found."""
    found = [old for old in names if leaf_of(old) in section_of(values, old)]
    for old in found:
        value = section_of(values, old).pop(leaf_of(old))
        for part in reversed(names[old].split(".")):
            value = {part: value}
        _merge(values, value)
    return found


def section_of(values: dict[str, Any], name: str) -> dict[str, Any]:
    """The section of nested settings in which a dotted name would be; empty if there is none."""
    inner: Any = values
    for part in name.split(".")[:-1]:
        inner = inner.get(part) if isinstance(inner, dict) else None
    return inner if isinstance(inner, dict) else {}


def leaf_of(name: str) -> str:
    """The last part of a dotted name."""
    return name.rpartition(".")[2]


def _merge(into: dict[str, Any], values: dict[str, Any]) -> None:
    for name, value in values.items():
        if isinstance(value, dict) and isinstance(into.get(name), dict):
            _merge(into[name], value)
        else:
            into[name] = value
