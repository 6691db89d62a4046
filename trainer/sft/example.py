"""The tokens of one SFT task."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True, slots=True)
class Example:
    """One sequence: prompt tokens, answer tokens, end token. For an agent, observations and further turns follow."""

    input_ids: tuple[int, ...]
    prompt_tokens: int
    """Number of tokens at the start that have no loss."""
    database: str = ""
    """The database file of the question. Empty for an agent: its prompts begin with the description of the tools, which
    all databases can share. Empty too if the prompt has no schema."""
    spelling: int = 0
    """How its names are written. Questions with the same database and spelling share a schema."""
    source: str = ""
    """The source of the question in a mix."""
    dialog: str = ""
    """The conversation of a turn, or the group of an episode."""
    turns: tuple[tuple[int, int], ...] = ()
    """[start, end) of the tokens with a loss, as places in `input_ids`. Empty: all tokens behind the prompt."""
    branches: tuple["Example", ...] = ()
    """The rows that are trained in place of this episode (environment.history=branch). Empty: it is trained whole."""

    @property
    def learned(self) -> tuple[tuple[int, int], ...]:
        """`turns`, also for a plain answer."""
        return self.turns or ((self.prompt_tokens, len(self.input_ids)),)
