# Schema and question alone, for small pretrained policies. A name has the same tokens in the schema and in a query.
schema_format: spaced
template: bare
example_values: 0
thinking: false
max_tokens: 700
