"""The two default values of prompt.max_tokens."""

USUAL_PROMPT = 1500
LONG_PROMPT = 4096
"""Holds every column that the dev questions of Spider and BIRD need (docs/prompts.md)."""
