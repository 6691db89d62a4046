"""Evaluates the policy of a run on its held-out questions.

evaluator.py does one evaluation, with the engine and the judge of answering.py. evaluate.py measures the policy alone.
With a look-up (known_questions.py), weigh.py then answers with the loop of `quorum ask` and the engine's replies
(replies.py), and fits what the model carries.
"""
