"""The GRPO stage of a run: the loop of steps, evaluations and checkpoints, and its return from a lost learner."""
