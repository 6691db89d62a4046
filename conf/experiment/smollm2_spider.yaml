# @package _global_
# SmolLM2-135M on Spider: SFT, then GRPO, on two CPU cores. Checkpoints and patience are decided on ten databases of the
# training set; score the benchmark's own questions at the end, by `quorum bench spider`.
defaults:
  - override /data: spider
  - override /model: smollm2_135m
  - override /prompt: bare
  - override /sft: real
run: {name: smollm2_spider}
data: {heldout_databases: 10}
prompt: {max_tokens: 700}
reward:
  format: {thinking: false}
  memory: {enabled: false}
rollout: {sampling: {max_tokens: 96}}
learner: {learning_rate: 1.0e-5}
pipeline: {steps: 150, prompts_per_step: 8}
evaluation: {every: 25, tasks: 150, n: 0}
checkpoint: {every: 25}
