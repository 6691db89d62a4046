"""Runs the forward passes of a Qwen2, a Llama or a SmolLM3 on a CPU as one call of decoder.c.

For a small policy, most of a step is overhead: forty calls for each layer through Python, vLLM's modules and torch's
dispatcher. In addition, vLLM's attention for CPUs handles one row at a time, so it reads a prompt's keys and values
once for each completion. Here all completions of a prompt attend to it together. Completions that have been equal so
far are computed once. Each still gets its own keys and values, and draws its own next token.

In bfloat16 the kernel also reads prompts. It keeps the residual stream in float32, which vLLM's layers do not.

vLLM still does everything else: float32 batches that consist mostly of prompts, other architectures, attention with
windows or sinks, biases outside the projections of queries, keys and values, and cache layouts other than "vec" (x86
without AMX).

All this describes vLLM's steps. scheduler.py calls the same kernel without them (`make_passes`), also for prompts.
"""

import ctypes
import re
from collections.abc import Hashable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import numpy as np
import torch
from vllm import _custom_ops
from vllm.forward_context import get_forward_context
from vllm.model_executor.layers.linear import UnquantizedLinearMethod
from vllm.model_executor.layers.rotary_embedding.base import RotaryEmbedding
from vllm.model_executor.layers.rotary_embedding.llama3_rope import Llama3RotaryEmbedding
from vllm.model_executor.models.llama import LlamaDecoderLayer, LlamaModel
from vllm.model_executor.models.qwen2 import Qwen2DecoderLayer, Qwen2Model
from vllm.v1.attention.backend import AttentionType
from vllm.v1.attention.backends.cpu_attn import CPUAttentionBackendImpl

from rollout.cpu import adapting, smollm3
from rollout.cpu.kernel import CHUNK, TILE, Kernel, Layer, Matrix, Model, Rows, distinct, project
from rollout.cpu.loading import load_kernel
from rollout.cpu.memory import release_pages
from rollout.cpu.passes import Passes
from rollout.cpu.rounded import GROUP, RoundedHead, take_rows
from rollout.weights.handle import SharedMemoryHandle
from rollout.weights.transport import SHARED_BYTES

SERVED: dict[type, type] = {Qwen2Model: Qwen2DecoderLayer, LlamaModel: LlamaDecoderLayer}
"""The type of the layers in each supported model. Both types have the same parts. Subclasses are not supported, because
they may compute something else."""
PROMPT_TOKENS = 8
"""A float32 batch with more than this many new tokens for each sequence is left to vLLM, whose products suit long
prompts."""
_PARTS = {"self_attn": ("qkv", "out"), "mlp": ("gate_up", "down")}
"""The kernel's matrices in each part of a layer."""
_DECODERS: "WeakKeyDictionary[Any, Decoder]" = WeakKeyDictionary()


def keep_weights() -> None:
    """Makes vLLM keep the weights as they were loaded, and multiply with torch. Call it before an engine starts; it
    applies to all later engines of this process. Otherwise vLLM gives oneDNN a copy in its own layout and drops the
    weights.
    """
    _custom_ops._supports_onednn = False


def install(worker: Any, threads: int = 1, may_round: bool = False) -> str | None:
    """Gives a worker's model the kernel, if the model is supported. Returns a sentence if it is supported and gets
    slower code all the same. `may_round`: the weights may be rounded (rounded.py). An argument of `collective_rpc`.
    """
    model: Any = getattr(worker.model_runner.model, "model", None)
    if not _serves(model):
        return None
    flags = ("-fopenmp",) if threads > 1 else ()
    library, note = load_kernel(model.norm.weight.dtype, flags=flags, rounded=may_round and _can_round(model))
    if library is not None:
        _DECODERS[worker] = Decoder(library, worker.model_runner, threads)
    return note


def find_decoder(worker: Any) -> "Decoder | None":
    """What `install` has given a worker. An argument of `collective_rpc`, for a worker in the caller's process."""
    return _DECODERS.get(worker)


def _serves(model: Any) -> bool:
    kind = SERVED.get(type(model))
    if kind is None or not all(type(layer) is kind and _serves_layer(layer) for layer in model.layers):
        return False
    return any(map(_rotates, model.layers))


def _can_round(model: Any) -> bool:
    layer = model.layers[0]
    linears = (layer.self_attn.qkv_proj, layer.self_attn.o_proj, layer.mlp.down_proj)
    has_instructions = torch.backends.cpu.get_cpu_capability() in ("AVX2", "AVX512")
    fits = all(linear.weight.shape[1] % GROUP == 0 for linear in linears)
    return has_instructions and fits and not _shares_weights(model)


