# quorum prompt. Defaults of single settings: conf/schema/prompt_command.py.
defaults:
  - prompt: finer_bird
  - _self_
