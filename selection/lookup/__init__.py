"""The look-up of known questions: answers a question with the query of a like one, with its values exchanged.

No language model is involved. mentions.py and texts.py find the values that a question names, and slots.py their places
in a known query. tree.py splits queries into parts, and regression.py learns which words predict which parts.
compose.py exchanges parts for those of library.py, filling.py puts the new values in, and ranking.py weighs the
results. learned.py holds what is learned for one database, and search.py answers one question with it.
phrasings.py finds known questions with the very same words, and vocabulary.py the words that none has.
"""

from selection.lookup.carriers import KnownQuestion, Proposal, Verified
from selection.lookup.file import LOOKUP, read_lookup, write_lookup
from selection.lookup.lookup import NO_LOOKUP, Lookup
from selection.lookup.shape import query_shape

__all__ = [
    "LOOKUP",
    "NO_LOOKUP",
    "KnownQuestion",
    "Lookup",
    "Proposal",
    "Verified",
    "query_shape",
    "read_lookup",
    "write_lookup",
]
