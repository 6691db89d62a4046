"""All settings of a training run, and the checks that involve several sections."""

from collections.abc import Iterator
from typing import Literal, Self

from pydantic import Field, model_validator

from conf.schema.algo import AlgoConfig
from conf.schema.base import Section
from conf.schema.data import Conversational, DataConfig, Taught
from conf.schema.environment import EnvironmentConfig, PlainAnswer
from conf.schema.learner import SMALLEST_VOCABULARY, LearnerConfig, ModelConfig
from conf.schema.reward import LOST_LIMIT, RewardConfig, right_earns_most, wrong_earns_most
from conf.schema.rollout import PromptConfig, RolloutConfig
from conf.schema.stages import (
    CheckpointConfig,
    ClusterConfig,
    EvaluationConfig,
    LoggingConfig,
    PipelineConfig,
    PlanConfig,
    ProfileConfig,
    RunConfig,
    SftConfig,
)

TOKEN_LOSSES = ("dapo", "dr_grpo", "bnpo", "cispo")
"""The losses that weigh all tokens alike, however they are divided into rows."""
ORACLE = "oracle"
"""A word in the names of runs that know a part of the answers."""
SFT_SHARE = 2 / 3
"""The most that an SFT stage takes of pipeline.minutes, unless pipeline.paced decides (trainer/pace.py)."""


def _only_the_total(instead: list[str]) -> str:
    return (
        "algo.advantage.rewards=normalised_components compares raw components, which these settings do not change: "
        f"set {' '.join(instead)}, or algo.advantage.rewards=total"
    )


