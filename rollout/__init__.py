"""Makes completions: questions, prompts, vLLM engines in Ray actors, and the pool that distributes work to them."""

import conf  # noqa: F401 - it hides the packages that would break transformers
