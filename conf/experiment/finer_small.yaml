# @package _global_
# FINER-SQL's recipe on two CPU cores, in ten minutes: SmolLM2-135M writes a plan before its SQL, and GRPO
# trains it on 32 candidates with four rewards and a KL penalty. A short SFT stage teaches only the form of a plan, and
# a group without a right candidate imitates its gold query (docs/finer.md).
defaults:
  - override /data: demo_small
  - override /model: smollm2_135m_sql
  - override /prompt: short
  - override /reward: dense
  - override /algo: grpo_kl
run: {name: finer_small}
prompt: {thinking: true}
sft:
  enabled: true
  plans: true
  epochs: 1.0
  batch_size: 4
  packing: shared_prefix
  learning_rate: 6.0e-4
  frozen: [embeddings, mlp]
  frozen_layers: 8
  every: 10000
  # It needs about one. A limit that followed pipeline.minutes would give each length of a run its own stage.
  minutes: 10
  # All seeds of GRPO start from one stage.
  seed: 0
algo:
  advantage: {scale: batch}
  unsolved: gold
  trained_completions: 8
# A plan is far shorter than the reasoning of the published model.
reward:
  format: {min_reasoning_chars: 15}
  memory: {min_reasoning_chars: 10, min_words: 3, min_column_mentions: 0, min_column_density: 0.0, same_database: true}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu. On a CPU, the engine and the learner take turns
# on both cores. So no core waits for the slower of the two, and evaluations have both.
rollout:
  workers: 1
  group_size: 32
  sampling: {temperature: 0.8, max_tokens: 256}
  engine: {dtype: auto, kv_cache_gib: 1.0, threads: 2, max_num_seqs: 512}
learner:
  dtype: auto
  threads: 2
  micro_batch_tokens: ${by_device:1024,8192}
  frozen: [embeddings, mlp]
  frozen_layers: 8
  # Constant, because nobody knows the last step in advance.
  learning_rate: 1.0e-4
  warmup_steps: 3
# The steps are an upper limit.
pipeline:
  minutes: 10
  steps: 10000
  prompts_per_step: 4
  max_staleness: 0
evaluation: {tasks: 100, points: 4, n: 30, temperature: 0.8}
checkpoint: {every: 30, keep: 1}
