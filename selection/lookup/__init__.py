"""The look-up (retrieval of known questions): answers a question from the queries of like ones, without a model.

Say these are known:

    How old is Rex?            SELECT age FROM dog WHERE name = 'Rex'
    How many dogs are there?   SELECT count(*) FROM dog
    Which dogs are in Leeds?   SELECT name FROM dog WHERE city = 'Leeds'

Once for each database (learned.py), a literal that its question names becomes a slot (slots.py): 'Leeds' is now any
text of dog.city. Each query is split into parts (tree.py), and described by fragments such as "select has count"
(fragments.py). A regression learns which words predict which fragments (regression.py).

Now "How many dogs are there in York?" is asked (search.py):

1. reading.py finds the values that it names, among numbers, dates and stored texts (texts.py): 'York' is a dog.city.
2. The regression expects the count for "how many", and a condition on dog.city for "in <text>".
3. The second known query has the count, and leaves 'York' unused. The third uses it, and shows names.
4. compose.py changes both with the parts of library.py. The second gets the condition of the third, and filling.py
   puts 'York' into its slot.
5. ranking.py gives each query a probability. The first proposal is

    SELECT count(*) FROM dog WHERE dog.city = 'York'

"How old is Ace?" has the very words of a known question, so phrasings.py gives it that query with 'Ace' as a verified
one, by the rules of exchange.py. vocabulary.py finds the words that no known question has.
"""

from selection.lookup.carriers import KnownQuestion, Proposal, Verified
from selection.lookup.file import LOOKUP, read_lookup, write_lookup
from selection.lookup.growing import GrowingLookup
from selection.lookup.lookup import NO_LOOKUP, Lookup
from selection.lookup.shape import query_shape

__all__ = [
    "LOOKUP",
    "NO_LOOKUP",
    "GrowingLookup",
    "KnownQuestion",
    "Lookup",
    "Proposal",
    "Verified",
    "query_shape",
    "read_lookup",
    "write_lookup",
]
