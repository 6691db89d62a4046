# @package _global_
# GRPO after starter_corpus, with the recipe of finer_small: 32 candidates, the KL penalty and our reward. The model
# writes no reasoning, so there is no format to reward and no trace to remember. Its lines need databases with real
# rows (docs/one_database.md).
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m_sql_v2
  - override /prompt: more_names
  - override /reward: dense
  - override /algo: grpo_kl
  - override /evaluation: none
run: {name: starter_grpo}
data: {denotation: spider}
algo:
  advantage: {scale: batch}
  unsolved: gold
  trained_completions: 8
reward:
  format_gate: false
  format: {enabled: false, thinking: false}
  memory: {enabled: false}
rollout:
  workers: 1
  group_size: 32
  sampling: {temperature: 1.0, max_tokens: 160}
  # Most candidates are equal, and with AMX only the engine of float32 computes those once.
  engine: {dtype: "${by_device:float32,auto}"}
learner:
  dtype: auto
  threads: 1
  micro_batch_tokens: ${by_device:2048,8192}
  frozen: [embeddings]
  frozen_layers: 8
  learning_rate: 2.0e-5
  schedule: linear
  warmup_steps: 5
pipeline:
  steps: 100
  prompts_per_step: 16
evaluation: {every: 0}
checkpoint: {every: 25, keep: 4}
