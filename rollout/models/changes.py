"""What a PEFT adapter does to each tensor of its base. Planning reads only the headers of the files.

Every tensor of the adapter must find its place, with the right shape. An output layer that shares the embedding's
matrix gets one of its own when the adapter changes one of the two, as PEFT computes it.
"""

import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from rollout.models.lora_folder import (
    CONFIG,
    OTHERWISE,
    PREFIX,
    AdapterConfig,
    AdapterUnfit,
    find_weights,
    locate_tensor,
)
from rollout.models.tensors import FLOATS, Stored, list_tensors
from rollout.models.text_model import name_in_text_model, reads_images

HEAD = "lm_head.weight"
_EMBEDDING = re.compile(r"(.*\.)?(embed_tokens|wte|word_embeddings|embeddings?)\.weight")
_FACTOR = re.compile(r"(.+)\.lora_(A|B|embedding_A|embedding_B|magnitude_vector)(\.weight)?")
_STORED_TRANSPOSED = ("gpt2", "openai-gpt")
"""Architectures that keep their linear maps [in, out]. PEFT goes by the layer, whatever fan_in_fan_out says."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Factors:
    """`scale` x `up` [out, R] @ `down` [R, in] is added to a matrix, or with `transposed` its transpose."""

    up: Stored
    down: Stored
    scale: float
    transposed: bool
    magnitudes: Stored | None = None
    """DoRA's length of each row of the sum (arXiv 2402.09353)."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Changes:
    """The merged model, before anything is computed."""

    weights: dict[str, Stored]
    """Its tensors: the base's, or those that the adapter has in their place."""
    factors: dict[str, Factors]
    config: dict[str, Any]
    """Its config.json."""


def plan_changes(adapter: Path, settings: AdapterConfig, base: dict[str, Stored], config: dict[str, Any]) -> Changes:
    """`base` and `config` are the base's tensors and config.json. Raises ModelFolderMissing."""
    file = find_weights(adapter)
    embedding = next((name for name in base if _EMBEDDING.fullmatch(name)), None)
    tied = embedding is not None and bool(config.get("tie_word_embeddings", HEAD not in base))
    weights = base | ({HEAD: base[embedding]} if embedding and tied and HEAD not in base else {})
    whole, parts = _sort_tensors(file)

    def locate(name: str) -> str:
        if (found := locate_tensor(name if name in weights else name_in_text_model(name) or name, weights)) is None:
            raise AdapterUnfit(f"{file} changes {name}, which its base model lacks: is it made for another model?")
        return found

    replaced = {locate(name): tensor for name, tensor in whole.items()}
    if embedding and tied:
        replaced = _share_replacement(replaced, (embedding, HEAD), settings)
    config = config | _check_shapes(file, replaced, weights, (embedding, HEAD))
    weights |= replaced
    factors = {}
    for module, named in parts.items():
        name = locate(f"{module}.weight")
        transposed = config.get("model_type") in _STORED_TRANSPOSED and name != HEAD
        factors[name] = _pair_factors(file, module, named, settings, weights[name].shape, transposed=transposed)
    if tied and {embedding, HEAD} & {*replaced, *factors}:
        config = config | {"tie_word_embeddings": False}
    elif HEAD not in base:
        weights.pop(HEAD, None)
    return Changes(weights=weights, factors=factors, config=config)


def check_scales(adapter: Path, settings: AdapterConfig) -> None:
    """Raises AdapterUnfit if all factors are multiplied by 0."""
    _, parts = _sort_tensors(find_weights(adapter))
    if parts and not any(map(settings.find_scale, parts)):
        name = "alpha_pattern" if settings.lora_alpha else "lora_alpha"
        raise AdapterUnfit(
            f"{adapter / CONFIG} has {name} 0, so the adapter changes nothing: write the lora_alpha of its training "
            "there (in verl, that is actor_rollout_ref.model.lora_alpha)"
        )


