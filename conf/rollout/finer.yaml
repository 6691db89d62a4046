# FINER-SQL: 32 completions a prompt at temperature 1.0, at most 2,048 tokens each.
group_size: 32
# Lets the engine schedule its next step while one is under way.
in_flight: wait
sampling: {temperature: 1.0, max_tokens: 2048}
# On a CPU, compiling would take minutes.
engine: {dtype: bfloat16, max_num_seqs: 512, gpu_memory_utilization: 0.5, enforce_eager: "${by_device:true,false}"}
