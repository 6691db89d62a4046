# As short, with more names and some examples: for a small model and databases that it has not learned.
schema_format: none
template: bare
linking: more_names
language: short
example_values: 2
thinking: false
max_tokens: 512
