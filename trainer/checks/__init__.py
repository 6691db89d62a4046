"""Finds a run that cannot learn, or learns the wrong thing: before it starts, and while it runs."""
