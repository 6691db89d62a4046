"""A small policy with random weights, and the same model in the CPU decoder's kernels."""

import functools

import torch
from transformers import LlamaConfig, LlamaModel, Qwen2Config, Qwen2Model, SmolLM3Config, SmolLM3Model

from rollout.cpu.kernel import Layer, Model

WIDTH, HIDDEN, INNER, VOCABULARY = 64, 99, 96, 50


Policy = Qwen2Model | LlamaModel | SmolLM3Model
KINDS = {
    "qwen2": (Qwen2Model, Qwen2Config),
    "llama": (LlamaModel, LlamaConfig),
    "smollm3": (SmolLM3Model, functools.partial(SmolLM3Config, no_rope_layers=[1, 0], pad_token_id=None)),
}


def policy(heads: int, key_heads: int, kind: str = "qwen2", hidden: int = HIDDEN, inner: int = INNER) -> Policy:
    torch.manual_seed(0)
    model_type, config_type = KINDS[kind]
    shape = config_type(
        vocab_size=VOCABULARY,
        hidden_size=hidden,
        intermediate_size=inner,
        num_hidden_layers=2,
        num_attention_heads=heads,
        num_key_value_heads=key_heads,
        head_dim=WIDTH,
        initializer_range=0.2,
    )
    model = model_type(shape).eval()
    for name, parameter in model.named_parameters():
        if "norm" in name or "bias" in name:
            torch.nn.init.normal_(parameter, 0.5, 0.5)
    return model


def angles(model: Policy, positions: int) -> torch.Tensor:
    cos, sin = model.rotary_emb(torch.zeros(1), torch.arange(positions)[None])
    return torch.cat([cos[0, :, : WIDTH // 2], sin[0, :, : WIDTH // 2]], dim=1).contiguous()


def kernels_model(model: Policy, caches: list[torch.Tensor], positions: int) -> Model:
    layers = []
    for layer, cache in zip(model.layers, caches, strict=True):
        attention, mlp = layer.self_attn, layer.mlp
        projected = (attention.q_proj, attention.k_proj, attention.v_proj)
        layers.append(
            Layer(
                input_norm=layer.input_layernorm.weight,
                qkv=torch.cat([part.weight for part in projected]),
                qkv_bias=torch.cat(
                    [p.weight.new_zeros(len(p.weight)) if p.bias is None else p.bias for p in projected]
                ),
                out=attention.o_proj.weight,
                post_norm=layer.post_attention_layernorm.weight,
                gate_up=torch.cat([mlp.gate_proj.weight, mlp.up_proj.weight]),
                down=mlp.down_proj.weight,
                cache=cache,
                rotates=bool(getattr(attention, "use_rope", True)),
            )
        )
    return Model(
        layers=layers,
        norm=model.norm.weight,
        angles=angles(model, positions),
        heads=model.config.num_attention_heads,
        key_heads=model.config.num_key_value_heads,
        scaling=WIDTH**-0.5,
        epsilon=model.config.rms_norm_eps,
    )
