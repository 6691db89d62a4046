"""Settings of `quorum bench agent`."""

from typing import Annotated

from pydantic import NonNegativeInt, PositiveInt

from conf.schema.base import ModelText, Needs, PathText, Section, Word
from conf.schema.benchmark import BenchmarkExecution, BenchmarkSampling, JsonlQuestions
from conf.schema.environment import SqlAgent
from conf.schema.rollout import EngineConfig, PromptConfig
from conf.schema.stages import ClusterConfig


class AgentModel(Section):
    """The policy that plays."""

    path: ModelText
    """A run's folder, a Hugging Face folder, a .gguf file or a model's name, as in training (docs/models.md)."""
    revision: Annotated[Word | None, Needs()] = None
    """Branch, tag or commit of a model on the hub."""


class AgentBenchmark(Section):
    """Everything `quorum bench agent` needs."""

    data: JsonlQuestions
    limit: PositiveInt | None = None
    """Use only this many questions, from the start of the file (null: all)."""
    model: AgentModel
    environment: SqlAgent = SqlAgent()
    constrained: bool = False
    """The engine allows only tokens that make a turn one call of a tool, in the JSON form. This shows what an agent
    knows apart from the form of its calls. Training never samples so."""
    sampling: BenchmarkSampling = BenchmarkSampling()
    prompt: PromptConfig = PromptConfig(template="agent", schema_format="names")
    engine: EngineConfig = EngineConfig()
    workers: PositiveInt = 1
    """vLLM engines."""
    cluster: ClusterConfig = ClusterConfig()
    execution: BenchmarkExecution = BenchmarkExecution()
    seed: NonNegativeInt = 0
    """Seed of sampling."""
    output: PathText
    """Folder for the scores, the report and the episodes. The same command continues an interrupted run."""
