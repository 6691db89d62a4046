"""A tokenizer with one token for each word."""


class WordTokenizer:
    """One token a white-space separated word; a chat template that shows the roles."""

    chat_template = "roles"

    def __init__(self) -> None:
        self.thinking: list[bool] = []

    def apply_chat_template(self, conversation, *, tokenize, add_generation_prompt, enable_thinking):
        assert not tokenize
        assert add_generation_prompt
        self.thinking.append(enable_thinking)
        return "".join(f"<{m['role']}>\n{m['content']}\n" for m in conversation) + "<assistant>\n"

    def encode(self, text, *, add_special_tokens):
        assert not add_special_tokens
        return [hash(word) for word in text.split()]
