"""The settings with which a job goes on from its checkpoint."""

from collections.abc import Sequence

TRAININGS = ("trainer", "trainer.sft")
"""The modules whose jobs leave a run."""


def is_continued(settings: Sequence[str]) -> bool:
    """Whether a training's settings end up with resume=auto."""
    named = [setting.lstrip("+").partition("=") for setting in settings]
    return [value.strip("\"'") for name, _, value in named if name == "resume"][-1:] == ["auto"]


def continued(module: str, settings: Sequence[str]) -> list[str]:
    """The settings with which a job continues. A benchmark continues by itself."""
    if module not in TRAININGS:
        return list(settings)
    kept = [setting for setting in settings if setting.lstrip("+").partition("=")[0] != "resume"]
    return [*kept, "resume=auto"]
