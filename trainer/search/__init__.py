"""Finds queries for questions that have only an answer, without a model, so that SFT can imitate them.

Trying a query costs far less than sampling one. So the search tries thousands for each question, on a copy of the
tables in memory (tables.py). A small grammar (conditions.py, selects.py, outputs.py) builds them from the values that
the question names (mentions.py). Many give the right answer by chance. Those that lack a named value are dropped
(needs.py). The lexicon (lexicon.py) prefers the one whose parts fit the words of the question, and learns from all
questions which words go with which parts. find.py puts these together, and known.py asks the look-up instead. stage.py
makes both a stage of a run: they share its time (turns.py), and labels.py keeps what the engine confirms.
"""
