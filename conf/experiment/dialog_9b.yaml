# @package _global_
# Qwen3.5-9B with LoRA on CoSQL, on GPUs: SFT, then GRPO on its own history. Give data.root=DIR.
defaults:
  - override /data: cosql
  - override /model: qwen3_5_9b
  - override /prompt: finer_spider
  - override /rollout: finer
  - override /learner: finer
  - override /cluster: split
run: {name: dialog_9b}
data: {acts: true, heldout_databases: 10}
prompt: {template: dialog, thinking: false, max_tokens: 3072}
reward:
  execution: {instances: all}
  format: {thinking: false}
  atomic: {enabled: false}
  memory: {enabled: false}
algo: {credit: comb}
rollout: {group_size: 8, sampling: {max_tokens: 256}}
learner: {packing: padded, lora: {rank: 32, alpha: 64}, learning_rate: 1.0e-5, micro_batch_tokens: 8192, schedule: constant}
sft: {enabled: true, epochs: 1, batch_size: 16, learning_rate: 2.0e-4, max_tokens: 3328}
pipeline: {steps: 200, prompts_per_step: 32}
evaluation: {every: 50, n: 0}
