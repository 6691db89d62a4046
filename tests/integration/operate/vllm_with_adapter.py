"""`python vllm_with_adapter.py BASE ADAPTER IDS FILE`: vLLM as it is published, with its own LoRA.

FILE gets the log-probability of each token of IDS, a JSON list, after the first.
"""

import json
import sys
from pathlib import Path

from vllm import LLM, SamplingParams
from vllm.lora.request import LoRARequest

if __name__ == "__main__":
    base, adapter, text, file = sys.argv[1:]
    ids = json.loads(text)
    small = {"max_model_len": 128, "max_num_seqs": 1, "enforce_eager": True, "skip_tokenizer_init": True}
    engine = LLM(base, enable_lora=True, max_lora_rank=8, dtype="bfloat16", **small)
    settings = SamplingParams(max_tokens=1, prompt_logprobs=0, detokenize=False)
    (output,) = engine.generate({"prompt_token_ids": ids}, settings, lora_request=LoRARequest("sql", 1, adapter))
    found = [at[token].logprob for token, at in zip(ids[1:], output.prompt_logprobs[1:], strict=True)]
    Path(file).write_text(json.dumps(found))
