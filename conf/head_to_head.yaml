# quorum bench head_to_head. Defaults of single settings: conf/schema/head_to_head.py.
defaults:
  - prompt: finer
  - cluster: local
  - _self_
data:
  questions: ???
models: ???
prompt: {thinking: false}
# One greedy answer. These stand here, because a default of the whole section would end with the first setting in it.
sampling: {n: 1, temperature: 0.0, max_tokens: 256, greedy: false}
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
