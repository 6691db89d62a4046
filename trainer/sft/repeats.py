"""Lets the frozen first layers compute an example once, however many epochs show it (trainer/learner/layers.py).

An example is known by its tokens, so another spelling of a question is another example. A stage that continues from a
checkpoint computes them once more.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from trainer.batch.tree import tree_size
from trainer.learner.layers import LowerOutputs, count_frozen_layers, runs_layers
from trainer.learner.policy import Policy
from trainer.learner.spec import LOWER_OUTPUT_BYTES
from trainer.sft.example import Example


@contextmanager
def keep_lower_outputs(policy: Policy, examples: Sequence[Example], steps: Sequence[Sequence[int]]) -> Iterator[None]:
    """In the block, `policy` keeps the output of these layers, if it has any and `steps` repeat an example."""
    model, places = policy.language_model, [place for step in steps for place in step]
    if len(set(places)) < len(places) and runs_layers(model) and (layers := count_frozen_layers(model)):
        tokens = tree_size([examples[place].input_ids for place in set(places)])
        policy.lower = LowerOutputs(model, layers, tokens=tokens, limit=LOWER_OUTPUT_BYTES)
    try:
        yield
    finally:
        policy.lower = None
