"""A run over many databases keeps only the last few in memory, and its start still reads each of them once."""

from dataclasses import replace

import pytest

from conf.schema.rollout import PromptConfig
from querying.carriers import SqlTask
from rollout.columns.described import DescribedColumn
from rollout.linking import cells
from rollout.prompt import profiled, rows, schema
from rollout.tasks import TaskSet, Trace
from tests.support.databases.dogs import write_dogs
from tests.support.databases.selector import renderer
from tests.support.live_objects import count_live
from trainer.prepared.prompts import PromptMaker
from trainer.sft.base_model import SMALLEST_VOCABULARY, train_tokenizer
from trainer.sft.corpus import build_corpus

KEPT, DATABASES = 2, 6
CELLS = PromptConfig(schema_format="spaced", template="bare", example_values=0, thinking=False, linking="cells")


@pytest.fixture
def tasks(tmp_path, monkeypatch):
    """One question about each database, which has one row."""
    for module in (cells, rows):
        monkeypatch.setattr(module, "KEPT_DATABASES", KEPT)
    for module in (schema, profiled):
        monkeypatch.setattr(module, "KEPT_DESCRIPTIONS", KEPT)
    files = [write_dogs(tmp_path / f"{age}.sqlite", [("Rex", age)]) for age in range(DATABASES)]
    gold = ("SELECT age FROM dog",)
    return [
        SqlTask(id=file, db_id=file, question="How old is rex?", gold_sqls=gold, databases=(file,)) for file in files
    ]


@pytest.mark.parametrize(
    ("reader", "settings", "kind"),
    [
        (schema.SchemaReader, {"linking": "cells"}, cells._CellIndex),
        (schema.SchemaReader, {"rows": 1}, rows._Row),
        (schema.SchemaReader, {}, DescribedColumn),
        (profiled.ProfiledSchemas, {}, profiled.ProfiledColumn),
    ],
)
def test_further_databases_take_no_further_memory(tasks, reader, settings, kind):
    render, before = renderer(reader(0), **settings).render, count_live(kind)
    first = [render(task).text for task in tasks[:KEPT]]
    when_full = count_live(kind)
    for task in tasks[KEPT:]:
        render(task)
    assert count_live(kind) == when_full > before
    assert [render(task).text for task in tasks[:KEPT]] == first


@pytest.fixture
def opened(monkeypatch):
    """The databases whose cells are read."""
    databases, read = [], cells.read_first_rows
    monkeypatch.setattr(cells, "read_first_rows", lambda file, *more: databases.append(file) or read(file, *more))
    return databases


@pytest.fixture
def interleaved(tasks):
    return [replace(task, id=f"{turn} {task.id}") for turn in range(3) for task in tasks]


@pytest.fixture
def tokenizer():
    return train_tokenizer(["SELECT age FROM dog"], SMALLEST_VOCABULARY, 512)


def test_the_prompts_of_a_run_read_each_database_once(interleaved, opened, tokenizer, tmp_path):
    tokenizer.save_pretrained(tmp_path / "policy")
    prompts, _ = PromptMaker(CELLS, tmp_path / "policy").make_prompts(interleaved)
    assert [prompt.task for prompt in prompts] == interleaved
    assert len(opened) == DATABASES


def test_the_corpus_of_sft_reads_each_database_once(interleaved, opened, tokenizer):
    traces = {task.id: Trace(reasoning="", sql=task.gold_sqls[0]) for task in interleaved}
    taught = TaskSet(sft=tuple(interleaved), train=(), heldout=(), traces=traces)
    corpus = build_corpus(taught, prompt=CELLS, tokenizer=tokenizer, end_token=tokenizer.eos_token_id, max_tokens=512)
    assert [example.database for example in corpus.examples] == [task.databases[0] for task in interleaved]
    assert len(opened) == DATABASES
