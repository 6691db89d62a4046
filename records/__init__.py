"""The records of a run: its folder, checkpoints, metrics and report, the index of all runs, and statistics."""

import conf  # noqa: F401 - it hides the packages that would break transformers
