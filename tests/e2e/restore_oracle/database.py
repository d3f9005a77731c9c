"""The database of one case, as the application and an administrator see it. Nothing here reads a copy's values or its description."""

from collections import Counter
from contextlib import ExitStack
from random import Random
from typing import Any

import psycopg

from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import wait_until
from .changes import Change
from .tables import Key, Layout, Table, quoted, random_value

Values = Counter[tuple[int, str | None]]  # of one column, with the tag of their row

STRANGER = "stranger"  # gets every new table by default privileges, but none of the application's
AUDITOR = "auditor"  # reads everything that row security does not hide
READER = "reader"  # may select from the tables of the application, but not directly from their partitions and children
ROLES = f"CREATE ROLE {READER}; CREATE ROLE {STRANGER}; CREATE ROLE {AUDITOR} IN ROLE pg_read_all_data"


class Wrong(Exception):
    """The rule under test is broken."""


class Database:
    """Belongs to a role of the same name, which is no superuser. The oracle's connection is older than any odd setting."""

    def __init__(self, server: Postgres, name: str) -> None:
        self._server, self.name = server, name
        self.url = f"postgresql://{name}@127.0.0.1:{server.port}/{name}"
        self._cleanup = ExitStack()
        self._subscriber: psycopg.Connection[Any] | None = None
        self._heartbeats = 0
        self._server.administer(f"CREATE ROLE {name} LOGIN")
        self._create(name, "template1")
        self._connection = self._cleanup.enter_context(server.connect(name, SUPERUSER))

    def _create(self, name: str, template: str) -> None:
        self._server.administer(f"CREATE DATABASE {name} OWNER {self.name} TEMPLATE {template} STRATEGY FILE_COPY")
        self._cleanup.callback(self._server.administer, f"DROP DATABASE {name} WITH (FORCE)")

    def execute(self, script: str) -> None:
        self._connection.execute(script)

    def query(self, query: str, *parameters: object) -> list[Any]:
        return self._connection.execute(query, parameters or None).fetchall()

    def value(self, query: str, *parameters: object) -> Any:
        return self.query(query, *parameters)[0][0]

    def change_schema(self, script: str) -> None:
        """As its owner, and on the subscriber first."""
        self.change_subscriber(script)
        self.execute(f"SET ROLE {self.name}; {script}; RESET ROLE")

    def change_subscriber(self, script: str) -> None:
        if self._subscriber:
            self.require_replication()
            self._subscriber.execute(script)

    def set_defaults(self, settings: dict[str, str]) -> None:
        self.execute(f"ALTER ROLE {self.name} RESET ALL")
        for name, value in settings.items():
            self.execute(f"ALTER ROLE {self.name} SET {name} = '{value}'")

    def publish(self) -> None:
        name = f"{self.name}_subscriber"
        self._connection.close()  # a template must be unused
        self._create(name, self.name)
        self._connection = self._cleanup.enter_context(self._server.connect(self.name, SUPERUSER))
        self._subscriber = subscriber = self._cleanup.enter_context(self._server.connect(name, SUPERUSER))
        self.execute("CREATE PUBLICATION everything FOR ALL TABLES")
        self.execute(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")  # on one server, the subscription cannot
        source = f"host=127.0.0.1 port={self._server.port} user={SUPERUSER} dbname={self.name}"
        options = "create_slot = false, copy_data = false, disable_on_error = true"
        if subscriber.info.server_version >= 160000:  # it would apply rows as the table's owner, whom forced row security stops
            options += ", run_as_owner = true"
        subscriber.execute(f"CREATE SUBSCRIPTION {name} CONNECTION '{source}' PUBLICATION everything WITH ({options})")
        self._cleanup.callback(subscriber.execute, f"DROP SUBSCRIPTION {name}")

    def require_replication(self) -> None:
        if not (subscriber := self._subscriber):
            return
        self._heartbeats += 1
        self.execute(f"INSERT INTO heartbeats VALUES ({self._heartbeats})")
        state = f"""SELECT subenabled FROM pg_subscription WHERE subname = current_database()
                    AND (NOT subenabled OR EXISTS (SELECT FROM heartbeats WHERE number = {self._heartbeats}))"""
        if wait_until("the subscriber catches up or stops", lambda: subscriber.execute(state).fetchone()) != (True,):
            raise Wrong("the subscriber has stopped")

    def column_names(self, relation: int) -> list[str]:
        query = "SELECT attname FROM pg_attribute WHERE attrelid = %s AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
        return [name for (name,) in self.query(query, relation)]

    def name_of(self, relation: int) -> str:
        return str(self.value("SELECT %s::oid::regclass::text", relation))

    def values(self, relation: int, expression: str, last_tag: int, children: bool = False) -> Values:
        """Partitions are always included."""
        only = "" if children or self.value("SELECT relkind = 'p' FROM pg_class WHERE oid = %s", relation) else "ONLY"
        text = f"CASE WHEN num_nonnulls({expression}) = 1 THEN format('%s', {expression}) END"
        return Counter(self.query(f"SELECT tag, {text} FROM {only} {self.name_of(relation)} WHERE tag <= {last_tag}"))

    def rows_seen_by(self, role: str, table: str) -> int:
        try:
            with self._connection.transaction(force_rollback=True):
                self.execute(f"SET LOCAL ROLE {role}")
                return int(self.value(f"SELECT count(*) FROM {table}"))
        except psycopg.errors.InsufficientPrivilege:
            return 0

    def tags_seen_by(self, role: str, table: str) -> set[int]:
        try:
            with self._connection.transaction(force_rollback=True):
                self.execute(f"SET LOCAL ROLE {role}")
                return {tag for (tag,) in self.query(f"SELECT tag FROM {table}")}
        except psycopg.errors.InsufficientPrivilege:
            return set()

    def close(self) -> None:
        self._cleanup.close()


class Writer:
    """Writes one table until the release has destroyed its data, and remembers the values that must come back."""

    def __init__(self, database: Database, table: Table, change: Change, random: Random, is_published: bool) -> None:
        self._database, self.table, self.change, self._random = database, table, change, random
        self._may_update = not (is_published and table.key is Key.NONE)
        self.relations = {name: database.value("SELECT %s::regclass::oid", f"{table.schema}.{quoted(name)}") for name in table.members}
        self.victim = self.relations[table.name + change.suffix]
        self.columns = database.column_names(self.victim)
        self._original = self._storage()
        self._tags = 0
        self.last_tag = 0  # later rows were committed after a copy may have begun
        self.expected: dict[str, Values] = {}
        database.execute(f"GRANT USAGE ON SCHEMA {table.schema} TO {READER}; GRANT SELECT ON {table.sql()} TO {READER}")
        self.insert(table.rows)

    def _storage(self) -> list[Any]:
        return self._database.query(
            "SELECT c.oid, relfilenode, relispartition, attnum, atttypid, atttypmod FROM pg_class c JOIN pg_attribute ON attrelid = c.oid "
            "WHERE c.oid = ANY (%s::oid[]) ORDER BY c.oid, attnum",
            list(self.relations.values()),
        )

    def is_intact(self) -> bool:
        return self._storage() == self._original

    def insert(self, count: int) -> None:
        targets = list(self.relations.values())[: 2 if self.table.layout is Layout.INHERITED else 1]
        for relation in targets if count else ():
            rows = [self.table.row(self._random, self._tags + 1 + i) for i in range(count)]
            self._tags += count
            rows += rows[:1] if self.table.key is Key.NONE else []  # a duplicate
            self._database.execute(f"INSERT INTO {self._database.name_of(relation)} VALUES {', '.join(rows)}")

    def write(self) -> None:
        """Call it only while no copy has begun that the release could rely on."""
        if not self.is_intact():
            return
        database, random = self._database, self._random
        names = dict(zip(self.columns, database.column_names(self.victim), strict=True))  # a rename may have committed
        table = database.name_of(self.relations[self.table.name])
        if self.table.rows:
            self.insert(3)
        if self._may_update:
            changed = (f"{quoted(names[name])} = {random_value(random, datatype)}" for name, datatype in self.table.columns.items())
            database.execute(f"UPDATE {table} SET {', '.join(changed)} WHERE tag % 5 = {random.randrange(5)}")
            database.execute(f"DELETE FROM {table} WHERE tag = {random.randint(0, self._tags)}")
        self.last_tag = self._tags
        lost = self.change.columns or self.columns
        self.expected = {name: database.values(self.victim, quoted(names[name]), self.last_tag, children=True) for name in lost}
