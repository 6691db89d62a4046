"""The amendments that only projects from before release 0.8.0 get (`Carried.has_earlier_rules`).

Their coefficients were fitted with these, and they lose right answers without them. For any other model the same
conflicts are only doubts, because the amendments won no answers to people's questions. Add none here.
"""

from collections.abc import Callable
from dataclasses import replace

from selection.meaning.conflict import Comparison, Conflict
from selection.meaning.earlier import conditions, names, ranks
from selection.meaning.earlier.conditions import check_dropped_comparisons as check_dropped_comparisons
from selection.meaning.outline import Edits

EDITORS: dict[str, Callable[[Comparison, Conflict], Edits]] = {
    "sign": conditions.set_sign,
    "border": conditions.move_border,
    "range": conditions.add_other_end,
    "alternative": conditions.add_alternative,
    "negation": conditions.remove_negation,
    "usage": conditions.remove_condition,
    "pattern": conditions.narrow_pattern,
    "name": names.exchange_name,
    "direction": names.turn_direction,
    "extreme": ranks.serve_extreme,
    "fixed time": ranks.serve_extreme,
    "rows": ranks.limit_rows,
}
"""By the kind of conflict. Each returns no edits if it knows no way to end the conflict."""


def add_earlier_edits(conflict: Conflict, pair: Comparison) -> Conflict:
    """The conflict with what would end it, if today's check has left that open."""
    if conflict.edits or conflict.kind not in EDITORS:
        return conflict
    return replace(conflict, edits=EDITORS[conflict.kind](pair, conflict))
