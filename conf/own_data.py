"""What a command line of `quorum train` implies when it trains a pretrained model on the user's own questions.

Without an experiment it gets `own_data`, because the settings of the default one are made for the tiny model. That
experiment chooses on held-out questions, so it takes a share of the training file where the user names none.
"""

from collections.abc import Sequence

OWN_DATA = "own_data"
HELDOUT_SHARE = 0.15
_HELDOUT = ("data.heldout", "data.heldout_databases", "data.heldout_share", "data.sft")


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

    >>> with_implied(["data=jsonl", "model=smollm2_135m"])[:2]
    ['experiment=own_data', 'data.heldout_share=0.15']
    """
    typed = typed_values(overrides)
    implied = [f"experiment={OWN_DATA}"] if defaults_to_own_data(overrides) else []
    if implied or typed.get("experiment") == OWN_DATA:
        if typed.get("data.type", typed.get("data", "jsonl")) == "jsonl" and typed.keys().isdisjoint(_HELDOUT):
            implied.append(f"data.heldout_share={HELDOUT_SHARE}")
        if "sft.steps" in typed and "sft.epochs" not in typed and "sft" not in typed:
            implied.append("sft.epochs=null")
    return [*implied, *overrides]
