"""Turns a step's scored groups into the learner's input: drops groups that teach nothing, and makes sequences with
advantages from the others.

Pure, and keeps only configuration. Every group is either kept or dropped with exactly one reason, before any forward
pass. The order is preserved. The rewards of a group are compared once, as soon as it is scored (`compare`). A KL
penalty in the reward needs the reference policy's log-probabilities of all groups before `batch`. The caller gets them
(trainer/pipeline/loop.py). With algo.unsolved=gold, a group without a right completion is kept for its gold query alone
(trainer/batch/gold.py), or dropped if it has none.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import Any, Literal

from conf.schema.algo import AlgoConfig
from rollout.carriers import Group, ScoredGroup, Turn
from trainer.batch.advantage import (
    CREDITS,
    Rewards,
    compared_rewards,
    explorations,
    group_advantages,
    most_varied,
    returns,
)
from trainer.batch.gold import GOLD_ADVANTAGE, gold_sequence
from trainer.batch.sequences import TrainingSequence

DropReason = Literal["unscorable", "unscorable_data", "unscorable_policy", "all_right", "all_wrong", "equal"]
"""unscorable, unscorable_data, unscorable_policy: fewer than two completions have a reward, because of the
infrastructure, the data or the policy. all_right, all_wrong, equal: all rewards are the same. The completions are all
right, all wrong, or some of each. With algo.unsolved=gold, all_wrong is also for wrong completions whose rewards
differ."""

UNSCORABLE: frozenset[DropReason] = frozenset(("unscorable", "unscorable_data", "unscorable_policy"))

EQUAL_WITHIN = 1e-8
"""Rewards that differ by less than this count as equal."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ComparedGroup:
    """A scored group, with the rewards by which its completions are compared."""

    scored: ScoredGroup
    rewards: Rewards
    reason: DropReason | None
    """Why it teaches nothing; None when its rewards differ, or its gold query is imitated."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DroppedGroup:
    group: ScoredGroup
    reason: DropReason


@dataclass(frozen=True, kw_only=True, slots=True)
class FilteredGroups:
    kept: tuple[ScoredGroup, ...]
    dropped: tuple[DroppedGroup, ...]
    places: tuple[int, ...]
    """Of the kept groups, in the list that was filtered."""


def filter_groups(groups: Sequence[ComparedGroup], *, drop_zero_variance: bool) -> FilteredGroups:
    """Divides groups into those to train on and those to drop.

    A group with fewer than two scored completions has no baseline and is always dropped. A group of equal rewards is
    only dropped with `drop_zero_variance`; its advantages are 0 in any case.
    """
    places: list[int] = []
    dropped: list[DroppedGroup] = []
    for place, group in enumerate(groups):
        if group.reason is None or (group.reason not in UNSCORABLE and not drop_zero_variance):
            places.append(place)
        else:
            dropped.append(DroppedGroup(group=group.scored, reason=group.reason))
    return FilteredGroups(kept=tuple(groups[p].scored for p in places), dropped=tuple(dropped), places=tuple(places))


def differ(rewards: Rewards) -> bool:
    """Whether these rewards tell any two completions apart."""
    values = [reward for reward in rewards if reward is not None]
    return len(values) > 1 and max(values) - min(values) > EQUAL_WITHIN


def drop_reason(group: ScoredGroup, rewards: Rewards, explored: Rewards = ()) -> DropReason | None:
    """Why this group teaches nothing; None when its rewards differ, or the rewards for exploring, if these are compared
    too.
    """
    values = [reward for reward in rewards if reward is not None]
    if len(values) < 2:
        return _unscorable(group)
    if differ(rewards) or differ(explored):
        return None
    scored = [result for result in group.results if result.status == "scored"]
    right = sum(result.correct for result in scored)
    if right == len(scored):
        return "all_right"
    return "all_wrong" if right == 0 else "equal"


def _unscorable(group: ScoredGroup) -> DropReason:
    if any(result.lost for result in group.results):
        return "unscorable"
    causes = {result.cause for result in group.results}
    return "unscorable_policy" if "policy" in causes else "unscorable_data" if "data" in causes else "unscorable"


KlSums = Sequence[Sequence[float]]
"""One number for each trajectory of each group, nats."""


@dataclass(frozen=True, kw_only=True, slots=True)
class TrainingBatch:
    """The input of one training step."""

    filtered: FilteredGroups
    sequences: tuple[TrainingSequence, ...]
    """The sequences of the kept groups. `group_index` counts these groups."""
    imitated: frozenset[int] = frozenset()
    """`group_index` of the groups whose only sequence is their gold query. Its log-probabilities are still missing."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Batcher:
    algo: AlgoConfig
    component_weights: Mapping[str, float]
    """Weights of the reward components that are on. Used with algo.advantage.rewards=normalised_components."""
    completion_budget: int
    """Longest completion that sampling allows, tokens."""
    golds: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """For algo.unsolved=gold: the tokens of the answer to imitate, by task id."""

    @property
    def resamples(self) -> bool:
        return self.algo.resample

    @property
    def needs_reference_kl(self) -> bool:
        """Whether the reward has a KL penalty, so that `batch` needs its values."""
        return self.algo.kl.place == "reward" and self.algo.kl.coefficient > 0

    def compare(self, group: ScoredGroup) -> ComparedGroup:
        """The rewards by which the group's trajectories are compared, and whether they differ."""
        rewards = compared_rewards(
            group, self.algo, weights=self.component_weights, completion_budget=self.completion_budget
        )
        return ComparedGroup(scored=group, rewards=rewards, reason=self._drop_reason(group, rewards))

    def batch(self, groups: Sequence[ComparedGroup], *, version: int, kl: KlSums | None = None) -> TrainingBatch:
        """Filters `groups` and makes sequences from the kept ones. Advantages are computed over all groups.

        `version` is the policy version that is trained next. `kl` has, for each trajectory of each group, the
        divergence summed over its sampled tokens, nats. It is deducted from the rewards with its coefficient.
        """
        if kl is not None:
            groups = [self._less_kl(group, sums) for group, sums in zip(groups, kl, strict=True)]
        filtered = filter_groups(groups, drop_zero_variance=self.algo.drops_equal_groups)
        compared = [self._chosen(group) for group in groups]
        advantages = group_advantages(compared, self.algo.advantage)
        turns = CREDITS[self.algo.credit]([group.scored for group in groups], compared, advantages, self.algo.advantage)
        trained = [_trained(groups[place].rewards, compared[place], advantages[place]) for place in filtered.places]
        golds = []
        for index, group in enumerate(filtered.kept):
            prompt = group.group.prompt
            if self._unsolved(group) and prompt.task.id in self.golds:
                trained[index] = [None] * len(group.results)
                golds.append(gold_sequence(index, prompt.token_ids, self.golds[prompt.task.id]))
            elif self._unsolved(group):  # kept for a KL term, an entropy bonus, or for what the loss divides by
                trained[index] = [None if advantage is None else 0.0 for advantage in trained[index]]
            elif self.algo.solved == "likeliest" and any(result.correct for result in group.results):
                trained[index] = _only_likeliest_right(group)
        sequences = training_sequences(
            filtered.kept,
            trained,
            turns=[turns[place] for place in filtered.places],
            mask_truncated=self.algo.mask_truncated,
            mask_void=self.algo.void_turns == "mask",
            version=version,
        )
        imitated = frozenset(gold.group_index for gold in golds)
        return TrainingBatch(filtered=filtered, sequences=(*sequences, *golds), imitated=imitated)

    def _unsolved(self, group: ScoredGroup) -> bool:
        """Whether algo.unsolved=gold applies: at least two completions were scored, and none is right."""
        scored = [result for result in group.results if result.status == "scored"]
        return self.algo.unsolved == "gold" and len(scored) > 1 and not any(result.correct for result in scored)

    def _chosen(self, group: ComparedGroup) -> Rewards:
        """The rewards of the trajectories that are trained, and None for the others."""
        whole = group.rewards if self.algo.credit == "episode" else returns(group.scored, group.rewards)
        chosen = most_varied(whole, self.algo.trained_completions)
        return [None if one is None else reward for one, reward in zip(chosen, group.rewards, strict=True)]

    def _drop_reason(self, group: ScoredGroup, rewards: Rewards) -> DropReason | None:
        """Why the group teaches nothing. With credit=dual, it may also teach how to explore."""
        if group.group.prompt.task.unlabelled:
            return None
        if self._unsolved(group):
            return None if group.group.prompt.task.id in self.golds else "all_wrong"
        return drop_reason(group, rewards, explorations(group, rewards) if self.algo.credit == "dual" else ())

    def all_sequences(self, groups: Sequence[ScoredGroup]) -> list[TrainingSequence]:
        """Every branch of every trajectory, in order, as input for the reference policy."""
        nothing = [[0.0] * len(group.results) for group in groups]
        return training_sequences(groups, nothing, mask_truncated=False, version=0)

    def _less_kl(self, group: ComparedGroup, sums: Sequence[float]) -> ComparedGroup:
        """The groups with the KL penalty deducted from their rewards. With resampling, a group that was replaced keeps
        its reason for being dropped, because nothing was known about its divergence then.
        """
        coefficient = self.algo.kl.coefficient
        rewards = [None if r is None else r - coefficient * k for r, k in zip(group.rewards, sums, strict=True)]
        reason = group.reason if self.algo.resample else self._drop_reason(group.scored, rewards)
        return replace(group, rewards=rewards, reason=reason)


