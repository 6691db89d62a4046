# @package _global_
# A pretrained model on your own questions, in half an hour: SFT on those with SQL until validation accuracy levels off,
# then GRPO on all. The run keeps its best checkpoint and says what GRPO added (docs/learning.md).
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m
  - override /prompt: values
  - override /reward: binary
  - override /sft: level_off
run: {name: own_data}
algo:
  unsolved: gold
  sampler: {type: difficulty, unseen_first: true, questions: 4, prior: 0.25, floor: 0.1}
reward:
  format: {thinking: false}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu.
rollout:
  workers: ${by_device:2,1}
  group_size: 8
  sampling: {temperature: 1.0, max_tokens: "${by_device:192,512}"}
  engine: {dtype: auto}
learner:
  dtype: auto
  threads: 2
  micro_batch_tokens: ${one_sequence_or:${by_device:2048,8192}}
  frozen: [embeddings, mlp]
  frozen_layers: 8
  # Constant, because nobody knows the last step in advance.
  learning_rate: 7.0e-5
  warmup_steps: 3
# The steps are an upper limit: time or patience ends the run.
pipeline: {minutes: 30, steps: 10000, prompts_per_step: 16, probe: true}
evaluation: {every: 15, patience: 5, n: 0, tasks: "${by_device:200,1000}"}
checkpoint: {every: 30, keep: 1, best: true}
