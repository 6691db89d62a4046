# For weak policies: a wrong query earns only for being close to the gold query, whether or not it runs. Use it with
# algo.advantage.scale=none, or the small differences between wrong queries count as much as a right one.
format_gate: true
execution: {wrong_result: 0.0}
atomic:
  needs_execution: false
  shaping: {type: linear, scale: 1.5}
