"""An application's database, whose owner is not a superuser."""

from typing import Any

from tests.e2e.support.postgres import Postgres

from .schema import Schema, Table

_COLUMNS = (
    "SELECT column_name, data_type, is_nullable = 'YES' FROM information_schema.columns WHERE table_schema = 'public' AND table_name = %s"
)
_CONSTRAINTS = """SELECT contype::text, attname FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = conkey[1]
    WHERE conrelid = to_regclass(%s) AND contype IN ('c', 'f') AND convalidated"""
_TEMPORARY = """SELECT 'trigger ' || tgname FROM pg_trigger JOIN pg_class ON pg_class.oid = tgrelid
    WHERE NOT tgisinternal AND relnamespace = 'public'::regnamespace
    UNION ALL SELECT 'view ' || viewname FROM pg_views WHERE schemaname = 'public'
    UNION ALL SELECT 'invalid index ' || indexrelid::regclass FROM pg_index WHERE NOT indisvalid"""


class Database:
    def __init__(self, server: Postgres, name: str) -> None:
        self.url = f"postgresql://{name}@127.0.0.1:{server.port}/{name}"
        server.create_database(name)
        self._connection = server.connect(name)
        self.major_version = self._connection.info.server_version // 10000
        self._connection.execute(f"CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}")

    def rows(self, table: Table) -> list[dict[str, Any]]:
        return [row for (row,) in self._connection.execute(f"SELECT to_jsonb(t) FROM {table.name} t")]

    def differences(self, schema: Schema) -> list[str]:
        """Empty if the tables are those of the models, and nothing temporary is left."""
        views = {f"view {table.name}" for table in schema.values() if table.query}
        found = [f"{name} remains" for (name,) in self._connection.execute(_TEMPORARY) if name not in views]
        for table in schema.values():
            actual, expected = self._describe(table), _describe(table)
            found += [f"{table.name} lacks {one}" for one in expected - actual] + [f"{table.name} has {one}" for one in actual - expected]
        return found

    def close(self) -> None:
        self._connection.close()

    def _describe(self, table: Table) -> set[tuple[Any, ...]]:
        columns = {_column(*row) for row in self._connection.execute(_COLUMNS, [table.name])}
        return columns | set(self._connection.execute(_CONSTRAINTS, [table.name]))


def _describe(table: Table) -> set[tuple[Any, ...]]:
    return {
        _column("id", table.id_type, bool(table.query)),
        *(_column(one.name, one.type, one.null) for one in table.columns),
        *(("f", one.name) for one in table.columns if one.references),
        *(("c", name) for name in table.non_negative),
    }


def _column(name: str, type_name: str, null: bool) -> tuple[str, str, str]:
    """Frameworks differ in their types for strings and enums, and only integers change their type."""
    return name, type_name if type_name in ("integer", "bigint") else "", "NULL" if null else "NOT NULL"
