"""Labels that say only the kind of the right response."""

from pathlib import Path
from typing import Any

import pytest

from tests.support.answering.chat_server import Serve
from tests.support.benchmarks.agents import COUNT, Said, play, questions


def test_only_the_published_rule_scores_them(serve: Serve, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    said: dict[str, Said] = {
        "a": ("final_answer", {"outcome": "sql", "sql": COUNT}),
        "b": "Melhor em qual sentido?",
        "c": ("final_answer", {"outcome": "unanswerable", "missing": "peso"}),
    }

    def policy(messages: list[Any]) -> Said:
        return said[messages[1]["content"][-1]]

    file = questions(
        tmp_path,
        {"question": "a", "sql": COUNT},
        {"question": "b", "expected": {"outcome": "clarify"}},
        {"question": "c", "expected": {"outcome": "unanswerable"}},
    )
    scores, _ = play(serve, policy, file, tmp_path / "out")
    assert (scores["overall"]["all"][0], list(scores["right"]), list(scores["attempts"])) == (1, ["sql"], ["sql"])
    assert "2 labels have no options" in capsys.readouterr().out
