"""Writes questions with their queries from templates, for tables whose real questions have only answers.

The search finds only the queries of its grammar, and a policy hardly samples a form that it has never written. So
SFT also imitates these questions. kinds.yaml has the templates, slots.py fills them from a table, and write.py keeps
those whose query has a result.
"""
