# @package _global_
# From answers alone to a model, on WikiTableQuestions: a search for queries, SFT on these and on template questions,
# and GRPO on all questions. It needs data.root. model=smollm2_360m_sql_grpo is the long run (docs/answers_only.md).
defaults:
  - override /data: wtq
  - override /model: smollm2_135m_sql_grpo
  - override /prompt: cells
  - override /reward: binary
run: {name: wtq}
sft:
  enabled: true
  search_minutes: 20.0
  templates: 3000
  # In equal time, these steps beat a shorter stage with GRPO after it.
  steps: 360
  minutes: 70
  batch_size: 16
  databases: 2
  packing: shared_prefix
  learning_rate: 5.0e-4
  frozen: [embeddings, mlp]
  frozen_layers: 8
  answers: plain
  # Checkpoints come by the clock.
  every: 10000
  # All seeds of GRPO start from one stage.
  seed: 0
algo:
  sampler: {type: by_database, questions: 8}
reward:
  format: {thinking: false}
  # One pass asks no question twice, so a larger cache would only fill the memory.
  server: {cache_entries: 4096}
# On two cores, the engine and the learner each keep one busy, and take the other when it is idle.
rollout:
  workers: 1
  group_size: 8
  sampling: {temperature: 1.1, max_tokens: 96}
  engine: {dtype: "${by_device:float32,auto}", kv_cache_gib: 1.0, threads: 2}
  # An update in the middle of a batch would make the engine read its prompts and completions again.
  in_flight: ${by_device:wait,keep}
learner:
  dtype: auto
  threads: 2
  micro_batch_tokens: ${by_device:2048,8192}
  frozen: [embeddings, mlp]
  frozen_layers: 8
  learning_rate: 7.0e-5
  schedule: linear
  warmup_steps: 3
pipeline:
  # One pass over the questions.
  steps: 354
  prompts_per_step: 32
  max_staleness: ${by_device:1,0}
evaluation: {every: 118, n: 0, tasks: 500}
checkpoint: {every: 25, keep: 1}
