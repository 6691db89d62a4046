# @package _global_
# Teaches SmolLM2 the short form on the questions of `python -m curation.corpus`, for databases that it will not have
# learned. For `quorum sft` (docs/linking.md).
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m
  - override /prompt: more_names
  - override /reward: binary
  - override /sft: real
  - override /evaluation: none
run: {name: starter_corpus}
data: {denotation: spider}
sft:
  epochs: 1.0
  batch_size: 16
  packing: shared_prefix
  learning_rate: 3.0e-4
  frozen: [embeddings]
  frozen_layers: 8
  spellings: 4
  max_tokens: 400
  answers: gold
  every: 1000
  evaluate: false
  threads: 1
reward:
  format: {thinking: false}
rollout:
  sampling: {temperature: 0.8, max_tokens: 160}
learner: {dtype: auto, micro_batch_tokens: 2048}
evaluation: {every: 0}
