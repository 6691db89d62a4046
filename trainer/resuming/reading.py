"""Holds a run to the reading of tables (conf/reading.py) with which it, or its project, began."""

from pathlib import Path

from conf.reading import EARLIER_READING, READING, Reading
from conf.schema.root import TrainConfig
from records.project_paths import find_project
from records.reading import find_model_reading, find_project_reading
from records.run_folder import read_run_reading
from records.versions import ROUND
from trainer.resuming.inherited import find_inheritance


def choose_reading(config: TrainConfig, *, has_rows: bool) -> Reading:
    """`has_rows`: the run goes on from earlier steps."""
    run = Path(config.run.dir, config.run.name)
    if config.resume == "auto" and (begun := read_run_reading(run)):
        return begun
    if has_rows:  # it is older than identities
        return EARLIER_READING
    goes_on = find_inheritance(config) is not None or ROUND.fullmatch(run.name)
    if goes_on and config.model.type == "pretrained":
        return find_model_reading(Path(config.model.path))
    found = find_project(run)
    return READING if found is None else find_project_reading(found[0], run.parent)
