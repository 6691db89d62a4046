# The reward that we recommend: FINER-SQL's four components, without a point for a query that merely runs.
format_gate: true
format: {weight: 0.1}
execution: {wrong_result: 0.0, constant_answer: wrong}
atomic:
  needs_execution: false
  shaping: {type: linear, scale: 1.0, power: 2.0}
memory: {weight: 0.2}
