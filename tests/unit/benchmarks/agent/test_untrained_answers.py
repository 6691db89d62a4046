"""An instruct model's answer counts in the forms in which a person would take it, and in no others."""

import json

import pytest

from tests.support.benchmarks.agents import COUNT, play, questions

QUOTED = "SELECT count(*) FROM dog WHERE name <> 'Rex'"
OPEN_CALL = '{"name": "final_answer", "arguments": {"outcome": "sql", "sql": "' + QUOTED
RUN = ("execute_sql", {"sql": COUNT})
FAIL = ("execute_sql", {"sql": "SELECT count(*) FROM dogs"})


def final(**arguments):
    return "final_answer", {"outcome": "sql", **arguments}


# The turns, of which the last is repeated; then the scored query, and the scores by the published and the checked rule.
EPISODES = {
    "no last quote": ([f"<tool_call>\n{OPEN_CALL}}}}}\n</tool_call>"], QUOTED, 1, 1),
    "a brace too few": ([f'<tool_call>{OPEN_CALL}"}}</tool_call>'], QUOTED, 1, 1),
    "a brace too many": ([f'<tool_call>{OPEN_CALL}"}}}}}}</tool_call>'], QUOTED, 1, 1),
    "words after the call": ([f'<tool_call>{OPEN_CALL}"}}}}</tool_call> Done.'], QUOTED, 1, 1),
    "no tags": ([f'{OPEN_CALL}"}}}}'], QUOTED, 1, 1),
    "a fence for tags": ([f'```json\n{OPEN_CALL}"}}}}\n```'], QUOTED, 1, 1),
    "rows for the query": ([RUN, final(sql="2")], COUNT, 1, 0),
    "rows in another argument": ([RUN, final(result=2)], COUNT, 1, 0),
    "rows in words": ([RUN, "Existem 2 cães."], COUNT, 1, 0),
    "words that begin like a query": ([RUN, "From the result, there are 2."], COUNT, 1, 0),
    "a query in words": ([f"Use this:\n```sql\n{COUNT}\n```"], COUNT, 1, 0),
    "a proper answer after words": ([RUN, "There are 2 dogs.", final(sql=QUOTED)], QUOTED, 1, 1),
    "a wrong query after a right one": ([RUN, final(sql="SELECT name FROM dog")], "SELECT name FROM dog", 0, 0),
    "a misspelt query after a right one": ([RUN, final(sql="SELEC name FROM dog")], "SELEC name FROM dog", 0, 0),
    "a write after a right query": ([RUN, final(sql="drop table dog")], "drop table dog", 0, 0),
    "another query in a bad call": ([RUN, final(query="SELECT name FROM dog")], "-- no response", 0, 0),
    "the same query in a bad call": ([RUN, final(query=COUNT)], COUNT, 1, 0),
    "a longer query in a bad call": ([RUN, final(query=f"{COUNT} WHERE 0")], "-- no response", 0, 0),
    "rows without a query": ([final(sql="2")], "2", 0, 0),
    "rows after a failure": ([RUN, FAIL, final(sql="2")], "2", 0, 0),
    "only exploring": ([RUN], "-- no response", 0, 0),
    "thinking aloud": ([RUN, "Let me check the names."], "-- no response", 0, 0),
    "a refusal after a query": ([RUN, "The database does not store that."], "-- unanswerable", 0, 0),
}


def test_each_form_of_an_answer_gets_its_query_and_its_scores(serve, tmp_path):
    def policy(messages):
        turns = EPISODES[messages[1]["content"].rpartition("Question: ")[2]][0]
        return turns[min(len(messages) // 2, len(turns)) - 1]

    file = questions(tmp_path, *({"question": name, "sql": COUNT} for name in EPISODES))
    scores, _ = play(serve, policy, file, tmp_path / "out", "environment.turns=3")
    verdicts = map(json.loads, (tmp_path / "out" / "verdicts.jsonl").read_text().splitlines())
    found = {verdict["question"]: (verdict["sql"], verdict["overall"], verdict["right"]) for verdict in verdicts}
    assert found == {name: episode[1:] for name, episode in EPISODES.items()}
    assert scores["implied_queries"] == 6
    assert scores["decisions"]["no_response"] == pytest.approx(4 / len(EPISODES))
