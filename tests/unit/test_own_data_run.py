"""Whole runs of experiment=own_data with real rewards and records. A scripted policy stands for engines and learner."""

import asyncio
import contextlib
import json
import shutil
import sqlite3
from pathlib import Path
from types import SimpleNamespace

import pytest
from transformers import Qwen2Config

import trainer.guard
import trainer.run
import trainer.sft.task
from conf.load import load
from conf.schema.root import TrainConfig
from records.carried import read_carried
from records.files import read_rows
from records.heldout import SFT_HELDOUT, read_evaluations
from records.model_folder import policy_of
from rewards.client import RewardClient
from rewards.sql.executor import ExecutorPool
from rollout.carriers import Completion
from tests.unit.local_actors import LocalActor
from trainer.evaluation.evaluate import evaluation_reward
from trainer.sft.base_model import train_tokenizer
from trainer.sft.cache import keep_left_out
from trainer.sft.progress import SftProgress

COUNT, OLDEST = "SELECT count(*) FROM dog", "SELECT max(age) FROM dog"
RIGHT_AT = (2, 3)


class Scripted:
    """Every other sample counts the dogs. The greedy answer does so only at the versions RIGHT_AT."""

    engines = ()
    restarts = token_mismatches = 0
    doing = "waiting"

    def __init__(self) -> None:
        self.version = 0
        self.trained: list[tuple[float, ...]] = []

    async def sample(self, prompt_ids, *, id, n, sampling):
        counts = [self.version in RIGHT_AT] if sampling.temperature == 0 else [place % 2 for place in range(n)]
        same = {"token_ids": (3,), "logprobs": (-0.5,), "version_spans": ((0, self.version),), "finish_reason": "stop"}
        return tuple(Completion(text=COUNT if one else "SELECT name FROM dog", **same) for one in counts)

    async def logprobs(self, sequences):
        return [[-0.5] * one.sampled_tokens for one in sequences]

    async def train(self, sequences):
        self.trained += [one.logprobs for one in sequences]
        return {}

    async def synchronise(self, version):
        self.version = version
        return {}

    async def save(self, folder):
        (folder / "policy").mkdir()

    async def publish(self, version):
        self.version = version

    def states(self):
        return []


@pytest.fixture
def train(tmp_path, monkeypatch):
    """train(the fields of the question that is never solved, *settings) -> the policy."""
    with contextlib.closing(sqlite3.connect(tmp_path / "dogs.sqlite")) as connection:
        connection.executescript("CREATE TABLE dog (name TEXT, age INT); INSERT INTO dog VALUES ('a', 7), ('b', 9)")
    model, policy = tmp_path / "model", Scripted()
    Qwen2Config().save_pretrained(model)
    train_tokenizer([COUNT, OLDEST], 300, 2048).save_pretrained(model)
    keep_left_out(model, [])

    async def fine_tuned(*_: object, name: str) -> Path:
        return model

    @contextlib.asynccontextmanager
    async def services(config: TrainConfig, *_: object):
        with ExecutorPool(1) as pool:
            rewards, verdicts = (
                RewardClient(one, lambda one=one: LocalActor(one, pool, set()))
                for one in (config.reward, evaluation_reward(config.reward))
            )
            await asyncio.gather(rewards.start(), verdicts.start())
            parts = {"pool": policy, "learner": policy, "policy": policy, "multi_turn": None, "audit": None}
            yield SimpleNamespace(rewards=rewards, verdicts=verdicts, watch=asyncio.Event().wait, **parts)
            await asyncio.gather(rewards.close(), verdicts.close())

    monkeypatch.setattr(trainer.run, "local_ray", lambda cluster, metrics: contextlib.nullcontext())
    monkeypatch.setattr(trainer.run, "check_inputs", lambda *_, sft_alone: None)
    monkeypatch.setattr(trainer.run, "fine_tuned", fine_tuned)
    monkeypatch.setattr(trainer.guard, "open_services", services)
    monkeypatch.setattr(trainer.sft.task, "open_measured", services)
    monkeypatch.chdir(tmp_path)

    def trains(unsolved: dict[str, object], *settings: str) -> Scripted:
        counting = [{"id": f"count{n}", "question": "how many" + "?" * n, "answer": 2} for n in range(20)]
        files = {"train": [counting[0], {"id": "oldest", "question": "age?", **unsolved}], "heldout": counting[1:]}
        for name, lines in files.items():
            Path(name).write_text("".join(json.dumps(line | {"database": "dogs.sqlite"}) + "\n" for line in lines))
        own = ["data=jsonl", "data.train=train", "data.heldout=heldout", "model=pretrained", f"model.path={model}"]
        short = ["pipeline.prompts_per_step=2", "evaluation.every=1", "evaluation.patience=3"]
        trainer.run.run(load(TrainConfig, "train", [*own, *short, *settings]))
        return policy

    return trains


RUN = Path("runs/own_data")


