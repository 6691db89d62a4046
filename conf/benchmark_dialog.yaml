# quorum bench dialog. Defaults of single settings: conf/schema/benchmark.py.
defaults:
  - data: sparc
  - prompt: finer_spider
  - cluster: local
  - _self_
sampling: {n: 1, temperature: 0.0, greedy: false}
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
