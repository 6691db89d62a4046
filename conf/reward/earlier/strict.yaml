# The values of reward=strict (conf/moved.py). Its successor is ranked.yaml, which also guards against gaming.
format_gate: true
rank_correct_first: true
empty_needs_empty_everywhere: true
execution:
  order_dependent_gold: unscorable
atomic:
  shaping: {type: linear}
