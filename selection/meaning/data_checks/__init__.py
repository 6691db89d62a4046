"""Checks a query against its question and against what the columns hold.

Each check says what is wrong, and some mend that in the syntax tree (draft.py). The mended query is only a
further candidate. The checks read English (phrases.py), and leave alone a query with a set operation, a window or a
derived table. They also skip a question with evidence or a term of the glossary, which define their own measures.
"""

from selection.meaning.data_checks.checker import check_against_data
from selection.meaning.data_checks.contents import Contents

__all__ = ["Contents", "check_against_data"]
