"""The messages of a task for a model whose tokenizer is elsewhere, such as an endpoint. No column is left out."""

from collections.abc import Sequence
from dataclasses import replace

from conf.lengths import describe_excess
from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from rollout.errors import PromptTooLong
from rollout.linking.linker import build_linker
from rollout.prompt.dialog import Exchange, Template, continued
from rollout.prompt.messages import TEMPLATES, Message
from rollout.prompt.rows import RowReader
from rollout.prompt.schema import SchemaReader


class MessageWriter:
    """Writes what `DialogRenderer` gives to a chat template.

    >>> MessageWriter(PromptConfig(template="bare")).write(task)  # doctest: +SKIP
    [{"role": "user", "content": "CREATE TABLE dog (...);\\nHow many dogs are there?"}]
    """

    def __init__(self, config: PromptConfig, template: Template | None = None) -> None:
        """`template` replaces that of prompt.template. Raises QuorumError."""
        self._config, self._template = config, template or TEMPLATES[config.template]
        self._schemas, self._rows, self._link = SchemaReader(config.example_values), RowReader(), build_linker(config)

    def write(self, task: SqlTask, history: Sequence[Exchange] = ()) -> list[Message]:
        """The messages after the earlier turns, the oldest first. Raises QuorumError."""
        config = self._config
        if task.messages:  # a row of messages may have no database
            return self._template(config, task, "")
        if excess := describe_excess(task.question):
            raise PromptTooLong(f"task {task.id}: {excess}")
        columns = self._schemas.read(task)
        told, _ = self._link(replace(task, earlier=tuple(history)), columns)
        schema = self._schemas.text(task, config.schema_format) + self._rows.text(task, columns, config.rows)
        return continued(self._template, history)(config, replace(task, evidence=told.evidence), schema)
