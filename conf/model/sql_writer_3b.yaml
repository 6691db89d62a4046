# Qwen-2.5-Coder-3B-SQL-Writer from the Hugging Face hub, from which FINER-SQL's published 3B models were trained.
type: pretrained
path: griffith-bigdata/Qwen-2.5-Coder-3B-SQL-Writer
