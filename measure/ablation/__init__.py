"""Measures what each reward component contributes: paired trainings with and without it, over several seeds."""
