"""The published rule of agents counts the kind of a response alone, in a call or in plain words."""

from pathlib import Path
from typing import Any

import pytest

from benchmarks.agent.plain_words import kind_of
from tests.support.answering.chat_server import Serve
from tests.support.benchmarks.agents import COUNT, Said, play, questions

LACKS = {"outcome": "unanswerable", "missing": "weight"}
VAGUE = {"outcome": "clarify", "options": ["old_name", "new_name"]}


@pytest.mark.parametrize(
    ("refusal", "question", "calls"),
    [
        (("final_answer", {"outcome": "unanswerable"}), ("final_answer", VAGUE | {"options": ["old name"]}), 1),
        (
            ("final_answer", {"outcome": "unanswerable", "why": "No scales."}),
            ("final_answer", {"outcome": "clarify", "question": "Which?"}),
            1,
        ),
        ("No weight is stored.", "Which name? There are two.", 0),
    ],
)
def test_a_response_without_details_ends_the_episode_and_counts_only_by_its_kind(
    refusal: Said, question: Said, calls: int, serve: Serve, tmp_path: Path
) -> None:
    lines = [{"question": "Weight?", "expected": LACKS}, {"question": "Name?", "expected": VAGUE}]
    file = questions(tmp_path, *lines, {"question": "How many?", "sql": COUNT})
    scores, longest = play(
        serve, lambda said: question if "Name" in said[1]["content"] else refusal, file, tmp_path / "o"
    )
    assert len(longest["messages"]) == 2
    assert [scores["overall"][kind][0] for kind in ("sql", "clarify", "unanswerable")] == [0, 1, 1]
    assert (scores["right"]["all"][0], scores["plain_words"]) == (0, 3 - 3 * calls)
    given = {kind: [name for name, count in own.items() if count] for kind, own in scores["responses"].items()}
    assert given == {"sql": ["unanswerable"], "clarify": ["clarify"], "unanswerable": ["unanswerable"]}
    decisions = scores["decisions"]
    assert (decisions["false_abstain"], decisions["no_response"], scores["behaviour"]["calls"]) == (1, 0, calls)


def test_a_call_with_details_and_a_mistake_may_be_made_again(serve: Serve, tmp_path: Path) -> None:
    def policy(messages: list[Any]) -> Said:
        return "final_answer", VAGUE | ({"mood": "unsure"} if len(messages) == 2 else {})

    scores, _ = play(serve, policy, questions(tmp_path, {"question": "Name?", "expected": VAGUE}), tmp_path / "o")
    assert (scores["right"]["all"][0], scores["behaviour"]["turns"]) == (1, 2)


def test_the_kind_is_read_under_a_models_own_names(serve: Serve, tmp_path: Path) -> None:
    (tools := tmp_path / "tools.yaml").write_text("final_answer: {name: fim, arguments: {outcome: {name: tipo}}}")
    file = questions(tmp_path, {"question": "Name?", "expected": {"outcome": "clarify"}})
    scores, _ = play(serve, lambda _: ("fim", {"tipo": "clarify"}), file, tmp_path / "o", f"tools={tools}")
    assert (scores["overall"]["all"][0], scores["behaviour"]["turns"]) == (1, 1)


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("**Which year?** Then I can answer.", "clarify"),
        ("Qual ano? Por exemplo, 2024.", "clarify"),
        ("Which year? Once I know, I will run the query.", "clarify"),
        ("Salaries are not stored here. Let me know if I can help.", "unanswerable"),
        ("Which table has it? Let me look.", None),
        ("The table dog does not contain a weight. I'll check the others.", None),
        ("There are two dogs. Anything else?", None),
        ("None of the tables mention awards.", "unanswerable"),
        ("The data only covers sales, so weather is out of scope.", "unanswerable"),
        ("Tell me the threshold for 'expensive'.", "clarify"),
        ("Prices aren't tracked. Would you or your team like something else?", "unanswerable"),
        ("Desculpe, isso não consta na base.", "unanswerable"),
        ("There is no 'size' column. Do you want length or weight?", "clarify"),
        ("I can't tell whether you want gross or net.", "clarify"),
        ("Por favor, forneça o nome do cliente.", "clarify"),
        ("I need to know which table has it. Let me look.", None),
        ("There are no dogs in Lisbon.", None),
    ],
)
def test_a_response_is_told_from_thinking_aloud(text: str, kind: str | None) -> None:
    assert kind_of(text) == kind
