"""Every model and project has today's reading of tables (conf/reading.py)."""

from pathlib import Path

from conf.reading import READING, Reading


def find_model_reading(place: Path) -> Reading:
    return READING


def find_project_reading(project: Path, runs: Path) -> Reading:
    return READING
