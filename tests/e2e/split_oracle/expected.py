"""What the contract makes of one release's write in the other release's schema. Pure functions of rows."""

from collections.abc import Collection, Iterator

from .changes import Change, Fill
from .exemptions import may_stay_unfilled
from .snapshot import Row, Rows
from .tables import SIDE_TABLES


def by_id(rows: Rows, without: Collection[str] = ()) -> dict[str, Row]:
    """The rows of the case's table, in whichever partition or child they are."""
    return {str(row["id"]): row for table, content in rows.items() if table not in (*SIDE_TABLES, *without) for row in content}


def _copy(rows: Rows) -> Rows:
    return {table: [dict(row) for row in content] for table, content in rows.items()}


def _changed(before: Row, after: Row, columns: Collection[str]) -> set[str]:
    return {column for column in columns if before.get(column) != after.get(column)}


def _adopt_volatile(row: Row, actual: Row, columns: Collection[str]) -> None:
    """Any value will do for a volatile default, but it must then stay."""
    row.update({column: actual[column] for column in columns if row.get(column) is not None and actual.get(column) is not None})


def at_deployment(change: Change, migrated: Rows, subject: Rows) -> Rows:
    """Old code's rows, migrated once."""
    expected, actual = _copy(migrated), by_id(subject)
    for key, row in by_id(expected).items():
        _adopt_volatile(row, actual.get(key, {}), change.volatile)
        row.update({column: None for column in may_stay_unfilled(change, key) if actual.get(key, {}).get(column) is None})
    return expected


def after_old_write(change: Change, before: Rows, after: Rows, migrated: Rows, current: Rows, subject: Rows) -> Rows:
    """What the write changed is migrated once, and everything else stays as new code last saw it.

    `before` and `after` are the old schema's rows, `migrated` is the original migration's result for `after`, and `current` has the new
    schema's rows before the write.
    """
    expected = at_deployment(change, migrated, subject)
    old_before, old_after, kept = by_id(before), by_id(after), by_id(current)
    for key, row in by_id(expected).items():
        if key not in kept:
            continue
        changed = _changed(old_before[key], old_after[key], old_after[key])
        taken = {change.renamed.get(column, column) for column in changed}
        taken |= {fill.column for fill in change.fills if changed & _followed_inputs(fill, old_before[key], kept[key])}
        row.update({column: value for column, value in kept[key].items() if column not in taken})
    return expected


def _is_current(fill: Fill, inputs: Row, row: Row) -> bool:
    return row[fill.column] == fill.value(inputs)


def _followed_inputs(fill: Fill, inputs: Row, row: Row) -> set[str]:
    """Once new code has written a column that has a dropped input, the inputs that stay no longer reach it (docs/limits.md)."""
    return set(fill.dropped if fill.dropped and not _is_current(fill, inputs, row) else fill.inputs)


def must_be_rejected(change: Change, before: Rows, after: Rows, current: Rows) -> bool:
    """Old code changes an input of a column that new code has overwritten, and another input is stale. Following would bring back the
    stale input, and not following would lose the write with the drop."""
    old_before, old_after = by_id(before), by_id(after)
    for fill in change.fills:
        for key, row in by_id(current).items():
            changed = _changed(old_before[key], old_after[key], fill.dropped) if key in old_after else set()
            if changed and changed != set(fill.dropped) and not _is_current(fill, old_before[key], row):
                return True
    return False


def after_new_write(change: Change, written: Collection[str], before: Rows, after: Rows, subject_before: Rows, subject: Rows) -> Rows:
    """The rows as new code wrote them: `after`. Where its write is also valid old code, a filled column may follow its inputs."""
    expected, previous, previous_inputs, actual = _copy(after), by_id(before), by_id(subject_before), by_id(subject)
    for key, row in by_id(expected).items():
        if key not in actual:
            continue
        if key not in previous:
            _adopt_volatile(row, actual[key], change.volatile.keys() - set(written))
        for fill in change.fills:
            if key in previous:
                is_due = _is_current(fill, previous_inputs[key], row) or bool(_changed(previous_inputs[key], actual[key], fill.inputs))
                may_follow = row[fill.column] == previous[key][fill.column] and is_due
            else:
                may_follow = fill.column not in written
            if may_follow and _is_current(fill, actual[key], actual[key]):
                row[fill.column] = actual[key][fill.column]
    return expected


def renames_apart(change: Change, subject: Rows) -> Iterator[str]:
    """While both releases run, the two names of a column show one value."""
    for key, row in by_id(subject).items():
        for old, new in change.renamed.items():
            if old in row and new in row and row[old] != row[new]:
                yield f"row {key} has {old} = {row[old]!r}, but {new} = {row[new]!r}"
