"""One release's code: an application for each table that the migration concerns."""

from collections.abc import Callable, Iterator
from random import Random

import psycopg

from ..application import INSERTS, PROBES, SETTINGS, Action, Application, Statement
from ..results import Trace, Violation
from ..servers import Database
from ..snapshot import Row, query
from .contents import Relation, TableValues, list_relations, stable, unmatched
from .exemptions import Exemptions

_ROWS = 3
_ATTEMPTS = 40  # to insert them
_WITHOUT_COLUMNS = (*INSERTS, Action.DELETE, Action.GROUP)
_ACTIONS = (*_WITHOUT_COLUMNS, Action.UPDATE, Action.SAVE, Action.UPSERT, Action.UPSERT_ON_KEY, Action.USE)
_SETTINGS = [setting for setting in SETTINGS if "DateStyle" not in setting]  # stable() recognizes only ISO dates


class Code:
    """`numbers` never repeats within a project, because the rows stay from one release to the next."""

    def __init__(self, is_old: bool, reference: Database, migration: str, rng: Random, numbers: Iterator[int]) -> None:
        self._is_old, self._name = is_old, "old code" if is_old else "new code"
        self._reference, self._rng, self._numbers = reference, rng, numbers
        self._relations = list_relations(reference.client)
        self.tables = [relation for relation in self._relations.values() if relation.is_named_in(migration)]
        self._applications: dict[str, tuple[Application, TableValues]] = {}
        self.exemptions = Exemptions("", {}, {})  # none
        self._added: dict[str, set[str]] = {}  # identities, by table
        self.statements = 0  # that both databases have run

    def allow_rows_added_in(self, migrated: Database) -> None:
        """Like a new enum value, a row that the migration inserts into a table of roles or countries is visible to old code."""
        remaining = list_relations(migrated.client)
        for table in (table for table in self.tables if table.sql in remaining):
            before, after = ({self._identity(table, row) for row in self.rows(database, table)} for database in (self._reference, migrated))
            self._added[table.sql] = after - before if before <= after else set()

    def _without_added(self, table: Relation, rows: list[Row]) -> list[Row]:
        added = self._added.get(table.sql)
        return [row for row in rows if not added or self._identity(table, row) not in added]

    def rows(self, database: Database, table: Relation) -> list[Row]:
        return query(database.client, f"SELECT * FROM {table.sql}")

    def fill(self) -> None:
        for _ in range(2):  # a cycle of foreign keys needs a second pass
            visited: set[str] = set()
            for table in self.tables:
                self._fill(table, visited)

    def _fill(self, table: Relation, visited: set[str]) -> None:
        if table.sql in visited:
            return
        visited.add(table.sql)
        application, values = self._application(table)
        for parent, _ in values.references.values():
            self._fill(self._relations[parent], visited)
        missing = _ROWS - len(self._addressable_rows(table))
        for attempt in range(_ATTEMPTS):
            if missing > 0:
                application.serial = next(self._numbers)
                statement = application.statement(INSERTS[0] if attempt < _ATTEMPTS / 4 else self._rng.choice(INSERTS), {}, {})
                accepted = not isinstance(self._reference.begin(statement, statement.on_reference, numbered=True), psycopg.Error)
                self._reference.end_transaction(accepted)
                missing -= accepted

    def _application(self, table: Relation) -> tuple[Application, TableValues]:
        if table.sql not in self._applications:
            values = TableValues(self._reference, table)
            keys = sorted(values.schema.keys, key=lambda key: not key.primary)
            identity = next((key.columns for key in keys if key.columns), tuple(values.schema.names[:1]))
            application = Application(self._rng, values.schema, values, (), _SETTINGS, 0, identity=identity, subsets=())
            self._applications[table.sql] = application, values
        return self._applications[table.sql]

    def _identity(self, table: Relation, row: Row) -> str:
        return repr([stable(row.get(column)) for column in self._application(table)[0].identity])

    def _addressable_rows(self, table: Relation) -> dict[str, Row]:
        """Those that have the same identity on both databases."""
        identity = self._application(table)[0].identity
        rows = self.rows(self._reference, table)
        return {self._identity(table, row): row for row in rows if all(row[column] == stable(row[column]) for column in identity)}

    def run(self, subject: Database, trace: Trace, may_commit: Callable[[], bool] = lambda: True) -> None:
        """One statement on both databases. `may_commit` is called inside the reference's transaction."""
        if not self.tables:
            return
        table = self._rng.choice(self.tables)
        statement = self._statement(table)
        commit = False
        try:
            commit = self._execute(subject, table, statement, trace) and statement.action not in (*PROBES, Action.DELETE) and may_commit()
        finally:
            for database in (self._reference, subject):
                database.end_transaction(commit)

    def _statement(self, table: Relation) -> Statement:
        application, values = self._application(table)
        values.unusual = 0.15
        application.serial = next(self._numbers)
        application.always_named = [name for name in values.schema.names if self.exemptions.has_changed_default(table, name)]
        rows = self._addressable_rows(table)
        return application.statement(application.choose(_ACTIONS if application.writable else _WITHOUT_COLUMNS), rows, rows)

    def _execute(self, subject: Database, table: Relation, statement: Statement, trace: Trace) -> bool:
        """Whether both databases have run it, with the same effect."""
        trace(f"{self._name}> {statement}")
        wanted = self._reference.begin(statement, statement.on_reference, numbered=True)
        if isinstance(wanted, psycopg.Error):
            trace(f"  rejected by the reference: {wanted.diag.message_primary}")
            return False
        got = subject.begin(statement, statement.on_subject, numbered=True)
        if isinstance(got, psycopg.Error):
            if self.exemptions.may_reject(table, statement, got):
                return False
            raise Violation(f"{self._name}: fails", f"{got.sqlstate} {got.diag.message_primary}: {statement}")
        self.statements += 1
        self._require_same(table, got, wanted, "reads something else", str(statement), in_the_end=False)
        if self.exemptions.effect_may_differ(table, statement, self._is_old):
            return False
        self._compare_table(subject, table, str(statement), in_the_end=False)
        return True

    def compare(self, subject: Database, cause: str, in_the_end: bool = False) -> None:
        """Reads all tables by the names that this release knows."""
        for table in self._relations.values():
            self._compare_table(subject, table, cause, in_the_end)

    def _compare_table(self, subject: Database, table: Relation, cause: str, in_the_end: bool) -> None:
        try:
            actual = self.rows(subject, table)
        except psycopg.errors.UndefinedTable as error:
            raise Violation(f"{self._name}: fails", f"{error.diag.message_primary}, after {cause}") from error
        self._require_same(table, actual, self.rows(self._reference, table), "wrong values", f"after {cause}", in_the_end)

    def _require_same(self, table: Relation, actual: list[Row], wanted: list[Row], aspect: str, context: str, in_the_end: bool) -> None:
        """Ignores the columns that only the subject has."""
        actual = self._without_added(table, actual)
        columns = [name for name in (wanted or actual or [{}])[0] if not self.exemptions.is_newly_numbered(table, name)]
        if not (self._is_old or in_the_end):
            columns = [
                name
                for name in columns
                if not self.exemptions.awaits_not_null(table, name) or all(row.get(name) is not None for row in actual)
            ]
        extra, missing = unmatched(actual, wanted, columns), unmatched(wanted, actual, columns)
        if extra or missing:
            raise Violation(f"{self._name}: {aspect}", f"{table.sql} has {extra[:1]} instead of {missing[:1]}, {context}")
