"""Everyday business questions about databases and tables that no shipped model has seen."""
