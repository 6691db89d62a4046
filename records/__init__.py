"""The records of a run: its folder, checkpoints, metrics and report, the index of all runs, and statistics."""
