# @package _global_
# FINER-SQL's stages on Spider for SmolLM3-3B: a supervised cold start, GRPO and the vote, on two CPU cores or with
# cluster=single_gpu. Ten databases of the training set are held out; score the benchmark's own questions at the end, by
# `quorum bench spider` (docs/three_billion.md).
defaults:
  - override /data: spider
  - override /model: smollm3_3b
  - override /prompt: more_names
  - override /reward: finer
  - override /sft: cold_start
run: {name: smollm3_spider}
data: {heldout_databases: 10}
algo:
  # Training a token costs twice as much as sampling it.
  trained_completions: 4
# The published reward, but for its memory, which scores reasoning. With execution alone (reward=binary), a group
# without a right completion teaches nothing, and the model stops writing joins.
reward:
  format: {thinking: false}
  memory: {enabled: false}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu. On a CPU, engine and learner take turns, each with
# both cores, and read one copy of the bfloat16 weights.
rollout:
  workers: 1
  # Completions share the tokens on which they agree, and a pass of more rows is more efficient. So a large group costs
  # less for each completion.
  group_size: 16
  # The model's own default. At higher temperatures, completions share fewer tokens, and some ramble on to the limit.
  sampling: {temperature: 0.6, max_tokens: 128}
  engine: {dtype: bfloat16, kv_cache_gib: 1.0, threads: "${by_device:2,1}"}
  group_timeout_s: ${by_device:1500,600}
learner:
  dtype: auto
  threads: 2
  lora: {rank: 8}
  micro_batch_tokens: ${one_sequence_or:${by_device:1280,5120}}
  logprob_chunk_tokens: 256
  # Constant, so that a run can be continued with more steps. At 2e-4, the model fails on joins within six steps.
  learning_rate: 5.0e-5
  warmup_steps: 2
pipeline:
  # With these, both stages fit into 100 minutes on one core of a 2 GHz Xeon.
  steps: 20
  prompts_per_step: 4
  stall_timeout_s: ${by_device:3600,900}
evaluation: {every: 0, points: 2, tasks: "${by_device:30,500}", n: 30, temperature: 0.6}
checkpoint: {every: 1, keep: 2, adapters_only: true}
