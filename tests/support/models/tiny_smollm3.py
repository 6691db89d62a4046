"""A tiny SmolLM3 with random weights, and with the real tokenizer and chat template from the hub."""

from pathlib import Path

import pytest

from conf.revisions import PINNED

NAME = "HuggingFaceTB/SmolLM3-3B"
_FILES = ("tokenizer.json", "tokenizer_config.json", "special_tokens_map.json", "chat_template.jinja")


def write_tiny_smollm3(folder: Path) -> Path:
    """Its fourth layer has no rotary positions. Skips the test where the hub does not give the tokenizer."""
    import torch
    from huggingface_hub import hf_hub_download
    from huggingface_hub.errors import RevisionNotFoundError
    from transformers import SmolLM3Config, SmolLM3ForCausalLM

    try:
        files = [Path(hf_hub_download(NAME, name, revision=PINNED[NAME])) for name in _FILES]
    except RevisionNotFoundError:
        pytest.fail(f"the hub lacks the commit of {NAME} that conf/revisions.py pins")
    except OSError as error:
        pytest.skip(f"needs the tokenizer of {NAME}: {error}")
    sizes = {"hidden_size": 64, "intermediate_size": 96, "num_attention_heads": 2, "num_key_value_heads": 1}
    config = SmolLM3Config(**sizes, num_hidden_layers=5, eos_token_id=128012, initializer_range=0.2)
    torch.manual_seed(0)
    SmolLM3ForCausalLM(config).save_pretrained(folder)
    for file in files:
        (folder / file.name).write_bytes(file.read_bytes())
    return folder
