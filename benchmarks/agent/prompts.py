"""The first prompt of an episode in the benchmark's wording: its language, and its names of the tools."""

import re
from collections.abc import Callable
from functools import partial

from conf.schema.rollout import PromptConfig
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_of
from rollout.environments import portuguese
from rollout.environments.wording import USUAL, Wording
from rollout.prompt.chat import Chat, ChatTokenizer
from rollout.prompt.messages import Message, agent_messages
from rollout.prompt.renderer import PromptRenderer
from rollout.tools.calls import descriptions

Messages = Callable[[PromptConfig, SqlTask, str], list[Message]]
_MORE = re.compile(r" and (\d+) more\Z")
"""Ends a list of tables that was too long."""


def worded(wording: Wording, make: Messages, config: PromptConfig, task: SqlTask, schema: str) -> list[Message]:
    """The messages of `make`. Only those of prompt.template=agent are reworded: any other text is the user's choice."""
    messages = make(config, task, schema)
    if wording == USUAL or messages != agent_messages(config, task, schema):
        return messages
    system = messages[0]["content"].replace("final_answer", wording.final_answer)
    if wording.language == "pt-BR":
        system = portuguese.SYSTEM.format(engine=dialect_of(task).title, final_answer=wording.final_answer)
    schema = _MORE.sub(lambda more: wording.say(" and {} more", more[1]), schema)
    parts = (f"{wording.say('Database:')}\n{schema}", task.evidence, f"{wording.say('Question:')} {task.question}")
    return [{"role": "system", "content": system}, {"role": "user", "content": "\n\n".join(filter(None, parts))}]


class WordedRenderer(PromptRenderer):
    """Renders the prompts of a local policy."""

    def __init__(self, config: PromptConfig, tokenizer: ChatTokenizer, wording: Wording) -> None:
        super().__init__(config, tokenizer)
        self._messages = partial(worded, wording, self._messages)
        if self._tools:
            self._tools = descriptions(wording.tools)
            self._chat = self._open_chat(Chat, self._tools)
