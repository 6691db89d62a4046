"""The models whose adapters come with Quorum. Their names stand wherever a model's folder does."""

import os

ANSWERING, START = "smollm2_135m_sql_grpo", "smollm2_135m_sql_v2"
"""The one that answers where the user names no model, and the one from which new projects start."""
EXPERIMENTS = {
    ANSWERING: "one_database_v2",
    START: "one_database_v2",
    "smollm2_135m_sql": "one_database",
    "smollm2_360m_sql": "one_database_v2",
}
"""For each, the experiment that teaches it one database with the prompt that it knows."""
SHIPPED = tuple(EXPERIMENTS)
"""Each is a choice of model=."""


def is_shipped(path: str) -> bool:
    """Whether `path` names one of them. A folder of that name comes first."""
    return path in SHIPPED and not os.path.exists(path)
