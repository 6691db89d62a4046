"""Finds the modules that a job can import, by reading their source. Nothing is imported for it.

An import counts wherever it stands, and so does the name of a module in quotes, by which a process is started. The only
ones that do not count are those of an unused `Part`. So a new import makes a package larger, and never incomplete.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path

from conf import PACKAGES
from conf.buckets import key_of
from conf.paths import runs_bucket
from conf.schema.data import Taught
from conf.schema.root import TrainConfig

_MODULE = rf"(?:{'|'.join(PACKAGES)})\b[\w.]*"
_IMPORT = re.compile(rf"^( *)(?:import ({_MODULE})|from ({_MODULE}) import (\([^)]*\)|.*))", re.MULTILINE)
_QUOTED = re.compile(rf'"((?:{"|".join(PACKAGES)})(?:\.[a-z_]\w*)+)(?:[.:][A-Z]\w*|:\w+)?"')
_BY_PATH = ("conf.startup.sitecustomize",)
"""Python finds it by its folder."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Part:
    """Modules that are imported inside of functions, and only with certain settings."""

    modules: tuple[str, ...]
    """Modules, or whole packages."""
    importers: tuple[str, ...]
    """The modules whose functions import them only if `is_used`."""
    is_used: Callable[[TrainConfig], bool]

    def hides(self, importer: str, module: str) -> bool:
        return importer in self.importers and any(f"{module}.".startswith(f"{one}.") for one in self.modules)


def _may_search(config: TrainConfig) -> bool:
    """Whether the data can have answers without queries, and the run would look for these."""
    return config.sft.enabled and config.sft.search_minutes > 0 and config.data.type not in ("demo", "spider", "bird")


HELP = Part(modules=("conf.help",), importers=("conf.cli",), is_used=lambda config: False)
"""`quorum submit` answers --help itself."""
PARTS = {
    "demo": Part(
        modules=("rollout.tasks.demo",),
        importers=("rollout.tasks.builder", "rollout.tasks.dialogs"),
        is_used=lambda config: config.data.type in ("demo", "demo_dialogs", "mix"),
    ),
    "dialogs": Part(
        modules=("rollout.tasks.dialogs",),
        importers=("rollout.tasks.builder",),
        is_used=lambda config: config.data.type in ("dialogs", "demo_dialogs", "sparc", "cosql"),
    ),
    "bucket": Part(
        modules=("trainer.bucket", "records.bucket"),
        importers=("trainer.command", "trainer.run", "records.trained_run"),
        is_used=lambda config: (runs_bucket(config) or key_of(Path(config.run.dir))) is not None,
    ),
    "lookup": Part(
        modules=("selection.lookup", "trainer.evaluation.weigh"),
        importers=(
            "trainer.evaluation.known_questions",
            "trainer.evaluation.answering",
            "trainer.evaluation.evaluator",
            "trainer.sft.record",
        ),
        is_used=lambda config: config.evaluation.lookup or _may_search(config),
    ),
    "native": Part(
        modules=("rollout.native", "trainer.evaluation.native_replies"),
        importers=("trainer.pace", "trainer.evaluation.evaluator"),
        is_used=lambda config: False,  # a job's driver is on a cluster, and evaluates with the services
    ),
    "minutes": Part(
        modules=("trainer.plan.minutes", "trainer.plan.probe", "trainer.plan.tokens"),
        importers=("trainer.plan.duration",),
        is_used=lambda config: False,  # they are estimated only for a run on the driver's own machine
    ),
    "gpu": Part(
        modules=("trainer.weights.gpu",),
        importers=("trainer.weights.sender",),
        is_used=lambda config: config.cluster.accelerator == "gpu",
    ),
    "search": Part(modules=("trainer.search",), importers=("trainer.run",), is_used=_may_search),
    "plans": Part(
        modules=("trainer.sft.plans", "rollout.tasks.practice"),
        importers=("trainer.sft.arms", "trainer.plan.duration"),
        is_used=lambda config: config.writes_plans,
    ),
    "metric": Part(
        modules=("rollout.semantic.metric",),
        importers=("rollout.semantic.language",),
        is_used=lambda config: config.prompt.language == "metric",
    ),
    "linking": Part(
        modules=("rollout.linking",),
        importers=("rollout.linking.linker", "trainer.link"),
        is_used=lambda config: config.prompt.linking != "none",
    ),
    "judge": Part(
        modules=("rewards.hosted", "rewards.components.judge"),
        importers=("rewards.builder", "rewards.components.list"),
        is_used=lambda config: config.reward.judge.api is not None,
    ),
    "remote": Part(
        modules=("rewards.components.remote",),
        importers=("rewards.components.list",),
        is_used=lambda config: config.reward.remote.url is not None,
    ),
    "atomic": Part(
        modules=("rewards.components.atomic",),
        importers=("rewards.verdicts",),
        is_used=lambda config: config.reward.atomic.enabled,
    ),
    "memory": Part(
        modules=tuple(f"rewards.components.memory.{name}" for name in ("component", "store", "pooled")),
        importers=("rewards.builder", "rewards.scorer"),
        is_used=lambda config: config.reward.memory.enabled,
    ),
    "environment": Part(
        modules=("rollout.environments.builder", "trainer.sft.episodes"),
        importers=("trainer.services", "trainer.data"),
        is_used=lambda config: config.environment.type != "none",
    ),
    "turns": Part(
        modules=("rewards.instances", "trainer.sft.own_answers", "trainer.pipeline.conversations"),
        importers=("trainer.sft.arms", "trainer.assembly", "trainer.pipeline.producer"),
        is_used=lambda config: isinstance(config.data, Taught),
    ),
    "resume": Part(
        modules=("trainer.saved_settings",),
        importers=("trainer.command",),
        is_used=lambda config: config.resume == "auto",
    ),
    "commands": Part(
        modules=("trainer.sweep", "conf.verbs"),
        importers=("trainer.command",),
        is_used=lambda config: False,  # `quorum submit` takes neither --multirun nor `sft`
    ),
}
"""The parts that a training may do without."""


