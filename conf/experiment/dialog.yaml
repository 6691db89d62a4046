# @package _global_
# A tiny policy that answers follow-up questions on its own history, in minutes on two CPU cores. Make its conversations
# with `quorum data dialogs output=DIR` first, and give data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl.
defaults:
  - override /data: dialogs
  - override /model: tiny
  - override /prompt: bare
  - override /sft: tiny
run: {name: dialog}
prompt: {max_tokens: 320}
reward:
  execution: {instances: all}
  format: {thinking: false}
  atomic: {enabled: false}
  memory: {enabled: false}
algo: {credit: comb}
rollout: {sampling: {max_tokens: 80}}
learner: {learning_rate: 1.0e-4}
sft: {steps: 1500, batch_size: 16, max_tokens: 400}
pipeline: {steps: 40, prompts_per_step: 32}
evaluation: {every: 20, n: 0}
checkpoint: {every: 20}
