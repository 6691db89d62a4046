# quorum bench bird. Defaults of single settings: conf/schema/benchmark.py.
defaults:
  - data: bird
  - prompt: finer_bird
  - environment: none
  - cluster: local
  - _self_
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
