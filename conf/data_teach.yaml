# quorum data teach. Defaults of single settings: conf/schema/teach.py.
defaults:
  - prompt: finer
  - cluster: local
  - _self_
data:
  questions: ???
model:
  path: null
sampling: {n: 4, max_tokens: 4096, greedy: false}
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
