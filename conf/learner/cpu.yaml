# For CPUs, and small policies. Without AMX a CPU multiplies float32 faster than bfloat16 (a step takes 1.3 to 1.7
# times as long in bfloat16), and forward passes of 4,096 tokens fit into its caches.
# With AMX choose learner.dtype=bfloat16.
dtype: ${by_device:float32,bfloat16}
packing: shared_prefix
micro_batch_tokens: 4096
learning_rate: "${by_model:3.0e-4,8.0e-6}"
threads: 2
