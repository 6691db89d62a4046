"""Settings of prompts, sampling and vLLM's engines."""

from collections.abc import Iterator
from typing import Annotated, Any, Literal, Self

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    NonNegativeInt,
    PositiveFloat,
    PositiveInt,
    SerializerFunctionWrapHandler,
    model_serializer,
    model_validator,
)

from conf.prompt_limits import USUAL_PROMPT
from conf.schema.base import ON_CPU, ON_GPU, Kind, Needs, PathText, Section, Word
from conf.schema.learned import check_learned
from conf.schema.selector import read_selector
from conf.schema.wording import check_wording, find_doubts, places_in, read_wording

ROUNDED_DIFFERENCE = 1e-2
"""The default of rollout.max_logprob_difference for an engine that rounds float32 weights, nats."""


def _list_strings(value: Any) -> Any:
    return (value,) if isinstance(value, str) else value


StopSetting = Annotated[
    tuple[Annotated[str, Field(min_length=1), Kind.WORD], ...],
    BeforeValidator(_list_strings),
    # A dump names unfinished benchmarks and is sent to servers, and neither may change while the setting is off.
    Field(exclude_if=lambda strings: not strings),
]
"""One text or several. Unlike a `Word`, each may be white space."""


class SamplingConfig(Section):
    """How completions are sampled."""

    temperature: float = Field(default=1.0, ge=0.0)
    """Sampling temperature. Training needs a value above 0, usually 1."""
    top_p: float = Field(default=1.0, gt=0.0, le=1.0)
    """Sample only from the most probable tokens whose probabilities add up to this; 1: from all tokens."""
    top_k: NonNegativeInt = 0
    """Sample only from this many most probable tokens; 0: from all tokens."""
    max_tokens: PositiveInt = 2048
    """Completion budget in tokens."""
    stop: StopSetting = ()
    """Stop strings, such as ['</sql>']. A completion or a turn ends with the token that completes one of them, and
    keeps it."""

    def make_greedy(self) -> Self:
        """The same budget and stop strings, with the most probable token at every place."""
        return self.model_copy(update={"temperature": 0.0, "top_p": 1.0, "top_k": 0})


class EngineConfig(Section):
    """Settings of one vLLM engine. vLLM's EngineArgs has the same names."""

    dtype: Literal["bfloat16", "float32"] = "bfloat16"
    """Number format of weights and activations. auto: bfloat16 on a GPU and on a processor with AVX512-BF16 or AMX,
    float32 on other processors and on a cluster of CPUs (cluster.address)."""
    max_model_len: PositiveInt | None = None
    """Longest prompt with its completion, tokens (null: prompt.max_tokens + rollout.sampling.max_tokens)."""
    max_num_seqs: PositiveInt = 256
    """Most completions that the engine samples at the same time."""
    max_num_batched_tokens: PositiveInt = 8192
    """Most tokens in one step of the engine."""
    kv_cache_gib: Annotated[PositiveFloat, ON_CPU] = 2.0
    """CPU only: memory for the key-value cache, GiB."""
    gpu_memory_utilization: Annotated[float, ON_GPU] = Field(default=0.85, gt=0.0, le=1.0)
    """Share of the GPU's memory that the engine may use, besides its CUDA context."""
    enforce_eager: bool = True
    """Do not compile the model or record CUDA graphs. The engine starts sooner, but its steps are slower."""
    prefix_caching: bool = True
    """Compute the common beginning of several prompts only once. With fused_decoding, also that of completions."""
    block_size: PositiveInt | None = None
    """Tokens in one block of the key-value cache (null: 32 on a CPU, vLLM's choice on a GPU). The completions of a
    group share the full blocks of their prompt. The rest of the prompt is computed again for each on a GPU, and copied
    on a CPU."""
    tensor_parallel_size: PositiveInt = 1
    """GPUs that share one engine."""
    threads: Annotated[PositiveInt, ON_CPU] = 1
    """CPU only: threads of the engine's process. The benchmarks and `data teach` also take auto, which divides this
    machine's cores among the engines, up to 8 for each. On a cluster (cluster.address), auto is 1."""
    fused_decoding: Annotated[
        bool,
        Needs("cluster.accelerator=cpu", off=False),
        Needs(".enforce_eager=true", off=False),
        Needs(".tensor_parallel_size=1", off=False),
    ] = True
    """CPU only: run each forward pass of a Qwen2, Llama or SmolLM3 model as one call of a kernel of this project. It
    needs enforce_eager=true and a C compiler, with OpenMP for several threads. It rounds the weights to 13 bits if the
    model's files exceed 64 MiB, except bfloat16 weights of 1 GiB or more. false, and bfloat16 on a processor with AMX:
    vLLM's own forward pass."""

    def check_step(self, max_model_len: int, name: str) -> None:
        """Raises ValueError when a step has too few tokens for all sequences, which vLLM would refuse. `name` is the
        section as the user writes it.
        """
        if max(self.max_num_batched_tokens, max_model_len) < self.max_num_seqs:
            raise ValueError(
                f"{name}.max_num_seqs={self.max_num_seqs} is more than the tokens of a step, {name}."
                f"max_num_batched_tokens={self.max_num_batched_tokens}: lower the former or raise the latter"
            )


