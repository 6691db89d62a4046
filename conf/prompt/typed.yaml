# For a small model and a database that it has not learned: a small database whole, with its dates, amounts and
# categories, and then the selector's names. Queries are in the short form.
schema_format: typed
template: bare
linking: typed
language: short
# One more than a category may have.
example_values: 9
thinking: false
max_tokens: 1280
