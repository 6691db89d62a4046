# @package _global_
# The same policy describes a turn by entity, measures, dimensions and filters, before it writes its SQL. Measure it
# with data.arm=semantic prompt.thinking=true.
defaults:
  - dialog_context
  - _self_
data: {arm: semantic}
run: {name: dialog_semantic}
rollout: {sampling: {max_tokens: 224}}
sft: {max_tokens: 544}
