"""Who proposes queries in a project, from what each line-up makes of the user's questions."""

import pytest

from conf.shipped import ANSWERING, DEFAULTS, PARTNER
from selection.carried import LineUp
from selection.confidence.weighed import Compared
from trainer.evaluation.line_up import TELLING, UNTRAINED, OwnQuestions, choose_line_up, needs_defaults

BOTH = [(ANSWERING,), (PARTNER,)]
"""Two questions, of which each default model knows one."""


def judge(knowers):
    """A question is right if a proposer of the line-up knows it. A leading trained model spoils those of "not"."""

    def rights(line_up):
        present = {*line_up.defaults, *["trained"] * (line_up.trained > 0), *["lookup"] * line_up.lookup}
        return {
            str(number): bool(present & set(names)) and not ("not" in names and line_up.trained > 1)
            for number, names in enumerate(knowers)
        }

    return rights


def choose(validation, training=(), *, strong=True):
    questions = OwnQuestions(validation=judge(validation), training=judge(training))
    return choose_line_up(questions, has_strong_start=strong)


def test_without_own_questions_a_project_answers_as_without_training():
    assert choose([]) == UNTRAINED


@pytest.mark.parametrize(("wins", "strong", "share"), [(0, True, 0), (1, True, 3), (1, False, 0), (2, False, 3)])
def test_the_trained_model_leads_after_a_gain_that_suits_its_start(wins, strong, share):
    assert choose(BOTH + [("trained",)] * wins, strong=strong) == LineUp(defaults=DEFAULTS, trained=share)


@pytest.mark.parametrize(("strong", "share"), [(True, 3), (False, 0)])
def test_training_questions_break_a_tie_only_for_a_strong_start(strong, share):
    assert choose(BOTH, [("trained",)] * 20, strong=strong).trained == share


def test_a_model_that_loses_by_leading_stands_beside_the_default_ones():
    assert choose([*BOTH, (PARTNER, "not")], [("trained",)] * 20).trained == 1


def test_no_training_question_makes_up_for_a_loss_on_the_validation_set():
    def validation(line_up):
        return {"a": not line_up.trained}

    questions = OwnQuestions(validation=validation, training=judge([("trained",)] * 20))
    assert choose_line_up(questions, has_strong_start=True) == UNTRAINED


def test_the_look_up_joins_by_a_gain_on_any_of_the_questions():
    assert choose(BOTH, [("lookup",)]) == LineUp(defaults=DEFAULTS, lookup=True)
    assert not choose(BOTH, [("lookup", PARTNER)]).lookup


@pytest.mark.parametrize(("count", "left"), [(TELLING - 1, DEFAULTS), (TELLING, (PARTNER,))])
def test_a_default_model_leaves_if_enough_questions_never_need_it(count, left):
    assert choose([DEFAULTS] * 4, [(PARTNER,)] * (count - 4)).defaults == left


def test_questions_that_the_trained_model_has_learned_make_no_default_model_leave():
    assert choose([("trained",), DEFAULTS], [("trained", *DEFAULTS)] * 100).defaults == DEFAULTS


@pytest.mark.parametrize(("count", "won", "needed"), [(TELLING - 1, 0, True), (80, 2, False), (80, 3, True)])
def test_all_default_models_leave_if_many_questions_show_that_they_add_little(count, won, needed):
    with_them = dict.fromkeys(map(str, range(count)), True)
    assert needs_defaults(with_them, with_them | dict.fromkeys(map(str, range(won)), False)) is needed


def test_a_question_that_was_lost_counts_for_no_side():
    def validation(line_up):
        return {"a": True} | ({"lost": True} if line_up.trained else {})

    assert choose_line_up(OwnQuestions(validation=validation, training=judge([])), has_strong_start=True) == UNTRAINED


@pytest.mark.parametrize(("gained", "lost", "by_chance"), [(5, 0, True), (6, 0, False), (9, 1, False), (0, 6, False)])
def test_a_difference_is_called_chance_unless_a_sign_test_rejects_that(gained, lost, by_chance):
    compared = Compared(asked=30, untrained=10, gained=gained, lost=lost, training_asked=0, training_untrained=0)
    assert ("may be chance" in compared.sentence) is by_chance
