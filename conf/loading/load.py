"""Turns the settings of a command line into a frozen configuration.

Hydra combines the YAML groups of this folder, OmegaConf resolves interpolations, and the pydantic schema validates the
result. The YAML files only choose; defaults are in the schema, so `--cfg job` prints both. Every failure is a
ConfigError that names the setting, the problem and the nearest valid choice.

A text setting takes the text as typed, even if Hydra would read a number, a truth value, a list or null:
run.name=20261130, model.revision=1e5, data.root=/tmp/a=b. Quotes, escapes and ${...} keep their meaning in Hydra.
"""

import os
import re
import shlex
from collections.abc import Collection, Sequence
from functools import partial, reduce
from types import NoneType
from typing import Any, get_args, get_origin

from hydra.core.override_parser.types import Override
from hydra.errors import HydraException
from omegaconf import DictConfig, OmegaConf
from omegaconf.errors import MissingMandatoryValue, OmegaConfBaseException
from pydantic import BaseModel, ValidationError

from conf.loading.compose import add_experiment, compose_files, parse_override
from conf.loading.effects import COMMAND_LINE, EXPERIMENT, Written, sections, without_effect
from conf.loading.evaluation_points import replace_points
from conf.loading.explain import explain_validation, fields_at, nearest
from conf.loading.notice import warn_once
from conf.loading.options import chosen_groups, list_options, preset
from conf.loading.own_data import choose_experiment, load_implied, typed_values
from conf.loading.own_environment import expand_environment, imply_prompt, names_own_environment
from conf.loading.quoting import quoted
from conf.loading.stray_words import YAML_SUFFIXES, advise_on_group, refuse_stray_words
from conf.loading.validation_split import with_chosen_split
from conf.paths import inner_types, kinds
from conf.runtime.errors import ConfigError, first_line
from conf.runtime.passwords import NO_PASSWORD, with_password, without_passwords, without_secrets
from conf.runtime.server_address import refuse_server_address
from conf.runtime.terminal import visible
from conf.schema.base import Section

WRITE = "write settings as name=value, and values with special characters in quotes: 'name=\"VALUE\"'"


def load[Config: BaseModel](
    schema: type[Config], primary: str, overrides: Sequence[str], *, of_files: Collection[str] = ()
) -> Config:
    """Composes `primary`.yaml with Hydra overrides and validates it.

    A setting without effect gets a warning on stderr, once in a process. One that `of_files` names gets none while it
    has its default, because a user's file serves several jobs, and may list every default.

    Raises:
        ConfigError: an override cannot be parsed, names an unknown setting, or the schema refuses its value.
    """
    overrides = expand_environment(overrides)
    refuse_stray_words(schema, primary, overrides)
    attempt = partial(_load, schema, primary, of_files=of_files)
    config: Config
    if primary == "train":
        config, warnings, _ = load_implied(overrides, attempt)
    elif primary == "show_prompt" and names_own_environment(typed := typed_values(overrides)):
        config, warnings = attempt([*imply_prompt(typed), *overrides])
    else:
        config, warnings = attempt(overrides)
    for sentence in warnings:
        warn_once(visible(sentence))
    return config.usable() if isinstance(config, Section) else config


def name_experiment[Config: BaseModel](schema: type[Config], overrides: Sequence[str]) -> list[str]:
    """A command line of `quorum train` that names the experiment which it would get. Settings that a program adds to
    it, such as another path of the model, then cannot change that choice. Raises ConfigError.
    """
    overrides = expand_environment(overrides)
    if choose_experiment(overrides) is None:
        return list(overrides)
    return load_implied(overrides, partial(_load, schema, "train")).settings


def _drop_preset_texts(written: Written) -> list[str]:
    """Overrides by which a user's prompt.file takes the place of a preset's texts."""
    by_user = {name for name, when in written.settings.items() if when >= COMMAND_LINE}
    texts = ("prompt.system", "prompt.user") if "prompt.file" in by_user else ()
    return [f"++{name}=null" for name in texts if name not in by_user]


def _load[Config: BaseModel](
    schema: type[Config], primary: str, overrides: Sequence[str], of_files: Collection[str] = ()
) -> tuple[Config, list[str]]:
    """The configuration, and the warnings about its values. Raises ConfigError."""
    if primary == "train":
        overrides = with_chosen_split(overrides)
    # A text setting takes what was typed, commas included, before anything is taken for several values.
    texts = [_as_text(override, schema) for override in overrides]
    for text in texts:
        _refuse_other_group(schema, primary, text)
        _refuse_several(schema, primary, texts, text)
    prepared = [_prepare(text) for text in texts]
    prepared = [*_of_other_variants(primary, prepared), *prepared]
    written = _written(primary, prepared)
    prepared += [*replace_points(primary, prepared, written), *_drop_preset_texts(written)]
    config = _validated(schema, primary, prepared)
    warnings = [sentence for section in sections(config) for sentence in section.doubts()]
    for one in without_effect(config, _written(primary, prepared)):
        if one.name in of_files:
            warnings += [] if _has_default(config, primary, one.name) else [one.sentence]
        elif one.switch or not _holds_anyway(config, primary, prepared, one.name):
            warnings.append(one.sentence)
    return config, warnings


