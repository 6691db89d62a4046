"""`quorum new`: a project from a database and questions."""
