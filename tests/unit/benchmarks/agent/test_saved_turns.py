"""A continued run of an agent samples only the turns that it had not finished."""

import asyncio

import pytest

from benchmarks.agent.saved_turns import TURNS, SavedTurns
from benchmarks.carriers import BenchmarkError
from benchmarks.generation.progress import Progress
from conf.schema.rollout import SamplingConfig
from rollout.carriers import Completion


class Counting:
    """Each reply is the number of its request."""

    def __init__(self):
        self.requests = 0

    async def sample(self, prompt_ids, *, id, n, sampling):
        self.requests += 1
        tokens = {"token_ids": (self.requests,), "logprobs": (-0.5,), "version_spans": ((0, 3),)}
        return (Completion(text=str(self.requests), finish_reason="stop", **tokens),) * n


def sample(engine, folder, *, prompt_ids=(1, 2), id="q0", policy="a", max_tokens=9, on_turns=lambda _: None):
    """One request of a new process."""
    saved = SavedTurns(engine, folder, policy=policy, on_turns=on_turns)
    return asyncio.run(saved.sample(prompt_ids, id=id, n=2, sampling=SamplingConfig(max_tokens=max_tokens)))


def test_a_finished_turn_is_not_sampled_again(tmp_path):
    engine = Counting()
    assert sample(engine, tmp_path) == sample(engine, tmp_path)
    assert engine.requests == 1


@pytest.mark.parametrize("other", [{"prompt_ids": (1, 3)}, {"id": "q1"}, {"policy": "b"}, {"max_tokens": 8}])
def test_a_turn_is_not_used_for_another_request(other, tmp_path):
    engine = Counting()
    sample(engine, tmp_path)
    assert sample(engine, tmp_path, **other)[0].text == "2"


def test_a_line_that_a_kill_has_cut_costs_only_its_turn(tmp_path):
    engine = Counting()
    sample(engine, tmp_path)
    sample(engine, tmp_path, id="q1")
    (tmp_path / TURNS).write_bytes((tmp_path / TURNS).read_bytes()[:-9])
    assert [sample(engine, tmp_path, id=id)[0].text for id in ("q0", "q1", "q1")] == ["1", "3", "3"]


def test_turns_are_shown_before_a_question_has_ended(tmp_path, capsys):
    with Progress(tmp_path, {}, 24) as progress:
        sample(Counting(), tmp_path, on_turns=progress.count_turns)
    assert capsys.readouterr().err == "0 of 24 questions answered, turns played: 2\n"


def test_a_damaged_file_is_refused_and_kept(tmp_path):
    content = '{"question": "Why?"}\nrest'
    (tmp_path / TURNS).write_text(content)
    with pytest.raises(BenchmarkError, match="not a file of saved turns"):
        sample(Counting(), tmp_path)
    assert (tmp_path / TURNS).read_text() == content
