"""On-policy distillation: the teacher of algo.teacher scores each token that the policy has sampled."""
