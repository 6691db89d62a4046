"""Profiles the columns of a database on any engine. rewards/tables/profile.py describes the result."""

from rewards.sql.profile.tables import profile_column, profile_table
from rewards.tables.profile import ColumnProfile

__all__ = ["ColumnProfile", "profile_column", "profile_table"]
