# @package _global_
# SmolLM2-135M on Spider: SFT, then GRPO, on two CPU cores. Checkpoints and patience are decided on ten databases of the
# training set; score the benchmark's own questions at the end, by `quorum bench spider`.
defaults:
  - override /data: spider
  - override /model: smollm2_135m
  - override /prompt: qualified
  - override /reward: near_miss
  - override /sft: real
run: {name: smollm2_spider}
data: {heldout_databases: 10}
# docs/results/smollm2_base/README.md has the scores of this recipe.
sft:
  epochs: 1.0
  batch_size: 24
  learning_rate: 3.0e-4
  frozen: [embeddings, mlp]
  frozen_layers: 8
  spellings: 4
  max_tokens: 640
  every: 80
algo: {advantage: {scale: none}, sampler: {type: by_database}}
reward:
  format: {thinking: false}
  memory: {enabled: false}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu.
rollout:
  workers: ${by_device:2,1}
  group_size: 8
  sampling: {temperature: 0.6, max_tokens: 128}
  engine: {dtype: auto, kv_cache_gib: 0.5, max_num_seqs: 128}
learner:
  dtype: auto
  frozen: [embeddings, mlp]
  frozen_layers: 8
  # One process with two threads is as fast as two processes, and has one copy of the weights and the optimizer.
  threads: 2
  micro_batch_tokens: ${one_sequence_or:${by_device:1536,6144}}
  # With all weights trained take 4e-6: at 2e-5 the policy stops writing joins.
  learning_rate: 1.4e-5
  warmup_steps: 3
  schedule: linear
pipeline: {steps: 24, prompts_per_step: 8}
evaluation: {every: 0, tasks: 150, n: 30}
checkpoint: {every: 12}
