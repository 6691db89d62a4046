"""Trains a narrow learner in this process and counts the bytes of its live tensors. Arguments: a folder, and the cases
as JSON. Writes found.json there. DeepSpeed cannot leave its process group, so tests start this as a process.
"""

import gc
import json
import os
import random
import sys
import weakref
from dataclasses import replace
from pathlib import Path

import torch
from torch.utils._python_dispatch import TorchDispatchMode

from conf.schema.algo import AlgoConfig
from conf.schema.learner import LearnerConfig
from conf.web.address import reserve_port
from tests.support.models.tiny_qwen2 import tiny_qwen2
from trainer.batch.sequences import TrainingSequence
from trainer.learner import backend, rank
from trainer.learner.spec import LearnerSpec, Rendezvous

SIZES = {"hidden_size": 128, "intermediate_size": 688, "num_hidden_layers": 3, "vocab_size": 600}
BUCKET = 150_000
"""A sixth of the parameters, as for a model of 3 billion."""


class LiveBytes(TorchDispatchMode):
    def __init__(self) -> None:
        super().__init__()
        self.sizes: dict[int, int] = {}
        self.peak = 0

    def add(self, tensor: torch.Tensor) -> None:
        storage = tensor.untyped_storage()
        if id(storage) not in self.sizes and not tensor.is_meta:
            self.sizes[id(storage)] = storage.nbytes()
            weakref.finalize(storage, self.sizes.pop, id(storage))
            self.peak = max(self.peak, sum(list(self.sizes.values())))

    def __torch_dispatch__(self, func, types, args=(), kwargs=None):
        result = func(*args, **(kwargs or {}))
        for one in result if isinstance(result, tuple | list) else (result,):
            if isinstance(one, torch.Tensor):
                self.add(one)
        return result


def tensors() -> list[torch.Tensor]:
    gc.collect()
    found = [one for one in gc.get_objects() if issubclass(type(one), torch.Tensor)]
    return found + [one.grad for one in found if one.is_leaf and one.grad is not None]


def sequences() -> list[TrainingSequence]:
    """Two forward passes of 8 tokens."""
    rng = random.Random(0)
    ids = [tuple(rng.randrange(600) for _ in range(4)) for _ in range(3)]
    return [
        TrainingSequence(group_index=0, prompt_ids=ids[0], completion_ids=one, logprobs=(-6.0,) * 4, advantage=sign)
        for one, sign in zip(ids[1:], (1.0, -1.0), strict=True)
    ]


def record_pinning() -> list[int]:
    """Receives the bytes that DeepSpeed asks to pin. On a CPU that does nothing, and on a GPU torch rounds them up."""
    os.environ["DS_ACCELERATOR"] = "cpu"
    from deepspeed import get_accelerator

    sizes: list[int] = []
    get_accelerator().pin_memory = lambda tensor, **_: sizes.append(tensor.nbytes) or tensor
    return sizes


def run_case(folder: Path, case: dict, port: int) -> dict:
    gc.freeze()  # hides from `tensors` what earlier cases have left
    spec = LearnerSpec(
        policy=str(folder),
        learner=LearnerConfig.model_validate(case["learner"]),
        algo=AlgoConfig.model_validate({"kl": {"coefficient": case["kl"]}}),
        completion_budget=4,
        total_updates=4,
        bfloat16_base=bool(case["learner"]["lora"]["rank"]),
        sleeps=bool(case["learner"]["lora"]["rank"]) and not case["learner"]["zero_stage"],
    )
    pinned = record_pinning()
    rendezvous = Rendezvous(rank=0, world_size=1, address="127.0.0.1", port=port, timeout_s=60.0)
    learner = rank.LearnerRank(spec, rendezvous)
    data = sequences()
    first = learner.logprobs(data)
    learner.train([data])
    learner.release_memory()
    learner.save(folder / "saved")
    live = LiveBytes()
    for tensor in tensors():
        live.add(tensor)
    del tensor
    with live:
        learner.train([data])
    found = {"first": first, "reference": learner.reference_logprobs(data), "last": learner.logprobs(data)}
    learner.load(folder / "saved")
    learner.train([data])
    found["again"] = learner.logprobs(data)
    learner.close()
    if spec.learner.zero_stage == 2:
        switched = spec.learner.model_copy(update={"offload_optimizer": not spec.learner.offload_optimizer})
        learner = rank.LearnerRank(replace(spec, learner=switched), rendezvous)
        learner.load(folder / "saved")
        learner.train([data])
        found["switched"] = learner.logprobs(data)
        learner.close()
    return found | {"peak": live.peak, "pinned": sum(pinned)}


def main(folder: Path, cases: list[dict]) -> None:
    tiny_qwen2(initializer_range=0.02, **SIZES).save_pretrained(folder)
    backend.WHOLE_UP_TO = 1000  # as in a real model: the norms and biases
    backend.BUCKET = BUCKET
    rank.check_model = lambda *_, **__: None  # seconds for each case, and tested elsewhere
    port = reserve_port()
    (folder / "found.json").write_text(json.dumps([run_case(folder, case, port) for case in cases]))


if __name__ == "__main__":
    main(Path(sys.argv[1]), json.loads(sys.argv[2]))
