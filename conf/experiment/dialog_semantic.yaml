# @package _global_
# The same policy describes a turn by entity, measures, dimensions and filters, before it writes its SQL. Measure it
# with data.arm=semantic prompt.thinking=true prompt.max_tokens=640.
defaults:
  - dialog_context
  - _self_
data: {arm: semantic}
run: {name: dialog_semantic}
prompt: {max_tokens: 640}
rollout: {sampling: {max_tokens: 224}}
sft: {max_tokens: 864}
