"""Whether a query means what its question says, judged without a model.

The look-up and a small model both answer a near miss with the query of its neighbour. For "the lowest price of a lamp",
they write that of the known "highest price of a lamp":

    SELECT max(price) FROM product WHERE kind = 'lamp'

1. cues.py reads the words of the question that decide an operator: "lowest". outline.py reads the query: max.
2. The checks compare the two, and find a conflict (conflict.py): ranks.py for extremes and aggregates, conditions.py
   for comparisons, negations and values, written.py for signs, ranges and lists, names.py for tables and columns.
3. usage.py drops a conflict that the user's own queries have too, and finds words that these always serve otherwise.
4. review.py amends the query, here to min(price). Both then compete, and the conflict counts against the first.
5. precedents.py asks whether the known questions have ever gone from such words to such a query (traits.py). If not,
   the query may still answer, but is not sure.

contrasts.py goes the other way. It changes one word of a known question, and amends the query: a contrast question.
The cues are English. Names and usage work in any language.
"""
