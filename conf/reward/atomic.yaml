# FINER-SQL's published reward without its memory, for a large model that does not reason. An answer that does not use
# the database counts as wrong.
format_gate: true
execution: {constant_answer: wrong}
atomic:
  shaping: {type: published}
memory: {enabled: false}
