"""Public databases of several tables, with questions and queries that people wrote."""
