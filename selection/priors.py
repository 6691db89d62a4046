"""The constants from which a run's fit starts. `python -m measure.priors` writes this file: do not edit it.

They come from 16 of Spider's databases, and with the replies of smollm2_135m_sql from 8 others.
A stored model does not depend on them: it carries what its run has fitted.
"""

LOOKUP_PRIORS = {
    "missing": -0.98,
    "surplus": -0.91,
    "agreement": 1.11,
    "unexplained": -1.99,
    "sameness": 0.91,
    "identity": 0.49,
    "support": -0.16,
    "composed": -1.18,
    "changes": -0.22,
    "misfit": -0.66,
    "unused": -1.27,
    "strangeness": -3.59,
    "skill": 9.51,
    "trusted": -1.21,
    "constant": -1.97,
}
"""Of the features in lookup/ranking.py."""
LOOKUP_CONFIDENCE_PRIORS = {
    "constant": 0.92,
    "lookup": 1.06,
    "likeness": 0.1,
    "trivial": -2.87,
    "missed": -0.4,
    "unstored": -1.58,
    "unknown": -0.18,
    "conflicts": -1.5,
    "amended": -0.5,
}
"""Of the signs in confidence/chance.py, for the look-up alone."""
CHOICE_PRIORS = {
    "model": 0.7,
    "lookup": 1.06,
    "empty": -3.55,
    "zero": -2.67,
    "repaired": -0.47,
    "missed_values": -2.92,
    "missed_names": -1.01,
    "unnamed_values": 0.0,
    "conflicts": -3.5,
    "amended": -0.7,
}
"""Of the signals in weighing.py."""
CONFIDENCE_PRIORS = {
    "constant": 3.06,
    "model": 0.47,
    "lookup": 0.56,
    "margin": 0.17,
    "likeness": -0.94,
    "trivial": -3.4,
    "repaired": 0.0,
    "missed": -0.7,
    "unstored": -0.55,
    "unknown": -0.18,
    "conflicts": -1.5,
    "amended": -0.5,
}
"""Of the signs in confidence/chance.py."""
