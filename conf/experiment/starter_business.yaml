# @package _global_
# Teaches smollm2_135m_sql_grpo the prompt `typed` and everyday business questions, on the lines of `python -m
# curation.corpus.mixture`. For `quorum sft` (rollout/models/starters/README.md).
defaults:
  - starter_corpus
  - override /model: smollm2_135m_sql_grpo
  - override /prompt: typed
  - _self_
run: {name: starter_business}
sft:
  # Eight questions share each schema.
  databases: 2
  learning_rate: 2.5e-4
  # Each business database is seen too seldom to be remembered.
  spellings: 1
  max_tokens: 1400
  threads: 2
reward:
  # The last day on which the business databases have rows.
  execution:
    budget: {clock: "2026-06-17 12:00:00"}
learner: {micro_batch_tokens: 1536}
