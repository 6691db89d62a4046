"""The format reward at the edge of each of its rules."""

import pytest

from conf.schema.reward import FormatReward
from rewards.components.format import extract, format_fault, format_reward, require_query

THOUGHT = f"<think>{'x' * 101}</think>"


@pytest.mark.parametrize(
    ("completion", "reward"),
    [
        (f"{THOUGHT}SELECT 1", 1),
        (f" \n{THOUGHT}\n```sql\nSELECT 1\n```", 1),
        (f"Well. {THOUGHT}SELECT 1", 0),
        (f"{THOUGHT}{THOUGHT}SELECT 1", 0),
        (f"{THOUGHT} ", 0),
        ("SELECT 1", 0),
    ],
    ids=["plain", "fenced", "text before", "two blocks", "no query", "no block"],
)
def test_one_block_of_reasoning_comes_first_and_a_query_follows(completion, reward):
    config = FormatReward()
    assert format_reward(extract(completion, config), config) == reward


@pytest.mark.parametrize("limit", [5, 100])
def test_the_reasoning_must_be_longer_than_the_limit(limit):
    config = FormatReward(min_reasoning_chars=limit)
    equal, longer = (extract(f"<think>{'x' * length}</think>SELECT 1", config) for length in (limit, limit + 1))
    assert (format_reward(equal, config), format_reward(longer, config)) == (0, 1)
    assert format_fault(equal, config) == f"its reasoning has {limit} characters, not more than {limit}"
    assert format_fault(longer, config) is None


@pytest.mark.parametrize(
    ("error_kind", "reward"), [(None, 1), ("timeout", 1), ("syntax", 0), ("not_a_query", 0), ("forbidden", 0)]
)
def test_a_required_query_must_parse_and_only_read(error_kind, reward):
    config = FormatReward(thinking=False)
    assert format_reward(require_query(extract("SELECT 1", config), error_kind), config) == reward
