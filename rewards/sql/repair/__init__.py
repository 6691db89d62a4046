"""Repairs queries that fail, without a model. `repair_query` executes one query and mends it if it must.

It moves columns to the tables that have them, adds the tables that FROM lacks, and joins along foreign keys. A query
that runs is never changed, with one exception: if it returns no row, its texts get the spelling that the database
stores. A repaired query runs, but may be wrong, so show `changes` wherever it is used.
"""

from rewards.sql.repair.repairer import Repair, Repaired, repair_queries, repair_query

__all__ = ["Repair", "Repaired", "repair_queries", "repair_query"]
