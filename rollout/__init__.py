"""Makes completions: questions, prompts, vLLM engines in Ray actors, and the pool that distributes work to them."""
