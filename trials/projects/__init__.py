"""Trained projects beside the untrained default, on questions that people wrote."""
