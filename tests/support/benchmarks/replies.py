"""The reply of a hosted model, with its count of tokens."""

from tests.support.answering.chat_server import Reply


def answer(text: str) -> Reply:
    usage = {"prompt_tokens": 100, "completion_tokens": 10}
    return 200, {"choices": [{"message": {"content": text}}], "usage": usage}, {}
