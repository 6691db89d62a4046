# @package _global_
# A shipped SQL model becomes an agent, on two CPU cores: SFT on scripted episodes, then GRPO (docs/agents.md). Give the
# files of `quorum data twins`: data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl.
defaults:
  - override /data: jsonl
  - override /model: smollm2_135m_sql_grpo
  - override /prompt: bare
  - override /environment: sql_agent
  - override /reward: agent
  - override /sft: real
run: {name: agent_small}
data: {denotation: spider}
# SFT teaches the tools, so the prompt does not describe them.
prompt: {schema_format: names, max_tokens: 384}
environment: {schema_format: more_names, example_values: 2, turns: 5, rows: 1, chars: 2400, repair: true}
sft:
  scripts: short
  answers: gold
  # Steps and not epochs, so that a few hundred questions of your own teach the tools too.
  epochs: null
  steps: 200
  batch_size: 12
  # Twins stay together, since they differ only where the agent has to decide.
  databases: 1
  learning_rate: 2.0e-4
  frozen: [embeddings]
  frozen_layers: 8
  max_tokens: 768
  evaluate: false
algo:
  advantage: {scale: batch}
  trained_completions: 4
rollout:
  workers: 1
  group_size: 8
  sampling: {temperature: 0.8, max_tokens: 896}
  engine: {dtype: "${by_device:float32,auto}", threads: "${by_device:2,1}"}
learner:
  dtype: auto
  threads: 2
  frozen: [embeddings]
  frozen_layers: 8
  micro_batch_tokens: ${one_sequence_or:${by_device:1536,8192}}
  learning_rate: 1.0e-5
  warmup_steps: 2
  schedule: linear
pipeline: {steps: 12, prompts_per_step: 8}
evaluation: {every: 0, n: 0, tasks: 90}
checkpoint: {every: 6}
