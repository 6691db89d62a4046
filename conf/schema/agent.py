"""Settings of `quorum bench agent`."""

from typing import Annotated, Self

from pydantic import NonNegativeInt, PositiveInt, model_validator

from conf.schema.base import ModelText, Needs, PathText, Word
from conf.schema.benchmark import BenchmarkExecution, BenchmarkSampling, OverCarried
from conf.schema.data import DemoLanguage
from conf.schema.endpoint import EndpointConfig
from conf.schema.environment import SqlAgent
from conf.schema.question_sets import JsonlQuestions
from conf.schema.rollout import EngineConfig, PromptConfig
from conf.schema.stages import ClusterConfig


class AgentModel(EndpointConfig):
    """The policy or the hosted model that plays."""

    path: ModelText | None = None
    """A run's folder, a Hugging Face folder, a .gguf file or a model's name, as in training (docs/models.md)."""
    revision: Annotated[Word | None, Needs()] = None
    """Branch, tag or commit of a model on the hub."""

    @model_validator(mode="after")
    def _one_source(self) -> Self:
        if (self.path is None) == (self.api is None):
            raise ValueError("give exactly one of model.path=FOLDER and model.api=URL")
        if self.api is not None and not self.name:
            raise ValueError("model.api needs model.name=NAME, the hosted model's name")
        return self

    @property
    def source(self) -> str:
        """The model's name in reports."""
        return self.path or f"{self.api} {self.name}"


class AgentBenchmark(OverCarried):
    """Everything `quorum bench agent` needs."""

    data: JsonlQuestions
    limit: PositiveInt | None = None
    """Use only this many questions, from the start of the file (null: all)."""
    model: AgentModel
    environment: SqlAgent = SqlAgent()
    language: DemoLanguage = "en"
    """Of the system text, the descriptions of the tools and the observations."""
    tools: PathText | None = None
    """A YAML or JSON file with the names and descriptions that the model knows for the tools and their arguments
    (docs/agents.md)."""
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
