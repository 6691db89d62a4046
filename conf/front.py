"""The console command `quorum`: runs the module behind each verb, and prints help without importing that module.

It imports no other package of the product, so help is quick and the import layers hold. When the reader of a verb's
output leaves (`quorum jobs logs RUN | head`), the verb ends quietly, as Unix tools do.
"""

import os
import runpy
import select
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import TYPE_CHECKING, TextIO

from conf.moved import VERB_MODULES, present_verb

if TYPE_CHECKING:
    from pydantic import BaseModel

Verb = tuple[str, ...]
GROUPS: dict[str, dict[Verb, tuple[str, str]]] = {
    "Train a model": {
        ("train",): ("trainer", "train a policy with GRPO"),
        ("sft",): ("trainer.sft", "run only supervised fine-tuning"),
        ("plan",): ("trainer.plan", "show what a run will need and cost"),
        ("replay",): ("operate.replay", "find what made a gradient infinite"),
    },
    "Measure a model": {
        ("bench", "spider"): ("benchmarks.spider", "on Spider: a policy, a hosted model or predictions"),
        ("bench", "bird"): ("benchmarks.bird", "on BIRD"),
        ("bench", "jsonl"): ("benchmarks.jsonl", "on your own questions"),
        ("bench", "dialog"): ("benchmarks.dialog", "on conversations: SParC, CoSQL and your own"),
        ("bench", "agent"): ("benchmarks.agent", "an agent that looks, asks back and declines"),
        ("bench", "demo"): ("benchmarks.demo", "on the demo's held-out questions"),
        ("bench", "head_to_head"): ("benchmarks.head_to_head", "several models on your questions, and who wins"),
        ("contest",): ("operate.contest", "tune a model on your questions, and compare it with others"),
        ("compare",): ("benchmarks.compare", "compare benchmark runs"),
        ("explain",): ("operate.explain", "show a small database on which two queries differ"),
        ("study",): ("benchmarks.study", "compare voters on candidates"),
        ("reranker",): ("benchmarks.study.train_reranker", "train the reranker on candidates"),
    },
    "Use a model": {
        ("ask",): ("operate.ask", "ask a trained policy one question about a database"),
        ("serve",): ("operate.serve", "serve a trained policy with vLLM's OpenAI server"),
        ("export",): ("operate.export", "write a trained policy as a Hugging Face folder"),
        ("models",): ("operate.models", "list and fetch pretrained models"),
    },
    "Runs and jobs": {
        ("watch",): ("operate.watch", "show the progress of a run, in the terminal or as a local page"),
        ("report",): ("records.report", "update a run's report.html"),
        ("runs", "checkout"): ("operate.export", "the same as export: copy a checkpoint's policy out of its run"),
        ("runs",): ("records.index", "list, show, compare and tidy runs"),
        ("submit",): ("operate.jobs.command", "run a training or a benchmark as a Ray job"),
        ("jobs",): ("operate.jobs", "list, follow, stop and resume jobs"),
    },
    "Make data": {
        ("data", "build"): ("curation.build", "make a data set of single-table questions"),
        ("data", "spider"): ("curation.spider", "select the questions of Spider that the recipe uses"),
        ("data", "twins"): ("curation.twins", "make questions for agents, some without an answer"),
        ("data", "dialogs"): ("curation.dialogs", "make conversations from single questions"),
        ("data", "rows"): ("trainer.sft.rows", "write what SFT on conversations imitates"),
        ("data", "semantic"): ("curation.semantic", "derive, check and export a semantic model"),
        ("data", "instances"): ("curation.instances", "make more instances of a database"),
        ("instances",): ("curation.instances", "the same"),
    },
    "Rewards alone": {
        ("score",): ("rewards.score", "score completions from a file"),
        ("reward-server",): ("rewards.server", "serve rewards over HTTP"),
    },
    "Measure Quorum itself": {
        ("bench", "rewards"): ("measure.rewards", "speed and quality of the reward system"),
        ("bench", "values"): ("measure.values", "how well stored values are found in questions"),
        ("bench", "ablation"): ("measure.ablation", "what each reward component is worth"),
        ("bench", "data-sizes"): ("measure.data_sizes", "what more training questions are worth"),
        ("bench", "throughput"): ("measure.throughput", "speed of a training step, also compared with TRL"),
        ("bench", "scaling"): ("measure.scaling", "simulate the pipeline on more devices"),
        ("chaos",): ("measure.chaos", "break small training runs and count what they lose"),
    },
    "This command": {
        ("doctor",): ("operate.doctor", "show what is installed, and what it allows"),
        ("completion",): ("conf.completion", "complete verbs and settings in your shell"),
    },
}
VERBS = {verb: entry for group in GROUPS.values() for verb, entry in group.items()}
SPECIAL: frozenset[Verb] = frozenset(
    (
        *GROUPS["Measure Quorum itself"],
        *(("data", name) for name in ("rows", "semantic", "instances")),
        *((name,) for name in ("replay", "study", "reranker", "instances")),
        ("bench", "demo"),
        ("runs", "checkout"),
    )
)
"""The verbs for studies and maintenance, which `quorum --help` leaves to `quorum --help all`."""
ELSEWHERE = {
    **dict.fromkeys(("eval", "evaluate", "test", "benchmark"), "bench"),
    **dict.fromkeys(("finetune", "fine-tune", "fine_tune", "tune"), "sft"),
    **dict.fromkeys(("fit", "run", "grpo", "resume"), "train"),
    **dict.fromkeys(("predict", "infer", "generate", "query"), "ask"),
    **dict.fromkeys(("check", "env", "info"), "doctor"),
    **dict.fromkeys(("list", "ls"), "runs list"),
    "deploy": "serve",
    "help": "--help",
    "version": "--version",
}
"""What other tools call our verbs. These words only get a suggestion."""
SETTINGS = {
    "trainer": ("root.TrainConfig", "train"),
    "trainer.sft": ("root.TrainConfig", "train"),
    "trainer.plan": ("root.TrainConfig", "train"),
    "benchmarks.spider": ("benchmark.SpiderBenchmark", "benchmark_spider"),
    "benchmarks.bird": ("benchmark.BirdBenchmark", "benchmark_bird"),
    "benchmarks.jsonl": ("benchmark.JsonlBenchmark", "benchmark_jsonl"),
    "benchmarks.dialog": ("benchmark.DialogBenchmark", "benchmark_dialog"),
    "benchmarks.agent": ("agent.AgentBenchmark", "benchmark_agent"),
    "benchmarks.head_to_head": ("head_to_head.HeadToHeadConfig", "head_to_head"),
    "benchmarks.demo": ("benchmark.DemoBenchmark", "benchmark_demo"),
    "benchmarks.study": ("selection.StudyConfig", "selection_study"),
    "benchmarks.study.train_reranker": ("selection.RerankerTraining", "selection_train"),
    "curation.build": ("curation.BuildConfig", "data_build"),
    "curation.spider": ("spider_files.SpiderFilesConfig", "data_spider"),
    "curation.dialogs": ("dialogs.DialogsConfig", "data_dialogs"),
    "trainer.sft.rows": ("dialogs.RowsConfig", "train"),
    "curation.semantic": ("dialogs.SemanticConfig", "data_semantic"),
    "measure.values": ("dialogs.ValuesConfig", "benchmark_values"),
    "curation.twins": ("twins.TwinsConfig", "data_twins"),
    "curation.instances": ("reward_commands.InstancesConfig", "instances"),
    "rewards.score": ("reward_commands.ScoreConfig", "score"),
    "rewards.server": ("reward_commands.RewardHttpConfig", "reward_http"),
    "measure.rewards": ("measure.RewardBenchmarkConfig", "benchmark_rewards"),
    "measure.ablation": ("measure.AblationConfig", "ablation"),
    "operate.contest": ("contest.ContestConfig", "contest"),
    "measure.data_sizes": ("measure.DataSizesConfig", "data_sizes"),
    "measure.throughput": ("measure.ThroughputConfig", "throughput"),
    "measure.scaling": ("measure.SimulationConfig", "simulation"),
    "measure.chaos": ("measure.ChaosConfig", "chaos"),
}
"""The modules that take settings, each with its schema in conf/schema and its YAML file. The other modules take
arguments (conf/arguments.py)."""
LEFT_OUT = {"trainer.sft": ("algo", "pipeline", "checkpoint", "profile")}
"""The sections of its schema that a module refuses, and that its help and its completion omit."""
SWEEPS = ("trainer", "trainer.sft")
"""The modules that take --multirun."""


