"""Chat templates with and without think tags."""

from tokenizers import AddedToken, Tokenizer, models, pre_tokenizers
from tokenizers.decoders import ByteLevel
from transformers import PreTrainedTokenizerFast

ROLES = "{% for m in messages %}<|{{ m.role }}|>{{ m.content | trim }}{% endfor %}{% if add_generation_prompt %}"
PLAIN = ROLES + "<|assistant|>{% endif %}"
R1 = ROLES + "<|assistant|><think>\n{% endif %}"
QWEN3 = (
    ROLES + "<|assistant|>{% if enable_thinking is defined and not enable_thinking %}<think>\n\n</think>\n\n{% endif %}"
    "{% endif %}"
)


def tokenizer_of(template: str, *, special_tags: bool = False) -> PreTrainedTokenizerFast:
    letters = {token: number for number, token in enumerate(sorted(pre_tokenizers.ByteLevel.alphabet()))}
    backend = Tokenizer(models.BPE(vocab=letters, merges=[]))
    backend.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)
    backend.decoder = ByteLevel()
    backend.add_special_tokens([AddedToken(token, special=True) for token in ("<|end|>", "<|pad|>", "<|assistant|>")])
    tags = [AddedToken(tag, special=special_tags) for tag in ("<think>", "</think>")]
    backend.add_special_tokens(tags) if special_tags else backend.add_tokens(tags)
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=backend, eos_token="<|end|>", pad_token="<|pad|>")
    tokenizer.chat_template = template
    return tokenizer
