"""Turns training sequences into the tensors of a forward pass: tokens, the positions of predictions, and the loss's
input for each sampled token.

`pack_padded` makes one row for each sequence, padded on the right. Causal attention never sees the padding, so no mask
is needed. `pack_shared_prefix` makes one row for several groups, each as [prompt][c1]...[cG]. A prompt is computed once
for all its completions, and equal completions are computed once. With a prompt of 1,500 tokens and 32 completions of
300 tokens, this is 11,100 tokens instead of 57,600.

Both give the same log-probabilities, because positions and attention are the same for each token
(trainer/learner/attention). Observations are computed as context and are in no tensor of the loss.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from types import MappingProxyType

import torch

from trainer.batch.sequences import TrainingSequence, equal_completions, padded_rows, shared_rows


@dataclass(frozen=True, kw_only=True, slots=True)
class PrefixLayout:
    """How a shared-prefix row of B groups is divided."""

    lengths: tuple[tuple[int, ...], ...]
    """[B]: the tokens of (prompt, first completion, second, ...), in the order of the row."""

    @property
    def longest(self) -> int:
        """Tokens of the longest prompt with one of its completions."""
        return max(prompt + max(completions) for prompt, *completions in self.lengths)


@dataclass(frozen=True, kw_only=True, slots=True)
class PackedBatch:
    """R rows of L positions, with T sampled tokens of S sequences. U of the tokens are computed, because equal
    completions of a group share theirs.
    """

    input_ids: torch.Tensor
    """[R, L] int64."""
    position_ids: torch.Tensor
    """[R, L] int64; a completion continues its prompt's positions."""
    predict: torch.Tensor
    """[U] int64: the position, among R*L, at which each computed sampled token is predicted."""
    targets: torch.Tensor
    """[U] int64: the computed sampled tokens."""
    source: torch.Tensor | None = None
    """[T] int64: for each sampled token, which of the U computed tokens it uses. None: each its own."""
    engine_logp: torch.Tensor
    """[T] float32."""
    advantage: torch.Tensor
    """[T] float32."""
    staleness: torch.Tensor
    """[T] float32: policy versions between the one that sampled the token and the trained one."""
    sequence: torch.Tensor
    """[T] int64 in 0..S-1."""
    members: tuple[int, ...]
    """[S]: index of each sequence in the packed list."""
    lengths: tuple[int, ...]
    """[S]: sampled tokens of each sequence."""
    layout: PrefixLayout | None = None
    """None: plain causal rows, padded on the right."""

    def to(self, device: str) -> "PackedBatch":
        """The same batch on another device ("cpu" or "cuda")."""
        tensors = {
            field.name: value for field in fields(self) if isinstance(value := getattr(self, field.name), torch.Tensor)
        }
        return replace(self, **{name: value.to(device, non_blocking=True) for name, value in tensors.items()})

    @property
    def forwarded(self) -> int:
        """Tokens that the model's layers compute, including padding."""
        return self.input_ids.numel()


def pack_padded(sequences: Sequence[TrainingSequence], *, budget: int) -> list[PackedBatch]:
    """Forward passes over all of `sequences`, each of at most `budget` tokens with padding. Raises SequenceTooLong."""
    return [_padded(sequences, members) for members in padded_rows(sequences, budget=budget)]


def _padded(sequences: Sequence[TrainingSequence], members: Sequence[int]) -> PackedBatch:
    rows = [(*sequences[i].prompt_ids, *sequences[i].completion_ids) for i in members]
    width = max(map(len, rows))
    predict = [
        row * width + len(sequences[i].prompt_ids) - 1 + offset
        for row, i in enumerate(members)
        for start, end in sequences[i].sampled_spans
        for offset in range(start, end)
    ]
    return PackedBatch(
        input_ids=torch.tensor([[*row, *(0,) * (width - len(row))] for row in rows], dtype=torch.int64),
        position_ids=torch.arange(width).expand(len(rows), width).contiguous(),
        predict=torch.tensor(predict, dtype=torch.int64),
        targets=_sampled_ids(sequences, members),
        members=tuple(members),
        lengths=tuple(sequences[i].sampled_tokens for i in members),
        **_loss_inputs([sequences[i] for i in members]),
    )


