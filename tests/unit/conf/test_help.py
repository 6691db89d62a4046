"""`quorum VERB --help` explains every setting once, with the default that the command has, and imports little."""

import json
import re
import shlex
import subprocess
import sys
from argparse import ArgumentParser, _SubParsersAction
from collections.abc import Iterator
from pathlib import Path
from typing import get_args

import pytest
from pydantic import BaseModel

from conf import PACKAGES
from conf.command_line.about import about
from conf.command_line.arguments import ARGUMENTS, parser
from conf.command_line.completion import continuations
from conf.command_line.describe import describe, shown
from conf.command_line.verbs import LEFT_OUT, SETTINGS, VERBS, schema_of
from conf.front import main
from conf.loading.explain import dotted_keys, fields_at
from conf.loading.load import load
from conf.loading.options import FIRST_CHOICES, groups, preset, summaries
from conf.machine.cgroups import count_cores
from conf.machine.processor import choose_dtype
from conf.schema.base import Needs
from tests.support.commands.imports import SLOW
from tests.support.commands.schemas import commands
from tests.support.paths import ROOT

CONFIGURED = [verb for verb, (module, _) in VERBS.items() if module in SETTINGS]


def page(arguments: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], *, columns: int) -> str:
    monkeypatch.setenv("COLUMNS", str(columns))
    monkeypatch.setattr(sys, "argv", ["quorum", *arguments.split()])
    with pytest.raises(SystemExit) as ended:
        main()
    assert not ended.value.code
    return capsys.readouterr().out


def accepted(schema: type[BaseModel]) -> Iterator[str]:
    """Every setting of a command, without sections and without what can have no effect in it."""
    keys = dotted_keys(schema)
    for key in keys:
        fields = fields_at(schema, key.split("."))
        marks = [mark for field in fields for mark in field.metadata]
        needed = [one.conditions for one in marks if isinstance(one, Needs) and one.conditions]
        idle = any(all(re.fullmatch(r"\w+", one) and one not in keys for one in conditions) for conditions in needed)
        fixed = key.endswith("type") and len(fields) == 1 and len(get_args(fields[0].annotation)) == 1
        if not idle and not fixed and not any(other.startswith(f"{key}.") for other in keys):
            yield key


