"""Changes of values that stay in their place: fills, conversions, updates and deletes."""

from .changes import BOTH, FIRST, POST, PRE, SECOND, Change, Schedule
from .places import Column, ConvertedColumn, SideTable

_FILLED = "filled"


def constant_fill(change: Change) -> None:
    """Existing rows get one value, and new rows another."""
    target = change.target = Column(change.owner, "remark")
    change.default = change.random.choice((None, "usual"))
    change.is_in_place, change.migrated = True, {change.default: _FILLED}
    change.add(target.create().replace(";", f" DEFAULT '{change.default}';" if change.default else ";"), PRE)
    where = " WHERE remark IS NULL" if not change.default and change.chance(0.3) else ""
    change.add(f"UPDATE {target.table} SET remark = '{_FILLED}'{where};", PRE)


def _add_in_any_stage(change: Change, sql: str, may_be_backfill: bool = False) -> None:
    change.is_in_place = True
    if change.chance(0.6):
        change.add(sql, BOTH)
    else:
        change.add(sql, change.random.choice((PRE, POST, POST)), is_marked=True, is_backfill=may_be_backfill and change.chance(0.3))


def _converted(table: str) -> str:
    return f"ALTER TABLE {table} ALTER COLUMN note TYPE varchar(40) USING reverse(note);"


def conversion(change: Change) -> None:
    change.choose_source(Column(change.owner, "note"))
    change.target = ConvertedColumn(change.owner, "note")
    _add_in_any_stage(change, _converted(change.owner))


def data_change(change: Change) -> None:
    column, table = Column(change.owner, "note"), SideTable(change.owner, "note", "notes")
    update = f"UPDATE {change.owner} SET note ="
    place, sql, change.migrated = change.random.choice(
        (
            (column, f"{update} '{_FILLED}';", dict.fromkeys((FIRST, SECOND, None), _FILLED)),
            (column, f"{update} note || '!';", {FIRST: f"{FIRST}!", SECOND: f"{SECOND}!"}),
            (column, f"{update} '{_FILLED}' WHERE note IS NULL;", {None: _FILLED}),
            (column, f"{update} '{SECOND}' WHERE note = '{FIRST}';", {FIRST: SECOND}),
            (table, f"DELETE FROM {table.table} WHERE note = '{FIRST}';", {FIRST: None}),
        )
    )
    change.target = change.choose_source(place)
    change.needs_comment = "WHERE" not in sql
    _add_in_any_stage(change, sql, may_be_backfill=True)


def deployed_in_parts(change: Change) -> None:
    """The branch treats its own table or column as unused, although its first file has been deployed."""
    target = change.target = change.random.choice((Column(change.owner, "note"), SideTable(change.owner, "note", "notes")))
    change.add(target.create(), PRE)
    change.ship_earlier()
    change.schedule = Schedule.IN_PARTS
    again, overwrite = f"{target.drops()[0]}\n{target.create()}", f"UPDATE {target.table} SET note = '{_FILLED}';"
    change.add(change.random.choice((*target.wipes(), again, overwrite, _converted(target.table))), BOTH)
