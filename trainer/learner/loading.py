"""Loads the policies of a learner rank into host memory, each in the format in which it computes."""

import os

import torch

from trainer.learner.frozen import freeze
from trainer.learner.fused import fuse
from trainer.learner.policy import Policy, add_adapters, load_model
from trainer.learner.products import has_pairs
from trainer.learner.reference import WithoutAdapters
from trainer.learner.spec import LearnerSpec
from trainer.learner.storage import keep_base_narrow, narrow_frozen
from trainer.learner.truncation import Truncation
from trainer.loss.objective import Objective

OFFLOAD_THREADS = 16
"""Most threads of an optimizer step in host memory, whose bandwidth limits it."""


def set_threads(spec: LearnerSpec, world_size: int) -> None:
    """Sets torch's threads for a rank that computes on the CPU, or keeps its optimizer there."""
    if spec.device == "cpu":
        torch.set_num_threads(spec.learner.threads)
    elif spec.learner.offloads:
        torch.set_num_threads(max(1, min(OFFLOAD_THREADS, len(os.sched_getaffinity(0)) // world_size)))


def load_trained(spec: LearnerSpec, *, section: str = "learner") -> Policy:
    """The policy with its adapters, or the parts that `section` freezes. Raises PolicyNotLoadable, QuorumError."""
    config = spec.learner
    policy = _load(spec, spec.policy, narrow=spec.narrows_base)
    model = policy.language_model
    if config.lora.rank:
        add_adapters(model, config.lora, seed=spec.seed)
    freeze(model, *config.kept, section=section)
    if spec.narrows_base:
        keep_base_narrow(model, autocast=spec.autocast)
    elif spec.narrows:
        narrow_frozen(model, exact=spec.device == "cpu")
    if config.gradient_checkpointing:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    return policy


def load_reference(spec: LearnerSpec) -> Policy:
    """The policy of the KL term. Raises PolicyNotLoadable."""
    return _load(spec, spec.reference or spec.policy, narrow=False).eval().requires_grad_(False)


def screens(spec: LearnerSpec) -> bool:
    """Whether the screen is faster than the full output layer in the learner's format."""
    return not spec.autocast or (spec.device == "cpu" and has_pairs())


def screen_output_layers(spec: LearnerSpec, policy: Policy, reference: Policy | WithoutAdapters | None) -> None:
    """Speeds up a frozen output layer. The reference follows the policy, so that equal weights give a KL of 0."""
    if Objective(spec.algo).needs_entropy_gradient:
        return
    is_whole = spec.learner.zero_stage < 3
    is_frozen = not policy.language_model.get_output_embeddings().weight.requires_grad
    if spec.fused and screens(spec) and is_whole and is_frozen:
        policy.screen_logits()
        if isinstance(reference, Policy):
            reference.screen_logits()


def _load(spec: LearnerSpec, folder: str, *, narrow: bool) -> Policy:
    config = spec.learner
    dtype = torch.bfloat16 if narrow or (config.dtype == "bfloat16" and config.zero_stage > 0) else torch.float32
    model = load_model(folder, packing=config.packing, device=spec.device, dtype=dtype)
    if spec.fused:
        fuse(model, spec.device)
    truncation = Truncation(top_k=spec.top_k, top_p=spec.top_p)
    return Policy(model, temperature=spec.temperature, chunk=config.logprob_chunk_tokens, truncation=truncation)
