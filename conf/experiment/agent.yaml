# @package _global_
# A tiny agent that reads schemas, runs queries, asks back and declines, in minutes on two CPU cores. Make its questions
# with `quorum data twins output=DIR` first, and give data.train=DIR/train.jsonl data.heldout=DIR/heldout.jsonl
# data.sft=DIR/sft.jsonl. Of two token budgets the first is the tiny model's, and the second that of a pretrained one,
# whose prompt describes the tools.
defaults:
  - override /data: jsonl
  - override /model: tiny
  - override /prompt: bare
  - override /environment: sql_agent
  - override /reward: agent
  - override /sft: tiny
run: {name: agent}
data: {denotation: spider}
prompt: {schema_format: names, max_tokens: "${by_model:96,1024}"}
environment:
  # An untrained model copies the arrows of the compact form into its queries.
  schema_format: ${by_model:compact,ddl}
  example_values: 0
  turns: 5
  rows: 5
  chars: ${by_model:600,1500}
rollout: {group_size: 8, sampling: {max_tokens: "${by_model:400,3072}"}}
sft: {steps: "${by_model:1000,100}", batch_size: 16, max_tokens: "${by_model:512,4096}"}
learner: {learning_rate: "${by_model:1.5e-4,8.0e-6}"}
pipeline: {steps: 60, prompts_per_step: 16}
evaluation: {every: 20, n: 0}
checkpoint: {every: 20}
