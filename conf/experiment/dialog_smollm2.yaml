# @package _global_
# SmolLM2-135M with LoRA on conversations, on two CPU cores. Make them with `quorum data dialogs data=spider` first, and
# give data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl.
defaults:
  - dialog
  - override /model: smollm2_135m
  - _self_
run: {name: dialog_smollm2}
prompt: {max_tokens: 700}
rollout: {group_size: 8}
sft:
  {steps: 200, batch_size: 4, packing: shared_prefix, databases: 1, answers: plain, learning_rate: 1.0e-3, max_tokens: 800}
learner: {lora: {rank: 16}, learning_rate: 5.0e-5, micro_batch_tokens: 1536}
pipeline: {steps: 8, prompts_per_step: 8}
evaluation: {every: 0}
