"""The start of a run: its settings and inputs, its resources, and the stages before GRPO."""
