"""How the loop is handed a model's replies. `quorum ask` and a run's fit each bring a sampler of their own."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from conf.schema.rollout import SamplingConfig
from rewards.carriers import SqlTask
from rollout.carriers import Completion


@dataclass(frozen=True, kw_only=True, slots=True)
class Sampled:
    """What a model wrote for one question.

    >>> sampled = Sampled(refusal="the question is too long")
    """

    completions: tuple[Completion, ...] = ()
    opened: str = ""
    """The beginning of the answer in the prompt (Prompt.opened)."""
    notes: tuple[str, ...] = ()
    """Sentences for the user about the prompt."""
    refusal: str = ""
    """Why the question has no prompt, and so no completions."""
    distinct: bool = False
    """The completions are the likeliest replies, and no samples."""


class Sampler(Protocol):
    """Lets a model write for questions.

    >>> (sampled,) = sampler.sample([task], n=4, sampling=SamplingConfig())  # doctest: +SKIP
    """

    def sample(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        """`n` completions for each task, in order. Raises QuorumError if the model or a database fails."""


@runtime_checkable
class SearchingSampler(Protocol):
    """A sampler whose engine may be able to search.

    >>> (sampled,) = sampler.search([task], n=16, sampling=SamplingConfig())  # doctest: +SKIP
    """

    def search(self, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
        """Like `Sampler.sample`, with the likeliest replies in place of samples if the engine finds them."""


def find_candidates(sampler: Sampler, tasks: Sequence[SqlTask], *, n: int, sampling: SamplingConfig) -> list[Sampled]:
    """The likeliest replies for each task, or else `n` samples. Raises QuorumError."""
    write = sampler.search if isinstance(sampler, SearchingSampler) else sampler.sample
    return write(tasks, n=n, sampling=sampling)
