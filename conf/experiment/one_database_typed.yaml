# @package _global_
# one_database from smollm2_135m_sql_business, with the prompt that it was trained on. `quorum new --model
# smollm2_135m_sql_business` writes this one (docs/one_database.md).
defaults:
  - one_database
  - override /model: smollm2_135m_sql_business
  - override /prompt: typed
  - _self_
run: {name: one_database_typed}
sft: {max_tokens: 1664}
learner:
  micro_batch_tokens: ${by_device:1664,8192}
