# For a small model of one database: a few selected names in place of the schema, and queries in the short form.
schema_format: none
template: bare
linking: names
language: short
example_values: 0
thinking: false
max_tokens: 384