class TrainConfig(Section):
    """Settings of `quorum train`. Hydra combines them, OmegaConf resolves references, and this schema checks them."""

    run: RunConfig
    seed: int = Field(default=0, ge=0, lt=2**32)
    """Seed of all random choices: the order of the questions, sampling, and the weights of a tiny policy."""
    resume: Literal["never", "auto"] = "never"
    """auto: continue the run of this name from its last checkpoint, or start it if there is none."""
    model: ModelConfig
    """The policy that is trained."""
    data: DataConfig
    """Where the questions come from."""
    prompt: PromptConfig
    environment: EnvironmentConfig = PlainAnswer()
    """What answers the policy during an episode."""
    rollout: RolloutConfig
    reward: RewardConfig
    algo: AlgoConfig
    learner: LearnerConfig
    sft: SftConfig
    pipeline: PipelineConfig
    evaluation: EvaluationConfig
    checkpoint: CheckpointConfig
    cluster: ClusterConfig
    logging: LoggingConfig
    plan: PlanConfig = PlanConfig()
    profile: ProfileConfig = ProfileConfig()

    @model_validator(mode="after")
    def _consistent(self) -> "TrainConfig":
        budget = self.prompt.max_tokens + self.rollout.sampling.max_tokens
        limit = self.rollout.engine.max_model_len
        if limit is not None and limit < budget:
            raise ValueError(
                f"rollout.engine.max_model_len={limit} is smaller than prompt.max_tokens + rollout.sampling.max_tokens"
                f" = {budget}: raise it, or lower one of the two"
            )
        self.rollout.engine.check_step(limit or budget, "rollout.engine")
        if self.model.type == "tiny" and self.model.max_positions < budget:
            raise ValueError(
                f"model.max_positions={self.model.max_positions} is smaller than prompt.max_tokens + "
                f"rollout.sampling.max_tokens = {budget}: raise it to at least {budget}"
            )
        if self.model.type == "tiny" and self.model.vocabulary < SMALLEST_VOCABULARY:
            raise ValueError(
                f"model.vocabulary={self.model.vocabulary} is too small: at least {SMALLEST_VOCABULARY} tokens are "
                "needed"
            )
        if self.model.type == "tiny" and not self.sft.enabled:
            raise ValueError("model=tiny has random weights: set sft.enabled=true, or choose model=pretrained")
        if self.profile.steps is not None and self.profile.steps[1] > self.pipeline.steps:
            raise ValueError(
                f"profile.steps ends at {self.profile.steps[1]}, beyond pipeline.steps={self.pipeline.steps}"
            )
        if self.prompt.template == "agent" and self.environment.type == "none":
            raise ValueError("prompt.template=agent shows tools, and nothing runs them: choose environment=sql_agent")
        if self.prompt.thinking != self.reward.format.thinking:
            raise ValueError(
                f"prompt.thinking={self.prompt.thinking} contradicts "
                f"reward.format.thinking={self.reward.format.thinking}"
            )
        if self.pipeline.prompts_per_step % (self.learner.ranks * self.algo.updates_per_step):
            raise ValueError(
                f"pipeline.prompts_per_step={self.pipeline.prompts_per_step} must be a multiple of learner.ranks x "
                f"algo.updates_per_step = {self.learner.ranks * self.algo.updates_per_step}"
            )
        if self.learner.micro_batch_tokens < budget:
            raise ValueError(
                f"learner.micro_batch_tokens={self.learner.micro_batch_tokens} is smaller than prompt.max_tokens + "
                f"rollout.sampling.max_tokens = {budget}, the longest sequence of a forward pass: raise it to at least "
                f"{budget}"
            )
        learner = self.learner
        if self.cluster.accelerator == "gpu" and learner.packing == "shared_prefix" and learner.dtype == "float32":
            raise ValueError(
                "learner.packing=shared_prefix needs learner.dtype=bfloat16 on a GPU, where its attention has no "
                "float32: choose one of learner.dtype=bfloat16 and learner.packing=padded"
            )
        return self

    @property
    def reads_own_answers(self) -> bool:
        """Whether GRPO trains conversations on the policy's own history."""
        return isinstance(self.data, Conversational) and self.data.history == "generated"

    @property
    def columns_format(self) -> str:
        """The form in which the policy reads columns. An agent whose prompt has only tables gets them from a tool."""
        if self.environment.type == "sql_agent" and self.prompt.schema_format == "names":
            return self.environment.schema_format
        return self.prompt.schema_format

    @property
    def sft_frozen(self) -> tuple[tuple[str, ...], int]:
        """sft.frozen and sft.frozen_layers as far as they have an effect. An override may switch off those of an
        experiment.
        """
        parts = self.sft.frozen if self.sft.enabled and not self.learner.lora.rank else ()
        return parts, self.sft.frozen_layers if "embeddings" in parts else 0

    @property
    def sft_minutes(self) -> float | None:
        """The time after which the SFT stage ends; None: no limit."""
        whole, share = self.pipeline.minutes, 1.0 if self.pipeline.paced else SFT_SHARE
        return self.sft.minutes or (None if whole is None else share * whole)

    @property
    def engines_sleep(self) -> bool:
        """rollout.sleep, as far as it has an effect."""
        shared = self.cluster.accelerator == "gpu" and self.cluster.colocate
        return self.rollout.sleep and shared and not self.pipeline.max_staleness

    @property
    def shares_prefixes(self) -> bool:
        """Whether GRPO or SFT computes several sequences in one row."""
        return self.learner.packing == "shared_prefix" or (self.sft.enabled and self.sft.packing == "shared_prefix")

    @property
    def _by_sequence(self) -> bool:
        """Whether the loss depends on how an episode is divided into rows."""
        return self.algo.loss.type not in TOKEN_LOSSES or self.algo.importance.mode.startswith("sequence")

    @model_validator(mode="after")
    def _conversations_can_be_taught(self) -> "TrainConfig":
        long = self.reward.format.enabled and self.reward.format.min_reasoning_chars
        if isinstance(self.data, Taught) and self.data.writes_notes and (long or not self.prompt.thinking):
            raise ValueError(
                f"data.arm={self.data.arm} writes short notes between <think> and </think>: set prompt.thinking=true "
                "reward.format.thinking=true reward.format.min_reasoning_chars=0, or choose "
                f"experiment=dialog_{self.data.arm}"
            )
        if isinstance(self.data, Taught):
            self.data.check_language(self.prompt.language)
        hints = isinstance(self.data, Taught) and self.data.arm == "hints"
        if (hints or self.prompt.linking == ORACLE) and ORACLE not in self.run.name:
            setting = "data.arm=hints" if hints else "prompt.linking=oracle"
            raise ValueError(
                f"{setting} gives away a part of each answer, in evaluations too: put the word {ORACLE} into "
                f"run.name, such as run.name={self.run.name}-{ORACLE}, so that every table says so"
            )
        if self.reads_own_answers and self.environment.type != "none":
            raise ValueError("an agent cannot be trained on its own earlier answers: set data.history=gold")
        return self

    @model_validator(mode="after")
    def _language_can_be_taught(self) -> "TrainConfig":
        if self.prompt.language != "sql" and self.environment.type != "none":
            raise ValueError("an agent's tools take only SQL: set prompt.language=sql")
        if self.prompt.language == "metric" and self.sft.enabled and self.sft.spellings > 1:
            raise ValueError("prompt.language=metric needs the names of the semantic model: set sft.spellings=1")
        return self

    @model_validator(mode="after")
    def _lookup_can_be_weighed(self) -> "TrainConfig":
        if self.evaluation.lookup and self.environment.type != "none":
            raise ValueError("an agent has no candidates for the look-up to compete with: set evaluation.lookup=false")
        return self

    @model_validator(mode="after")
    def _credit_has_turns(self) -> "TrainConfig":
        credit, environment = self.algo.credit, self.environment
        if credit in ("turn", "dual") and (isinstance(environment, PlainAnswer) or environment.turns == 1):
            raise ValueError(
                f"algo.credit={credit} has no effect without several turns of an agent: choose environment=sql_agent "
                "with environment.turns above 1"
            )
        if credit == "comb" and not isinstance(self.data, Taught):
            raise ValueError("algo.credit=comb has no effect without conversations: choose data=dialogs|sparc|cosql")
        if credit == "episode" and self.reads_own_answers and (self._by_sequence or self.algo.overlong.buffer_tokens):
            raise ValueError(
                "algo.credit=episode divides a conversation into rows, so nothing may be computed by sequence: set "
                f"algo.credit=comb, or choose algo.loss.type={'|'.join(TOKEN_LOSSES)}, an algo.importance.mode by "
                "token and algo.overlong.buffer_tokens=0"
            )
        return self

    @model_validator(mode="after")
    def _golds_can_be_imitated(self) -> "TrainConfig":
        if self.algo.unsolved == "gold" and (self.environment.type != "none" or self.reads_own_answers):
            raise ValueError(
                "algo.unsolved=gold imitates one answer to a fixed prompt, which neither an agent nor a conversation "
                "on its own answers has: set algo.unsolved=compare"
            )
        return self

    @model_validator(mode="after")
    def _scripts_can_be_parsed(self) -> "TrainConfig":
        if self.sft.enabled and not isinstance(self.environment, PlainAnswer) and self.environment.parser:
            raise ValueError(
                "SFT teaches tool calls in Qwen's form, and environment.parser reads another: set sft=none"
            )
        return self

    @model_validator(mode="after")
    def _branches_can_be_trained(self) -> "TrainConfig":
        if isinstance(self.environment, PlainAnswer) or self.environment.history == "append":
            return self
        if self._by_sequence:
            raise ValueError(
                f"environment.history={self.environment.history} divides an episode into rows, so nothing may be "
                f"computed by sequence: choose algo.loss.type={'|'.join(TOKEN_LOSSES)}, and an algo.importance.mode "
                "by token"
            )
        if self.sft.enabled:
            raise ValueError(
                f"environment.history={self.environment.history} has no effect on SFT, whose scripts have no thoughts: "
                "run `quorum sft` without it, and go on with model=pretrained model.path=RUN sft=none"
            )
        return self

    @model_validator(mode="after")
    def _weights_reach_the_engines(self) -> "TrainConfig":
        transfer, cluster, engine = self.rollout.weight_transfer, self.cluster, self.rollout.engine
        if cluster.accelerator == "cpu" and transfer in ("ipc", "nccl"):
            option = "single_gpu" if transfer == "ipc" else "split"
            raise ValueError(
                f"rollout.weight_transfer={transfer} needs cluster.accelerator=gpu: choose cluster={option}, or "
                "rollout.weight_transfer=auto"
            )
        if transfer == "ipc" and not cluster.colocate:
            raise ValueError(
                "rollout.weight_transfer=ipc needs rollout and learner on one device: choose cluster=single_gpu, or "
                "rollout.weight_transfer=nccl"
            )
        if transfer == "nccl" and cluster.colocate:
            raise ValueError(
                "rollout.weight_transfer=nccl needs a device for each process and cluster.colocate=true shares one: "
                "choose cluster=split, or rollout.weight_transfer=ipc"
            )
        share = float(engine.tensor_parallel_size) if engine.tensor_parallel_size > 1 else cluster.rollout_gpus
        devices = self.learner.ranks * cluster.learner_gpus + self.rollout.workers * share
        if cluster.accelerator == "gpu" and cluster.colocate and transfer != "shared_memory" and devices > 1.0 + 1e-9:
            apart = "cluster=split" if transfer == "auto" else "cluster=split with rollout.weight_transfer=auto"
            wide = engine.tensor_parallel_size > 1
            lower = "cluster.learner_gpus and cluster.rollout_gpus until they add up to one"
            raise ValueError(
                f"cluster.colocate=true shares one device, and learner.ranks={self.learner.ranks} x "
                f"cluster.learner_gpus={cluster.learner_gpus:g} + rollout.workers={self.rollout.workers} x {share:g} "
                f"ask for {devices:g}: choose {apart}, or "
                + ("set rollout.engine.tensor_parallel_size=1" if wide else f"lower {lower}")
            )
        shared_memory = transfer == "shared_memory" or (transfer == "auto" and cluster.accelerator == "cpu")
        if shared_memory and engine.tensor_parallel_size > 1:
            raise ValueError(
                f"weights by shared memory reach one process of an engine, and rollout.engine.tensor_parallel_size="
                f"{engine.tensor_parallel_size} makes several: set it to 1 and raise rollout.workers instead"
            )
        return self

    def no_effect(self) -> Iterator[str]:
        """Refuses settings that change only the total reward when the advantage uses raw components."""
        execution, atomic = self.reward.execution, self.reward.atomic
        instead = ["reward.execution.constant_answer=score"] * (execution.constant_answer == "wrong")
        instead += ["reward.execution.wrong_result=1"] * (execution.wrong_result != 1.0)
        instead += ["reward.atomic.needs_execution=true"] * (atomic.enabled and not atomic.needs_execution)
        if instead and self.algo.advantage.rewards != "total":
            yield _only_the_total([*self._without_ranks_and_penalties, *instead])

    def doubts(self) -> Iterator[str]:
        if self.algo.advantage.rewards == "total":
            yield from wrong_earns_most(self.reward)
        elif self._without_ranks_and_penalties:
            yield _only_the_total(self._without_ranks_and_penalties)
        if self.model.type == "pretrained" and self.model.random_weights and not self.sft.enabled:
            yield (
                "model.random_weights=true is what an SFT stage starts from, and without one the folder's weights are "
                "trained: set sft.enabled=true, or leave it out"
            )
        scripted = self.sft.enabled and self.data.type == "jsonl" and self.data.sft is None
        if scripted and self.prompt.thinking and self.environment.type != "none":
            yield (
                "without a teacher's rows, SFT teaches this agent scripts whose reasoning is empty: give "
                "data.sft=DIR/rows.jsonl of `quorum data teach`, or sft=none"
            )
        if self.pipeline.minutes is not None and self.learner.schedule != "constant":
            yield (
                f"learner.schedule={self.learner.schedule} reaches 0 at pipeline.steps={self.pipeline.steps}, and "
                "pipeline.minutes may end the run long before: choose steps that fit, or learner.schedule=constant"
            )
        if self._fewer_positions is not None:
            yield (
                f"rollout.engine.max_model_len={self.rollout.engine.max_model_len} is beyond model.max_positions="
                f"{self._fewer_positions}, which the engine takes instead: lower the former or raise the latter"
            )

    def usable(self) -> Self:
        """vLLM does not start with a length beyond the model's positions."""
        if self._fewer_positions is None:
            return self
        engine = self.rollout.engine.model_copy(update={"max_model_len": self._fewer_positions})
        return self.model_copy(update={"rollout": self.rollout.model_copy(update={"engine": engine})})

    @property
    def _fewer_positions(self) -> int | None:
        """The positions of a tiny model, if they are fewer than rollout.engine.max_model_len."""
        limit = self.rollout.engine.max_model_len or 0
        return self.model.max_positions if self.model.type == "tiny" and self.model.max_positions < limit else None

    @property
    def _without_ranks_and_penalties(self) -> list[str]:
        """The overrides that switch off the penalties and the ranking, as far as they are on."""
        weights: dict[str, float] = self.reward.penalties.model_dump()
        penalties = [f"reward.penalties.{name}=0" for name, weight in weights.items() if weight]
        return penalties + ["reward.rank_correct_first=false"] * self.reward.rank_correct_first

    @model_validator(mode="after")
    def _prefers_right_answers(self) -> "TrainConfig":
        # Normalised components have another scale, so their weights do not say which answer is ahead.
        if self.algo.advantage.rewards == "total":
            right_earns_most(self.reward)
        return self

    @model_validator(mode="after")
    def _can_be_learned_from(self) -> "TrainConfig":
        sampling = self.rollout.sampling
        if sampling.temperature == 0.0:
            raise ValueError(
                "rollout.sampling.temperature=0 samples the same completion every time, which no group can learn from "
                "(and the learner divides by it): set it above 0, usually 1.0"
            )
        if sampling.top_p < 1.0 or sampling.top_k > 0:
            raise ValueError(
                f"rollout.sampling.top_p={sampling.top_p:g} and top_k={sampling.top_k} cut the distribution that the "
                "learner knows whole, so no importance weight would be right: train with top_p=1 top_k=0"
            )
        few, group = self.algo.trained_completions, self.rollout.group_size
        if few is not None and few >= group:
            raise ValueError(
                f"algo.trained_completions={few} leaves nothing out of rollout.group_size={group}: choose fewer"
            )
        if self.algo.overlong.buffer_tokens > sampling.max_tokens:
            raise ValueError(
                f"algo.overlong.buffer_tokens={self.algo.overlong.buffer_tokens} exceeds "
                f"rollout.sampling.max_tokens={sampling.max_tokens}"
            )
        return self

    @model_validator(mode="after")
    def _failures_are_mended_before_the_run_ends(self) -> "TrainConfig":
        stall_s, silent_s = self.pipeline.stall_timeout_s, self.rollout.group_timeout_s
        if silent_s >= stall_s:
            raise ValueError(
                f"rollout.group_timeout_s={silent_s:g} would replace a hung worker when "
                f"pipeline.stall_timeout_s={stall_s:g} has ended the run: lower the former or raise the latter"
            )
        remote, judge = self.reward.remote, self.reward.judge
        for name, used, away_s in (
            ("remote.timeout_s", remote.url, remote.timeout_s),
            ("judge.group_timeout_s", judge.api, judge.group_timeout_s),
        ):
            if used is not None and away_s >= stall_s:
                raise ValueError(
                    f"reward.{name}={away_s:g} would wait for a group's values when pipeline.stall_timeout_s="
                    f"{stall_s:g} has ended the run: lower the former or raise the latter"
                )
        still_s = self.reward.server.timeout_s
        if LOST_LIMIT * still_s >= stall_s:
            raise ValueError(
                f"reward.server.timeout_s={still_s:g} would give up a group that hangs {LOST_LIMIT} reward actors when "
                f"pipeline.stall_timeout_s={stall_s:g} has ended the run: lower the former below a third of the latter"
            )
        return self
