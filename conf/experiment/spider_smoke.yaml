# @package _global_
# Three steps on Spider's questions, to try the machinery. A tiny policy cannot solve them.
defaults:
  - override /data: spider
  - override /model: tiny
  - override /prompt: bare
  - override /sft: smoke
run: {name: spider_smoke}
data: {train_file: dev.json, heldout_databases: 2, heldout_size: 32}
prompt: {max_tokens: 1500}
reward:
  format: {thinking: false}
  memory: {enabled: false}
rollout: {group_size: 8}
pipeline: {steps: 3, prompts_per_step: 8}
evaluation: {tasks: 32, n: 4}