def are_factors_zero(adapter: Path) -> bool:
    """Whether each module has a factor of zeros. It reads only up to the first trained module."""
    _, parts = _sort_tensors(find_weights(adapter))
    is_trained = (all(factor.read().any() for factor in named.values()) for named in parts.values())
    return bool(parts) and not any(is_trained)


def _sort_tensors(file: Path) -> tuple[dict[str, Stored], dict[str, dict[str, Stored]]]:
    """Whole tensors by name, and factors by module and kind."""
    whole: dict[str, Stored] = {}
    parts: dict[str, dict[str, Stored]] = {}
    for saved, tensor in list_tensors([file]).items():
        name = saved.removeprefix(PREFIX)
        if reads_images(name):  # only the language model of such a base is used
            continue
        if found := _FACTOR.fullmatch(name):
            parts.setdefault(found[1], {})[found[2]] = tensor
        elif ".lora_" in name:
            raise AdapterUnfit(f"{file} has {name}, which is no part of plain LoRA: {OTHERWISE}")
        else:
            whole[name.replace(".base_layer.", ".")] = tensor
    if not whole and not parts:
        raise AdapterUnfit(f"{file} holds no tensor of a language model: save the adapter again")
    return whole, parts


def _share_replacement(
    replaced: dict[str, Stored], pair: tuple[str, str], settings: AdapterConfig
) -> dict[str, Stored]:
    """A saved matrix stands for both of a tied pair, unless modules_to_save has made it a copy."""
    for name, twin in (pair, pair[::-1]):
        is_copy = name.removesuffix(".weight").endswith(tuple(settings.modules_to_save or ()))
        if name in replaced and (settings.ensure_weight_tying or not is_copy):
            return {twin: replaced[name]} | replaced
    return replaced


def _check_shapes(
    file: Path, replaced: dict[str, Stored], weights: dict[str, Stored], pair: tuple[str | None, str]
) -> dict[str, int]:
    """Returns what changes in config.json: with added tokens, embedding and output layer have more rows."""
    other = {name: tensor.shape for name, tensor in replaced.items() if tensor.shape != weights[name].shape}
    if not other:
        return {}
    name, shape = next(iter(other.items()))
    if other == dict.fromkeys(pair, shape) and shape[1:] == weights[name].shape[1:]:
        return {"vocab_size": shape[0]}
    raise AdapterUnfit(f"{file} has {name} as {list(shape)}, and its base model as {list(weights[name].shape)}")


def _pair_factors(
    file: Path,
    module: str,
    named: dict[str, Stored],
    settings: AdapterConfig,
    shape: tuple[int, ...],
    *,
    transposed: bool,
) -> Factors:
    kind = "embedding_" if "embedding_A" in named else ""
    transposed = transposed or bool(kind)
    needed = {f"{kind}A", f"{kind}B", *(["magnitude_vector"] if settings.use_dora else [])}
    if named.keys() != needed or any(tensor.dtype not in FLOATS for tensor in named.values()):
        raise AdapterUnfit(f"{file} is damaged: {module} needs lora_{', lora_'.join(sorted(needed))}, in floats")
    if len(shape) != 2 or (settings.use_dora and transposed):
        raise AdapterUnfit(f"{file} adapts {module}, which is no linear layer: {OTHERWISE}")
    outputs, inputs = shape[::-1] if transposed else shape
    rank = settings.find_rank(module)
    expected = {f"{kind}A": (rank, inputs), f"{kind}B": (outputs, rank), "magnitude_vector": (outputs,)}
    for part, tensor in named.items():
        if tensor.shape != expected[part]:
            raise AdapterUnfit(
                f"{file} has {module}.lora_{part} as {list(tensor.shape)}, but rank {rank} over its base model needs "
                f"{list(expected[part])}: is it made for another model?"
            )
    factors = Factors(
        up=named[f"{kind}B"], down=named[f"{kind}A"], scale=settings.find_scale(module), transposed=transposed
    )
    return replace(factors, magnitudes=named.get("magnitude_vector"))
