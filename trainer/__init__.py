"""Trains the policy: supervised fine-tuning, the GRPO pipeline, the learner, and the run around them."""

import conf  # noqa: F401 - it hides the packages that would break transformers