def _shares_weights(model: Any) -> bool:
    """Whether the weights stay in the pages of their files. A rounded copy would take the memory that this saves."""
    is_narrow = model.norm.weight.dtype == torch.bfloat16
    return is_narrow and sum(weight.nbytes for weight in model.parameters()) >= SHARED_BYTES


def _rotates(layer: Any) -> bool:
    return not isinstance(layer.self_attn.rotary_emb, smollm3.NoRotation)


def _serves_rotation(rotary: Any) -> bool:
    known = type(rotary) in (RotaryEmbedding, Llama3RotaryEmbedding)
    return known and rotary.is_neox_style and rotary.rotary_dim == rotary.head_size


def _serves_layer(layer: Any) -> bool:
    projections, attention, mlp = layer.self_attn, layer.self_attn.attn, layer.mlp
    if isinstance(layer, Qwen2DecoderLayer) and projections.qk_norm:
        return False
    impl = attention.impl
    return (
        (not _rotates(layer) or _serves_rotation(projections.rotary_emb))
        and type(impl) is CPUAttentionBackendImpl
        and impl.attn_type == AttentionType.DECODER
        and (impl.alibi_slopes, impl.sinks, impl.sliding_window, impl.logits_soft_cap) == (None, None, -1, 0)
        and impl.head_size % TILE == 0
        and impl.num_queries_per_kv <= CHUNK
        and attention.isa == "vec"
        and attention.dtype == attention.kv_cache_torch_dtype
        and all(part.bias is None for part in (projections.o_proj, mlp.gate_up_proj, mlp.down_proj))
        and type(mlp.down_proj.quant_method) is UnquantizedLinearMethod
        and all(_multiplies(part.weight) for part in (projections.qkv_proj, projections.o_proj, mlp.down_proj))
    )


def _multiplies(weight: torch.Tensor) -> bool:
    """Whether vLLM has kept these weights, and the kernel has a product for them."""
    if weight.ndim != 2:
        return False
    return weight.dtype == torch.float32 or (weight.dtype == torch.bfloat16 and weight.shape[1] % 2 == 0)