def _only_likeliest_right(group: ScoredGroup) -> list[float | None]:
    """Advantages for hard EM: that of a gold query for the likeliest right trajectory, and None for the others."""
    logprobs = {
        place: sum(sum(turn.completion.logprobs) for turn in trajectory.turns)
        for place, trajectory in enumerate(group.group.trajectories)
        if group.results[place].correct
    }
    best = max(logprobs, key=lambda place: logprobs[place])
    return [GOLD_ADVANTAGE if place == best else None for place in range(len(group.results))]


def _trained(rewards: Rewards, compared: Rewards, advantages: Sequence[float]) -> list[float | None]:
    """The advantages; None for each completion that `algo.trained_completions` leaves out."""
    each = zip(rewards, compared, advantages, strict=True)
    return [None if reward is not None and chosen is None else advantage for reward, chosen, advantage in each]


def training_sequences(
    groups: Sequence[ScoredGroup],
    advantages: Sequence[Sequence[float | None]],
    *,
    turns: Sequence[Sequence[tuple[float, ...]]] | None = None,
    mask_truncated: bool,
    mask_void: bool = False,
    version: int,
) -> list[TrainingSequence]:
    """One sequence for each trajectory of `groups` with an advantage. `group_index` is the group's place in the list.

    All sampled tokens of a trajectory have its advantage, or that of their turn in `turns`. Masked are unscorable
    trajectories, those without a sampled token, and truncated ones if `mask_truncated` is set. A truncated one still
    counts for the baseline of its group and for the number of sequences that a loss divides by, as in TRL. `version` is
    the policy version that is trained next. A trajectory whose history was rewritten has a sequence for each of its
    branches, and counts once. `mask_void` treats one with a turn that calls no tool like a truncated one.
    The trajectories of a question without a query or an answer need no reward.
    """
    sequences = []
    for index, (group, of_group) in enumerate(zip(groups, advantages, strict=True)):
        prompt, shared = group.group.prompt.token_ids, _shared(group.group)
        members = zip(group.group.trajectories, group.results, of_group, strict=True)
        for place, (trajectory, result, advantage) in enumerate(members):
            if advantage is None:
                continue
            sampled = any(turn.completion.token_ids for turn in trajectory.turns)
            has_reward = result.status == "scored" and result.total is not None
            only_taught = group.group.prompt.task.unlabelled and trajectory.ended != "lost"
            usable = (has_reward or only_taught) and sampled
            truncated = mask_truncated and trajectory.ended == "length"
            void = mask_void and any(turn.mistake == "no_call" for turn in trajectory.turns)
            for branch in trajectory.branches:
                own = trajectory.turns[branch]
                sequences.append(
                    TrainingSequence(
                        group_index=index,
                        prompt_ids=prompt[:shared],
                        advantage=advantage,
                        turn_advantages=turns[index][place][branch] if turns else (),
                        masked=truncated or void or not usable,
                        counted=usable and branch.start == 0,
                        **_tokens((own[0].context_ids or prompt)[shared:], own, version),
                    )
                )
    return sequences


