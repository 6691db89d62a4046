# For weak policies: a wrong query earns only for being close to the gold query, and nothing for running. Use it with
# algo.advantage.scale=none, or the small differences between wrong queries count as much as a right one.
format_gate: true
execution: {wrong_result: 0.0}
atomic:
  shaping: {type: linear, power: 2.0}
