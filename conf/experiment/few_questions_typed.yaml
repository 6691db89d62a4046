# @package _global_
# few_questions from smollm2_135m_sql_business, with the prompt that it was trained on.
defaults:
  - few_questions
  - override /model: smollm2_135m_sql_business
  - override /prompt: typed
  - _self_
run: {name: few_questions_typed}
sft: {max_tokens: 1664}
learner:
  micro_batch_tokens: ${by_device:1664,8192}