def main() -> None:
    """Runs `quorum VERB [SETTINGS]`; an unknown verb exits with code 2."""
    with _quiet_without_reader():
        _run(sys.argv[1:])


def _run(arguments: list[str]) -> None:
    earlier = VERB_MODULES.get(arguments[0]) if arguments else None
    arguments = present_verb(arguments)
    for verb, (module, _) in VERBS.items():
        if tuple(arguments[: len(verb)]) == verb:
            rest = arguments[len(verb) :]
            if {"-h", "--help"} & set(rest[: rest.index("--")] if "--" in rest else rest):
                sys.exit(_explain(module, rest))
            sys.argv = [f"quorum {' '.join(verb)}", *rest]
            runpy.run_module(earlier or module, run_name="__main__", alter_sys=True)
            return
    if arguments == ["--version"]:
        from importlib.metadata import version

        sys.stdout.write(f"quorum {version('quorum-sql')}\n")
        return
    family = tuple(arguments[:1]) if any(len(verb) > 1 and verb[:1] == tuple(arguments[:1]) for verb in VERBS) else ()
    rest = arguments[len(family) :]
    if rest[:1] in (["-h"], ["--help"]) or not arguments:
        sys.stdout.writelines(f"{line}\n" for line in overview(family, everything=rest[1:] == ["all"]))
        return
    unknown = [_unknown_verb(family, rest[0])] if rest and "=" not in rest[0] else []
    sys.stderr.writelines(f"{line}\n" for line in (*unknown, *(overview(family) if family or not unknown else ())))
    sys.exit(2)


