# For adapters on a large model and your own questions: until validation accuracy levels off.
enabled: true
# An upper limit.
epochs: 6.0
batch_size: 16
packing: shared_prefix
learning_rate: 2.0e-4
max_tokens: ${one_sequence_or:1024}
search_minutes: 4.0
every: 20
most_checkpoints: 30
evaluate: true
patience: 3
# All seeds of GRPO start from one stage.
seed: 0
