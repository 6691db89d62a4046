# @package _global_
# Qwen3-4B-Thinking as an agent, on GPUs: SFT on a teacher's episodes, then GRPO. Make its questions with `quorum data
# twins output=DIR`, and the episodes with `quorum data teach prompt=agent prompt.thinking=true output=TAUGHT`. Give
# data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl data.sft=TAUGHT/rows.jsonl. sft=none is GRPO alone.
defaults:
  - override /data: jsonl
  - override /model: qwen3_4b_thinking
  - override /prompt: agent
  - override /environment: sql_agent
  - override /rollout: finer
  - override /reward: agent
  - override /algo: dr_grpo
  - override /learner: finer
  - override /sft: teacher
  - override /cluster: split
run: {name: agent_4b}
prompt: {thinking: true, max_tokens: 2048}
reward: {format: {thinking: true}}
rollout: {group_size: 8, sampling: {max_tokens: 14336}}
learner: {micro_batch_tokens: 16384, schedule: constant}
pipeline: {steps: 200, prompts_per_step: 32}
evaluation: {every: 50, n: 0}
