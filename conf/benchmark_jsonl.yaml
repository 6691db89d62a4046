# quorum bench jsonl. Defaults of single settings: conf/schema/benchmark.py.
defaults:
  - prompt: finer_bird
  - environment: none
  - cluster: local
  - _self_
data:
  questions: ???
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