def list_sequences(group: Group) -> list[TrainingSequence]:
    """The tokens of every branch of every trajectory, in order."""
    prompt, shared = group.prompt.token_ids, _shared(group)
    branches = [trajectory.turns[branch] for trajectory in group.trajectories for branch in trajectory.branches]
    fields = [_tokens((own[0].context_ids or prompt)[shared:], own, version=0) for own in branches]
    return [TrainingSequence(group_index=0, prompt_ids=prompt[:shared], advantage=0.0, **own) for own in fields]


def _shared(group: Group) -> int:
    """Number of tokens of the prompt that every turn has read. A removed thought takes an open <think> with it."""
    contexts = [turn.context_ids for one in group.trajectories for turn in one.turns if turn.context_ids]
    if not contexts:
        return len(group.prompt.token_ids)
    places = zip(group.prompt.token_ids, *contexts, strict=False)
    return sum(1 for _ in takewhile(lambda tokens: len(set(tokens)) == 1, places))


def _tokens(context: Sequence[int], played: Sequence[Turn], version: int) -> dict[str, Any]:
    """The fields of a TrainingSequence that describe its tokens. `context` comes before the first turn.
    The observation after the last turn is left out, because no sampled token has seen it.
    """
    ids = list(context)
    turns: list[tuple[int, int]] = []
    logprobs: list[float] = []
    lags: list[tuple[int, int]] = []
    for turn in played:
        completion = turn.completion
        lags += [(len(logprobs) + offset, version - sampled) for offset, sampled in completion.version_spans]
        logprobs += completion.logprobs
        turns.append((len(ids), len(ids) + len(completion.token_ids)))
        ids += completion.token_ids
        ids += turn.observation_ids
    return {
        "completion_ids": tuple(ids[: turns[-1][1]]),
        "turns": tuple(turns) if len(turns) > 1 or context else (),
        "logprobs": tuple(logprobs),
        "teacher_logprobs": tuple(value for turn in played for value in turn.teacher_logprobs),
        "lags": tuple(lags),
    }
