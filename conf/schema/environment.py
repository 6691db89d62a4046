"""Settings of the environment: what answers the policy during an episode. Each environment has its own variant here."""

from typing import Annotated, Literal

from pydantic import Field, PositiveFloat, PositiveInt

from conf.schema.base import Needs, Section, Word

EXPERT = "expert"
"""The difficulty of the questions that get `expert_turns`."""


class PlainAnswer(Section):
    """No environment: the first completion is the answer."""

    type: Literal["none"] = "none"


class Episode(Section):
    """Settings that every environment has."""

    turns: PositiveInt = 6
    """Most turns in one episode. The last one must give the final answer."""
    expert_turns: PositiveInt | None = None
    """The same for a question whose difficulty is expert (null: twice `turns`)."""
    history: Annotated[Literal["append", "branch", "auto"], Needs("prompt.thinking=true", off="append")] = "append"
    """What a turn sees of the earlier ones. append: everything. branch: not their thoughts, as with chat templates that
    leave them out. SFT and GRPO then train an episode as several rows, each with the context that its turns had. auto:
    branch if the model's chat template leaves them out."""
    parser: Annotated[Word | None, Needs("prompt.template=agent")] = None
    """The parser of vLLM that reads the model's tool calls, such as llama3_json or pythonic (null: our own, for the
    JSON and the tags of Qwen and Hermes)."""
    executors: PositiveInt = 2
    """Processes that run the policy's queries during episodes."""
    call_timeout_s: PositiveFloat = 120.0
    """Longest wait for the reply to one turn, seconds. After that the episode is unscorable."""

    def turns_of(self, difficulty: str | None) -> int:
        """Most turns for a question of this difficulty.

        >>> Episode().turns_of("hard"), Episode().turns_of("expert"), Episode(expert_turns=8).turns_of("expert")
        (6, 12, 8)
        """
        return (self.expert_turns or 2 * self.turns) if difficulty == EXPERT else self.turns


class SqlAgent(Episode):
    """The policy calls tools: it reads the schema of tables, runs queries, and ends with a query, a question back, or
    the statement that the database lacks the answer (rollout/environments/sql_agent.py)."""

    type: Literal["sql_agent"] = "sql_agent"
    schema_format: Literal["ddl", "columns", "compact", "spaced", "qualified", "more_names"] = "ddl"
    """How the schema of a table is described: in a form of prompt.schema_format, or as more_names. That is for an agent
    that starts from a shipped SQL model. It shows the names that the question probably needs, and the words that fit
    no column or two. Queries may then be in the short form."""
    example_values: int = Field(default=3, ge=0)
    """Example values for each column (0: none)."""
    interactive: bool = False
    """A question back does not end the episode: a user answers it, and it costs 0.1 of the reward. Make the questions
    with `quorum data twins interactive=true`."""
    repair: bool = False
    """The error of a query ends with a repaired query that runs, if there is one. The agent may take it or not."""
    rows: PositiveInt = 20
    """Most rows of a result that the policy sees."""
    chars: int = Field(default=1500, ge=200)
    """Longest observation, characters. The end of a longer one is cut off, and the policy is told."""

    @property
    def selects_names(self) -> bool:
        """Whether the tools show selected names, and take the short form."""
        return self.schema_format == "more_names"


EnvironmentConfig = Annotated[PlainAnswer | SqlAgent, Field(discriminator="type")]
