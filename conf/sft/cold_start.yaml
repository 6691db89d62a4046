# A short stage before GRPO, for the adapters of a large model. The two stages get different questions.
enabled: true
share: 0.5
# Tokens and not minutes, so that every machine makes the same cold start.
epochs: 1.0
tokens: 14400
batch_size: 4
packing: shared_prefix
learning_rate: 4.0e-4
max_tokens: 400
# All seeds of GRPO start from one stage.
seed: 0
