# @package _global_
# Teaches the model of smollm2_spider the prompt and the short form of one_database, on Spider's training part. For
# `quorum sft`; `quorum models starter` then makes the adapters of smollm2_135m_sql (docs/one_database.md).
defaults:
  - smollm2_spider
  - override /model: pretrained
  - override /prompt: short
  - _self_
run: {name: starter}
model: {path: runs/smollm2_spider}
sft:
  epochs: 0.5
  batch_size: 16
  databases: 16
  answers: gold
  every: 0
  evaluate: false
