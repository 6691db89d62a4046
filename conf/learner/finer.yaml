# FINER-SQL's settings, for GPUs: bfloat16, learning rate 8e-6 that falls to 0, gradient norm clipped at 1.0.
dtype: bfloat16
packing: shared_prefix
zero_stage: 2
learning_rate: 8.0e-6
schedule: linear
max_grad_norm: 1.0
gradient_checkpointing: true
micro_batch_tokens: 32768
