"""A 95 % interval for a paired difference that was measured with several seeds on the same questions.

Seeds and questions are crossed random effects: the interval says how much the mean would vary with other questions and
other seeds. Few seeds say little about their own spread, so three that disagree give a wide interval. With one seed it
is that of the questions alone.
"""

from collections.abc import Sequence
from math import hypot, sqrt

import numpy as np

from records.statistics.intervals import Z95, Interval, clustered_difference


def seeded_difference(differences: Sequence[Sequence[float]], clusters: Sequence[str]) -> Interval:
    """The mean of `differences`, [seeds, questions] in [-1, 1], with its interval. `clusters` names the cluster of each
    question. Raises ValueError without values.

    The half-widths of the interval over questions and of Student's interval over seeds are added by their squares. Both
    contain the noise of single answers, so that is taken out once. In simulations with three seeds it covers 95 % where
    seeds differ much, and more where they do not.
    """
    from scipy.stats import t as student  # takes a second to import

    table = np.asarray(differences, dtype=np.float64)
    seeds, questions = table.shape
    by_question, by_seed = table.mean(axis=0), table.mean(axis=1)
    mean, low, high = clustered_difference(by_question.tolist(), clusters)
    if seeds == 1 or questions == 1:
        return Interval(mean, low, high)
    residuals = table - by_question - by_seed[:, None] + mean
    noise = float(np.sum(residuals**2)) / ((seeds - 1) * (questions - 1))
    over_seeds = float(student.ppf(0.975, seeds - 1) ** 2 * by_seed.var(ddof=1)) / seeds
    half = sqrt(max(0.0, over_seeds - Z95**2 * noise / table.size))
    return Interval(mean, max(-1.0, mean - hypot(mean - low, half)), min(1.0, mean + hypot(high - mean, half)))
