"""The models whose adapters come with Quorum. Their names stand wherever a model's folder does."""

import os

SHIPPED = ("smollm2_135m_sql",)
"""Each is a choice of model=. The first answers where the user names no model."""


def is_shipped(path: str) -> bool:
    """Whether `path` names one of them. A folder of that name comes first."""
    return path in SHIPPED and not os.path.exists(path)