class RolloutConfig(Section):
    """The engines that sample completions."""

    group_size: int = Field(default=32, ge=2)
    """Completions for each prompt."""
    workers: PositiveInt = 1
    """Number of engines. Each runs in a Ray actor of its own."""
    sampling: SamplingConfig = SamplingConfig()
    lengths: Annotated[PathText | None, Needs("environment.type=none")] = None
    """For speed measurements: a file of completion lengths in tokens, one a line. Each training completion gets a
    budget from it (null: all have sampling.max_tokens)."""
    engine: EngineConfig = EngineConfig()
    weight_transfer: Literal["auto", "shared_memory", "ipc", "nccl"] = "auto"
    """How new weights reach the engines. auto: shared_memory on a CPU, ipc when engine and learner share one GPU,
    otherwise nccl. With shared_memory, an engine on another machine fetches them over TCP. With LoRA, auto and
    shared_memory send only the adapters, through the host; ipc and nccl send merged weights."""
    sleep: Annotated[bool, Needs("cluster.colocate=true", off=False), Needs("pipeline.max_staleness=0", off=False)] = (
        False
    )
    """On a shared GPU, an engine gives up its memory while the learner computes (vLLM's sleep mode). It drops its
    weights if each update brings all of them. Otherwise they wait in host memory."""
    in_flight: Annotated[
        Literal["keep", "wait", "abort"], Needs("pipeline.max_staleness>0", "cluster.accelerator=gpu")
    ] = "keep"
    """What happens to unfinished completions when the weights are updated. keep: they continue with the new weights.
    wait: the engine finishes them first. abort: they start again with the new weights. abort favours short completions,
    because long ones are interrupted more often (async/aborted_tokens_mean shows how many tokens are lost). Only
    wait lets vLLM schedule asynchronously on a GPU."""
    max_logprob_difference: PositiveFloat | None = None
    """Largest accepted mean difference between the log-probabilities of engine and learner, nats. A batch above it is
    refused ("stale or wrong weights"), and the run goes back to its last checkpoint. null: 1e-3 if both compute in
    float32 (1e-2 on a GPU, or if engine.fused_decoding rounds the weights), 0.1 if one of them uses bfloat16. With a
    value below 1e-2, the engine does not round float32 weights."""
    start_timeout_s: PositiveFloat = 600.0
    """Longest wait for an engine to start, seconds."""
    group_timeout_s: PositiveFloat = 600.0
    """A worker that finishes no group for this many seconds counts as hung."""
    max_restarts: NonNegativeInt = 3
    """How often each worker is replaced after it died, hung or missed new weights."""


SPACED = ("spaced", "qualified")
"""The schema formats in which every name is in lower case and follows a space."""
Language = Literal["sql", "metric", "short"]
NAMING = ("names", "more_names", "typed")
"""The hints that can stand in for a schema."""
SELECTED = ("predicted", *NAMING)
"""The values of prompt.linking that need a selector."""


