"""Scores answers. This is the only package that runs or compares SQL."""
