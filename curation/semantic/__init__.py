"""Makes the semantic model of a database, checks an edited one, and exports it."""
