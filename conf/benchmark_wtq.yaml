# quorum bench wtq. Defaults of single settings: conf/schema/benchmark.py.
defaults:
  - data: wtq
  - prompt: finer_bird
  - environment: none
  - cluster: local
  - _self_
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
