"""A `sitecustomize` module for a training, which lets chosen passes run out of memory.

FAILING_PASSES is a JSON list. Each entry has the `phase`, the `number` of the pass in its process, the `rank` (null:
SFT), and a `marker` file that is written at the failure, so that it happens once.
"""

import json
import os
import sys
from importlib.machinery import PathFinder
from pathlib import Path


def disturb(policy_class):
    import torch

    failures = json.loads(os.environ["FAILING_PASSES"])
    forward = policy_class.forward

    def fail(failure):
        Path(failure["marker"]).touch()
        raise torch.OutOfMemoryError("CUDA out of memory. Tried to allocate 2.00 GiB")

    def disturbed(policy, *arguments, **keywords):
        logp, entropy = forward(policy, *arguments, **keywords)
        rank = torch.distributed.get_rank() if torch.distributed.is_initialized() else None
        is_model_check = policy._chunk < 8
        for failure in failures:
            if is_model_check or not logp.requires_grad or failure["rank"] != rank:
                continue
            failure["number"] -= 1
            if failure["number"] or Path(failure["marker"]).exists():
                continue
            if failure["phase"] == "forward":
                fail(failure)
            logp.register_hook(lambda _, failure=failure: fail(failure))
        return logp, entropy

    policy_class.forward = disturbed


class Finder:
    """Changes the policy's class when a process imports it."""

    def find_spec(self, name, path, target=None):
        if name != "trainer.learner.policy":
            return None
        spec = PathFinder.find_spec(name, path)
        execute = spec.loader.exec_module

        def execute_and_disturb(module):
            execute(module)
            disturb(module.Policy)

        spec.loader.exec_module = execute_and_disturb
        return spec


if __name__ == "sitecustomize":
    sys.meta_path.insert(0, Finder())
