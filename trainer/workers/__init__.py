"""The actors of a run: on which machines they run, and how they are started, reused and stopped."""
