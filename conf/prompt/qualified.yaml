# Schema and question alone, for small pretrained policies. Every column has its table's name, as in a query.
schema_format: qualified
template: bare
example_values: 0
thinking: false
max_tokens: 1024
