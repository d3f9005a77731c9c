"""Compares the tables before and after a rehearsed migration."""

import json
from contextlib import contextmanager
from typing import Any, Dict, Iterator, Mapping, Optional, Tuple

from django.db import DatabaseError, InterfaceError

from ...database.backends import Postgres
from ...database.shared_statements import statement
from .locks import MODES, Hold
from .report import Caveat, StepReport, TableReport

_State = Dict[str, Any]  # an element of "tables" in the result of "table states"


@contextmanager
def comparing_tables(db: Postgres, report: StepReport, holds: Mapping[int, Hold]) -> Iterator[None]:
    """`holds` is read at the end. A table that the migration creates has no users to block."""
    first_wal, before = _states(db)
    try:
        yield
    finally:
        try:
            last_wal, after = _states(db)
            report.wal_bytes = None if first_wal is None or last_wal is None else last_wal - first_wal
        except (DatabaseError, InterfaceError):
            after = before
            report.caveats.add(Caveat.INCOMPLETE)
        names = {oid: state["name"] for oid, state in {**before, **after}.items()}
        for oid, old in before.items():
            new, root = after.get(oid), names.get(old["root"], names[oid])
            if old["kind"] != "v" and (new is None or new["file"] != old["file"]):
                _note_storage(report.table(names[oid]), old, new)
            for hold in filter(None, map(holds.get, (oid, *old["indexes"]))):
                _note_lock(report.table(root), hold)


def _states(db: Postgres) -> Tuple[Optional[int], Dict[int, _State]]:
    states = {state["oid"]: state for state in json.loads(db.value(statement("table states")))["tables"]}
    try:
        return int(db.value(statement("wal position"))), states
    except DatabaseError:
        return None, states


def _note_storage(table: TableReport, old: _State, new: Optional[_State]) -> None:
    if new is None:
        table.dropped, table.estimated_rows = True, old["rows"]
    elif old["bytes"] and not new["bytes"]:
        table.emptied, table.estimated_rows = True, old["rows"]
    else:
        table.rewritten = True


def _note_lock(table: TableReport, hold: Hold) -> None:
    table.lock = max(MODES[hold.strength], table.lock or MODES[0], key=MODES.index)
    table.lock_ms = max(round(hold.seconds * 1000), table.lock_ms or 0)
