"""Runs the layers of a fused model over a prefix tree on a CPU, and leaves out work that no loss needs.

The last MLP computes only the positions that predict a token. With `LowerOutputs`, the frozen first layers compute a
token once for all passes. Both change results only by rounding.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile

import torch
from torch import nn
from transformers import LlamaModel, PreTrainedModel, Qwen2Model, SmolLM3Model

from trainer.learner.attention import prefix
from trainer.learner.blocks import add_attention, add_mlp, runs_blocks
from trainer.learner.fused import AttentionByHand
from trainer.learner.packing import PackedBatch, PrefixLayout, find_parents, make_layout

ENTRY_BYTES = 200
"""What Python needs to find a kept token."""


def runs_layers(model: PreTrainedModel) -> bool:
    """Whether `predict_hidden` serves the model."""
    base = model.base_model
    known = type(base) in (LlamaModel, Qwen2Model, SmolLM3Model)
    fused = known and isinstance(base.layers[-1].self_attn, AttentionByHand)
    return fused and model.config._attn_implementation == prefix.NAME


def has_fixed_angles(model: PreTrainedModel) -> bool:
    """Whether the rotation of a token does not depend on the other sequences of its pass."""
    return model.base_model.rotary_emb.rope_type not in ("dynamic", "longrope")


def count_frozen_layers(model: PreTrainedModel) -> int:
    """The number of first layers whose output for a token is always the same."""

    def is_frozen(module: nn.Module) -> bool:
        return not any(parameter.requires_grad for parameter in module.parameters())

    base = model.base_model
    if not has_fixed_angles(model):
        return 0
    return len(list(takewhile(is_frozen, base.layers[:-1]))) if is_frozen(base.embed_tokens) else 0


@dataclass(frozen=True, kw_only=True, slots=True)
class LayerOutput:
    """What the frozen first `layers` layers make of one batch.

    >>> output = LayerOutput(layers=8, hidden=torch.zeros(1, 300, 576))
    """

    layers: int
    hidden: torch.Tensor
    """[1, N, H]."""


class LowerOutputs:
    """The output of the first `layers` layers for tokens that came before, each known by all the tokens that it sees.

    It keeps the first `tokens` that come, as far as `limit` bytes allow, and computes the others in every pass: where
    all come in turn, replacing old ones would keep none until it is needed. Those layers must not change meanwhile.
    """

    def __init__(self, model: PreTrainedModel, layers: int, *, tokens: int, limit: int) -> None:
        self.layers = layers
        self.computed = 0
        """Tokens that these layers have computed."""
        self._base = model.base_model
        width = model.config.hidden_size
        self._outputs = torch.empty(min(tokens, limit // (4 * width + ENTRY_BYTES)), width)
        self._rows: dict[tuple[int, int], int] = {}
        """(row of the token before it or -1, token) -> row of `_outputs`."""

    @torch.no_grad()
    def look_up(self, batch: PackedBatch) -> torch.Tensor:
        """The output [1, N, H] for a batch with a layout."""
        assert batch.layout is not None
        tokens, parents = batch.input_ids[0].tolist(), find_parents(batch.layout)
        rows: list[int | None] = []
        for token, parent in zip(tokens, parents, strict=True):
            above = -1 if parent < 0 else rows[parent]
            rows.append(None if above is None else self._rows.get((above, token)))
        hidden = self._outputs.new_empty(len(rows), self._outputs.shape[1])
        if needed := _with_ancestors([row is None for row in rows], parents):
            hidden[needed] = self._compute(batch, needed, parents)
        known = [place for place, row in enumerate(rows) if row is not None]
        hidden[known] = self._outputs[[row for row in rows if row is not None]]
        first = len(self._rows)
        # In the row's order, so that a kept token always has its parent kept.
        new = [place for place, row in enumerate(rows) if row is None][: len(self._outputs) - first]
        for row, place in enumerate(new, start=first):
            above = -1 if parents[place] < 0 else rows[parents[place]]
            assert above is not None
            rows[place] = self._rows[above, tokens[place]] = row
        self._outputs[first : first + len(new)] = hidden[new]
        return hidden[None]

    def _compute(self, batch: PackedBatch, places: list[int], parents: Sequence[int]) -> torch.Tensor:
        """The output [len(places), H] for a part of the tree that has the parent of each of its tokens."""
        moved = {-1: -1} | {place: number for number, place in enumerate(places)}
        positions = batch.position_ids[:, places]
        layout = make_layout([moved[parents[place]] for place in places], longest=int(positions.max()) + 1)
        hidden = self._base.embed_tokens(batch.input_ids[:, places])
        angles = self._base.rotary_emb(hidden, positions)
        self.computed += len(places)
        return _run_layers(self._base.layers[: self.layers], hidden, angles, layout)


def _with_ancestors(chosen: list[bool], parents: Sequence[int]) -> list[int]:
    """The places of the chosen tokens and of all above them. Changes `chosen`."""
    for place in reversed(range(len(chosen))):
        if chosen[place] and parents[place] >= 0:
            chosen[parents[place]] = True
    return [place for place, one in enumerate(chosen) if one]


def predict_hidden(model: PreTrainedModel, batch: PackedBatch, lower: LayerOutput | None) -> torch.Tensor:
    """The last hidden states [U, H] at `batch.predict`."""
    assert batch.layout is not None
    base = model.base_model
    hidden = base.embed_tokens(batch.input_ids) if lower is None else lower.hidden
    if model.is_gradient_checkpointing and torch.is_grad_enabled():
        hidden.requires_grad_()  # without it, a reentrant checkpoint gives its layer no gradients
    angles = base.rotary_emb(hidden, batch.position_ids)
    *layers, last = base.layers[0 if lower is None else lower.layers :]
    hidden = _run_layers(layers, hidden, angles, batch.layout)
    if runs_blocks(last, hidden):
        hidden = add_mlp(last, add_attention(last, hidden, angles, batch.layout).index_select(0, batch.predict))
    else:
        attended, _ = last.self_attn(last.input_layernorm(hidden[None]), angles, None, prefix_layout=batch.layout)
        hidden = (hidden + attended.squeeze(0)).index_select(0, batch.predict)
        hidden = hidden + last.mlp(last.post_attention_layernorm(hidden))
    return normalise_last(base, hidden)


def normalise_last(base: nn.Module, hidden: torch.Tensor) -> torch.Tensor:
    """The model's last norm, without the rounding of autocast. A screened output layer takes it in float32."""
    with torch.autocast("cpu", enabled=False):
        normed: torch.Tensor = base.norm(hidden)
    return normed


def _run_layers(
    layers: Sequence[nn.Module], hidden: torch.Tensor, angles: tuple[torch.Tensor, torch.Tensor], layout: PrefixLayout
) -> torch.Tensor:
    """From [1, N, H] to [N, H]."""
    hidden = hidden.squeeze(0)
    for layer in layers:
        if runs_blocks(layer, hidden):
            hidden = add_mlp(layer, add_attention(layer, hidden, angles, layout))
        else:
            hidden = layer(hidden[None], position_embeddings=angles, prefix_layout=layout).squeeze(0)
    return hidden
