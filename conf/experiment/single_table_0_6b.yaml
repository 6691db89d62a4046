# @package _global_
# Qwen3-0.6B on questions about one table, for one device of 24 GiB or more. Give the files of `quorum data build`:
# data.train=DIR/train.parquet data.heldout=DIR/valid.parquet. All weights are trained; for adapters add
# learner.lora.rank=32 sft.learning_rate=2e-4 learner.learning_rate=2e-5.
defaults:
  - override /data: jsonl
  - override /model: qwen3_0_6b
  - override /prompt: single_table
  - override /rollout: finer
  - override /learner: finer
  - override /sft: real
  - override /cluster: single_gpu
run: {name: single_table_0_6b}
reward:
  format: {thinking: false}
  memory: {enabled: false}
sft: {epochs: 2, batch_size: 32, learning_rate: 2.0e-5, every: 200}
rollout:
  group_size: 16
  sampling: {max_tokens: 256}
  engine: {gpu_memory_utilization: 0.25}
learner: {learning_rate: 2.0e-6, micro_batch_tokens: 16384, schedule: constant}
pipeline: {steps: 200, prompts_per_step: 16}
evaluation: {every: 50, tasks: 200, n: 0}
checkpoint: {every: 50}
