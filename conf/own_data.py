"""What a command line of `quorum train` implies, mainly when it trains a pretrained model on the user's own questions.

Without an experiment that gets `own_data`, because the settings of the default one are made for the tiny model. That
experiment chooses on held-out questions, so it takes a share of the training file where the user names none.

An experiment that nobody named gives way to what the user wrote: first by single settings, and as a whole if it would
still refuse a setting or take its effect away. One line says which experiment was chosen.
"""

import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from conf.errors import ConfigError
from conf.notice import note_once
from conf.options import groups, option_values, settings_of
from conf.paths import split_checkpoint

OWN_DATA, USUAL = "own_data", "quickstart"
HELDOUT_SHARE = 0.15
SFT_MINUTES = 20.0
"""What the SFT stage gets of the experiment's pipeline.minutes."""
_HELDOUT = ("data.heldout", "data.heldout_databases", "data.heldout_share", "data.sft")
_NO_EFFECT = " has no effect"

Config = TypeVar("Config")


def typed_values(overrides: Sequence[str]) -> dict[str, str]:
    """The last text that each name was given, without quotes."""
    pairs = (override.lstrip("+").partition("=") for override in overrides)
    return {name.strip(): text.strip().strip("'\"") for name, _, text in pairs}


def defaults_to_own_data(overrides: Sequence[str]) -> bool:
    """Whether these settings get the experiment without naming it. An agent does not: it has no single answer."""
    typed = typed_values(overrides)
    data, model = typed.get("data.type", typed.get("data")), typed.get("model.type", typed.get("model", "tiny"))
    agent = typed.get("environment.type", typed.get("environment", "none")) != "none"
    return "experiment" not in typed and data == "jsonl" and model != "tiny" and not agent


def with_implied(overrides: Sequence[str]) -> list[str]:
    """`overrides`, after the settings that they imply.

    >>> with_implied(["data=jsonl", "model=smollm2_135m"])
    ['experiment=own_data', 'data.heldout_share=0.15', 'data=jsonl', 'model=smollm2_135m']
    """
    typed = typed_values(overrides)
    implied = [f"experiment={OWN_DATA}", *_give_way(typed)] if defaults_to_own_data(overrides) else []
    if implied or typed.get("experiment") in (OWN_DATA, f"{OWN_DATA}_large"):
        implied += _hold_out(typed, default_data="jsonl")
        if "sft.steps" in typed and "sft.epochs" not in typed and "sft" not in typed:
            implied.append("sft.epochs=null")
    if typed.get("experiment") == "finer_small":
        implied += _hold_out(typed, default_data="demo")
    # With these two, the experiment has an SFT stage only if the user asks for one.
    branches = typed.get("environment.history", "append") != "append"
    if typed.get("experiment") == "agent_4b" and (branches or typed.get("environment.parser", "null") != "null"):
        implied += [] if any(name.startswith(("sft", "data.sft")) for name in typed) else ["sft=none"]
    return [*implied, *overrides]


def _hold_out(typed: Mapping[str, str], *, default_data: str) -> list[str]:
    """A share of the user's own questions, unless others are named."""
    own = typed.get("data.type", typed.get("data", default_data)) == "jsonl"
    return [f"data.heldout_share={HELDOUT_SHARE}"] if own and typed.keys().isdisjoint(_HELDOUT) else []


def _give_way(typed: Mapping[str, str]) -> Iterator[str]:
    """Overrides for the values of the experiment that would work against a written setting."""
    recipe, available = settings_of(OWN_DATA)[1], groups()
    for group in (name for name in typed if typed[name] in available.get(name, ())):
        for name, value in option_values(group, typed[group]).items():
            if name in recipe:  # Hydra lets an experiment win over the option of a group
                yield f"{name}={json.dumps(value)}"
    stage = "sft" not in typed and typed.get("sft.enabled", "true").lower() == "true"
    if "pipeline.steps" in typed:
        yield from ("~pipeline.minutes", "~evaluation.patience")
        if stage and "pipeline.minutes" not in typed:  # so the stage stays the same, and is found in the cache
            yield f"sft.minutes={SFT_MINUTES}"
    if stage and "prompt.max_tokens" in typed:
        yield "sft.max_tokens=${one_sequence_or:1536}"
    if stage and typed.get("learner.packing") == "padded":  # many architectures have no other
        yield "sft.packing=padded"
    if 0 < _count_layers(typed.get("model.path", "")) <= recipe["learner.frozen_layers"]:
        yield from ["~learner.frozen_layers", "~sft.frozen_layers"][: 1 + stage]


def _count_layers(path: str) -> int:
    """Of a model's or an adapter's folder, a run, RUN@STEP or a checkpoint; 0 if that does not tell. Who loads the
    model reports what is wrong with it.
    """
    places = ("", "policy/", "checkpoints/*/policy/")
    patterns = [place + name for name in ("config.json", "adapter_config.json") for place in places]
    try:
        folder, _ = split_checkpoint(Path(os.path.expanduser(path)))
        files = [file for pattern in patterns for file in folder.glob(pattern)] if path else []
        config = json.loads(files[0].read_bytes())
        if files[0].name == "adapter_config.json":
            config = json.loads(Path(config["base_model_name_or_path"], "config.json").read_bytes())
        return int((config["text_config"] if "text_config" in config else config)["num_hidden_layers"])
    except (OSError, ValueError, LookupError, TypeError):
        return 0


def load_implied(
    overrides: Sequence[str], load: Callable[[Sequence[str]], tuple[Config, list[str]]]
) -> tuple[Config, list[str]]:
    """The configuration and its warnings, as `load` makes them of `overrides` and what these imply. Raises
    ConfigError.
    """
    if not defaults_to_own_data(overrides):
        return load(with_implied(overrides))
    try:
        config, warnings = load(with_implied(overrides))
    except ConfigError as refusal:
        try:
            usual = load(overrides)
        except ConfigError:
            raise refusal from None
        _note_usual(str(refusal))
        return usual
    if idle := [sentence for sentence in warnings if _NO_EFFECT in sentence]:
        try:
            usual = load(overrides)
        except ConfigError:
            usual = config, warnings
        still = {sentence.partition(_NO_EFFECT)[0] for sentence in usual[1]}
        if lost := next((one for one in idle if one.partition(_NO_EFFECT)[0] not in still), None):
            _note_usual(lost)
            return usual
    _note_own_data(config)
    return config, warnings


def _note_usual(conflict: str) -> None:
    reason = conflict.partition("\n")[0].partition(": ")[0]
    note_once(
        f"experiment={USUAL} was chosen, because your settings do not fit experiment={OWN_DATA}, the recipe for your "
        f"own questions: there {reason}"
    )


def _note_own_data(config: Any) -> None:
    share, minutes = config.data.heldout_share, config.pipeline.minutes
    parts = [f"it holds out {share:.0%} of the questions (data.heldout_share)"] if share else []
    parts += [f"it ends within {minutes:g} minutes (pipeline.minutes)"] if minutes else []
    note_once(
        f"experiment={OWN_DATA} was chosen for a pretrained model on your own questions"
        f"{': ' * bool(parts)}{', and '.join(parts)}. experiment={USUAL} has fixed steps and holds nothing out"
    )
