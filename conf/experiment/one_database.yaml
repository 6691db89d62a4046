# @package _global_
# A small model that learns one database in a quarter of an hour on two cores: SFT for as long as it needs, then GRPO
# while it teaches. The model answers together with retrieval of the known questions (docs/one_database.md).
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m_sql
  - override /prompt: short
  - override /reward: binary
run: {name: one_database}
sft:
  enabled: true
  epochs: 3.0
  batch_size: 8
  packing: shared_prefix
  learning_rate: 6.0e-4
  frozen: [embeddings, mlp]
  frozen_layers: 8
  max_tokens: 768
  search_minutes: 2.0
  # Checkpoints come by the clock. Nothing is evaluated, because that takes the time of many steps.
  every: 10000
  seed: 0
algo:
  unsolved: gold
  sampler: {type: difficulty, unseen_first: true, questions: 4, prior: 0.25, floor: 0.1}
reward:
  format: {thinking: false}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu. On a CPU, the engine samples the next step on one
# core while the learner trains on the other. A second engine would take 1.6 GiB more.
rollout:
  workers: 1
  group_size: 8
  sampling: {temperature: 0.8, max_tokens: 384}
  engine: {dtype: auto, kv_cache_gib: 0.5}
learner:
  dtype: auto
  threads: 1
  micro_batch_tokens: ${by_device:1024,8192}
  frozen: [embeddings, mlp]
  frozen_layers: 8
  # Constant, because nobody knows the last step in advance.
  learning_rate: 5.0e-5
  warmup_steps: 3
# The steps are an upper limit.
pipeline:
  minutes: 14
  paced: true
  steps: 10000
  prompts_per_step: 16
  max_staleness: ${by_device:1,0}
evaluation: {every: 40, patience: 3, n: 0, tasks: "${by_device:100,1000}", lookup: true}
checkpoint: {every: 40, keep: 1, best: true}
