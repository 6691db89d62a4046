"""An engine that answers on a CPU with numpy and C alone, so it starts in a moment.

A training may evaluate with it (trainer/evaluation/native_replies.py), but never trains on its replies.

`engine.py` is the way in. `searches.py` chooses tokens along a `tree.py` of replies and drafts, whose passes `model.py`
hands to `model.c`. `shape.py` and `tensors.py` read and check a model's files.
"""