@pytest.mark.parametrize(("verb", "columns"), [*((verb, 80) for verb in CONFIGURED), (("train",), 120)], ids=str)
def test_a_verb_names_each_setting_once_with_its_meaning(
    verb: tuple[str, ...], columns: int, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    text = page(f"{' '.join(verb)} --help all", monkeypatch, capsys, columns=columns)
    assert text.startswith(f"{about(VERBS[verb][0]).name} [SETTING=VALUE ...]\n")
    told = text.partition("\nSettings are written")[2].partition("\n\nExamples\n")[0]
    schema, primary = schema_of(VERBS[verb][0])
    named = [name for name in re.findall(r"^  ([\w.]+)=", told, re.MULTILINE) if name not in groups()]
    left_out = LEFT_OUT.get(VERBS[verb][0], ())
    assert sorted(named) == sorted(name for name in accepted(schema) if name.partition(".")[0] not in left_out)
    letters = "".join(told.split())
    for row in (row for row in describe(schema, preset(primary)) if row.name.partition(".")[0] not in left_out):
        assert row.meaning, row.name
        assert "".join(row.meaning.split()) in letters, row.name
    assert max(map(len, text.partition("\n\nExamples\n")[0].splitlines())) <= columns


@pytest.mark.parametrize("verb", ["train", "sft"])
def test_the_first_page_fits_two_screens_and_leads_to_every_section(verb, monkeypatch, capsys):
    lines = page(f"{verb} --help", monkeypatch, capsys, columns=80).splitlines()
    assert len(lines) <= 2 * 24
    assert max(map(len, lines)) <= 80
    listed = "\n".join(lines).partition("section.name=value.")[2].partition("\nOptions")[0]
    names = set(re.findall(r"^  (\w+)", listed, re.MULTILINE))
    later = {"algo", "pipeline", "checkpoint", "profile"} if verb == "sft" else set()
    assert names == {"experiment", *schema_of("trainer")[0].model_fields} - later
    for name in names:
        assert re.search(rf"^  {name}[.=]", page(f"{verb} --help {name}", monkeypatch, capsys, columns=80), re.M)


def test_the_help_of_sft_does_not_find_what_sft_refuses(monkeypatch, capsys):
    found = page("sft --help steps", monkeypatch, capsys, columns=100)
    assert "sft.steps=" in found
    assert "  pipeline.steps=" not in found
    assert "  algo=" not in page("sft --help all", monkeypatch, capsys, columns=100)


def parsers(made: ArgumentParser) -> Iterator[ArgumentParser]:
    """The parser and those of its verbs."""
    yield made
    for action in made._actions:
        if isinstance(action, _SubParsersAction):
            for one in action.choices.values():
                yield from parsers(one)


@pytest.mark.parametrize("module", ARGUMENTS)
def test_a_verb_names_each_argument_once_with_its_meaning(module: str) -> None:
    for one in parsers(parser(module)):
        told = one.format_help().partition("\n\nexamples:")[0]
        listed = told.partition("positional arguments:" if "positional arguments:" in told else "options:")[2]
        for action in one._actions:
            if isinstance(action, _SubParsersAction):
                meant = {choice.dest: choice.help for choice in action._choices_actions}
            else:
                meant = {(action.option_strings or [action.metavar or action.dest])[-1]: action.help}
            for name, meaning in meant.items():
                assert len(re.findall(rf"^ +(?:-\w, )?{name}(?= |$)", listed, re.MULTILINE)) == 1, (one.prog, name)
                assert len(meaning or "") >= 7, (one.prog, name)


def test_every_option_of_a_group_says_what_it_is_for() -> None:
    assert [f"{group}={name}" for group in groups() for name, text in summaries(group).items() if len(text) < 10] == []


@pytest.mark.parametrize("group", FIRST_CHOICES)
def test_the_options_to_start_with_stand_apart_and_none_is_missing(group, monkeypatch, capsys):
    parts = page(f"train --help {group}", monkeypatch, capsys, columns=100).split(f"Other {group}s:")
    first, others = (re.findall(rf"^  {group}=(\w+)", part, re.MULTILINE) for part in parts)
    assert tuple(first) == FIRST_CHOICES[group]
    assert sorted(first + others) == groups()[group]


def test_the_front_knows_the_settings_of_every_command() -> None:
    with_a_verb = {module for module, _ in VERBS.values()}
    called = {module: found for module, found in commands().items() if module in with_a_verb}
    known = {module: schema_of(module) for module in SETTINGS}
    # The HTTP server's call is in another module than the verb's.
    assert known.pop("rewards.server") == commands()["rewards.server.app"]
    assert called == known
    assert with_a_verb == {*SETTINGS, *ARGUMENTS}


@pytest.mark.parametrize(
    ("module", "settings"),
    [
        ("trainer", []),
        ("benchmarks.spider", ["data.root=x", "output=x", "predictions=x"]),
        ("benchmarks.demo", ["output=x", "predictions=x"]),
        ("rewards.score", ["input=x", "databases=x", "output=x"]),
        ("curation.instances", ["input=x", "databases=x", "output=x"]),
        ("curation.build", ["task=single_table", "input=x", "output=x"]),
        ("measure.scaling", []),
        ("measure.chaos", ["output=x"]),
    ],
)
def test_the_defaults_shown_are_those_that_a_command_has(module: str, settings: list[str]) -> None:
    schema, primary = schema_of(module)
    config = load(schema, primary, settings)
    compared = 0
    for row in describe(schema, preset(primary)):
        value: object = config
        for part in row.name.split("."):
            value = getattr(value, part, None) if value is not None else None
        given = any(one.startswith(f"{row.name}=") for one in settings)
        if row.takes and value is not None and not given:
            automatic = {"dtype": choose_dtype("cpu"), "threads": str(min(count_cores(), 8))}
            expected = automatic.get(row.name.split(".")[-1], "auto") if row.default == "auto" else row.default
            assert expected == shown(value), row.name
            compared += 1
    assert compared > 5


@pytest.mark.parametrize("verb", VERBS, ids=" ".join)
def test_every_example_is_accepted(verb: tuple[str, ...]) -> None:
    module = VERBS[verb][0]
    other_names = {("instances",): "data instances", ("runs", "checkout"): "export"}
    name = other_names.get(verb, " ".join(verb))
    lines = about(module).examples.splitlines()
    assert lines
    for line in lines:
        words = shlex.split(line.replace("$(", "").replace(")", ""), comments=True)
        if verb == ("completion",):
            words = words[1].split()
        assert words[: len(name.split()) + 1] == ["quorum", *name.split()]
        rest = words[len(name.split()) + 1 :]
        if module in SETTINGS:
            load(*schema_of(module), [*rest, "data.root=x"] if verb == ("plan",) else rest)  # a plan reads no data


@pytest.mark.parametrize(
    ("words", "shown_first", "absent"),
    [
        ("algo.loss", "algo.loss", "algo.kl.coefficient="),
        ("max_staleness", "pipeline.max_staleness=0", "rollout.in_flight="),
        ("learning rate", "learner.learning_rate=0.0003", "algo.loss.type="),
        ("clip", "algo.loss.epsilon_high=0.28", "learner.learning_rate="),
        ("reward", "reward=ranked", "algo.kl.coefficient="),
    ],
)
def test_help_finds_a_section_a_setting_and_a_word(
    words: str, shown_first: str, absent: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    text = page(f"train --help {words}", monkeypatch, capsys, columns=100)
    assert shown_first in text
    assert absent not in text


def test_help_on_an_unknown_word_names_the_nearest_setting(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "argv", ["quorum", "train", "--help", "pipeline.max_stalness"])
    with pytest.raises(SystemExit) as ended:
        main()
    assert ended.value.code == 2
    assert "did you mean pipeline.max_staleness?" in capsys.readouterr().err


PROGRAM = """
import json, sys
from conf.front import VERBS, main
for verb in VERBS:
    sys.argv = ["quorum", *verb, "--help"]
    try:
        main()
    except SystemExit as ended:
        assert not ended.code, verb
print(json.dumps(sorted({name.partition(".")[0] for name in sys.modules})))
"""


def test_help_imports_no_command_and_no_slow_package() -> None:
    ended = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, cwd=ROOT, timeout=60)
    assert ended.returncode == 0, ended.stderr
    imported = set(json.loads(ended.stdout.splitlines()[-1]))
    assert imported & {*PACKAGES, *SLOW, "hydra", "omegaconf"} == {"conf"}


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("quorum be", ["bench "]),
        (
            "quorum data ",
            [
                f"{name} "
                for name in "download build spider geoquery wtq grow twins dialogs teach pseudonymise".split()
                + ["rows", "semantic", "instances"]
            ],
        ),
        ("quorum train pipeline.max", ["pipeline.max_staleness="]),
        ("quorum train seed=1 algo.loss.type=d", ["algo.loss.type=dr_grpo ", "algo.loss.type=dapo "]),
        ("quorum train experiment=sp", ["experiment=spider_smoke "]),
        ("quorum train algo.resample=", ["algo.resample=true ", "algo.resample=false "]),
        ("quorum sft pi", []),
        ("quorum sft --m", ["--multirun "]),
        ("quorum jobs re", ["resume "]),
        ("quorum ask runs/x --d", ["--db "]),
    ],
)
def test_a_shell_completes_verbs_settings_and_values(line: str, expected: list[str]) -> None:
    assert list(continuations(line)) == expected


def test_bash_replaces_what_follows_the_equals_sign(tmp_path: Path) -> None:
    """bash takes `=` for the end of a word."""
    program = tmp_path / "quorum"
    program.write_text(f'#!/bin/sh\ncd {ROOT} && exec {sys.executable} -m conf.front "$@"\n')
    program.chmod(0o755)
    script = """
PATH=$1:$PATH
eval "$(quorum completion bash)"
COMP_LINE="quorum train algo.loss.type=da" COMP_POINT=${#COMP_LINE}
COMP_POINT=${#COMP_LINE}
_quorum
printf '%s|' "${COMPREPLY[@]}"
"""
    ended = subprocess.run(["bash", "-c", script, "bash", str(tmp_path)], capture_output=True, text=True, timeout=60)
    assert ended.stdout == "dapo |", ended.stderr