def _of_other_variants(primary: str, prepared: Sequence[str]) -> list[str]:
    """Overrides that remove the settings of another variant than the chosen one.

    Example: algo=dapo sets the clip range of its loss. algo.loss.type=gspo must get GSPO's own clip range, not that
    one.
    """
    removed = []
    choices = [one for one in prepared if _may_choose_a_type(_parse(one))]
    for one in choices:
        parsed = _parse(one)
        section, _, name = parsed.key_or_group.rpartition(".")
        if name != "type" or not section or parsed.is_delete():
            continue
        try:
            others = [other for other in choices if other is not one]
            before = OmegaConf.select(compose_files(primary, others), section)
        except (HydraException, OmegaConfBaseException):  # reported where the whole is composed
            continue
        if isinstance(before, DictConfig) and before.get("type") not in (None, parsed.value()):
            removed.append(f"~{section}")
    return removed


def _may_choose_a_type(parsed: Override) -> bool:
    name = parsed.key_or_group
    return "." not in name or name.endswith(".type") or parsed.is_delete() or isinstance(parsed.value(), dict)


def _validated[Config: BaseModel](schema: type[Config], primary: str, prepared: Sequence[str]) -> Config:
    """Raises ConfigError."""
    try:
        values = _resolve_values(compose_files(primary, prepared))
    except OmegaConfBaseException as error:
        place = f"{error.full_key}: " if error.full_key else ""
        raise ConfigError(place + first_line(error, otherwise="the configuration cannot be composed")) from error
    except HydraException as error:
        raise ConfigError(" ".join(str(error).split())) from error
    assert isinstance(values, dict)
    # Before the schema looks: its refusals repeat the value.
    name = with_password(values)
    if name is not None:
        if "database" in name:
            refuse_server_address(str(OmegaConf.select(OmegaConf.create(values), name)))
        raise ConfigError(f"{name}: {NO_PASSWORD}")
    try:
        return schema.model_validate(values)
    except ValidationError as error:
        inherited = [name for name, when in _written(primary, prepared).settings.items() if when == EXPERIMENT]
        raise ConfigError(explain_validation(schema, values, error, of_experiment=inherited)) from error


def _resolve_values(composed: DictConfig) -> object:
    """Raises ConfigError for settings without a value, and OmegaConfBaseException."""
    try:
        return OmegaConf.to_container(composed, resolve=True, throw_on_missing=True)
    except MissingMandatoryValue as error:
        # missing_keys resolves every interpolation again, so it runs only after a failure.
        missing = sorted(OmegaConf.missing_keys(composed))
        verb, these = ("has", "it") if len(missing) == 1 else ("have", "them")
        shown = " ".join(f"{name}=VALUE" for name in missing)
        raise ConfigError(f"{', '.join(missing)} {verb} no default: give {these} as {shown}") from error


def _has_default(config: BaseModel, primary: str, name: str) -> bool:
    """Whether a setting has the value that the schema or the command's YAML files give it."""
    *above, last = name.split(".")
    section = reduce(getattr, above, config)
    default = type(section).model_fields[last].default
    return getattr(section, last) in (default, preset(primary).get(name, default))


def _holds_anyway(config: BaseModel, primary: str, prepared: Sequence[str], name: str) -> bool:
    """Whether the configuration is the same without this setting of the command line."""
    others = [one for one in prepared if _parse(one).key_or_group != name]
    try:
        return len(others) < len(prepared) and _validated(type(config), primary, others) == config
    except ConfigError:
        return False


def _written(primary: str, overrides: Sequence[str]) -> Written:
    """The settings of the command line and of the experiment. Choices of groups and defaults are not included."""
    written = Written()
    parsed = [one for one in map(_parse, overrides) if not one.is_delete()]
    named = [one.value() for one in parsed if one.key_or_group == "experiment"]
    name = named[-1] if named else chosen_groups(primary).get("experiment")
    if name is not None:
        add_experiment(written, str(name))
    for when, one in enumerate(parsed, start=COMMAND_LINE):
        if list_options(one.key_or_group):
            written.groups[one.key_or_group] = when
        else:
            written.add({one.key_or_group: one.value()}, when)
    return written


def needed(primary: str) -> list[str]:
    """The settings of `primary`.yaml that have no default."""
    return sorted(OmegaConf.missing_keys(compose_files(primary, [])))


def _refuse_other_group[Config: BaseModel](schema: type[Config], primary: str, override: str) -> None:
    """Refuses a group that the command does not have. Hydra's own advice (+group=option) does not work here."""
    parsed = _parse(override)
    group = parsed.key_or_group
    if not list_options(group) or group in chosen_groups(primary) or parsed.is_delete():
        return
    instead = advise_on_group(schema, group, override.partition("=")[2].strip("'\""))
    raise ConfigError(f"{override}: this command offers no choice of {group}: {instead}")


