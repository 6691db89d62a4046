# @package _global_
# A small model that already writes SQL in the qualified form becomes an agent: SFT on played scripts, then GRPO, on a
# CPU. Give model.path=runs/smollm2_spider and the files of `quorum data twins`: data.train=DIR/train.jsonl
# data.heldout=DIR/heldout.jsonl.
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m
  - override /prompt: bare
  - override /environment: sql_agent
  - override /reward: agent
  - override /sft: real
run: {name: agent_spider}
data: {denotation: spider}
# SFT teaches the tools, so the prompt does not describe them.
prompt: {schema_format: names, max_tokens: 256}
environment: {schema_format: qualified, example_values: 0, turns: 5, rows: 1, chars: 2400, repair: true}
sft:
  epochs: 1.0
  minutes: 60
  scripts: draft
  batch_size: 6
  # Without descriptions of tools, episodes have no common beginning.
  packing: padded
  learning_rate: 2.5e-4
  frozen: [embeddings]
  frozen_layers: 8
  max_tokens: 1024
  evaluate: false
rollout:
  group_size: 8
  sampling: {max_tokens: 1280}
  engine: {dtype: auto}
learner:
  dtype: auto
  frozen: [embeddings, mlp]
  frozen_layers: 8
  micro_batch_tokens: 2048
  learning_rate: 4.0e-5
  warmup_steps: 3
  schedule: linear
pipeline: {steps: 20, prompts_per_step: 16}
evaluation: {every: 0, n: 0}
checkpoint: {every: 10}
