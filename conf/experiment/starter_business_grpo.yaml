# @package _global_
# GRPO after starter_business, on business questions that SFT has not seen. A right result earns 1. There is no KL
# penalty, so the learner computes only the questions that got both right and wrong completions.
defaults:
  - override /data: jsonl
  - override /model: pretrained
  - override /prompt: typed
  - override /reward: binary
  - override /algo: grpo
  - override /evaluation: none
run: {name: starter_business_grpo}
model: {path: runs/starter_business}
data: {denotation: spider}
algo:
  sampler: {type: by_database, questions: 8}
  trained_completions: 4
reward:
  format: {thinking: false}
  execution:
    budget: {clock: "2026-06-17 12:00:00"}
# On a CPU, engine and learner take turns on both cores.
rollout:
  workers: 1
  group_size: 8
  sampling: {temperature: 0.8, max_tokens: 160}
  engine: {dtype: "${by_device:float32,auto}", kv_cache_gib: 1.0, threads: "${by_device:2,1}"}
learner:
  dtype: auto
  threads: 2
  micro_batch_tokens: ${by_device:1536,8192}
  frozen: [embeddings]
  frozen_layers: 8
  learning_rate: 2.0e-5
  schedule: linear
  warmup_steps: 2
pipeline:
  steps: 20
  prompts_per_step: 32
  max_staleness: 0
evaluation: {every: 0}
checkpoint: {every: 10, keep: 2}