def _unknown_verb(family: Verb, word: str) -> str:
    """The error for a word that is not a verb, with the verb that the user may mean.

    >>> _unknown_verb((), "trian")
    "error: quorum has no verb 'trian': did you mean quorum train? (quorum --help lists the verbs)"
    """
    from difflib import get_close_matches

    meant = {verb[len(family)]: verb[len(family)] for verb in VERBS if verb[: len(family)] == family}
    if not family:
        meant = {verb[-1]: " ".join(verb) for verb in reversed(VERBS)} | meant | ELSEWHERE
    close = get_close_matches(word.lower(), meant, n=1, cutoff=0.6)
    start = " ".join(("quorum", *family))
    suggestion = f": did you mean {start} {meant[close[0]]}?" if close else ""
    return f"error: {start} has no verb {word!r}{suggestion} ({start} --help lists the verbs)"


def schema_of(module: str) -> tuple[type["BaseModel"], str]:
    """The schema of a module in SETTINGS, and the name of its YAML file."""
    place, primary = SETTINGS[module]
    name, _, section = place.rpartition(".")
    return getattr(import_module(f"conf.schema.{name}"), section), primary


def _explain(module: str, arguments: list[str]) -> int:
    """Prints the help of one verb; the exit code."""
    from conf.about import about, help_words

    if module in SETTINGS:
        from conf.help import show_help

        return show_help(*schema_of(module), about(module), help_words(arguments) or [], module=module)
    from conf.arguments import parser

    parser(module).parse_args(arguments)
    return 0


def overview(family: Verb = (), *, everything: bool = False) -> list[str]:
    """The verbs in their groups, one a line: those for everyday use, or `everything`. `family` limits the list to the
    verbs that begin with it.

    >>> overview(("data",))[2:4]
    ['Make data', '  data build         make a data set of single-table questions']
    """
    start = " ".join(("quorum", *family))
    lines = [f"{start} VERB [ARGUMENTS] ({start} VERB --help explains a verb)"]
    known = {verb for verb in VERBS if verb[: len(family)] == family}
    listed = known if everything else known - SPECIAL
    for title, verbs in GROUPS.items():
        if listed & verbs.keys():
            lines += ["", title]
            lines += [f"  {' '.join(verb):<18} {about}" for verb, (_, about) in verbs.items() if verb in listed]
    if listed != known:
        lines += ["", f"{start} --help all adds the verbs for studies and maintenance."]
    return lines


@contextmanager
def _quiet_without_reader() -> Iterator[None]:
    """Ends the process without a message when the reader of its output has left, as SIGPIPE would.

    The signal itself stays ignored, because a broken socket must not end the process. The verb handles other broken
    pipes itself.
    """
    try:
        try:
            yield
        finally:
            # What is still buffered is written here, not while the interpreter shuts down.
            if sys.stdout:
                sys.stdout.flush()
    except BrokenPipeError:
        left = [stream for stream in (sys.stdout, sys.stderr) if _is_broken(stream)]
        if not left:
            raise
        for stream in left:
            # The rest has no reader, and the interpreter's own flush at the end would tell of it.
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
        sys.exit(128 + signal.SIGPIPE)


def _is_broken(stream: TextIO) -> bool:
    """Whether the reader of the stream has left. The result of a write does not tell, because a failed write is
    dropped.
    """
    watched = select.poll()
    watched.register(stream.fileno(), select.POLLOUT)
    return any(event & (select.POLLERR | select.POLLHUP) for _, event in watched.poll(0))


if __name__ == "__main__":
    main()
