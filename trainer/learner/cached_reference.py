"""The pass of the KL term's reference policy on a CPU, without the work that is known already.

The reference never changes, so it keeps the keys and values of the prompts that it has read: a schema goes through its
matrices once, and not in every step. The frozen first layers are the same in the trained policy, which takes their
output from here. Both change results only by rounding.
"""

import torch
from torch import nn

from trainer.learner.blocks import add_cached_attention, add_mlp, runs_blocks
from trainer.learner.layers import (
    ENTRY_BYTES,
    LayerOutput,
    count_frozen_layers,
    has_fixed_angles,
    normalise_last,
    runs_layers,
)
from trainer.learner.packing import PackedBatch, find_parents
from trainer.learner.policy import Policy


def can_cache(reference: Policy) -> bool:
    """Whether `CachedReference` serves this policy. Call it under the autocast of its passes."""
    model = reference.language_model
    if not runs_layers(model) or not has_fixed_angles(model):
        return False
    base = model.base_model
    return all(runs_blocks(layer, base.norm.weight) for layer in base.layers)


def count_shared_layers(reference: Policy, trained: Policy) -> int:
    """The number of frozen first layers of `trained`; 0 if the reference has other weights in them."""
    count = count_frozen_layers(trained.language_model)

    def list_weights(policy: Policy) -> list[nn.Parameter]:
        base = policy.language_model.base_model
        return [base.embed_tokens.weight, *base.layers[:count].parameters()]

    return count if all(map(torch.equal, list_weights(reference), list_weights(trained))) else 0


class CachedReference:
    """A reference policy with a cache of at most `limit` bytes. A full cache is emptied, and fills again."""

    def __init__(self, reference: Policy, *, shared_layers: int, limit: int) -> None:
        self.computed = 0
        """Tokens that went through the matrices."""
        self._reference = reference
        self._shared_layers = shared_layers
        self._base = reference.language_model.base_model
        layers = len(self._base.layers)
        key_width, width = self._base.layers[0].self_attn.k_proj.weight.shape
        token_bytes = 4 * (2 * layers * key_width + width) + ENTRY_BYTES
        self._capacity = limit // token_bytes
        self._keys_and_values = torch.empty(layers, 2, self._capacity, key_width)
        self._shared_outputs = torch.empty(self._capacity, width)
        self._rows: dict[tuple[int, int], int] = {}
        """(row of the token before it or -1, token) -> its row in the cache."""

    def clear(self) -> None:
        self._rows.clear()

    @torch.no_grad()
    def forward(self, batch: PackedBatch) -> tuple[torch.Tensor, LayerOutput | None]:
        """The log-probabilities [T] of the batch's sampled tokens, and the output of the shared layers, if any."""
        assert batch.layout is not None
        if len(self._rows) == self._capacity:
            self.clear()
        rows, added = self._assign_rows(batch)
        is_cached = (rows >= 0) & (rows < len(self._rows))
        is_added = rows >= len(self._rows)
        cached_rows, added_rows = rows[is_cached], rows[is_added]
        places = (~is_cached).nonzero()[:, 0]

        hidden = self._base.embed_tokens(batch.input_ids[0, places])
        angles = self._base.rotary_emb(hidden, batch.position_ids)
        keys_and_values = hidden.new_empty(2, len(rows), self._keys_and_values.shape[-1])
        shared = None
        for number, layer in enumerate(self._base.layers):
            if 0 < number == self._shared_layers:
                whole = hidden.new_empty(len(rows), hidden.shape[1])
                whole[places] = hidden
                whole[is_cached] = self._shared_outputs[cached_rows]
                self._shared_outputs[added_rows] = whole[is_added]
                shared = LayerOutput(layers=number, hidden=whole[None])
            cache = self._keys_and_values[number]
            keys_and_values[:, is_cached] = cache[:, cached_rows]
            hidden = add_cached_attention(layer, hidden, angles, batch.layout, places, keys_and_values)
            cache[:, added_rows] = keys_and_values[:, is_added]
            if layer is self._base.layers[-1]:
                hidden = hidden[torch.searchsorted(places, batch.predict)]
            hidden = add_mlp(layer, hidden)

        self._rows |= added
        self.computed += len(places)
        logp, _ = self._reference.score_targets(normalise_last(self._base, hidden), batch)
        return logp, shared

    def _assign_rows(self, batch: PackedBatch) -> tuple[torch.Tensor, dict[tuple[int, int], int]]:
        """Each token's row in the cache [N], and the entries that are new. Tokens from the first prediction on, and
        those without room, have the row -1.
        """
        assert batch.layout is not None
        predicting = set(batch.predict.tolist())
        tokens = batch.input_ids[0].tolist()
        rows = [-1] * len(tokens)
        added: dict[tuple[int, int], int] = {}
        for place, parent in enumerate(find_parents(batch.layout)):
            if place in predicting or (parent >= 0 and rows[parent] < 0):
                continue
            entry = (rows[parent] if parent >= 0 else -1, tokens[place])
            free_row = len(self._rows) + len(added)
            if entry in self._rows:
                rows[place] = self._rows[entry]
            elif free_row < self._capacity:
                rows[place] = added[entry] = free_row
        return torch.tensor(rows), added
