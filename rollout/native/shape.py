"""The sizes of a model from its config.json, checked before any of them reaches C."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from rollout.errors import RolloutError

ARCHITECTURES = ("llama", "qwen2", "qwen3", "smollm3")
_LARGEST = 1_000_000
"""No size is larger. Token ids also stay within the characters of `spell_tokens`."""
_WIDEST = 16_384
"""One row of features lies on the stack."""
_SMOLLM3_DEFAULTS = {"num_key_value_heads": 4, "rope_theta": 2_000_000.0, "tie_word_embeddings": True}
"""Where they differ from those of the other architectures."""


class Unsupported(RolloutError):
    """The native engine cannot run this model, though vLLM may."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Shape:
    """A decoder with RMS norms, rotary positions and a gated MLP."""

    layers: int
    hidden: int
    intermediate: int
    heads: int
    key_heads: int
    head_size: int
    vocabulary: int
    epsilon: float
    frequencies: tuple[float, ...]
    """Radians a position, for each pair of a head's features."""
    unrotated: frozenset[int]
    """The layers without rotary positions, counted from 0."""
    tied: bool
    """The output layer is the embedding, unless the weights hold one of its own."""
    head_norms: bool
    """Queries and keys are normalised."""
    biased: frozenset[str]
    """The projections with a bias, such as "q_proj"."""


def read_shape(config: Mapping[str, Any]) -> Shape:
    """Missing fields have the defaults of transformers. Raises Unsupported."""
    _check_kind(config)
    if config["model_type"] == "smollm3":
        config = _SMOLLM3_DEFAULTS | dict(config)
    kind, hidden, heads = config["model_type"], _size(config, "hidden_size"), _size(config, "num_attention_heads")
    key_heads = _size(config, "num_key_value_heads", heads)
    head_size = _size(config, "head_dim", 128 if kind == "qwen3" else hidden // heads)
    if hidden > _WIDEST:
        raise Unsupported(f"its hidden_size of {hidden:,} is above {_WIDEST:,}")
    if heads % key_heads or head_size % 2:
        raise Unsupported(f"{heads} heads of size {head_size} with {key_heads} key heads do not fit together")
    biased = {"q_proj", "k_proj", "v_proj"} if kind == "qwen2" or config.get("attention_bias") else set()
    if kind != "qwen2" and config.get("attention_bias"):
        biased.add("o_proj")
    if kind in ("llama", "smollm3") and config.get("mlp_bias"):
        biased |= {"gate_proj", "up_proj", "down_proj"}
    return Shape(
        layers=_size(config, "num_hidden_layers"),
        hidden=hidden,
        intermediate=_size(config, "intermediate_size"),
        heads=heads,
        key_heads=key_heads,
        head_size=head_size,
        vocabulary=_size(config, "vocab_size"),
        epsilon=_number(config, "rms_norm_eps", 1e-6),
        frequencies=_read_frequencies(config, head_size),
        unrotated=_read_unrotated(config) if kind == "smollm3" else frozenset(),
        tied=bool(config.get("tie_word_embeddings")),
        head_norms=kind == "qwen3",
        biased=frozenset(biased),
    )


def _check_kind(config: Mapping[str, Any]) -> None:
    if config.get("model_type") not in ARCHITECTURES:
        raise Unsupported(f"its model_type is {config.get('model_type')!r}, and none of {', '.join(ARCHITECTURES)}")
    if config.get("hidden_act", "silu") != "silu":
        raise Unsupported(f"its hidden_act is {config['hidden_act']!r}, and not silu")
    if config.get("quantization_config"):
        raise Unsupported("its weights are already quantised")
    kinds = config.get("layer_types") or []
    if config.get("use_sliding_window") or not isinstance(kinds, list) or any(one != "full_attention" for one in kinds):
        raise Unsupported("it has attention with a sliding window")


def _read_frequencies(config: Mapping[str, Any], head_size: int) -> tuple[float, ...]:
    rope = config.get("rope_scaling") or config.get("rope_parameters") or {}
    if not isinstance(rope, dict) or any(isinstance(value, dict) for value in rope.values()):
        raise Unsupported("its rope_parameters are not one set of numbers")
    if config.get("rope_interleaved") or _number({**config, **rope}, "partial_rotary_factor", 1.0) != 1:
        raise Unsupported("its rotary positions are interleaved or partial")
    theta = _number({**config, **rope}, "rope_theta", 10_000.0)
    plain = [theta ** (-pair / head_size) for pair in range(0, head_size, 2)]
    kind = rope.get("rope_type", rope.get("type", "default"))
    if kind == "default":
        return tuple(plain)
    if kind != "llama3":
        raise Unsupported(f"its rope_type is {kind!r}, and neither default nor llama3")
    factor, low, high = (_number(rope, name) for name in ("factor", "low_freq_factor", "high_freq_factor"))
    context = _number(rope, "original_max_position_embeddings")
    if high <= low:
        raise Unsupported("its high_freq_factor is not above its low_freq_factor")
    # Slow pairs are stretched by the factor, fast ones are kept, and those between are mixed.
    kept = [min(1.0, max(0.0, (context * one / math.tau - low) / (high - low))) for one in plain]
    return tuple(one * (share + (1 - share) / factor) for one, share in zip(plain, kept, strict=True))


def _read_unrotated(config: Mapping[str, Any]) -> frozenset[int]:
    layers, rotated = _size(config, "num_hidden_layers"), config.get("no_rope_layers")  # despite its name, 1 rotates
    if rotated is None:
        interval = _size(config, "no_rope_layer_interval", 4)
        return frozenset(range(interval - 1, layers, interval))
    if not isinstance(rotated, list) or len(rotated) < layers or any(flag not in (0, 1) for flag in rotated):
        raise Unsupported(f"its no_rope_layers are not a 0 or 1 for each of {layers} layers")
    return frozenset(layer for layer in range(layers) if not rotated[layer])


def _size(config: Mapping[str, Any], name: str, default: int | None = None) -> int:
    value = default if config.get(name) is None else config[name]
    if type(value) is not int or not 0 < value <= _LARGEST:
        raise Unsupported(f"its {name} is {value!r}, and no whole number from 1 to {_LARGEST:,}")
    return value


def _number(config: Mapping[str, Any], name: str, default: float | None = None) -> float:
    value = default if config.get(name) is None else config[name]
    if not isinstance(value, int | float) or not 1e-30 < value < 1e30:
        raise Unsupported(f"its {name} is {value!r}, and no positive number")
    return float(value)
