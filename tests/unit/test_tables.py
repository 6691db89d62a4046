"""What may be chosen is spelled in several places: the schema's Literals and unions, the tables that build what was
chosen, YAML groups, verbs, pages. They are found by rule, so that a new one is compared too.

The rule: a table that shares most of its words with a setting's choices is a table of that setting, and must have
exactly these words.
"""

import ast
import pkgutil
import re
from collections.abc import Iterator, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, Literal, get_args, get_origin

import conf.schema
from conf import PACKAGES
from conf.front import VERBS
from conf.options import FOLDER, groups
from conf.paths import inner_types
from conf.schema.base import Section
from conf.schema.root import TrainConfig
from operate.jobs.settings import KINDS
from rewards.components.list import COMPONENTS

ROOT = Path(__file__).resolve().parents[2]
Words = frozenset[str]
TRAINED_ON = frozenset(groups()["data"]) - frozenset(["spider", "bird", "jsonl"])
"""Task sources that are no benchmark."""
DIFFERENT: dict[str, Words] = {
    "selection:VOTERS": frozenset(["reranker"]),  # made from a file of weights
    "trainer:_BUILDERS": frozenset(["auto"]),  # stands for one of the others
    "rewards:STORES": frozenset(["postgres"]),  # small databases are not made for it
    "rewards:COMPONENTS": frozenset(  # RewardConfig has one section for both penalties, and settings of the whole
        ["empty_needs_empty_everywhere", "format_gate", "length", "max_unscorable_share", "penalties"]
        + ["rank_correct_first", "repetition", "server"]
    ),
    "rewards:PACKAGES": frozenset(["hashing"]),  # needs no package
    "operate:FORMATS": frozenset(["json", "parquet"]),  # --format of ask, which is no choice of a schema
    "rollout:DTYPES": frozenset(["float16"]),  # a tensor of a model's own
    "benchmarks:HEADLINE": TRAINED_ON | {"dialog"},
    "benchmarks:FIELDS": TRAINED_ON | {"dialog"},
    "benchmarks:TEXTS": frozenset(["create_table", "db_id"]),  # keys of a question, not columns of an input
    "measure:_EMPTY": frozenset(["postgres"]),  # counterexamples are not searched for it
    "measure:CASES": frozenset(["agent", "both", "schema", "spider", "sft"]),  # cases of its own
    "measure:MICRO_BATCH": frozenset(["both", "device"]),  # a workload each
    "measure:LABELS": frozenset(["trl"]),  # the peer, beside the variants
}
"""Words that a table leaves out or has beyond the setting's choices, each for a reason."""


def sections() -> Iterator[type[Section]]:
    for module in pkgutil.iter_modules(conf.schema.__path__):
        for found in vars(import_module(f"conf.schema.{module.name}")).values():
            if isinstance(found, type) and issubclass(found, Section):
                yield found


def variants(annotation: Any) -> Words:
    """The types that a section may have."""
    models = [each for each in inner_types(annotation) if "type" in getattr(each, "model_fields", ())]
    return frozenset(model.model_fields["type"].default for model in models)


def choices() -> dict[Words, str]:
    """Every set of words that one setting, or one group of settings, offers."""
    found = {frozenset(options): f"conf/{group}/*.yaml" for group, options in groups().items()}
    for section in sections():
        found[frozenset(section.model_fields)] = section.__name__
        for name, field in section.model_fields.items():
            for kind in (field.annotation, *inner_types(field.annotation)):
                if get_origin(kind) is Literal:
                    found[frozenset(map(str, get_args(kind)))] = f"{section.__name__}.{name}"
            found[variants(field.annotation)] = f"{section.__name__}.{name}.type"
    return {words: place for words, place in found.items() if len(words) > 1}


def tables() -> Iterator[tuple[str, Words]]:
    """Every dictionary of a module whose keys are words, as PACKAGE:NAME."""
    for package in PACKAGES:
        for file in sorted((ROOT / package).rglob("*.py")):
            for node in ast.parse(file.read_text()).body:
                if isinstance(node, ast.Assign | ast.AnnAssign) and node.value is not None:
                    target = node.targets[0] if isinstance(node, ast.Assign) else node.target
                    table = next((each for each in ast.walk(node.value) if isinstance(each, ast.Dict)), None)
                    keys = [key.value if isinstance(key, ast.Constant) else None for key in table.keys] if table else []
                    if keys and all(isinstance(key, str) for key in keys) and isinstance(target, ast.Name):
                        yield f"{package}:{target.id}", frozenset(map(str, keys))


def documented() -> Iterator[tuple[str, Words]]:
    """The words in the first column of every table of the documentation."""
    for page in (ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))):
        for number, table in enumerate(re.findall(r"(?:^\|.*\n)+", page.read_text(), re.MULTILINE), start=1):
            cells = [line.split("|")[1] for line in table.splitlines()[2:]]
            words = {word.rpartition("=")[2] for cell in cells for word in re.findall(r"`([^`]+)`", cell)}
            yield f"{page.relative_to(ROOT)}, table {number}", frozenset(words)


def disagreements(tables: Mapping[str, Words], choices: Mapping[Words, str]) -> list[str]:
    found = []
    for place, words in tables.items():
        whole = words ^ DIFFERENT.get(place, frozenset())
        related = [other for other in choices if 2 * len(whole & other) > max(len(whole), len(other)) > 1]
        if related and whole not in choices:
            nearest = max(related, key=lambda other: len(whole & other))
            found.append(f"{place} and {choices[nearest]} differ in {sorted(whole ^ nearest)}")
    return found


def test_tables_and_settings_offer_the_same_words() -> None:
    found = dict(tables())
    assert set(DIFFERENT) <= set(found)
    assert disagreements(found, choices()) == []
    builders = {name for name, words in found.items() if words in choices()}
    assert {"trainer:LOSSES", "rollout:SERIALISERS"} <= builders


def test_pages_explain_the_same_words() -> None:
    found, offered = dict(documented()), choices() | {frozenset(COMPONENTS): "COMPONENTS"}
    assert found["docs/rewards.md, table 1"] == set(COMPONENTS)
    assert disagreements(found, offered) == []
    assert sum(words in offered for words in found.values()) > 1


def test_a_table_that_lacks_a_choice_or_has_one_more_is_found() -> None:
    offered = {frozenset(["grpo", "dapo", "cispo"]): "AlgoConfig.loss"}
    assert disagreements({"LOSSES": frozenset(["grpo", "dapo", "cispo"])}, offered) == []
    assert disagreements({"LOSSES": frozenset(["grpo", "dapo"])}, offered) == [
        "LOSSES and AlgoConfig.loss differ in ['cispo']"
    ]
    assert disagreements({"LOSSES": frozenset(["grpo", "dapo", "cispo", "new"])}, offered) != []


def test_every_kind_of_job_is_a_verb_and_every_group_a_section() -> None:
    assert {("train",), ("bench", "jsonl")} <= set(KINDS) <= set(VERBS)
    assert set(groups()) - {"experiment"} <= set(TrainConfig.model_fields)


def test_every_task_source_and_model_has_an_option() -> None:
    """Groups whose section is chosen by `type`: each type can be chosen by name."""
    kinds = {group: variants(TrainConfig.model_fields[group].annotation) for group in set(groups()) - {"experiment"}}
    assert {group for group, types in kinds.items() if types} == {"data", "environment", "model"}
    for group, types in kinds.items():
        texts = [(FOLDER / group / f"{option}.yaml").read_text() for option in groups()[group]]
        assert {kind for kind in types if not any(f"type: {kind}" in text for text in texts)} == set(), group
