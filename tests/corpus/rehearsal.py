"""Runs a release on generated rows twice: as a plain replay, and in two stages with both releases' code between them.

The replay runs old code, the migration, and then new code. What succeeds there must succeed between the stages, and leave the same rows.
The tables that the migration names, and their parents, are filled from the catalogue. Each release's SELECT, INSERT, UPDATE and DELETE are derived
from the schema before and after. Under row security, a role may see the rows that it sees before or after the migration, and must see those that
it sees at both times.
"""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field

from .catalogue import Catalogue, Table, quoted, read_catalogue
from .contract import Contract, Difference
from .databases import Comparison, Database, ReplayError
from .formats import Migration
from .sessions import Session
from .workload import NEW, OLD, UNWRITTEN, Family, Nulls, Request, Workload

Row = dict[str, str | None]
Rows = dict[Family | None, list[Row]]  # None for those that no code has written
Visible = dict[tuple[str, str], set[Family]]  # by table and role


@dataclass
class Rehearsal:
    migration: Migration
    comparison: Comparison
    seed: int
    nulls: Nulls
    before: Catalogue
    after: Catalogue = field(default_factory=dict)
    requests: int = 0  # that have run between the stages

    def __post_init__(self) -> None:
        self._workload = Workload(self.seed, self.nulls)
        self._incomplete: set[Family] = set()  # a write has failed between the stages, so their rows prove nothing more

    def fill(self, database: Database) -> None:
        with closing(database.connect()) as session:
            self._workload.fill(session, self.before)

    def has_rows(self) -> bool:
        return any(self._workload.has_rows(table) for table in self.before.values() if table.is_changed)

    def replay(self, database: Database) -> bool:
        """On a filled database. False if the migration fails on its rows."""
        with closing(database.connect()) as session:
            self._old = self._workload.run(session, self.before, OLD)
            self._old_deletes = self._workload.try_deletes(session, OLD)
            self._visible_before = self._visible(session, self.before)
            try:
                database.replay([self.migration])
            except ReplayError:
                return False
            self.after = read_catalogue(session, self.migration.sql, also=self.before)
            self._first_rows = {name: self._rows(session, self.after[name]) for name in self.before if self._promised_columns(name)}
            self._new = self._workload.run(session, self.after, NEW)
            self._new += self._workload.try_deletes(session, NEW)
            self._visible_after = self._visible(session, self.after)
            self._final_rows = {name: self._rows(session, table) for name, table in self.after.items() if not table.is_view}
        return True

    def between_stages(self, database: Database, contract: Contract) -> list[str]:
        """The faults, on a filled database after the pre-deploy stage."""
        with closing(database.connect()) as session:
            faults = [*self._failures(session, self._old, contract), *self._unready_columns(session, contract)]
            faults += self._failures(session, self._new + self._old_deletes, contract)
            return faults + list(self._wrong_visibility(session))

    def after_stages(self, database: Database, contract: Contract) -> list[str]:
        """The faults in the final rows."""
        with closing(database.connect()) as session:
            differences = (
                difference
                for name, expected in self._final_rows.items()
                for difference in self._differences(self.after[name], expected, self._rows(session, self.after[name]))
            )
            return [f"in the end, {difference}" for difference in differences if not contract.allows_difference(difference)]

    def _failures(self, session: Session, requests: list[Request], contract: Contract) -> Iterator[str]:
        self.requests += len(requests)
        for request in requests:
            failure = session.run(request.statements, request.keep).failure
            if not failure or request.family in self._incomplete:
                continue
            if request.keep and request.family is not None:
                self._incomplete.add(request.family)
            if not contract.allows_failure(request, failure):
                yield f"{request.code.name}'s {request.verb} on {request.table.name} fails: {failure.message}\n  {request.statements[-1][:300]}"

    def _promised_columns(self, name: str) -> set[str]:
        """Those of a table that new code finds added, or can expect to have no NULL."""
        old, new = self.before[name].columns, self.after[name].columns if name in self.after and not self.after[name].is_view else {}
        return {one for one, column in new.items() if one not in old or (column.required and not old[one].required)}

    def _unready_columns(self, session: Session, contract: Contract) -> Iterator[str]:
        for name, expected in self._first_rows.items():
            table = self.after[name]
            for difference in self._differences(table, expected, self._rows(session, table)):
                is_promised = difference.family in UNWRITTEN and difference.column in self._promised_columns(name)
                if is_promised and not contract.allows_difference(difference):
                    yield f"when new code starts, {difference}"

    def _visible(self, session: Session, tables: Catalogue) -> Visible:
        """A role whose query fails sees nothing."""
        visible: Visible = {}
        for name, table in tables.items():
            for role in self._readers(name) if table.is_changed else ():
                select = f"SELECT {self._workload.family_of_row(table)} FROM {name}"
                rows = session.run([f"SET LOCAL ROLE {quoted(role)}", select], keep=False).rows
                visible[name, role] = {Family(family) for (family,) in rows if family in UNWRITTEN}
        return visible

    def _readers(self, name: str) -> list[str]:
        return sorted({role for tables in (self.before, self.after) if name in tables for role in tables[name].readers})

    def _wrong_visibility(self, session: Session) -> Iterator[str]:
        """A role may see what it sees before or after the migration, and must see what it sees at both times."""
        tables = self.after | self.before
        for (name, role), seen in self._visible(session, tables).items():
            after = self._visible_after.get((name, role), set())
            unmeasured = set() if name not in self.before else after if self.before[name].readers else set(UNWRITTEN)
            before = self._visible_before.get((name, role), unmeasured)
            if seen - before - after:
                yield f"role {role} sees rows of {tables[name].name} that row security hides before and after the migration"
            elif before & after - seen:
                yield f"role {role} does not see rows of {tables[name].name} that it sees before and after the migration"

    def _rows(self, session: Session, table: Table) -> Rows:
        values = ", ".join(f"CAST({quoted(name)} AS text)" for name in table.columns)
        rows: Rows = {}
        for family, *row in session.run([f"SELECT {self._workload.family_of_row(table)}, {values} FROM {table.sql_name}"]).rows:
            rows.setdefault(None if family is None else Family(family), []).append(dict(zip(table.columns, row, strict=True)))
        return rows

    def _differences(self, table: Table, expected: Rows, found: Rows) -> Iterator[Difference]:
        for family in (*(one for one in Family if one not in self._incomplete), None):
            wanted, present = (sorted((self._stable(table, row) for row in rows.get(family, [])), key=repr) for rows in (expected, found))
            if len(wanted) != len(present):
                yield Difference(table, family, None, len(wanted), len(present))
                continue
            for name in table.columns:
                left, right = (sorted((row[name] for row in rows), key=repr) for rows in (wanted, present))
                if pairs := [pair for pair in zip(left, right, strict=True) if pair[0] != pair[1]]:
                    yield Difference(table, family, name, *pairs[0])

    def _stable(self, table: Table, row: Row) -> Row:
        return {name: value and self._stable_value(table, name, value) for name, value in row.items()}

    def _stable_value(self, table: Table, name: str, value: str) -> str:
        """Hides what differs between any two runs."""
        if value in self._workload.written:
            return value
        if self.comparison.is_random(table.name, name):
            return "RANDOM"
        defaults = (tables[table.sql_name].columns.get(name) for tables in (self.before, self.after) if table.sql_name in tables)
        return "GENERATED" if any(column and column.is_generated for column in defaults) else self.comparison.stable_text(value)
