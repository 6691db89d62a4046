"""Trains the policy: supervised fine-tuning, the GRPO pipeline, the learner, and the run around them."""
