"""A resumed run judges whole answers by the rule of the release that began it."""

import json

import pytest

from conf.load import load
from conf.schema.root import TrainConfig
from records.files import RecordsDamaged
from rewards.answers.equality import answers_task
from rewards.carriers import Execution
from tests.support.databases.dogs import write_dogs
from trainer.resuming.answer_rounding import ROUNDING_FACT
from trainer.resuming.saved_run import saved
from trainer.start.inputs import load_inputs, with_sft

QUESTIONS = ("How heavy is Rex?", "How many dogs are there?")


@pytest.fixture
def config(tmp_path):
    write_dogs(tmp_path / "dogs.sqlite", [("Rex", 34)])
    lines = (json.dumps({"question": question, "answer": 34, "database": "dogs.sqlite"}) for question in QUESTIONS)
    (tmp_path / "train.jsonl").write_text("\n".join(lines))
    (tmp_path / "heldout.jsonl").write_text(json.dumps({"question": "Rex?", "answer": 3, "database": "dogs.sqlite"}))
    data = ["data=jsonl", f"data.train={tmp_path}/train.jsonl", f"data.heldout={tmp_path}/heldout.jsonl"]
    return load(TrainConfig, "train", ["experiment=quickstart", *data, f"run.dir={tmp_path}", "run.name=run"])


def begin(config, run, readers, fact):
    """Leaves the first row of a run, and an identity with this value of the fact, or without it."""
    run.mkdir()
    (run / "metrics.jsonl").write_text('{"step": 1}\n')
    with_sft(config, load_inputs(config, None), None).write(run)
    identity = json.loads((run / "identity.json").read_text())
    own = identity["facts"].pop(ROUNDING_FACT)
    if fact is not None:
        identity["facts"][ROUNDING_FACT] = own | {"value": fact}
    (run / "identity.json").write_text(json.dumps(identity | {"readers": readers}))


@pytest.mark.parametrize(
    ("readers", "fact", "verdicts"), [(2, None, [True, True]), (3, None, [False, False]), (3, "0.9.0", [True, False])]
)
def test_the_rule_outlasts_every_resume(readers, fact, verdicts, config, tmp_path):
    run = tmp_path / "run"
    begin(config, run, readers, fact)
    weight = Execution(status="ok", rows=((34.4,),))
    for _ in range(2):
        inputs = load_inputs(config, saved(run, None))
        assert [answers_task(task, "SELECT weight FROM dog", weight) for task in inputs.tasks.train] == verdicts
        assert inputs.tasks.heldout[0].rounding == inputs.tasks.train[0].rounding
        with_sft(config, inputs, None).write(run)


def test_the_rule_of_a_later_release_is_refused(config, tmp_path):
    begin(config, tmp_path / "run", 3, "7.0.0")
    with pytest.raises(RecordsDamaged, match="that of 7.0.0, which this Quorum lacks"):
        load_inputs(config, saved(tmp_path / "run", None))
