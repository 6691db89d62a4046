# quorum link. Defaults of single settings: conf/schema/link.py.
defaults:
  - data: demo
  - _self_
output: ???
