# @package _global_
# Qwen3-1.7B on questions about one table, for one device of 24 GB or more. Everything else is as in single_table_0_6b.
defaults:
  - single_table_0_6b
  - override /model: qwen3_1_7b
run: {name: single_table_1_7b}
