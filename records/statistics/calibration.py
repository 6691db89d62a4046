"""Whether a confidence tells right answers from wrong ones. Pure.

Risk and coverage follow Geifman and El-Yaniv 2017 (arXiv 1705.08500), and the expected calibration error follows Guo et
al. 2017 (arXiv 1706.04599, equation 3).
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import groupby

Judged = tuple[float, bool]
"""The confidence of an answer in [0, 1], and whether it is right."""
BINS = 10


def risk_coverage(answers: Sequence[Judged]) -> list[tuple[float, float, float]]:
    """For each confidence, the highest first: the confidence, the share of answers that reach it (coverage), and the
    share of wrong ones among these (risk).

    >>> risk_coverage([(1.0, True), (0.5, False), (1.0, True), (0.5, True)])
    [(1.0, 0.5, 0.0), (0.5, 1.0, 0.25)]
    """
    curve, taken = [], list[bool]()
    for confidence, equal in groupby(sorted(answers, reverse=True), key=lambda answer: answer[0]):
        taken += [right for _, right in equal]
        curve.append((confidence, len(taken) / len(answers), taken.count(False) / len(taken)))
    return curve


def calibration(answers: Sequence[Judged]) -> dict[str, float]:
    """For at least one answer: the area under the steps of `risk_coverage`, the largest coverage with a risk of at
    most 5 %, and the expected calibration error. All are in [0, 1].

    >>> calibration([(1.0, True), (0.25, False), (1.0, True), (0.25, True)])
    {'aurc': 0.125, 'coverage': 0.5, 'ece': 0.125}
    """
    curve, gaps = risk_coverage(answers), defaultdict[int, float](float)
    for confidence, right in answers:
        gaps[min(int(confidence * BINS), BINS - 1)] += confidence - right
    starts = [0.0, *(coverage for _, coverage, _ in curve)]
    return {
        "aurc": sum(risk * (end - start) for start, (_, end, risk) in zip(starts, curve, strict=False)),
        "coverage": max((coverage for _, coverage, risk in curve if risk <= 0.05), default=0.0),
        "ece": sum(map(abs, gaps.values())) / len(answers),
    }


def roc_area(answers: Sequence[Judged]) -> float | None:
    """The chance that a right answer has a higher confidence than a wrong one, with ties as a half. None without both.

    >>> roc_area([(0.9, True), (0.5, True), (0.5, False), (0.1, False)])
    0.875
    """
    pairs, wrong, right = 0.0, 0, 0
    for _, equal in groupby(sorted(answers), key=lambda answer: answer[0]):
        rights = [one for _, one in equal]
        pairs += rights.count(True) * (wrong + rights.count(False) / 2)
        wrong, right = wrong + rights.count(False), right + rights.count(True)
    return pairs / (right * wrong) if right and wrong else None
