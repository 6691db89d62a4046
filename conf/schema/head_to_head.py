"""Settings of a comparison of several models on the same questions."""

import re
from typing import Annotated, Literal, Self

from pydantic import Field, NonNegativeInt, PositiveFloat, PositiveInt, ValidationError, model_validator

from conf.schema.base import Needs, PathText, Section, Word
from conf.schema.benchmark import BenchmarkExecution, BenchmarkSampling
from conf.schema.endpoint import EndpointSettings, JudgeSettings
from conf.schema.question_sets import JsonlQuestions
from conf.schema.rollout import EngineConfig, PromptConfig
from conf.schema.stages import ClusterConfig

Primary = Literal["string", "string_normalised", "exec", "equal", "judged"]
HOSTED_MODEL = re.compile(r"api:(?P<name>[^@\s]+)@(?P<url>https?://\S+)")
"""A hosted model, such as api:gpt-4o@https://host/v1."""
_OWN_SETTING = re.compile(r"(?P<name>\S+):(?P<setting>\w+)=(?P<value>.+)")


class JudgingConfig(JudgeSettings):
    """How the judge is asked."""

    same_provider: Literal["refuse", "allow"] = "refuse"
    """Whether the judge may come from the provider of a model that it judges, or belong to the same family."""


class HeadToHeadConfig(Section):
    """Everything `quorum bench head_to_head` needs."""

    data: JsonlQuestions
    limit: PositiveInt | None = None
    """Use only this many questions, from the start of the file (null: all)."""
    models: tuple[Word, ...] = Field(min_length=2)
    """The models: a run, a folder or a name as in model.path; api:NAME@URL for a hosted one; or a file of predictions,
    such as candidates.jsonl of an earlier benchmark. folder:PATH is never looked for on the hub, and hub:NAME never
    on this machine."""
    plan: bool = False
    """Only let the models answer the first 50 questions, and say how many questions would show a difference of 5
    points."""
    primary: Primary = "equal"
    """The metric that decides. It is written down before the first answer. equal: the same result as a gold query, also
    on small databases. exec: on the given content. string, string_normalised: the same text. judged: equivalent for the
    judge."""
    alpha: float = Field(default=0.05, gt=0, lt=0.5)
    """A difference is shown if its p-value is below this. It is written down before the first answer."""
    margin: PositiveFloat = 3.0
    """A model is "not worse" than another if it loses fewer points than this."""
    judge: Word | None = None
    """A hosted model that also compares answers and gold queries, as api:NAME@URL."""
    judging: Annotated[JudgingConfig, Needs("judge!=null")] = JudgingConfig()
    hosted: EndpointSettings = EndpointSettings()
    """Settings of all hosted models except the judge."""
    per_model: tuple[Word, ...] = ()
    """Settings of `hosted` for one model alone, as NAME:setting=value, such as gpt-4o:prompt_usd=2.5. So each model can
    have its own prices and its own key_variable."""
    prices_date: Word | None = None
    """The day of the prices in `hosted` and `judging`, such as 2026-11-30. The page shows it beside the cost."""
    sampling: BenchmarkSampling = BenchmarkSampling()
    prompt: PromptConfig = PromptConfig()
    engine: EngineConfig = EngineConfig()
    workers: PositiveInt = 1
    """vLLM engines for each model."""
    cluster: ClusterConfig = ClusterConfig()
    execution: BenchmarkExecution = BenchmarkExecution()
    seed: NonNegativeInt = 0
    """Seed of sampling."""
    output: PathText
    """Folder for the results. The same command continues an interrupted comparison."""

    def endpoint(self, model: str) -> EndpointSettings:
        """How one of `models` is called, if it is hosted."""
        given = filter(None, map(_OWN_SETTING.fullmatch, self.per_model))
        own = {one["setting"]: one["value"] for one in given if model.startswith(f"api:{one['name']}@")}
        return EndpointSettings.model_validate(self.hosted.model_dump(exclude_unset=True) | own, strict=False)

    @model_validator(mode="after")
    def _own_settings_fit(self) -> Self:
        names = [one["name"] for one in map(HOSTED_MODEL.fullmatch, self.models) if one]
        if not all(one and one["name"] in names for one in map(_OWN_SETTING.fullmatch, self.per_model)):
            raise ValueError(f"per_model takes NAME:setting=value for a hosted model ({', '.join(names) or 'none'})")
        for model in self.models:
            try:
                self.endpoint(model)
            except ValidationError as error:  # its own text would repeat the value, which may be a key
                first = error.errors()[0]
                raise ValueError(": ".join(map(str, (f"per_model for {model}", *first["loc"], first["msg"])))) from None
        return self

    @model_validator(mode="after")
    def _can_be_judged(self) -> Self:
        if self.primary == "judged" and self.judge is None:
            raise ValueError("primary=judged needs a judge: give judge=api:NAME@URL")
        if self.judge is not None and HOSTED_MODEL.fullmatch(self.judge) is None:
            raise ValueError(f"judge={self.judge}: a hosted model expected, as api:NAME@URL")
        wrong = [one for one in self.models if one.startswith("api:") and HOSTED_MODEL.fullmatch(one) is None]
        if wrong:
            raise ValueError(f"{wrong[0]}: a hosted model is written api:NAME@URL")
        if self.plan and self.primary == "judged":
            raise ValueError("plan=true asks no judge: choose another primary for it")
        if len(set(self.models)) < len(self.models):
            raise ValueError("a model is named twice")
        return self
