# finer_bird with 4,096 tokens, for large schemas. It has 1,500 if another setting leaves no room for more.
schema_format: columns
template: finer
max_tokens: ${long_prompt:}
