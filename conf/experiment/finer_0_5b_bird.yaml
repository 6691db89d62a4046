# @package _global_
# FINER-SQL's 0.5B model on BIRD, for one device of 16 GiB or more. The published hyper-parameters: 4,000 steps, 32
# completions a prompt; 32 accumulated micro-batches of one completion are one prompt a step. Raise
# pipeline.prompts_per_step on more devices.
defaults:
  - override /data: bird
  - override /model: qwen2_5_coder_0_5b
  - override /prompt: finer_bird_long
  - override /rollout: finer
  - override /algo: finer
  - override /learner: finer
  - override /cluster: single_gpu
run: {name: finer_0_5b_bird}
# The checkpoint is chosen on these, so that the benchmark's questions stay unseen. null: on its dev set, as published.
data: {heldout_databases: 7}
# The published start was tuned on <think>. An instruct model takes that form from an example, and must not be paid for
# the tags alone.
prompt: {example: true}
reward:
  format: {needs_query: true}
# The published learning rate belongs to this arithmetic.
learner: {update_dtype: bfloat16}
pipeline: {steps: 4000, prompts_per_step: 1, probe: true, empty_databases: skip}
# Greedy answers every 200 steps, and the vote at the end.
evaluation: {points: 21}
checkpoint: {every: 100, keep: 3, best: true}
