"""The models whose adapters come with Quorum. Their names stand wherever a model's folder does."""

import os

ANSWERING = "smollm2_135m_sql_business"
PARTNER, SMALL_PARTNER = "smollm2_360m_sql_grpo", "smollm2_135m_sql_grpo"
PAIR = f"{ANSWERING}+{PARTNER}"
"""Where the user names no model, these two propose queries (selection/untrained.py)."""
SMALL_PAIR = f"{ANSWERING}+{SMALL_PARTNER}"
"""It needs no second download, and answers faster and less well."""
PARTNERS = {PAIR: PARTNER, SMALL_PAIR: SMALL_PARTNER}
START, LARGER_START = "smollm2_135m_sql_v2", "smollm2_360m_sql"
"""New projects start from one of these (operate/new/size.py)."""
EXPERIMENTS = {
    ANSWERING: "one_database_typed",
    SMALL_PARTNER: "one_database_v2",
    START: "one_database_v2",
    "smollm2_135m_sql": "one_database",
    LARGER_START: "one_database_v2",
    PARTNER: "one_database_v2",
}
"""For each, the experiment that teaches it one database with the prompt that it knows."""
SHIPPED = tuple(EXPERIMENTS)
"""Each is a choice of model=."""


def is_shipped(path: str) -> bool:
    """Whether `path` names one of them. A folder of that name comes first."""
    return path in SHIPPED and not os.path.exists(path)