def pack_shared_prefix(sequences: Sequence[TrainingSequence], *, budget: int) -> list[PackedBatch]:
    """Forward passes over all of `sequences`, each of at most `budget` tokens. Raises SequenceTooLong."""
    copies = {indices[0]: indices for indices in equal_completions(sequences)}
    firsts = list(copies)
    rows = shared_rows([sequences[i] for i in firsts], budget=budget)
    return [_shared(sequences, [[firsts[i] for i in part] for part in groups], copies) for groups in rows]


def _shared(
    sequences: Sequence[TrainingSequence], groups: Sequence[Sequence[int]], copies: Mapping[int, Sequence[int]]
) -> PackedBatch:
    """One pass over groups with distinct completions.

    `groups` has the indices of distinct completions, and `copies` those that are equal to each, including itself. Equal
    completions have equal log-probabilities. Each keeps its own terms in the loss, so the sum is the same as without
    sharing.
    """
    tokens: list[int] = []
    positions: list[int] = []
    predict: list[int] = []
    source: list[int] = []
    for distinct in groups:
        prompt = sequences[distinct[0]].prompt_ids
        tokens += prompt
        positions += range(len(prompt))
        last = len(tokens) - 1
        for index in distinct:
            sequence = sequences[index]
            length = len(sequence.completion_ids)
            source += [*range(len(predict), len(predict) + sequence.sampled_tokens)] * len(copies[index])
            before = [last, *range(len(tokens), len(tokens) + length - 1)]
            for start, end in sequence.sampled_spans:
                predict += before[start:end]
            tokens += sequence.completion_ids
            positions += range(len(prompt), len(prompt) + length)
    forwarded = [index for distinct in groups for index in distinct]
    members = tuple(copy for index in forwarded for copy in copies[index])
    return PackedBatch(
        input_ids=torch.tensor([tokens], dtype=torch.int64),
        position_ids=torch.tensor([positions], dtype=torch.int64),
        predict=torch.tensor(predict, dtype=torch.int64),
        targets=_sampled_ids(sequences, forwarded),
        source=torch.tensor(source, dtype=torch.int64) if len(members) > len(forwarded) else None,
        members=members,
        lengths=tuple(sequences[i].sampled_tokens for i in members),
        layout=_layout(sequences, groups),
        **_loss_inputs([sequences[i] for i in members]),
    )


def _layout(sequences: Sequence[TrainingSequence], groups: Sequence[Sequence[int]]) -> PrefixLayout:
    return PrefixLayout(
        lengths=tuple(
            (len(sequences[members[0]].prompt_ids), *(len(sequences[i].completion_ids) for i in members))
            for members in groups
        )
    )


def _sampled_ids(sequences: Sequence[TrainingSequence], members: Sequence[int]) -> torch.Tensor:
    """All sampled tokens of `members` in a row, int64."""
    ids = [token for i in members for turn in sequences[i].sampled_ids for token in turn]
    return torch.tensor(ids, dtype=torch.int64)


def _loss_inputs(sequences: Sequence[TrainingSequence]) -> dict[str, torch.Tensor]:
    """engine_logp, advantage, staleness and sequence for the sampled tokens of `sequences`, each [T]."""
    lengths = torch.tensor([s.sampled_tokens for s in sequences])
    turns = torch.tensor([end - start for s in sequences for start, end in s.sampled_spans])
    return {
        "engine_logp": torch.tensor([p for s in sequences for p in s.logprobs], dtype=torch.float32),
        "advantage": torch.tensor([a for s in sequences for a in s.advantages]).float().repeat_interleave(turns),
        "staleness": torch.tensor([lag for s in sequences for lag in _lags(s)], dtype=torch.float32),
        "sequence": torch.arange(len(sequences)).repeat_interleave(lengths),
    }


def _lags(sequence: TrainingSequence) -> list[int]:
    """The staleness of each sampled token."""
    spans = sequence.lags or ((0, 0),)
    ends = [*(start for start, _ in spans[1:]), sequence.sampled_tokens]
    return [lag for (start, lag), end in zip(spans, ends, strict=True) for _ in range(start, end)]


PACKERS: Mapping[str, Callable[..., list[PackedBatch]]] = MappingProxyType(
    {"padded": pack_padded, "shared_prefix": pack_shared_prefix}
)
"""The functions by learner.packing."""
