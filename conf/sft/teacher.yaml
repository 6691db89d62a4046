# For a large model on GPUs: two passes over the rows of `quorum data teach`, given as data.sft=DIR/rows.jsonl.
enabled: true
epochs: 2.0
batch_size: 16
learning_rate: 1.0e-5
max_tokens: ${one_sequence_or:2048}
