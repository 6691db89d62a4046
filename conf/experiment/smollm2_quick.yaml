# @package _global_
# A part of smollm2_spider, to see on two cores that everything works: 1,920 questions of SFT, and a few
# steps of GRPO.
defaults:
  - smollm2_spider
run: {name: smollm2_quick}
sft: {epochs: null, steps: 80, every: 0, evaluate: false}
learner: {warmup_steps: 0}
pipeline: {steps: 2, prompts_per_step: 4}
evaluation: {n: 0}
checkpoint: {every: 0}
