"""Holds the reward functions of a run that an earlier release began to that release's arguments.

The release of each such function is a fact of the run's identity, so it outlasts every later resume.
"""

from pathlib import Path

from conf.functions import parse_function
from records.identity import Fact, Facts, Identity
from records.run_folder import CONFIG, read_config

ARGUMENTS_OF = "the arguments of the reward function "
"""The fact's name begins so, and ends in the function's."""
_RELEASE_OF_READERS = {1: "0.6.0", 2: "0.7.0"}


def infer_function_facts(saved: Identity, run: Path) -> dict[str, Fact]:
    """These facts of an identity, also if its release did not write them. Raises RecordsDamaged."""
    release = _RELEASE_OF_READERS.get(saved.readers)
    if release is None or not (run / CONFIG).is_file():
        return select_function_facts(saved.facts)
    entries = read_config(run).get("reward", {}).get("functions") or ()
    fact = Fact(release, f"those of {release}", "start another run")
    return {ARGUMENTS_OF + parse_function(entry).name: fact for entry in entries}


def select_function_facts(facts: Facts) -> dict[str, Fact]:
    return {name: fact for name, fact in facts.items() if name.startswith(ARGUMENTS_OF)}


def list_function_releases(facts: Facts) -> dict[str, str]:
    """`TrainingState.releases` for a run with these facts."""
    return {name.removeprefix(ARGUMENTS_OF): fact.value for name, fact in select_function_facts(facts).items()}
