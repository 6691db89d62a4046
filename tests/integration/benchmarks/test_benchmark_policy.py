"""Benchmarks of a policy, with real Ray and vLLM: killed in the middle, continued by the same command."""

import json
import runpy
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import nullcontext
from pathlib import Path

import pytest

from benchmarks.agent.saved_turns import TURNS
from tests.support.benchmarks.agents import COUNT, questions
from tests.support.databases.dogs import write_dogs
from tests.support.paths import ROOT

pytest_plugins = ["tests.support.workers.shared_ray"]
pytestmark = pytest.mark.integration

QUESTIONS, N = 40, 3
LIMIT_S = 400.0


def command(folder: Path) -> list[str]:
    settings = (
        f"data.root={folder / 'demo'} data.sft_size=200 data.train_size=200 data.heldout_size=64 "
        f"limit={QUESTIONS} prompt.max_tokens=1500 model.path={folder / 'policy'} sampling.n={N} "
        f"sampling.max_tokens=64 engine.kv_cache_gib=0.5 engine.max_num_seqs=8 output={folder / 'run'}"
    )
    return [sys.executable, "-m", "benchmarks.demo", *settings.split()]


def records(file: Path) -> list[str]:
    """A random model also writes the characters that `str.splitlines` takes for the end of a line."""
    return [line.decode(errors="replace") for line in file.read_bytes().splitlines()] if file.is_file() else []


@pytest.fixture
def policy(tiny_policy: Path, tmp_path: Path) -> Path:
    """With a chat template, in its own folder."""
    copy = Path(shutil.copytree(tiny_policy, tmp_path / "policy"))
    (copy / "chat_template.jinja").write_text("{% for message in messages %}{{ message.content }}\n{% endfor %}")
    return copy


@pytest.fixture
def benchmark(kept_worker: None, monkeypatch: pytest.MonkeyPatch) -> Callable[[str, str], None]:
    """Runs a module with settings, in this process and on the tests' Ray. It must end with code 0."""
    monkeypatch.setattr("benchmarks.generation.policy.local_ray", nullcontext)

    def run(module: str, settings: str) -> None:
        monkeypatch.setattr(sys, "argv", [module, *settings.split()])
        with pytest.raises(SystemExit) as ended:
            runpy.run_module(module, run_name="__main__")
        assert ended.value.code == 0

    return run


def test_a_killed_run_continues_where_it_was(policy: Path, tmp_path: Path) -> None:
    progress = tmp_path / "run" / "generations.jsonl"
    with (tmp_path / "log").open("w") as log:
        first = subprocess.Popen(command(tmp_path), cwd=ROOT, stdout=log, stderr=log)
        deadline = time.monotonic() + LIMIT_S
        while len(records(progress)) < 4:
            assert first.poll() is None, (tmp_path / "log").read_text()
            assert time.monotonic() < deadline, "no question was answered in time"
            time.sleep(0.01)  # the engine may need less than a second for all the others
        first.kill()
        first.wait()
    before = records(progress)
    assert len(before) < QUESTIONS
    progress.write_text("\n".join(before) + '\n{"key": 1')  # cut in the middle of a line
    second = subprocess.run(command(tmp_path), cwd=ROOT, capture_output=True, text=True, timeout=LIMIT_S)
    assert second.returncode == 0, second.stderr
    shown = [line for line in second.stderr.splitlines() if line.endswith("questions answered")]
    assert shown[0] == f"{len(before) - 1} of {QUESTIONS} questions answered"  # before the first new answer
    after = records(progress)
    assert after[: len(before)] == before
    answered = [json.loads(line) for line in after[1:]]
    assert sorted(record["key"] for record in answered) == list(range(QUESTIONS))
    assert all(len(record["completions"]) == N for record in answered)
    assert all(c["logprob"] < 0 and c["tokens"] > 0 for record in answered for c in record["completions"])
    assert len((tmp_path / "run" / "verdicts.jsonl").read_bytes().splitlines()) == QUESTIONS
    scores = json.loads((tmp_path / "run" / "scores.json").read_text())
    assert scores["n"] == N
    assert scores["greedy"] is not None
    assert scores["tokens"]["completion"] > QUESTIONS * N
    assert scores["seconds"]["start"] > 0