class PromptConfig(Section):
    """How a question and its database become a prompt."""

    schema_format: Literal["ddl", "columns", "compact", "spaced", "qualified", "typed", "names", "none"] = "ddl"
    """How the database is described. ddl: CREATE TABLE statements with example values. columns: FINER-SQL's list of
    table.column. compact: one line a table. spaced: the same with every name in lower case and after a space, so
    that it has the same tokens in a query. qualified: like spaced, and every column has its table's name. typed: one
    line a table, which marks dates and numbers and lists the values of small categories; above 120 columns, only the
    hint of linking=typed. names: only the names of the tables, for agents. none: not at all, for a model that learns
    the names of one database."""
    template: Literal["finer", "bare", "agent", "dialog"] = "finer"
    """The text around it. finer: our own wording of FINER-SQL's messages. bare: only schema and question, for tiny
    policies. agent: what an agent should do, and its tools. dialog: as finer, and a turn of a conversation may ask back
    or decline."""
    file: PathText | None = None
    """A YAML file with your own texts `system` and `user` (docs/prompts.md); null: none. It is read once: runs and
    models keep the texts, not the path."""
    system: Word | None = None
    """Your own system message, with the places {schema}, {question}, {evidence} and {dialect} (null: the template's,
    or none if `user` is given)."""
    user: Word | None = None
    """Your own user message, with the same places. It needs {question} (null: the template's)."""
    example_values: NonNegativeInt = 3
    """Example values for each column (0: none)."""
    rows: Annotated[NonNegativeInt, Needs(".schema_format!=names")] = 0
    """Rows of each table after the schema: those that share most words with the question (0: none). A prompt that is
    too long shows fewer."""
    linking: Literal["none", "values", "predicted", "oracle", "names", "more_names", "typed", "cells"] = "none"
    """Hints after the schema. values: the stored texts that the question mentions in another spelling. predicted: the
    tables, columns, joins and stored values that `selector` expects the question to need; a prompt that is too long
    loses the columns that it expects least. oracle: those of the gold query, which gives away a part of the answer,
    and is marked. names: a few of the columns and values of `predicted`, in one short line. more_names: also
    less likely names, misspelt values and examples, for databases that the model has not learned. typed:
    as more_names, for schema_format=typed; in a large database it adds the dates, amounts and categories nearby. cells:
    for small tables, a condition for each text or number that the question names, whole or in part."""
    selector: Annotated[
        Word | None, BeforeValidator(read_selector), Needs(*(f".linking={linking}" for linking in SELECTED))
    ] = None
    """The file of `quorum link`, from the working directory. Runs and models keep its content, not its path (null: a
    training learns one from its gold queries)."""
    language: Language = "sql"
    """What the policy writes. metric: the metric language (docs/metric_language.md), which is compiled to SQL. SFT and
    earlier turns show queries in it, except those that it cannot say. short: SQL with a list of tables in place of
    their joins, which code writes (docs/one_database.md)."""
    database: Annotated[Word | None, AfterValidator(check_learned), Needs(".language=short", ".schema_format=none")] = (
        None
    )
    """The names and joins that the model has learned, as JSON (null: a training on one database writes them here)."""
    aggregate_rule: Annotated[bool, Needs(".template=finer", ".template=dialog", off=False)] = False
    """Add a rule for Spider to the system message: with GROUP BY, list aggregates before the grouping columns."""
    thinking: bool = True
    """Ask for <think>reasoning</think> before the SQL, and pass enable_thinking to the chat template."""
    example: Annotated[
        bool, Needs(".thinking=true", off=False), Needs(".template=finer", ".template=dialog", off=False)
    ] = False
    """Show two answers with <think> before the question, so that a model that was never taught this form writes it.
    Your own `user` text does not get them."""
    chat_template: Literal["fitted", "original"] = "fitted"
    """fitted: the model's chat template reads a switch such as /think only as a word of its own, and in training it
    writes the date that queries see (docs/models.md). Most templates need neither. original: the template as it is."""
    max_tokens: PositiveInt = USUAL_PROMPT
    """Longest prompt, tokens. A longer one loses its least relevant columns. If it is still too long, the question is
    left out."""

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, values: Any) -> Any:
        if not isinstance(values, dict) or not isinstance(values.get("file"), str) or not values["file"].strip():
            return values
        texts = read_wording(values["file"])
        if any(values.get(role) not in (None, text) for role, text in texts.items()):
            raise ValueError("prompt.file gives the texts: leave out prompt.system and prompt.user, or the file")
        return values | texts

    @model_validator(mode="after")
    def _check_places(self) -> Self:
        check_wording(self.system, self.user)
        return self

    @model_validator(mode="after")
    def _check_selector(self) -> Self:
        if self.linking in (*SELECTED, "oracle", "cells") and self._hides_hints:
            raise ValueError("the hints of prompt.linking stand in the place {evidence}: add it to your own user text")
        return self

    @model_validator(mode="after")
    def _check_typed(self) -> Self:
        if (self.schema_format == "typed") != (self.linking == "typed"):
            raise ValueError(
                "prompt.schema_format=typed and prompt.linking=typed describe a database together: set both, as "
                "prompt=typed does, or neither"
            )
        return self

    @model_validator(mode="after")
    def _check_language(self) -> Self:
        if self.language != "sql" and (self.template == "agent" or self.schema_format == "names"):
            raise ValueError("an agent's tools take only SQL: set prompt.language=sql")
        return self

    @property
    def lacks_selector(self) -> bool:
        return self.linking in SELECTED and self.selector is None

    def for_estimates(self) -> Self:
        """For counting tokens before a training has learned its selector: the oracle's hints are about as long."""
        return self.model_copy(update={"linking": "oracle"}) if self.lacks_selector else self

    def dump_for_names(self) -> dict[str, Any]:
        """The settings that name an SFT cache or an unfinished benchmark. `chat_template` is not among them, since it
        changes nothing for most models: the caller adds it where it does.
        """
        return self.model_dump(mode="json", exclude={"chat_template"})

    @property
    def _hides_hints(self) -> bool:
        return self.user is not None and not {"evidence", "evidence?"} & set(places_in(self.user))

    def doubts(self) -> Iterator[str]:
        yield from find_doubts(self.system, self.user, shows_schema=self.schema_format != "none")
        if self.linking == "values" and self._hides_hints:  # no error, since a recipe may have chosen it
            yield "your own user text has no place {evidence} for stored values: add it, or set prompt.linking=none"
        if self.aggregate_rule and (self.system or self.user):
            yield "prompt.aggregate_rule adds nothing to your own text: write the rule there, or set it to false"

    @model_serializer(mode="wrap")
    def _omit_unused_rows(self, dump: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """The dump names SFT caches and unfinished benchmarks, which a setting that is off must not rename. It has
        the texts of `file` and not its path, so they travel with a model, and another text gives another name.
        """
        off = {"rows": 0, "system": None, "user": None, "linking": "none", "selector": None, "language": "sql"}
        off |= {"database": None, "example": False}
        return {
            name: value for name, value in dump(self).items() if name != "file" and (name, value) not in off.items()
        }
