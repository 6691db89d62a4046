# @package _global_
# On-policy distillation of Qwen2.5-Coder-7B into 1.5B, on three GPUs of 24 GiB or more: learner, engine and teacher.
# It is planned and rehearsed, and has not been run: data.train=FILE data.heldout=FILE (docs/distillation.md).
defaults:
  - override /data: jsonl
  - override /model: pretrained
  - override /prompt: finer
  - override /reward: binary
  - override /rollout: finer
  - override /learner: finer
  - override /cluster: split
run: {name: distil_qwen}
model: {path: Qwen/Qwen2.5-Coder-1.5B-Instruct}
algo: {teacher: Qwen/Qwen2.5-Coder-7B-Instruct}
prompt: {thinking: false, max_tokens: 2048}
reward:
  format: {thinking: false}
rollout:
  group_size: 4
  sampling: {max_tokens: 256}
learner:
  zero_stage: 0
  lora: {rank: 32}
  learning_rate: 1.0e-4
  warmup_steps: 5
  micro_batch_tokens: 8192
# The three devices work at the same time.
pipeline: {steps: 300, prompts_per_step: 32, max_staleness: 1}
evaluation: {every: 50, n: 0}
checkpoint: {every: 50, keep: 3, best: true}
