"""Schema linking: which tables and columns a question needs."""
