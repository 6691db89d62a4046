"""A conversation with a model about a database, in the terminal, as a page or over MCP, with verdicts to train on."""