def test_a_policy_answers_your_own_questions(
    benchmark: Callable[[str, str], None], policy: Path, tmp_path: Path
) -> None:
    write_dogs(tmp_path / "dogs.sqlite", [("Rex", 2)])
    lines = [
        {"question": f"How many, {i}?", "database": "dogs.sqlite", "sql": "SELECT count(*) FROM dog"} for i in (0, 1)
    ]
    (tmp_path / "questions.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    settings = (
        f"data.questions={tmp_path / 'questions.jsonl'} model.path={policy} sampling.n={N} sampling.max_tokens=16 "
        f"engine.kv_cache_gib=0.5 engine.max_num_seqs=8 output={tmp_path / 'run'}"
    )
    benchmark("benchmarks.jsonl", settings)
    scores = json.loads((tmp_path / "run" / "scores.json").read_text())
    assert (scores["benchmark"], scores["questions"], scores["n"], scores["candidates"]) == ("jsonl", 2, N, 2 * N)
    assert "execution match" in (tmp_path / "run" / "report.html").read_text()


def test_a_policy_continues_its_own_conversations(
    benchmark: Callable[[str, str], None], policy: Path, tmp_path: Path
) -> None:
    write_dogs(tmp_path / "dogs.sqlite", [("Rex", 2)])
    turns = [(name, turn) for name, last in (("a", 3), ("b", 1), ("c", 2)) for turn in range(1, last + 1)]
    lines = [
        {"dialog": name, "turn": turn, "question": f"How many, {turn}?", "database": "dogs.sqlite", "sql": "SELECT 1"}
        for name, turn in turns
    ]
    (tmp_path / "dialogs.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    settings = (
        f"data=jsonl data.questions={tmp_path / 'dialogs.jsonl'} model.path={policy} sampling.max_tokens=16 "
        f"engine.kv_cache_gib=0.5 engine.max_num_seqs=8 output={tmp_path / 'run'}"
    )
    benchmark("benchmarks.dialog", settings)
    answered = {one["key"]: one for one in map(json.loads, records(tmp_path / "run" / "generations.jsonl")[1:])}
    # Each later prompt has one more answer and one more question.
    assert answered[0]["prompt_tokens"] < answered[1]["prompt_tokens"] < answered[2]["prompt_tokens"]
    scores = json.loads((tmp_path / "run" / "scores.json").read_text())
    assert (scores["benchmark"], scores["history"], scores["dialogs"], scores["questions"]) == (
        "dialog",
        "generated",
        3,
        6,
    )


def test_an_agent_continues_from_its_saved_turns_with_exact_tokens(policy, tmp_path, benchmark, monkeypatch) -> None:
    monkeypatch.setattr("benchmarks.agent.play.local_ray", nullcontext)
    file = questions(tmp_path, {"question": "How many?", "sql": COUNT}, {"question": "Count them.", "sql": COUNT})
    output = tmp_path / "run"
    settings = (
        f"data.questions={file} model.path={policy} prompt=bare prompt.schema_format=names prompt.max_tokens=1500 "
        f"sampling.n=2 sampling.max_tokens=64 engine.kv_cache_gib=0.5 engine.max_num_seqs=8 output={output}"
    )

    def play() -> dict:
        benchmark("benchmarks.agent", settings)
        played = map(json.loads, records(output / "generations.jsonl")[1:])
        return {record["key"]: [*record["episodes"], record["greedy"]] for record in played}

    first, saved = play(), records(output / TURNS)
    turns = sum(len(episode["turns"]) for episodes in first.values() for episode in episodes)
    assert json.loads((output / "scores.json").read_text())["token_audit"] == {"turns": turns, "mismatches": 0}
    # As after a kill at which no question had ended.
    (output / "scores.json").unlink()
    (output / "generations.jsonl").write_text(records(output / "generations.jsonl")[0] + "\n")
    assert play() == first
    assert records(output / TURNS) == saved != []
    assert json.loads((output / "scores.json").read_text())["episodes_per_s"] is None
