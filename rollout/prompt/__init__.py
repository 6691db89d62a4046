"""Turns a task into a prompt: the schema as text, the messages, the model's chat template, and the token budget."""

from rollout.errors import PromptTooLong
from rollout.prompt.chat import ChatTokenizer
from rollout.prompt.renderer import PromptRenderer

__all__ = ["ChatTokenizer", "PromptRenderer", "PromptTooLong"]
