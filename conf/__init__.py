"""The settings of every command: YAML files for Hydra, the schema that checks them (conf.schema), and the function that
reads both (conf.load).
"""

import logging

PACKAGES = (
    "conf",
    "rewards",
    "rollout",
    "selection",
    "records",
    "curation",
    "trainer",
    "benchmarks",
    "operate",
    "measure",
    "quorum",
)
"""The product's packages, lowest layer first. Each has its own logger."""

for _name in PACKAGES:
    # Without a handler Python writes a library's warnings to stderr: who imports the packages decides what is shown.
    logging.getLogger(_name).addHandler(logging.NullHandler())
