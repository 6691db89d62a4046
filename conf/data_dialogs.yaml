# quorum data dialogs. Defaults of single settings: conf/schema/dialogs.py.
defaults:
  - data: null
  - _self_
output: ???
