"""Samples the candidates for one question from the server of `quorum serve`. The prompt is sent as token ids."""

import os

from conf.errors import QuorumError, first_line
from conf.schema.endpoint import http_address
from conf.web.address import is_loopback
from operate.ask.answer import LIMIT_S
from operate.serve import KEY
from operate.trained_run import TrainedRun
from rollout.carriers import Completion, Prompt


class ServerUnusable(QuorumError):
    """The server does not answer, refuses the key, or serves another run."""


def sample_served(chosen: TrainedRun, prompt: Prompt, *, n: int, seed: int, url: str) -> tuple[Completion, ...]:
    """`n` completions at the temperature of training. Raises ServerUnusable."""
    import httpx
    import openai  # it takes a second

    try:
        http_address(url)
    except ValueError as error:
        raise ServerUnusable(f"--server: {error}") from None
    sampling, key = chosen.config.sampling, os.environ.get(KEY, "").strip()
    # The loopback address of a proxy would be another machine.
    http = httpx.Client(trust_env=not is_loopback(url), timeout=LIMIT_S)
    try:
        with openai.OpenAI(base_url=url, api_key=key or "none", http_client=http, max_retries=0) as client:
            reply = client.completions.create(
                model=chosen.config.name,
                prompt=list(prompt.token_ids),
                n=n,
                seed=seed,
                logprobs=0,  # only those of the sampled tokens
                max_tokens=sampling.max_tokens,
                temperature=sampling.temperature,
                top_p=sampling.top_p,
                extra_body={"top_k": sampling.top_k},
            )
    except openai.OpenAIError as error:
        reason = first_line(error, otherwise=type(error).__name__)
        hint = f"start `quorum serve {chosen.folder}`, and give its address, as http://127.0.0.1:8000/v1"
        raise ServerUnusable(f"--server {url}: {reason.replace(key, '...') if key else reason}; {hint}") from None
    return tuple(
        Completion(
            text=choice.text,
            token_ids=(),
            logprobs=tuple(choice.logprobs.token_logprobs or ()) if choice.logprobs else (),
            version_spans=(),
            finish_reason="length" if choice.finish_reason == "length" else "stop",
        )
        for choice in reply.choices
    )