class Decoder:
    """Runs one model through the kernel."""

    def __init__(self, library: ctypes.CDLL, runner: Any, threads: int = 1) -> None:
        """Takes the place of the forward pass and of the output layer of the runner's model."""
        self._runner, self._library, model = runner, library, runner.model.model
        self._embed, self._otherwise = model.embed_input_ids, model.forward
        self._layer = model.layers[0].self_attn.attn.layer_name
        # A weight update copies into the tensors that there are: vLLM keeps their addresses, as CUDA graphs hold them.
        self._kernel = Kernel(library, _model(model), threads)
        self._threads = threads
        pool, head = self._kernel.pool, runner.model.lm_head.weight
        self._head = Matrix(library, head) if pool is None else RoundedHead(pool, head)
        self.rounds_weights = pool is not None
        self._dtype = self._head.weight.dtype
        model.forward, runner.model.lm_head.cpu_linear = self.forward, self._project

    def reload(self, names: Sequence[str]) -> None:
        """Follows an update of these weights, by their names in a checkpoint. They replace any adapters."""
        adapting.clear_adapters(self._kernel)
        found = [re.match(r"model\.layers\.(\d+)\.(\w+)", name) for name in names]
        for layer, part in {(int(one[1]), one[2]) for one in found if one}:
            for name in _PARTS.get(part, ()):
                self._kernel.matrices[layer][name].reload()
        if any("embed_tokens" in name or "lm_head" in name for name in names):
            self._head.reload()
        self._runner.model.lm_head.cpu_linear = self._project  # an update gives the layer torch's product again

    def load(self, tensors: Mapping[str, torch.Tensor]) -> None:
        """Gives a kernel that rounds an update. vLLM's matrices do not get it, so only `make_passes` knows it."""
        rows = adapting.locate_rows(self._kernel)
        others = [name for name in tensors if name not in rows]
        self._runner.model.load_weights((name, tensors[name]) for name in others)
        self.reload([name for name in others if not name.startswith("model.layers.")])
        for name, (matrix, first) in rows.items():
            matrix.round_rows(tensors.get(name, matrix.weight[:0]), first)  # without rows, it only reads the bias

    def takes_adapters(self, handle: SharedMemoryHandle) -> bool:
        """A merge into bfloat16 would round small updates away. In float32 it is exact."""
        return self._dtype == torch.bfloat16 and adapting.takes_adapters(self._kernel, handle)

    def adapt(self, factors: Mapping[str, torch.Tensor]) -> None:
        """Only `make_passes` knows these adapters."""
        adapting.set_adapters(self._kernel, factors)

    def share_weights(self, folder: Path) -> None:
        """For a model that has just loaded the weights of `folder`."""
        model = self._runner.model.model
        if _shares_weights(model):
            adapting.share_weights(self._kernel, model.embed_tokens.weight, folder)
            self._head.reload()

    def make_passes(self) -> Passes:
        """For a scheduler of ours. If the kernel rounds, vLLM's matrices are lost until they are loaded again."""
        model, vocabulary = self._runner.model, self._runner.model_config.get_vocab_size()
        processor = model.logits_processor
        has_plain_logits = processor.scale == 1 and processor.soft_cap is None and len(self._head.weight) == vocabulary

        for matrix, _ in adapting.locate_rows(self._kernel).values():
            release_pages(matrix.weight.untyped_storage())

        def head(hidden: torch.Tensor, temperatures: Sequence[float]) -> Any:
            if isinstance(self._head, RoundedHead) and has_plain_logits:
                return self._head.screen(hidden, temperatures)
            return model.compute_logits(hidden.to(self._dtype))

        embed = partial(take_rows, model.model.embed_tokens.weight)
        return Passes(self._library, self._kernel, embed=embed, head=head, vocabulary=vocabulary)

    def _project(self, hidden: torch.Tensor, weight: torch.Tensor, bias: torch.Tensor | None) -> torch.Tensor:
        assert weight.data_ptr() == self._head.weight.data_ptr()
        if isinstance(self._head, RoundedHead):
            logits = self._head.project(hidden.float())
            return logits if bias is None else logits + bias
        return project(self._library, hidden, self._head, bias, self._threads)

    def forward(
        self,
        input_ids: torch.Tensor,
        positions: torch.Tensor,
        intermediate_tensors: Any = None,
        inputs_embeds: Any = None,
    ) -> Any:
        """Like the model's own forward: tokens and positions [N] -> [N, H]. It skips the layers' hooks of the KV
        connector, because ours do nothing.
        """
        context = get_forward_context()
        metadata = context.attn_metadata[self._layer] if isinstance(context.attn_metadata, dict) else None
        whole = intermediate_tensors is None and inputs_embeds is None
        served = whole and metadata is not None and metadata.causal
        if metadata is None or not served or self._leaves_to_vllm(metadata):
            return self._otherwise(input_ids, positions, intermediate_tensors, inputs_embeds)
        count = metadata.num_actual_tokens
        new = np.diff(metadata.query_start_loc.numpy())
        owners = np.repeat(np.arange(len(new)), new)
        firsts, sources = distinct(self._keys(owners, new, positions[:count].tolist()))
        rows = Rows(
            positions=positions[firsts],
            slots=context.slot_mapping[self._layer][:count],
            sources=sources,
            table=metadata.block_table[torch.from_numpy(owners)[firsts]],
            lengths=(positions[firsts] + 1).int(),
        )
        hidden = self._embed(input_ids[firsts]).float()
        self._kernel.decode(rows, hidden)
        hidden = hidden.to(self._dtype)  # the output layer would round it so
        return hidden if len(firsts) == count else hidden.index_select(0, sources)

    def _leaves_to_vllm(self, metadata: Any) -> bool:
        return self._dtype == torch.float32 and metadata.num_actual_tokens > PROMPT_TOKENS * len(metadata.seq_lens)

    def _keys(self, owners: np.ndarray, new: np.ndarray, positions: list[int]) -> list[Hashable]:
        """For each new token a key, which is equal for tokens with equal results: the text up to it. Tokens of prompts
        are not compared. `owners`: the sequence of each token. `new`: the number of new tokens of each sequence.
        """
        texts, single = self._runner.input_batch.token_ids_cpu, (new == 1).tolist()
        each = zip(owners.tolist(), positions, strict=True)
        return [texts[row, : place + 1].tobytes() if single[row] else (row, place) for row, place in each]


def _model(model: Any) -> Model:
    attention = next(filter(_rotates, model.layers)).self_attn
    angles = attention.rotary_emb.cos_sin_cache
    return Model(
        layers=[_layer(layer) for layer in model.layers],
        norm=model.norm.weight,
        angles=angles if angles.dtype == torch.float32 else attention.rotary_emb._compute_cos_sin_cache(),
        heads=attention.num_heads,
        key_heads=attention.num_kv_heads,
        scaling=attention.scaling,
        epsilon=model.norm.variance_epsilon,
    )


def _layer(layer: Any) -> Layer:
    attention, mlp = layer.self_attn, layer.mlp
    qkv = attention.qkv_proj
    return Layer(
        input_norm=layer.input_layernorm.weight,
        qkv=qkv.weight,
        qkv_bias=qkv.weight.new_zeros(len(qkv.weight)) if qkv.bias is None else qkv.bias,
        out=attention.o_proj.weight,
        post_norm=layer.post_attention_layernorm.weight,
        gate_up=mlp.gate_up_proj.weight,
        down=mlp.down_proj.weight,
        cache=attention.attn.kv_cache,
        rotates=_rotates(layer),
    )
