# @package _global_
# one_database for up to a few hundred questions. It starts from a default model of `quorum ask`, and moves it little,
# so that the model keeps what it knows. `quorum new` writes this one (docs/one_database.md).
defaults:
  - one_database
  - override /model: smollm2_360m_sql_grpo
  - override /prompt: more_names
  - _self_
run: {name: few_questions}
sft:
  batch_size: 4
  learning_rate: 1.5e-4
  frozen_layers: 12
# The KL term and the rate with which the default models were trained.
algo:
  kl: {coefficient: 0.04, estimator: k3}
learner:
  frozen_layers: 12
  learning_rate: 2.0e-5
evaluation: {defaults: true}
