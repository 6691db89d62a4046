import pytest

from trainer.batch.pass_limit import choose_budget, fill_pass, halve_limit
from trainer.batch.sequences import padded_rows, shared_rows


@pytest.mark.parametrize(("limit", "longest", "budget"), [(None, 30, 100), (50, 30, 50), (50, 70, 70), (50, 130, 100)])
def test_the_limit_gives_way_to_a_longer_sequence_and_the_setting_does_not(limit, longest, budget):
    assert choose_budget(100, limit, longest=longest) == budget


def test_halving_ends_at_one_sequence():
    assert [halve_limit(tokens, longest=30) for tokens in (100, 31, 30, 29)] == [50, 15, None, None]


@pytest.mark.parametrize(
    ("shared", "groups", "lengths"), [(True, 9, [10, 10, 10, 10, 5]), (True, 1, [10, 10, 10]), (False, 9, [10, 10, 10])]
)
def test_the_largest_pass_fills_the_budget_as_far_as_the_groups_can(shared, groups, lengths):
    sizes = {"prompt_tokens": 20, "completion_tokens": 10, "group_size": 3, "vocabulary": 1000}
    sequences = fill_pass(budget=85, groups=groups, shared=shared, **sizes)
    assert [sequence.sampled_tokens for sequence in sequences] == lengths
    assert len((shared_rows if shared else padded_rows)(sequences, budget=85)) == 1


@pytest.mark.parametrize(
    ("shared", "budget", "groups", "sizes"),
    [
        (True, 70, 9, [(20, 10)] * 3 + [(19, 1)]),
        (True, 55, 9, [(20, 10)] * 3 + [(4, 1)]),
        (True, 51, 9, [(20, 10)] * 3),
        (False, 85, 9, [(18, 10)] * 3),
        (False, 61, 9, [(20, 10)] * 2),
        (False, 119, 1, [(20, 10)] * 3),
        (False, 200, 1, [(20, 10)] * 3),
    ],
)
def test_shorter_prompts_take_the_room_that_the_longest_would_leave(shared, budget, groups, sizes):
    longest = {"prompt_tokens": 20, "completion_tokens": 10, "group_size": 3, "vocabulary": 1000}
    sequences = fill_pass(budget=budget, groups=groups, shared=shared, **longest)
    assert [(len(sequence.prompt_ids), sequence.sampled_tokens) for sequence in sequences] == sizes
    assert len((shared_rows if shared else padded_rows)(sequences, budget=budget)) == 1


def test_a_row_that_is_shorter_than_a_completion_keeps_a_prompt():
    sizes = {"prompt_tokens": 2, "completion_tokens": 28, "groups": 9, "group_size": 3}
    sequences = fill_pass(budget=75, shared=False, vocabulary=1000, **sizes)
    assert [(len(sequence.prompt_ids), sequence.sampled_tokens) for sequence in sequences] == [(1, 24)] * 3
