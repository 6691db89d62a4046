"""The learner's input: one sequence for each trajectory, and how a step's sequences are divided.

Whole groups are divided among optimizer updates and ranks, then sequences among forward passes. This is pure and
deterministic. Every sequence is in exactly one place, a group stays on one rank, and a sequence is never cut.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from conf.errors import QuorumError


@dataclass(frozen=True, kw_only=True, slots=True)
class TrainingSequence:
    """One trajectory as the learner sees it. It consists of plain tuples, so that it is cheap to send to another
    process.

    An episode of two turns, with [1 2] sampled, [8 9] observed and [3] sampled. Only 1, 2 and 3 are trained on:

    >>> TrainingSequence(group_index=0, prompt_ids=(5,), completion_ids=(1, 2, 8, 9, 3), turns=((0, 2), (4, 5)),
    ...                  logprobs=(-0.1, -0.7, -0.2), advantage=1.0).sampled_tokens
    3
    """

    group_index: int
    """The same number for all sequences of a group, which share a prompt."""
    prompt_ids: tuple[int, ...]
    completion_ids: tuple[int, ...]
    """Everything after the prompt: the tokens that the policy sampled, and those that it observed between its turns."""
    turns: tuple[tuple[int, int], ...] = ()
    """[start, end) of the sampled tokens of each turn, as places in `completion_ids`, in rising order. The other tokens
    are context and have no loss. Empty: all tokens were sampled in one turn."""
    logprobs: tuple[float, ...]
    """The engine's log-probability of each sampled token."""
    advantage: float
    """How much better the trajectory is than the others of its group."""
    turn_advantages: tuple[float, ...] = ()
    """The advantage of each turn, with algo.credit=turn or dual. Empty: every turn has `advantage`."""
    lags: tuple[tuple[int, int], ...] = ()
    """(number of earlier sampled tokens, policy versions behind the trained one), in rising order. Each entry holds
    until the next. Empty: 0 for all tokens."""
    masked: bool = False
    """Not trained on, because it is unscorable, or truncated with algo.mask_truncated."""
    counted: bool = True
    """Whether it counts for the number of sequences that a loss divides by, even when masked."""

    def __post_init__(self) -> None:
        """Raises ValueError for turns outside of the completion, with another number of tokens than `logprobs`, or with
        another number of advantages.
        """
        if len(self.advantages) != len(self.sampled_spans):
            raise ValueError(f"{len(self.sampled_spans)} turns have {len(self.advantages)} advantages")
        if not self.turns:
            return
        bounds = [0, *(bound for turn in self.turns for bound in turn), len(self.completion_ids)]
        if bounds != sorted(bounds) or self.sampled_tokens != len(self.logprobs):
            raise ValueError(
                f"turns {self.turns} do not divide {len(self.completion_ids)} tokens of which {len(self.logprobs)} "
                "were sampled"
            )

    @property
    def sampled_spans(self) -> tuple[tuple[int, int], ...]:
        """`turns`, also for a plain answer, which has one turn."""
        return self.turns or ((0, len(self.completion_ids)),)

    @property
    def sampled_ids(self) -> list[tuple[int, ...]]:
        """The tokens with a loss, turn by turn."""
        return [self.completion_ids[start:end] for start, end in self.sampled_spans]

    @property
    def advantages(self) -> tuple[float, ...]:
        """The advantage of each turn."""
        return self.turn_advantages or (self.advantage,) * len(self.sampled_spans)

    @property
    def sampled_tokens(self) -> int:
        """Number of tokens with a loss."""
        return sum(end - start for start, end in self.sampled_spans)


@dataclass(frozen=True, kw_only=True, slots=True)
class SkippedUpdates:
    """The updates of one step that were skipped because their gradient was not finite. Their groups were not trained
    on.

    >>> skipped = SkippedUpdates(updates=(1,), groups=frozenset({16, 17}), others_after=False)
    """

    updates: tuple[int, ...] = ()
    """Numbers of the skipped updates in the step, in rising order."""
    groups: frozenset[int] = frozenset()
    """`group_index` of every sequence in a skipped update."""
    others_after: bool = False
    """Another update was made after the first skipped one, so the policy has changed since."""
    old_logprobs: tuple[tuple[float, ...], ...] = ()
    """For each sequence of the step, the log-probabilities with which the ratio compared its sampled tokens, nats.
    Empty for sequences of other updates, and for all if a step makes one update."""


