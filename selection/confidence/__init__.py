"""How sure an answer is. Below a threshold it is called unsure, which the field calls selective prediction.

doubts.py finds what speaks against a query, and chance.py turns this and other signs into the chance that it is right.
rating.py calls the answer verified, sure or unsure, in the words of trust.py. fit.py fits the coefficients and the
threshold on a run's held-out questions and the look-up's folds, and weighed.py holds the result.
"""