def test_patience_ends_a_run_that_keeps_its_best_checkpoint_and_says_what_it_added(train, capsys):
    policy = train({"sql": OLDEST})
    *_, curve, added = capsys.readouterr().out.splitlines()
    assert added.startswith("GRPO added 100.0 points (95 % interval")
    assert curve.startswith("learning curve: ")
    assert "own_data: 5 steps of GRPO" in Path(curve.removeprefix("learning curve: ")).read_text()
    assert sorted(folder.name for folder in (RUN / "checkpoints").iterdir()) == ["step-000003", "step-000005"]
    assert policy_of(RUN).parent.name == "step-000003"
    assert "the best of 6 evaluations" in (RUN / "report.html").read_text()
    for row in read_rows(RUN / "ledger.jsonl"):
        assert row["gold"] == [group for group, task, _ in row["trained"] if task == "oldest"]
    golds = [logprobs for logprobs in policy.trained if len(logprobs) > 1]
    assert (len(golds), set(golds[0])) == (5, {-0.5})
    train({"sql": OLDEST}, "resume=auto")
    assert "has ended after 5 steps" in capsys.readouterr().err


def test_a_policy_that_is_copied_out_of_its_run_keeps_its_settings(train, tmp_path):
    train({"sql": OLDEST}, "pipeline.steps=1", "rollout.sampling.max_tokens=77", "prompt.example_values=1")
    carried = read_carried(shutil.copytree(policy_of(RUN), tmp_path / "elsewhere"))
    assert (carried.prompt.schema_format, carried.prompt.example_values) == ("qualified", 1)
    assert (carried.sampling.max_tokens, carried.repair) == (77, True)


def test_sft_is_evaluated_on_questions_that_have_only_an_answer(train, monkeypatch, tmp_path):
    async def fine_tuned(config, tasks, record, *, name):
        async with contextlib.AsyncExitStack() as opened:
            accuracy = trainer.sft.task._Accuracy(config, tasks, opened)
            for step in (0, 2):
                due = trainer.sft.task.Due(step=step, base=tmp_path / "model")
                found = await accuracy.of(due, lambda version, engines: version)
                record(SftProgress(step=step, steps=2, seconds=1.0, greedy_ex=found.accuracy, heldout=found))
        return tmp_path / "model"

    monkeypatch.setattr(trainer.run, "fine_tuned", fine_tuned)
    train({"sql": OLDEST}, "pipeline.steps=1")
    before, after = read_evaluations(RUN / SFT_HELDOUT)
    assert (len(before.wrong), len(after.right), before.right, after.wrong) == (19, 19, (), ())
    assert (before.shown[0].text, after.shown[0].text) == ("SELECT name FROM dog", COUNT)
    assert (after.shown[0].question, after.shown[0].gold[-3:]) == ("how many?", "[2]")


@pytest.mark.parametrize("end", [KeyboardInterrupt, trainer.sft.task.SftLost])
def test_a_stage_that_ends_early_names_the_way_on_and_has_a_report(train, monkeypatch, capsys, end):
    async def fine_tuned(config, tasks, record, *, name):
        record(SftProgress(step=7, steps=90, seconds=1.0, loss=2.0))
        raise end("lost")

    with monkeypatch.context() as patch:
        patch.setattr(trainer.run, "fine_tuned", fine_tuned)
        with pytest.raises(end):
            train({"sql": OLDEST})
    assert capsys.readouterr().out.splitlines()[-1].endswith("the same command with resume=auto")
    assert "<dt>SFT step</dt><dd>7 of 90</dd>" in (RUN / "report.html").read_text()
    train({"sql": OLDEST}, "resume=auto", "pipeline.steps=1")
    assert [row["step"] for row in read_rows(RUN / "ledger.jsonl")] == [1]


def test_answers_alone_skip_sft_and_time_ends_the_run(train, capsys):
    train({"answer": 9}, "pipeline.minutes=1e-9", "sft.search_minutes=0")
    lines = capsys.readouterr().out.splitlines()
    assert "no question has SQL to imitate, so there is no SFT stage" in lines
    assert lines[-1].startswith("GRPO added nothing: ")
    (row,) = read_rows(RUN / "ledger.jsonl")
    assert [entry[1:] for entry in row["dropped"]] == [["oldest", "all_wrong"]]
    (step,) = (row for row in read_rows(RUN / "metrics.jsonl") if "reward/total/mean" in row)
    assert (step["reward/total/mean"], step["reward/all_wrong_share"]) == (0.25, 0.5)


def test_a_found_query_is_imitated_where_no_sample_is_right(train, capsys):
    train({"question": "What is the highest age?", "answer": 9}, "pipeline.minutes=1e-9")
    assert "a search found a query for 2 of 2 questions without SQL" in capsys.readouterr().out
    _, oldest = read_rows(RUN / "found_queries.jsonl")
    assert oldest["sql"] == "SELECT max(dog.age) FROM dog"
    (row,) = read_rows(RUN / "ledger.jsonl")
    assert row["dropped"] == []
