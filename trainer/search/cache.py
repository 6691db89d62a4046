"""Names the result of a search after its inputs, so that further seeds and the runs of a sweep search only once.

The name covers what the search reads: questions, answers, the databases' content, the user's own queries, the settings
and the code. The run's moment counts only if those queries or a view read the clock. The name does not cover the
machine, on which a search that its time limit ends may get further.
"""

import hashlib
import json
from collections.abc import Sequence
from pathlib import Path

from conf.runtime.copies import name_readers
from conf.schema.root import TrainConfig
from querying.carriers import SqlTask
from querying.sql.clock import may_read_clock
from rollout.short.learned import seen_joins
from selection.lookup import KnownQuestion
from trainer.evaluation.evaluate import evaluation_reward
from trainer.prepared.cache import digest_database, name_code
from trainer.prepared.gold_checks import name_rule

FOLDER = ".searches"
"""In sft.cache. The dot keeps it from counting as a stage."""


def locate_search(config: TrainConfig, asked: Sequence[SqlTask], known: Sequence[KnownQuestion]) -> Path:
    """Returns the file in sft.cache for the queries of `asked`, whether or not it exists. Raises DatabaseUnreadable."""
    digest = hashlib.sha256()

    def add(value: object) -> None:
        digest.update(json.dumps(value, sort_keys=True, default=repr).encode() + b"\n")

    add([name_code(), config.sft.search_minutes, config.evaluation.lookup, config.prompt.linking == "cells"])
    add(name_rule(evaluation_reward(config.reward, "primary")))
    add(sorted(map(repr, seen_joins(config.prompt.database))))
    add(list(known))
    places: dict[str, int] = {}
    for task in asked:
        database = task.databases[0]
        if database not in places:
            places[database] = len(places)
            add([task.dialect, digest_database(task.dialect, database)])
            # The search reads views, and adapts the user's own queries.
            if may_read_clock(task) or (len(places) == 1 and may_read_clock(task, (one.sql for one in known))):
                add(config.reward.execution.budget.clock_ms)
        add([task.id, places[database], task.question, task.evidence, task.answer, task.denotation, task.ordered])
    folder = Path(config.sft.cache, FOLDER)
    return folder / f"{digest.hexdigest()[:20]}{name_readers(folder)}.jsonl"
