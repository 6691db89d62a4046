"""Checks what a query shows: one value for each group, and the amounts of a ranking."""

from collections.abc import Iterator

from selection.meaning.data_checks.draft import Draft


def show_ranked_amounts(draft: Draft) -> Iterator[str]:
    """A ranking of several things shows the amounts that it has worked out."""
    key = draft.sort_key
    if key is None or draft.limit < 2 or len(draft.shown) < len(draft.outputs):
        return
    if key in draft.list_calls():
        draft.tree.append("expressions", key.copy())
        yield "does not show the amounts of its ranking"


def group_loose_columns(draft: Draft) -> Iterator[str]:
    """Of a column with several values in one group, SQLite shows any. Beside min or max it takes that row's."""
    if not (draft.groups or draft.list_calls()) or draft.list_calls("min", "max"):
        return
    for output in draft.outputs:
        field = draft.resolve(output)
        if field is None or field in draft.list_fields(*draft.groups):  # lower(name) merges its values on purpose
            continue
        _, most_values = draft.measure_groups(f"count(DISTINCT {field.sql})")
        if most_values < 2:
            continue
        calls = [call for call in draft.list_calls("sum", "avg") if draft.resolve(call.expressions[0]) is field]
        if calls:
            draft.replace(output, draft.write(calls[0]))
        elif not field.is_measure:
            draft.tree.group_by(output.copy(), copy=False)
        yield f"shows any {field.name} of a group that has several"
