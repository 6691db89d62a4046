# quorum bench agent. Defaults of single settings: conf/schema/agent.py.
defaults:
  - prompt: agent
  - cluster: local
  - _self_
data:
  questions: ???
model:
  path: null
sampling: {n: 4, max_tokens: 4096}
engine: {dtype: auto, enforce_eager: "${by_device:true,false}", threads: auto}
output: ???
