# FINER-SQL's four components, with no point for a query that merely runs. A near miss earns far more than a distant
# one, and far less than a right answer. Use it with algo.advantage.scale=batch, or the small differences between wrong
# queries count as much as a right one. For a small model we recommend reward=binary (docs/finer.md).
format_gate: true
format: {weight: 0.1}
execution: {wrong_result: 0.0, constant_answer: wrong}
atomic:
  needs_execution: false
  shaping: {type: linear, scale: 1.0, power: 2.0}
memory: {weight: 0.2, value: by_question, same_database: true, keep_failed: true}
