"""Settings of `quorum data teach`."""

from typing import Annotated, Self

from pydantic import Field, PositiveInt, model_validator

from conf.schema.agent import AgentBenchmark
from conf.schema.base import Needs, PathText, Section
from conf.schema.data import DemoLanguage
from conf.schema.embedders import EmbedderConfig, HashingEmbedder
from conf.schema.endpoint import EndpointConfig
from conf.schema.environment import SqlAgent

AGENTS = Needs("prompt.template=agent")


class Keep(Section):
    """Which of the teacher's right answers become rows."""

    per_question: PositiveInt = 2
    """Most rows for one question. The shortest answers are taken."""
    recovered: Annotated[float, AGENTS] = Field(default=0.2, ge=0.0, le=1.0)
    """Share of the rows in which the agent recovers from a failed call. Such episodes replace shorter ones until it is
    reached, or none is left."""
    both_twins: Annotated[bool, AGENTS] = True
    """Keep a question only if the teacher was also right on its twin, so that the rows favour no kind of response."""
    trivial: bool = False
    """Also keep a query whose result is empty, zero or NULL on its only instance. Many wrong queries give the same."""


class RowJudge(EndpointConfig):
    """A hosted model that checks what execution cannot: the words of a question back or a refusal, and whether a query
    without a gold query finds the known answer by chance. It is off without an address in `api`."""

    @model_validator(mode="after")
    def _is_named(self) -> Self:
        if self.api is not None and self.name is None:
            raise ValueError("the server may have several models: give judge.name=NAME")
        return self


class MemorySeed(Section):
    """A store for the memory reward, made of the kept reasoning."""

    enabled: Annotated[bool, Needs("prompt.thinking=true", off=False)] = False
    """Write memory.sqlite, which a training takes as reward.memory.store."""
    embedder: EmbedderConfig = HashingEmbedder()
    """Turns a reasoning into a vector. A training takes the same one, unless it sets reward.memory.embedder."""


class TeachConfig(AgentBenchmark):
    """Everything `quorum data teach` needs."""

    environment: Annotated[SqlAgent, AGENTS] = SqlAgent()
    language: Annotated[DemoLanguage, AGENTS] = "en"
    """Of an agent's system text, the descriptions of its tools and its observations."""
    tools: Annotated[PathText | None, AGENTS] = None
    """A YAML or JSON file with other names and descriptions of the tools and their arguments (docs/agents.md)."""
    constrained: Annotated[bool, Needs("prompt.template=agent", off=False)] = False
    """The engine of a local teacher allows only tokens that make a turn one call of a tool."""
    keep: Keep = Keep()
    judge: RowJudge = RowJudge()
    memory: MemorySeed = MemorySeed()
    output: PathText
    """Folder for the rows, their summary and all answers. The same command continues an interrupted run."""

    @property
    def plays(self) -> bool:
        """Whether the teacher is an agent with tools."""
        return self.prompt.template == "agent"

    @model_validator(mode="after")
    def _can_teach(self) -> Self:
        if self.environment.parser:
            raise ValueError(
                "rows are made of calls in the form of Qwen and Hermes: leave environment.parser out, or serve the "
                "teacher and give model.api=URL"
            )
        if self.constrained and self.model.api is not None:
            raise ValueError("a hosted model's server writes its calls: leave constrained out")
        if self.model.path is not None:
            length = self.engine.max_model_len or self.prompt.max_tokens + self.sampling.max_tokens
            self.engine.check_step(length, "engine")
        return self
