# finer_spider with 4,096 tokens, for large schemas. It has 1,500 if another setting leaves no room for more.
schema_format: columns
template: finer
aggregate_rule: true
max_tokens: ${long_prompt:}
