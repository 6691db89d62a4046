# quorum bench values. Defaults of single settings: conf/schema/dialogs.py.
defaults:
  - data: demo_dialogs
  - _self_
