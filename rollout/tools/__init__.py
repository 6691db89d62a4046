"""The tools of an agent: how its prompt describes them, and how its calls of them are read."""
