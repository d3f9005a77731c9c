"""An application that knows nothing but the catalog of one schema."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import psycopg

Connection = psycopg.Connection[Any]

_COLUMNS = """SELECT table_name, array_agg(column_name::text ORDER BY ordinal_position), array_agg(udt_name::text ORDER BY ordinal_position)
FROM information_schema.columns WHERE table_schema = 'public' GROUP BY 1 ORDER BY 1"""
_KEYS = """SELECT array(SELECT attname::text FROM unnest(indkey::int2[]) WITH ORDINALITY AS k (attnum, n) JOIN pg_attribute a USING (attnum)
                        WHERE attrelid = indrelid ORDER BY n), indexprs IS NULL AND indpred IS NULL
FROM pg_index WHERE indrelid = %s::regclass AND indisunique ORDER BY indexrelid"""
_FRESH = {"int4": "1000 + n", "text": "'new ' || n", "uuid": "gen_random_uuid()"}


@dataclass(frozen=True)
class Workload:
    """The statements that work on one schema, with the rows that each leaves there."""

    reads: list[str]
    outcomes: dict[str, list[Any]]

    @classmethod
    def record(cls, connection: Connection) -> "Workload":
        tables = {table: dict(zip(names, types, strict=True)) for table, names, types in connection.execute(_COLUMNS).fetchall()}
        reads = [_read(table, columns) for table, columns in tables.items()]
        statements = [sql for table, columns in tables.items() for sql in _statements(connection, table, columns)]
        outcomes = {sql: _outcome(connection, sql, reads) for sql in statements}
        return cls(reads, {sql: rows for sql, rows in outcomes.items() if not isinstance(rows, str)})

    def differences(self, connection: Connection) -> Iterator[str]:
        for sql, expected in self.outcomes.items():
            if (found := _outcome(connection, sql, self.reads)) != expected:
                yield f"{sql}\ngives {found}\ninstead of {expected}"


def _read(table: str, columns: dict[str, str]) -> str:
    """Random values differ between two databases."""
    return f"SELECT {', '.join(name for name, of_type in columns.items() if of_type != 'uuid')} FROM {table} ORDER BY id"


def _statements(connection: Connection, table: str, columns: dict[str, str]) -> Iterator[str]:
    names = ", ".join(columns)
    keys = connection.execute(_KEYS, [table]).fetchall()
    yield f"DELETE FROM {table} WHERE id = 1"
    for key, is_plain in keys:
        if is_plain:
            copy = f"INSERT INTO {table} ({names}) SELECT {names} FROM {table} WHERE id = 1"
            yield f"{copy} ON CONFLICT ({', '.join(key)}) DO UPDATE SET {key[0]} = excluded.{key[0]}"
        if len(key) == 1 and columns[key[0]] == "text":
            yield f"UPDATE {table} SET {key[0]} = 'changed' WHERE id = 1"
    fresh: set[str] = set()
    for key, _ in keys:
        if fresh.isdisjoint(key):
            fresh.add(key[-1])
    values = ", ".join(_FRESH[of_type] if name in fresh else name for name, of_type in columns.items())
    yield f"INSERT INTO {table} ({names}) SELECT {values} FROM {table}, generate_series(1, 3) AS n WHERE id = 1"


def _outcome(connection: Connection, sql: str, reads: list[str]) -> list[Any] | str:
    """The rows of every table afterwards, or the error. The statement is rolled back."""
    try:
        with connection.transaction(force_rollback=True):
            connection.execute(sql, prepare=False)
            return [connection.execute(read, prepare=False).fetchall() for read in reads]
    except psycopg.Error as error:
        if error.sqlstate is None:
            raise
        return str(error.diag.message_primary)
