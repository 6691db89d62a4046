# As finer, without reasoning, for any instruct model. It has 4,096 tokens, or 1,500 where there is no room for more.
schema_format: ddl
template: finer
thinking: false
max_tokens: ${long_prompt:}
