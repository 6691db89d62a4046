# @package _global_
# A small model that already writes SQL in the qualified form learns conversations from CoSQL, on two CPU cores. Use it
# with `quorum sft`, and give data.root=DIR model.path=runs/smollm2_spider.
defaults:
  - smollm2_spider
  - override /data: cosql
  - _self_
run: {name: smollm2_cosql}
prompt: {linking: predicted}
sft: {spellings: 1, databases: 2, max_tokens: 1152, evaluate: false}
algo: {credit: comb}
evaluation: {n: 0}
