"""Runs the decoding steps of a Qwen2 or a Llama on a CPU as one call of decoder.c.

For a small policy, most of a step is overhead: forty calls for each layer through Python, vLLM's modules and torch's
dispatcher. In addition, vLLM's attention for CPUs handles one row at a time, so it reads a prompt's keys and values
once for each completion. Here all completions of a prompt attend to it together.

vLLM still does everything else: batches in which a row has more than one new token, other architectures and dtypes,
attention with windows or sinks, biases outside the projections of queries, keys and values, and cache layouts other
than "vec" (x86).
"""

import ctypes
from functools import partial
from typing import Any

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

from rollout.cpu.kernel import CHUNK, TILE, Kernel, Layer, Model, Rows, compile_kernel, project

SERVED: dict[type, type] = {Qwen2Model: Qwen2DecoderLayer, LlamaModel: LlamaDecoderLayer}
"""The type of the layers in each supported model. Both types have the same parts. Subclasses are not supported, because
they may compute something else."""


def keep_weights() -> None:
    """Makes vLLM keep the weights as they were loaded, and multiply with torch. Call it before an engine starts; it
    applies to all later engines of this process. Otherwise vLLM gives oneDNN a copy in its own layout and drops the
    weights.
    """
    _custom_ops._supports_onednn = False


def install(worker: Any) -> None:
    """Gives a worker's model the kernel, if the model is supported. An argument of vLLM's `collective_rpc`. Raises
    EngineStartFailed.
    """
    model: Any = getattr(worker.model_runner.model, "model", None)
    if _serves(model):
        library = compile_kernel()
        model.forward = Decoder(library, model).forward
        worker.model_runner.model.lm_head.cpu_linear = partial(project, library)


def _serves(model: Any) -> bool:
    kind = SERVED.get(type(model))
    return kind is not None and all(type(layer) is kind and _serves_layer(layer) for layer in model.layers)


def _serves_layer(layer: Any) -> bool:
    projections, attention, mlp = layer.self_attn, layer.self_attn.attn, layer.mlp
    if isinstance(layer, Qwen2DecoderLayer) and projections.qk_norm:
        return False
    rotary, impl = projections.rotary_emb, attention.impl
    return (
        type(rotary) in (RotaryEmbedding, Llama3RotaryEmbedding)
        and rotary.is_neox_style
        and rotary.rotary_dim == rotary.head_size
        and type(impl) is CPUAttentionBackendImpl
        and impl.attn_type == AttentionType.DECODER
        and (impl.alibi_slopes, impl.sinks, impl.sliding_window, impl.logits_soft_cap) == (None, None, -1, 0)
        and impl.head_size % TILE == 0
        and impl.num_queries_per_kv <= CHUNK
        and attention.isa == "vec"
        and attention.dtype == attention.kv_cache_torch_dtype == torch.float32
        and all(part.bias is None for part in (projections.o_proj, mlp.gate_up_proj, mlp.down_proj))
        and type(mlp.down_proj.quant_method) is UnquantizedLinearMethod
        and mlp.down_proj.weight.ndim == 2
    )


class Decoder:
    """Runs one model through the kernel."""

    def __init__(self, library: ctypes.CDLL, model: Any) -> None:
        self._embed, self._otherwise = model.embed_input_ids, model.forward
        self._layer = model.layers[0].self_attn.attn.layer_name
        # A weight update copies into the tensors that there are: vLLM keeps their addresses, as CUDA graphs hold them.
        self._kernel = Kernel(library, _model(model))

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
        if not whole or metadata is None or metadata.max_query_len > 1 or not metadata.causal:
            return self._otherwise(input_ids, positions, intermediate_tensors, inputs_embeds)
        count = metadata.num_actual_tokens
        hidden = self._embed(input_ids)
        rows = Rows(
            positions=positions[:count],
            slots=context.slot_mapping[self._layer][:count],
            table=metadata.block_table[:count],
            lengths=metadata.seq_lens[:count],
        )
        self._kernel.decode(rows, hidden[:count])
        return hidden


def _model(model: Any) -> Model:
    attention = model.layers[0].self_attn
    return Model(
        layers=[_layer(layer) for layer in model.layers],
        norm=model.norm.weight,
        angles=attention.rotary_emb.cos_sin_cache,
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
        qkv_bias=torch.zeros(len(qkv.weight)) if qkv.bias is None else qkv.bias,
        out=attention.o_proj.weight,
        post_norm=layer.post_attention_layernorm.weight,
        gate_up=mlp.gate_up_proj.weight,
        down=mlp.down_proj.weight,
        cache=attention.attn.kv_cache,
    )
