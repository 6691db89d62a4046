# @package _global_
# A model of about 0.5 B weights or more on your own questions: it is asked for SQL, reads the schema, and trains
# adapters on frozen bfloat16 weights. SFT until validation accuracy levels off, then GRPO (docs/learning.md).
# Rank and rates are those of Thinking Machines' tinker-cookbook for adapters on every linear layer: 2e-4 in
# recipes/sl_basic.py, rank 32 and 4e-5 in recipes/rl_loop.py. Trials at 3B and rank 8 favour similar rates
# (docs/three_billion.md).
defaults:
  - override /data: jsonl
  - override /model: qwen2_5_coder_0_5b
  - override /prompt: finer
  # With execution alone, a 3B model nearly stopped writing joins (docs/three_billion.md).
  - override /reward: atomic
  - override /sft: adapters
run: {name: own_data_large}
prompt: {thinking: false, linking: values, max_tokens: 3072}
algo:
  unsolved: gold
  sampler: {type: difficulty, unseen_first: true, questions: 4, prior: 0.25, floor: 0.1}
reward:
  format: {thinking: false}
# ${by_device:A,B} means A on a CPU, and B with cluster=single_gpu. bfloat16 on every processor, because a large model
# fits only so. On a CPU, engine and learner take turns, each with both cores.
rollout:
  workers: 1
  group_size: 8
  sampling: {temperature: 1.0, max_tokens: 512}
  engine: {dtype: bfloat16, kv_cache_gib: 2.0, threads: "${by_device:2,1}"}
  group_timeout_s: ${by_device:1500,600}
learner:
  dtype: auto
  threads: 2
  lora: {rank: 32}
  gradient_checkpointing: true
  micro_batch_tokens: ${one_sequence_or:${by_device:1024,7168}}
  logprob_chunk_tokens: 256
  # Constant, because nobody knows the last step in advance.
  learning_rate: 4.0e-5
  warmup_steps: 3
  step_timeout_s: ${by_device:3600,1800}
# The steps are an upper limit: time or patience ends the run. On a CPU a step takes minutes.
pipeline:
  minutes: ${by_device:480,90}
  steps: 10000
  prompts_per_step: ${by_device:4,16}
  probe: true
  stall_timeout_s: ${by_device:3600,900}
evaluation: {every: 15, patience: 5, n: 0, tasks: "${by_device:50,1000}"}
checkpoint: {every: 30, keep: 1, best: true}
