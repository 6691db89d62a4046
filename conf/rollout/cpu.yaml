# Two engines of one thread each, for CPUs. Half of a small policy's generation is Python, which a second thread does
# not speed up. With pipeline.max_staleness=1 and long prompts one engine is faster, because the learner then has the
# other core. Blocks of 32 tokens are the smallest that vLLM's attention takes on a CPU. Completions share the full
# blocks of their prompt and copy the rest.
workers: ${by_device:2,1}
group_size: 16
sampling: {temperature: 1.0, max_tokens: "${by_model:64,256}"}
# Lets an engine on a GPU schedule its next step while one is under way.
in_flight: ${by_synchronous_gpu:keep,wait}
engine:
  dtype: ${by_device:float32,bfloat16}
  enforce_eager: ${by_device:true,false}
  kv_cache_gib: 1.0
  max_num_seqs: 256
  block_size: 32
  threads: 1