def choose_parts(config: object) -> tuple[str, ...]:
    """The PARTS that a job with these settings gets. A benchmark takes settings from its model, and a resumed training
    from its run. Both may lie on the cluster, so these jobs get all.
    """
    if not isinstance(config, TrainConfig) or config.resume == "auto":
        return tuple(PARTS)
    return tuple(name for name, part in PARTS.items() if part.is_used(config))


def find_modules(root: Path, module: str, parts: Sequence[str]) -> dict[str, Path]:
    """The modules that `python -m module` can import with these PARTS, each with its file below `root`."""
    unused = [HELP, *(part for name, part in PARTS.items() if name not in parts)]
    found: dict[str, Path] = {}
    waiting = [module, f"{module}.__main__", *_BY_PATH]
    tried = set[str]()
    while waiting:
        if (name := waiting.pop()) in tried:
            continue
        tried.add(name)
        # Most names are those of functions and classes, and only a package has modules.
        above = found.get(name.rpartition(".")[0])
        if (above is not None and above.name != "__init__.py") or (file := _find_file(root, name)) is None:
            continue
        found[name] = file
        waiting.append(name.rpartition(".")[0] or name)
        imported, quoted = _read_names((root / file).read_text(encoding="utf-8"))
        for other, inside in imported:
            if not (inside and any(part.hides(name, other) for part in unused)):
                waiting.append(other)
        if not name.startswith("conf."):  # its tables name the modules of all commands, and it starts none in a job
            waiting += [one for one in quoted if _rank_package(one) <= _rank_package(name)]
    return found


@lru_cache(maxsize=2048)
def _read_names(source: str) -> tuple[tuple[tuple[str, bool], ...], tuple[str, ...]]:
    """The imports of a module, and the names in quotes."""
    return tuple(_read_imports(source)), tuple(_QUOTED.findall(source))


def _read_imports(source: str) -> Iterator[tuple[str, bool]]:
    """What may be an imported module, and whether its import stands inside of a block."""
    for indent, whole, package, names in _IMPORT.findall(source):
        for name in (*(f"{package}.{one}" for one in re.findall(r"\w+", names)), whole or package):
            yield name, bool(indent)


def _rank_package(module: str) -> int:
    """A package starts nothing of those above it, though its docstrings may name them."""
    return PACKAGES.index(module.partition(".")[0])


def _find_file(root: Path, module: str) -> Path | None:
    place = Path(*module.split("."))
    return next((file for file in (place / "__init__.py", place.with_suffix(".py")) if (root / file).is_file()), None)
