"""The selector's network: from the features of columns to the odds that a query needs each column and each table.

A column hears from its table, from the other end of its foreign keys, and from the best match in the database. So a
table that only connects two others is found too. The weights are stored as one line of text, which a model carries.
"""

import base64
from collections.abc import Sequence

import numpy as np
import torch
from torch import Tensor, nn

from conf.errors import QuorumError
from conf.schema.selector import SELECTOR_MARK
from rollout.linking.features import WIDTH, Graph, Numbers, join_graphs

HIDDEN = 24
ROUNDS = 2
BATCH = 64
"""Questions in a step."""
RATE = 1e-2


class Network(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.first = nn.Linear(WIDTH, HIDDEN)
        self.rounds = nn.ModuleList(nn.Linear(5 * HIDDEN, HIDDEN) for _ in range(ROUNDS))
        self.last = nn.Linear(HIDDEN, 2)

    def forward(self, graph: Graph) -> Tensor:
        """[columns, 2]: the logit of each column, and that of its table."""
        table, question, keys = (torch.from_numpy(one) for one in (graph.table, graph.question, graph.keys))
        one_end, other_end = torch.cat([keys, keys.flip(1)]).T
        state = self.first(torch.from_numpy(graph.features)).relu()
        for layer in self.rounds:
            tables = _largest(state, table, len(question))
            across = _largest(tables[table[other_end]], one_end, len(table))
            # A sum, because a table between two needed ones differs from one beside a single one.
            around = torch.zeros_like(tables).index_add(0, table[one_end], tables[table[other_end]]).log1p()
            whole = _largest(tables, question, int(question[-1]) + 1)[question]
            state = state + layer(torch.cat([state, tables[table], across, around[table], whole[table]], dim=1)).relu()
        logits = self.last(state)
        of_table = torch.zeros(len(question)).index_add(0, table, logits[:, 1]) / torch.bincount(table)
        return torch.stack([logits[:, 0], of_table[table]], dim=1)

    def probabilities(self, graph: Graph) -> Numbers:
        """[columns, 2], as `forward`."""
        with torch.no_grad():
            return self(graph).sigmoid().numpy()


def _largest(rows: Tensor, group: Tensor, groups: int) -> Tensor:
    """The largest entries of each group of rows. No entry is negative, so an empty group has zeros."""
    return rows.new_zeros(groups, rows.shape[1]).scatter_reduce(0, group[:, None].expand_as(rows), rows, "amax")


def fit_network(graphs: Sequence[Graph], needed: Sequence[Numbers], *, steps: int, seed: int) -> Network:
    """`needed` has, for each graph, the right values of `probabilities`."""
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(seed)
        network = Network()
    optimizer = torch.optim.AdamW(network.parameters(), lr=RATE, weight_decay=0.05)
    rng = np.random.default_rng(seed)
    for step in range(steps):
        optimizer.param_groups[0]["lr"] = RATE * (1 - step / steps)
        chosen = rng.choice(len(graphs), size=min(BATCH, len(graphs)), replace=False)
        logits = network(join_graphs([graphs[place] for place in chosen]))
        right = torch.from_numpy(np.concatenate([needed[place] for place in chosen]))
        losses = nn.functional.binary_cross_entropy_with_logits(logits, right, reduction="none").mean(dim=0)
        optimizer.zero_grad()
        # A table's logit stands once for each of its columns.
        (losses[0] + 0.3 * losses[1]).backward()
        optimizer.step()
    return network


def write_network(network: Network) -> str:
    """The weights as one line, in half precision."""
    weights = nn.utils.parameters_to_vector(network.parameters()).detach().numpy().astype("<f2")
    return SELECTOR_MARK + base64.urlsafe_b64encode(weights.tobytes()).decode()


def read_network(text: str) -> Network:
    """The reverse of `write_network`. Raises QuorumError."""
    with torch.random.fork_rng(devices=[]):
        network = Network()
    try:
        weights = np.frombuffer(base64.urlsafe_b64decode(text.removeprefix(SELECTOR_MARK)), dtype="<f2")
    except ValueError:
        weights = np.zeros(0)
    if len(weights) != sum(one.numel() for one in network.parameters()) or not np.isfinite(weights).all():
        raise QuorumError("prompt.selector is damaged: make it again with `quorum link`")
    nn.utils.vector_to_parameters(torch.from_numpy(weights.astype(np.float32)), network.parameters())
    return network
