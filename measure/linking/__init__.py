"""Measures the selector on a schema of hundreds of tables."""
