"""Finds queries for questions that have only an answer, without a model, so that SFT can imitate them (weak
supervision). Trying a query costs far less than sampling one, so it tries thousands for each question.

Take "What is the age of the dog with the highest weight in Leeds?", with the answer 7. find.py does this:

1. mentions.py finds what the question names, in a copy of the tables in memory (tables.py): 'Leeds' is a dog.city.
   hinted.py adds the cells that it names only in part, if the prompt shows them.
2. A small grammar builds conditions from that (conditions.py), and sets of rows from conditions (selects.py): all dogs,
   those in Leeds, the others.
3. outputs.py looks for what gives 7 on each set. The age of the heaviest dog in Leeds does. By chance, so may the
   number of all dogs, and the highest age in Leeds.
4. needs.py drops each query that lacks a named value. The count has no 'Leeds'.
5. The lexicon (lexicon.py) prefers the query whose parts fit the words. The highest age leaves "weight" unexplained.
   From all questions it learns which other words go with a part, such as "old" with dog.age. So this is found:

    SELECT dog.age FROM dog WHERE dog.city = 'Leeds' ORDER BY dog.weight DESC LIMIT 1

known.py asks the look-up in place of the grammar. stage.py makes both a stage of a run: they share its time (turns.py),
and labels.py keeps what the engine confirms.
"""
