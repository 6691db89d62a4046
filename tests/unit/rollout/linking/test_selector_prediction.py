"""The selector predicts with numpy what its network computes in torch."""

import numpy as np
import pytest
import torch

from conf.schema.selector import SELECTOR_MARKS
from rollout.linking.features import WIDTH, Graph
from rollout.linking.network import Network, write_network
from rollout.linking.prediction import Predictor


@pytest.mark.parametrize("mark", SELECTOR_MARKS)
@pytest.mark.parametrize("keys", [[], [[0, 3], [1, 3], [4, 2], [5, 4], [6, 7]]])
def test_numpy_gives_the_probabilities_of_the_network(mark, keys):
    torch.manual_seed(0)
    network = Network(mark).half().float()  # as it is stored
    graph = Graph(
        features=np.random.default_rng(0).normal(scale=3, size=(8, WIDTH)).astype(np.float32),
        table=np.array([0, 0, 0, 1, 2, 2, 3, 4]),
        question=np.array([0, 0, 0, 1, 1]),
        keys=np.array(keys, dtype=np.int64).reshape(-1, 2),
    )
    found = Predictor(write_network(network)).probabilities(graph)
    assert found.dtype == np.float32
    np.testing.assert_allclose(found, network(graph).sigmoid().detach().numpy(), atol=1e-6)
