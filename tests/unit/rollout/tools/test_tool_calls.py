"""Tool calls are read exactly, and each mistake in one has a kind."""

import pytest

from rollout.tools.calls import BadCall, ToolCall, call_structure, read_call, written
from rollout.tools.definitions import EXAMPLES, TOOLS

QUERY = written("execute_sql", {"sql": "SELECT name FROM dog WHERE name <> '</tool_call>'"})


def test_a_query_may_contain_the_end_of_a_call() -> None:
    call = read_call(f"<think>{QUERY}</think>Let me look. {QUERY}", TOOLS)
    assert isinstance(call, ToolCall)
    assert call.arguments.model_dump() == {"sql": "SELECT name FROM dog WHERE name <> '</tool_call>'", "rows": None}


def test_calls_in_tags_are_read_too() -> None:
    text = (
        '<tool_call>\n<function=get_table_schema>\n<parameter=tables>\n["dog"]\n</parameter>\n</function>\n</tool_call>'
    )
    call = read_call(text, TOOLS)
    assert isinstance(call, ToolCall)
    assert call.arguments.model_dump() == {"tables": ["dog"]}


def in_tags(name: str, **values: str) -> str:
    parameters = "".join(f"<parameter={key}>\n{text}\n</parameter>\n" for key, text in values.items())
    return f"<tool_call>\n<function={name}>\n{parameters}</function>\n</tool_call>"


@pytest.mark.parametrize(
    ("text", "arguments"),
    [
        (in_tags("execute_sql", sql="SELECT 2", rows="None"), {"sql": "SELECT 2"}),
        (in_tags("execute_sql", sql="null", rows=" 7 "), {"sql": "null", "rows": 7}),
        (in_tags("get_table_schema", tables=" ['vet', \"dog's\"]"), {"tables": ["vet", "dog's"]}),
        (in_tags("final_answer", outcome="sql", sql="[x", options="null"), {"outcome": "sql", "sql": "[x"}),
        (
            in_tags("final_answer", outcome="unanswerable", missing='["a b"]', sql="null", options=""),
            {"outcome": "unanswerable", "missing": '["a b"]'},
        ),
        (
            in_tags("final_answer", outcome=' "clarify"', options="[2019, 2020]"),
            {"outcome": "clarify", "options": ["2019", "2020"]},
        ),
        (written("get_table_schema", {"tables": '["vet"]'}), {"tables": ["vet"]}),
        (written("execute_sql", {"sql": "SELECT 2", "rows": "null"}), {"sql": "SELECT 2"}),
        (
            written("final_answer", {"outcome": "unanswerable", "missing": "null", "options": None}),
            {"outcome": "unanswerable", "missing": "null"},
        ),
        (
            r'<tool_call>{"name": "execute_sql", "arguments": "{\"sql\": \"SELECT 2\"}"}</tool_call>',
            {"sql": "SELECT 2"},
        ),
    ],
)
def test_a_value_is_read_by_the_type_of_its_argument(text: str, arguments: dict[str, object]) -> None:
    call = read_call(text, TOOLS)
    assert isinstance(call, ToolCall)
    assert call.arguments.model_dump(exclude_unset=True) == arguments


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        (in_tags("get_table_schema", tables="[" * 5000), "bad_arguments"),
        (in_tags("get_table_schema", tables="[len('a')]"), "bad_arguments"),
        (in_tags("get_table_schema", tables="null"), "bad_arguments"),
        (in_tags("get_table_schema", tables=r"['\ud800']"), "bad_json"),
        (in_tags("execute_sql", sql="SELECT 1", rows="many"), "bad_arguments"),
        (written("execute_sql", {"sql": None}), "bad_arguments"),
        ("SELECT 1", "no_call"),
        ("<tool_call>{'sql': 1}</tool_call>", "bad_json"),
        ('<tool_call>{"name": "drop_all"}</tool_call>', "unknown_tool"),
        ('<tool_call>["execute_sql"]</tool_call>', "unknown_tool"),
        ('<tool_call>{"name": ["execute_sql"]}</tool_call>', "unknown_tool"),
        ('<tool_call>{"name": "execute_sql", "arguments": {"sql": "\\ud800"}}</tool_call>', "bad_json"),
        (written("execute_sql", {"query": "SELECT 1"}), "bad_arguments"),
        (written("final_answer", {"outcome": "sql"}), "bad_arguments"),
        (written("final_answer", {"outcome": "clarify", "options": ["one"]}), "bad_arguments"),
        (QUERY.removesuffix("</tool_call>"), "trailing_text"),
        (f"{QUERY} and so on", "trailing_text"),
    ],
)
def test_mistakes_in_a_call_have_a_kind(text: str, kind: str) -> None:
    call = read_call(text, TOOLS)
    assert isinstance(call, BadCall)
    assert call.kind == kind


def test_a_query_may_contain_the_end_of_a_thought() -> None:
    for before in ("", "<think>Look.</think>"):
        call = read_call(before + written("execute_sql", {"sql": "SELECT '</think>'"}), TOOLS)
        assert call.arguments.sql == "SELECT '</think>'"


@pytest.mark.parametrize(
    ("text", "thinking", "allowed"),
    [
        *((written(name, arguments), False, True) for name, arguments in EXAMPLES.items()),
        (f"<think>Look.</think>\n\n{QUERY}", True, True),
        (f"Look.</think>{QUERY}", True, True),  # the template has opened the thoughts
        (QUERY, True, False),
        (f"Look. {QUERY}", False, False),
        (QUERY + QUERY, False, False),
        (written("drop_all", {}), False, False),
        (written("execute_sql", {"sql": "SELECT 1", "limit": 3}), False, False),
        (written("get_table_schema", {"tables": []}), False, False),
    ],
)
def test_a_constrained_turn_is_one_call_that_the_environment_reads(text: str, thinking: bool, allowed: bool) -> None:
    import xgrammar

    compiler = xgrammar.GrammarCompiler(xgrammar.TokenizerInfo([]))
    grammar = compiler.compile_structural_tag(call_structure(TOOLS, thinking=thinking))
    matcher = xgrammar.GrammarMatcher(grammar, terminate_without_stop_token=True)
    assert (matcher.accept_string(text) and matcher.is_terminated()) == allowed
    assert not allowed or not isinstance(read_call(text, TOOLS), BadCall)
