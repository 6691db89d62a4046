# As short, with more names and some examples: for a small model that knows few names of the database, or none.
schema_format: none
template: bare
linking: more_names
language: short
example_values: 2
thinking: false
max_tokens: 512
