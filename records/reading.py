"""Finds the reading of tables (conf/reading.py) that a stored model or project keeps."""

from contextlib import suppress
from pathlib import Path

from conf.errors import QuorumError
from conf.paths import split_checkpoint
from conf.reading import EARLIER_READING, READING, Reading, use_reading
from conf.shipped import PARTNERS, is_shipped
from records.carried import read_carried
from records.project_paths import SETTINGS
from records.run_folder import read_run_reading
from records.versions import current_version, is_project

PROJECT_LINE = f"# This project reads files of tables as Quorum {READING} does."
"""In quorum.yaml, so that it goes wherever the project is copied."""
_MADE_BY_NEW = "# The settings of this project. In this folder:"


def adopt_reading(source: str, folder: Path | None = None) -> None:
    """Makes the process read tables as the model that the user has named was trained. `folder` is that of a model which
    had to be downloaded. The models that come with Quorum, and those that carry nothing, have today's reading.
    """
    if is_shipped(source) or source in PARTNERS:
        use_reading(READING)
        return
    named = split_checkpoint(Path(source))[0]
    use_reading(find_model_reading(named if folder is None or named.is_dir() else folder))


def find_model_reading(place: Path) -> Reading:
    """`place` is a project, a run, a checkpoint or a model's folder."""
    carried = None
    with suppress(QuorumError, OSError):  # whoever opens the model reports that
        carried = read_carried(current_version(place).policy if is_project(place) else place)
    return READING if carried is None else carried.reading


def find_project_reading(project: Path, runs: Path) -> Reading:
    """That of a new training in a project, whose runs are in `runs`."""
    settings = (project / SETTINGS).read_text(encoding="utf-8", errors="replace")
    if PROJECT_LINE in settings:
        return READING
    earlier = {read_run_reading(run) for run in runs.glob("*/")}
    return EARLIER_READING if _MADE_BY_NEW in settings or EARLIER_READING in earlier else READING