class SequenceTooLong(QuorumError):
    """One sequence alone is longer than the token budget of a forward pass."""


def by_group(sequences: Sequence[TrainingSequence]) -> list[list[int]]:
    """Indices into `sequences`, one list for each group, in rising order of `group_index`."""
    groups: dict[int, list[int]] = {}
    for index, sequence in enumerate(sequences):
        groups.setdefault(sequence.group_index, []).append(index)
    return [groups[key] for key in sorted(groups)]


def divide(sequences: Sequence[TrainingSequence], *, updates: int, ranks: int) -> list[list[list[int]]]:
    """[rank][update] -> indices. Updates take consecutive groups. In an update, each group goes to the rank with the
    fewest tokens.

    If there are too few groups, an update or a rank may get none.
    """
    groups = by_group(sequences)
    places: list[list[list[int]]] = [[[] for _ in range(updates)] for _ in range(ranks)]
    for update in range(updates):
        chosen = groups[update * len(groups) // updates : (update + 1) * len(groups) // updates]
        load = [0] * ranks
        for members in sorted(chosen, key=lambda m: (-shared_tokens(sequences, m), m[0])):
            rank = load.index(min(load))
            load[rank] += shared_tokens(sequences, members)
            places[rank][update] += members
    return places


def equal_completions(sequences: Sequence[TrainingSequence]) -> list[list[int]]:
    """The indices of a group with equal completions together, in the order of their first appearance. Equal means: the
    same tokens, and the same of them sampled.
    """
    copies: dict[tuple[int, _Completion], list[int]] = {}
    for index, sequence in enumerate(sequences):
        copies.setdefault((sequence.group_index, _completion(sequence)), []).append(index)
    return list(copies.values())


_Completion = tuple[tuple[int, ...], tuple[tuple[int, int], ...]]


def _completion(sequence: TrainingSequence) -> _Completion:
    return sequence.completion_ids, sequence.turns


def shared_tokens(sequences: Sequence[TrainingSequence], members: Sequence[int]) -> int:
    """Tokens of one group when the prompt and each distinct completion are computed once."""
    distinct = {_completion(sequences[i]) for i in members}
    return len(sequences[members[0]].prompt_ids) + sum(len(ids) for ids, _ in distinct)


def padded_rows(sequences: Sequence[TrainingSequence], *, budget: int) -> list[list[int]]:
    """Forward passes with one row for each sequence. Sequences of similar length are together, and rows x longest row
    <= budget tokens.

    Raises SequenceTooLong.
    """
    lengths = [len(s.prompt_ids) + len(s.completion_ids) for s in sequences]
    batches: list[list[int]] = []
    width = 0
    for index in sorted(range(len(sequences)), key=lambda i: (-lengths[i], i)):
        _check_budget(lengths[index], budget)
        if batches and (len(batches[-1]) + 1) * width <= budget:
            batches[-1].append(index)
        else:
            batches.append([index])
            width = lengths[index]
    return batches


def shared_rows(sequences: Sequence[TrainingSequence], *, budget: int) -> list[list[list[int]]]:
    """Forward passes over several groups each: [pass][group] -> indices. The completions must be distinct within their
    group.

    The largest groups come first, so that small ones fill the last passes. A group that exceeds the budget is cut into
    parts that repeat the prompt. Raises SequenceTooLong.
    """
    parts = [part for members in by_group(sequences) for part in _parts(sequences, members, budget)]
    passes: list[list[list[int]]] = []
    room = 0
    for part in sorted(parts, key=lambda p: (-shared_tokens(sequences, p), p[0])):
        cost = shared_tokens(sequences, part)
        if not passes or cost > room:
            passes.append([])
            room = budget
        passes[-1].append(part)
        room -= cost
    return passes


def _parts(sequences: Sequence[TrainingSequence], members: Sequence[int], budget: int) -> list[list[int]]:
    prompt = len(sequences[members[0]].prompt_ids)
    parts: list[list[int]] = []
    room = 0
    for index in members:
        length = len(sequences[index].completion_ids)
        _check_budget(prompt + length, budget)
        if not parts or length > room:
            parts.append([])
            room = budget - prompt
        parts[-1].append(index)
        room -= length
    return parts


def _check_budget(length: int, budget: int) -> None:
    if length > budget:
        raise SequenceTooLong(
            f"a sequence of {length} tokens exceeds learner.micro_batch_tokens={budget}: raise it to at least {length}"
        )