def _refuse_several[Config: BaseModel](
    schema: type[Config], primary: str, overrides: Sequence[str], override: str
) -> None:
    """Refuses a setting with several values, which Hydra would read as a sweep."""
    parsed = _parse(override)
    if not parsed.is_sweep_override():
        return
    key, given = parsed.key_or_group, override.partition("=")[2]
    others = [one for one in overrides if one is not override]
    form = f"{key}=[{given}]"
    try:
        _load(schema, primary, [*others, form])
        advice = f"; as a list write '{form}'"
    except ConfigError:
        advice = ""
    # By its name: importing the trainer's schema would slow every other command.
    each = "add --multirun to start" if schema.__name__ == "TrainConfig" else "start"
    raise ConfigError(f"{key}={given} names several values and a run takes one: {each} one run for each{advice}")


def to_yaml(config: BaseModel) -> str:
    """The full configuration with all defaults, as YAML that `load` accepts again."""
    return OmegaConf.to_yaml(OmegaConf.create(config.model_dump(mode="json")))


def _parse(override: str) -> Override:
    parsed = parse_override(override)
    if parsed is None or not parsed.key_or_group:
        raise ConfigError(f"cannot read {without_secrets(override)!r}: {WRITE}")
    return parsed


def _prepare(override: str) -> str:
    """Checks the options of groups, and lets `key=value` set any key of the schema, even one that no YAML file
    mentions.
    """
    parsed = _parse(override)
    if parsed.package is not None:
        raise ConfigError(f"{override.partition('=')[0]} is not a setting: Hydra's packages (@) are not supported")
    if options := list_options(parsed.key_or_group):
        _check_option(parsed.key_or_group, parsed.value(), options)
        # A group is always chosen, so that adding an option (+group=option) means choosing it.
        return override.lstrip("+")
    if parsed.is_add() or parsed.is_delete() or parsed.is_force_add():
        return override
    return f"++{override}"


def _as_text(override: str, schema: type[BaseModel]) -> str:
    """The override with its value in quotes, if the setting is text and Hydra would read something else."""
    found = re.fullmatch(r"(\+{0,2}([A-Za-z_][\w.]*)=)(.*)", override, re.ASCII | re.DOTALL)
    if found is None:
        return override
    start, name, typed = found[1], found[2], found[3].strip()
    fields = fields_at(schema, name.split("."))
    if not fields or not all(kinds(field) for field in fields):
        return override
    annotations = [field.annotation for field in fields]
    if typed.lower() == "null" and any(NoneType in get_args(annotation) for annotation in annotations):
        return override
    if all(map(_is_one_text, annotations)):
        return start + _text(typed)
    if typed.startswith("[") and typed.endswith("]"):
        return f"{start}[{','.join(map(_text, _items(typed[1:-1])))}]"
    return override if typed.startswith("{") else start + _text(typed)


def _is_one_text(annotation: Any) -> bool:
    """Whether the setting is a text and not a list of texts."""
    return not any(get_origin(inner) is tuple for inner in (annotation, *inner_types(annotation)))


def _text(typed: str) -> str:
    parsed = parse_override(f"name={typed}")
    value = None if parsed is None or parsed.is_sweep_override() else parsed.value()
    # Quotes that do not end are a slip and no part of a name, and what ${...} stands for is never its own text.
    return typed if isinstance(value, str) or typed[:1] in ("'", '"') or "${" in typed else quoted(typed)


def _items(typed: str) -> list[str]:
    """Splits a typed list at its commas, except inside quotes and brackets."""
    items, depth, quote = [""], 0, ""
    for place, letter in enumerate(typed):
        if quote:
            quote = "" if letter == quote and typed[place - 1] != "\\" else quote
        elif letter in "\"'" and not items[-1].strip():
            quote = letter
        elif letter in "[({":
            depth += 1
        elif letter in "])}":
            depth -= 1
        elif letter == "," and depth == 0:
            items.append("")
            continue
        items[-1] += letter
    return [item.strip() for item in items] if typed.strip() else []


def _check_option(group: str, option: Any, options: list[str]) -> None:
    if not isinstance(option, str):
        raise ConfigError(f"{group}={option}: choose one of {', '.join(options)}")
    if option in options:
        return
    if option.lower().endswith(YAML_SUFFIXES) and os.path.isfile(option):
        raise ConfigError(f"{group}= takes a name: for a file of settings write config={shlex.quote(option)}")
    if group == "model" and ("/" in option or os.path.exists(option)):
        path = quoted(without_passwords(option))
        raise ConfigError(
            f"model= takes a kind of model, not its name or folder: write model=pretrained model.path={path}"
        )
    raise ConfigError(f"{group}={option} does not exist{nearest(option, options)}; choices: {', '.join(options)}")
