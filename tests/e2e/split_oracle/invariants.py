"""What must hold at every commit of a release, whatever the applications do."""

from .changes import Change
from .results import Violation
from .servers import Database
from .snapshot import FIRST_USER_OID, query
from .tables import OVERVIEW

_SEQUENCES = "SELECT sequencename AS name, last_value FROM pg_sequences WHERE schemaname NOT IN ('syzygy', 'syzygy_dropped')"
_ENFORCED = f"""
SELECT 'constraint ' || conname AS name FROM pg_constraint WHERE conrelid >= {FIRST_USER_OID} AND contype <> 'n'
UNION SELECT 'index ' || relname FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indisvalid AND indrelid >= {FIRST_USER_OID}
  AND relnamespace <> 'pg_toast'::regnamespace
"""
_GUARDS = """
SELECT 'trigger ' || tgname AS name FROM pg_trigger WHERE NOT tgisinternal AND tgenabled <> 'D'
UNION SELECT 'policy ' || polname FROM pg_policy
"""
_INDEXED = """
SELECT attname, attnum, EXISTS (SELECT FROM pg_statistic WHERE starelid = attrelid AND staattnum = attnum) AS has_statistics
  FROM pg_attribute JOIN pg_class ON oid = attrelid WHERE attrelid = {oid} AND attnum > 0 AND relkind = 'r'
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND attnum = ANY (indkey) AND indisvalid)
"""
_VIEW_COLUMNS = f"SELECT attname FROM pg_attribute WHERE attrelid = to_regclass('{OVERVIEW}')"


class Invariants:
    def __init__(self, subject: Database, change: Change, oid: str | None) -> None:
        self._client, self._change, self._indexed_query = subject.client, change, _INDEXED.format(oid=oid)
        # Other changes drop constraints on purpose.
        self._enforced = self._read_enforced() if all(edit.retyped and "DROP COLUMN" not in change.sql for edit in change.edits) else set()
        self._guards = set() if "CASCADE" in change.sql else self._read_guards()
        self._indexed = {row["attname"]: row["attnum"] for row in query(self._client, self._indexed_query)}
        self._sequences: dict[str | None, str | None] = {}
        self._old_view = self._read_view() if OVERVIEW in change.sql else set()
        self._views: list[set[str | None]] = [self._old_view]  # its columns at each commit
        self._deployed_at = 0  # in _views
        self.after_traffic()

    def _read_view(self) -> set[str | None]:
        return {row["attname"] for row in query(self._client, _VIEW_COLUMNS)}

    def _read_guards(self) -> set[str | None]:
        return {row["name"] for row in query(self._client, _GUARDS)}

    def _read_enforced(self) -> set[str | None]:
        return {row["name"] for row in query(self._client, _ENFORCED)}

    def _read_sequences(self) -> dict[str | None, str | None]:
        return {row["name"]: row["last_value"] for row in query(self._client, _SEQUENCES)} if self._change.table.is_numbered else {}

    def after_traffic(self) -> None:
        self._sequences = self._read_sequences()

    def check_commit(self) -> None:
        if self._enforced and (missing := self._enforced - self._read_enforced()):
            raise Violation("not enforced at a commit", ", ".join(sorted(map(str, missing))))
        if self._guards and (missing := self._guards - self._read_guards()):
            raise Violation("a trigger or policy is missing at a commit", ", ".join(sorted(map(str, missing))))
        for name, position in self._read_sequences().items():
            if position != self._sequences.get(name, position):
                raise Violation("a sequence moves", f"{name} is at {position}, was at {self._sequences[name]}")
        if self._old_view:
            self._views.append(self._read_view())
            if not self._views[-1]:
                raise Violation("a view is missing at a commit", OVERVIEW)

    def note_deployment(self) -> None:
        self._deployed_at = len(self._views) - 1

    def check_view(self) -> None:
        """At the end. Each release must have had its columns of a recreated view for as long as it ran."""
        needs = (("old", self._old_view, self._views[: self._deployed_at + 1]), ("new", self._views[-1], self._views[self._deployed_at :]))
        for release, columns, views in needs:
            if missing := {name for view in views for name in columns - view}:
                raise Violation(f"{release} code lacks a view's column", ", ".join(sorted(map(str, missing))))

    def check_copies(self) -> None:
        """Once queries use the copy of an indexed column, it needs an index and statistics."""
        indexed = {row["attname"]: row for row in query(self._client, self._indexed_query)}
        if "DROP" in self._change.sql:
            return
        for name, position in self._indexed.items():
            copy = indexed.get(self._change.renamed.get(str(name), name))
            if copy is None:
                raise Violation("a copy lacks its index", str(name))
            # The applications delete fewer rows than this.
            if copy["attnum"] != position and copy["has_statistics"] != "t" and self._change.table.row_count > 4:
                raise Violation("a copy lacks statistics", str(name))
