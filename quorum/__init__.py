"""Quorum from Python: a few names that do whole jobs (docs/python.md)."""
