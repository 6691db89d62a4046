# quorum bench spider. Defaults of single settings: conf/schema/benchmark.py.
defaults:
  - data: spider
  - prompt: finer_spider
  - environment: none
  - cluster: local
  - _self_
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
