"""`quorum data grow`: questions made from a database alone, and variants of the questions that a user has."""
