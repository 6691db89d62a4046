"""The commands of the metric language (rollout/semantic/metric)."""
