# @package _global_
# SmolLM2-135M as an agent, on two CPU cores: LoRA on 300 scripted episodes, then GRPO with 64 episodes a step. Give the
# files of `quorum data twins`: data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl.
defaults:
  - agent
  - override /model: smollm2_135m
  - override /prompt: agent
  - _self_
run: {name: agent_smollm2}
environment: {schema_format: compact, chars: 600}
rollout: {sampling: {max_tokens: 512}}
sft: {steps: 50, batch_size: 6, packing: shared_prefix, learning_rate: 2.0e-3, max_tokens: 1536, every: 10}
learner: {lora: {rank: 16}, learning_rate: 5.0e-5, micro_batch_tokens: 2560}
pipeline: {steps: 3, prompts_per_step: 8}
evaluation: {every: 0}
checkpoint: {every: 2}
