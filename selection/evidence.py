"""Which known questions are evidence of what users ask.

Synthetic questions come from a few templates. They teach a model the database, but a word or a query that they lack is
no sign of a wrong answer. A project from release 0.8.0 or earlier was fitted with them as evidence, and keeps them.
"""

from rewards.carriers import SqlTask
from selection.carried import Carried
from selection.lookup import Lookup, Proposal

FEW_KNOWN = 50
"""With fewer known questions, one unknown word is no sign."""


def choose_evidence(lookup: Lookup, carried: Carried) -> Lookup:
    """The known questions that may decide a doubt or a declining."""
    return lookup if carried.trusts_synthetic else lookup.without_made


def has_little_evidence(lookup: Lookup, carried: Carried) -> bool:
    """Whether the user's own questions are so few that a new wording says as little as without training."""
    return not carried.trusts_synthetic and len(lookup.without_made.known) < FEW_KNOWN


def is_evidence(task: SqlTask, carried: Carried) -> bool:
    """Whether a held-out question may have a say in a fit."""
    return carried.trusts_synthetic or not task.made


def only_supports(proposal: Proposal, carried: Carried) -> bool:
    """A synthetic line shows the query for its very question, but not what other words mean."""
    return proposal.synthetic and not carried.trusts_synthetic
