"""Trains a real learner rank beside torch's AdamW on bfloat16 weights, which gets the same gradients."""

from contextlib import closing
from dataclasses import replace

import torch
import torch.distributed as dist
from torch.nn.utils import parameters_to_vector

from trainer.learner.policy import gathered_weights
from trainer.learner.rank import LearnerRank
from trainer.learner.state import find_optimizer_state

UPDATES = 50
RATE = 8e-6


def read_weights(learner, spec):
    named = gathered_weights(learner.policy.language_model, sharded=spec.learner.zero_stage == 3)
    return {name: tensor.detach().bfloat16().clone() for name, tensor in named}


def record_gradients(learner):
    """Returns a dictionary that gets this rank's gradients from autograd, before DeepSpeed sees them."""
    gradients = {}
    for name, parameter in learner.policy.language_model.named_parameters():
        parameter.register_hook(lambda gradient, name=name: gradients.update({name: gradient.clone()}))
    return gradients


def train_beside_torch(spec, rendezvous, shares, folder, resumed_with):
    """Halfway, a new learner with the settings `resumed_with` goes on from a checkpoint."""
    spec = replace(spec, total_updates=UPDATES)
    with closing(LearnerRank(spec, rendezvous)) as learner:
        start = read_weights(learner, spec)
        plain = {name: torch.nn.Parameter(weight.clone()) for name, weight in start.items()}
        optimizer = torch.optim.AdamW(plain.values(), lr=RATE, weight_decay=0.0, fused=True)
        schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda done: 1 - done / UPDATES)
        first_changed, *_ = train_half(learner, shares, plain, schedule)
        learner.save(folder)
    spec = replace(spec, learner=spec.learner.model_copy(update=resumed_with))
    with closing(LearnerRank(spec, rendezvous)) as learner:
        learner.load(folder)
        train_half(learner, shares, plain, schedule)
        state, (master, *_) = find_optimizer_state(learner._engine, spec)
        ours = read_weights(learner, spec)
        return {
            "weights": sum(weight.numel() for weight in start.values()),
            "moved": sum(int((ours[name] != start[name]).sum()) for name in start),
            "different": sum(int((ours[name] != plain[name]).sum()) for name in start),
            "first_changed": first_changed,
            "state_bytes": [tensor.element_size() for tensor in (master, state[master]["exp_avg_sq"])],
        }


def train_half(learner, shares, plain, schedule):
    """Returns the share of weights that each update has changed, as logged and as counted in torch's."""
    gradients, changed = record_gradients(learner), []
    for _ in range(UPDATES // 2):
        logged = learner.train(shares)["policy/changed_weights_share"]
        before = parameters_to_vector(plain.values())
        for name, weight in plain.items():
            mean = gradients.pop(name) / dist.get_world_size()
            dist.all_reduce(mean)
            weight.grad = mean.bfloat16()
        schedule.optimizer.step()
        schedule.step()
        changed.append((logged, float((parameters_to_vector(plain.values()) != before).float().mean())))
    return changed
