# @package _global_
# SmolLM2-135M on questions about one table, on two CPU cores. Give the files of `quorum data build`:
# data.train=DIR/train.parquet data.heldout=DIR/valid.parquet.
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m
  - override /prompt: single_table
  - override /sft: real
run: {name: single_table_smollm2}
reward:
  format: {thinking: false}
  memory: {enabled: false}
sft:
  epochs: 1.0
  batch_size: 24
  learning_rate: 3.0e-4
  frozen: [embeddings, mlp]
  frozen_layers: 8
  every: 100
rollout:
  group_size: 8
  sampling: {max_tokens: 96}
  engine: {dtype: auto}
learner:
  dtype: auto
  frozen: [embeddings, mlp]
  frozen_layers: 8
  micro_batch_tokens: ${one_sequence_or:2048}
  learning_rate: 2.0e-5
pipeline: {steps: 25, prompts_per_step: 16}
evaluation: {every: 25, tasks: 150, n: 0}
checkpoint: {every: 25}
