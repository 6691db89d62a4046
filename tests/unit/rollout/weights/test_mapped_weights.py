"""Weights become views of their file only where it holds the same values in one piece."""

from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file, save_file

from rollout.weights.mapped import MappedWeights


@pytest.fixture
def tensors(tmp_path):
    torch.manual_seed(0)
    saved = {name: torch.randn(6, 8).bfloat16() for name in "abc"} | {"wide": torch.randn(6, 8)}
    save_file(saved, tmp_path / "model.safetensors")
    return saved


def lies_in_file(tensor, folder):
    for line in Path("/proc/self/maps").read_text().splitlines():
        start, end = (int(address, 16) for address in line.split()[0].split("-"))
        if start <= tensor.data_ptr() < end:
            return str(folder) in line
    raise AssertionError("a tensor lies somewhere")


def test_neighbours_become_one_view_and_a_write_does_not_reach_the_file(tmp_path, tensors):
    expected = torch.cat([tensors["a"], tensors["b"]])
    weight = torch.nn.Parameter(expected.clone(), requires_grad=False)
    assert MappedWeights(tmp_path).share(weight, ["a", "b"])
    assert lies_in_file(weight, tmp_path)
    assert torch.equal(weight, expected)
    weight.zero_()
    assert torch.equal(load_file(tmp_path / "model.safetensors")["a"], tensors["a"])


@pytest.mark.parametrize(
    ("held", "names"),
    [("ac", "ac"), ("ba", "ba"), ("b", "a"), ("a", ["absent"]), (["wide"], ["wide"])],
    ids=["apart", "reversed", "other values", "absent", "float32"],
)
def test_anything_else_stays_as_it_is(tmp_path, tensors, held, names):
    expected = torch.cat([tensors[name] for name in held]).bfloat16()
    weight = expected.clone()
    assert not MappedWeights(tmp_path).share(weight, list(names))
    assert not lies_in_file(weight, tmp_path)
    assert torch.equal(weight, expected)
