# @package _global_
# On-policy distillation on two CPU cores in 15 minutes: smollm2_135m_sql_v2 learns from smollm2_360m_sql_grpo.
# Training questions need no SQL: data.train=FILE data.heldout=FILE (docs/distillation.md).
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m_sql_v2
  - override /prompt: more_names
  - override /reward: binary
run: {name: distil_smollm2}
data: {denotation: spider}
algo: {teacher: smollm2_360m_sql_grpo}
reward:
  format: {thinking: false}
rollout:
  # Every token has a signal of its own, so more questions teach more than larger groups.
  group_size: 4
  sampling: {temperature: 1.0, max_tokens: 128}
  engine: {kv_cache_gib: 0.5}
learner:
  dtype: auto
  threads: 2
  micro_batch_tokens: ${by_device:2048,8192}
  frozen: [embeddings]
  frozen_layers: 8
  learning_rate: 5.0e-5
  warmup_steps: 5
pipeline: {steps: 1000, minutes: 15, prompts_per_step: 16}
evaluation: {every: 50, tasks: 200, n: 0}
checkpoint: {every: 50, keep: 2, best: true}
