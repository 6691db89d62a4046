# @package _global_
# Plain GRPO on all weights, with the optimizer and the objective of TRL's GRPOTrainer. It has no SFT, no imitation of
# gold queries and no time limit: model.path=MODEL data.train=FILE (docs/learning.md).
defaults:
  - override /data: jsonl
  - override /model: qwen2_5_coder_0_5b
  - override /prompt: plain
  - override /reward: binary
  - override /algo: trl
  - override /evaluation: greedy
run: {name: grpo}
# As in TRL, a group of equal rewards counts in the loss's denominator.
algo:
  drop_zero_variance: ${oc.select:algo.resample,false}
reward:
  format: {thinking: "${oc.select:prompt.thinking,true}"}
# ${by_device:A,B} means A on a CPU, and B on GPUs.
rollout:
  group_size: 8
  sampling: {temperature: 1.0, max_tokens: 512}
learner:
  learning_rate: 1.0e-6
  schedule: linear
  zero_stage: ${by_device:0,2}
  gradient_checkpointing: ${by_device:false,true}
  micro_batch_tokens: ${one_sequence_or:${by_device:4608,8192}}
pipeline: {steps: 100, prompts_per_step: 16}
