"""An application's database, whose owner is not a superuser."""

import itertools
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from tests.e2e.support.postgres import SUPERUSER, Postgres

from .dump import definitions_in
from .ledger import Row
from .schema import Table

_LOCK_TIMEOUT = "5s"  # ten times as long as Syzygy lets a statement queue behind it
_DJANGO_RECORDS = "django_migrations|syzygy_(begun_removals|kept_defaults|postponed_operations|row_cursors|steps)"
_BOOKKEEPING = ("--exclude-schema=syzygy*", f"--exclude-table=({_DJANGO_RECORDS})(_id_seq|)")
_numbers = itertools.count(1)


class Database:
    def __init__(self, server: Postgres) -> None:
        self._server = server
        name = self._name = f"shop{next(_numbers)}"
        self.url = f"postgresql://{name}@127.0.0.1:{server.port}/{name}"
        self.application_url = self.url.replace("@", "_app@")  # has the lock timeout, which migrations must not inherit
        server.create_database(name)
        self._connection = server.connect(name, SUPERUSER)
        self.major_version = self._connection.info.server_version // 10000
        self._connection.execute(f"""
            CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name};
            CREATE ROLE {name}_app LOGIN IN ROLE {name}; ALTER ROLE {name}_app SET lock_timeout = '{_LOCK_TIMEOUT}';
            ALTER DATABASE {name} SET TimeZone = UTC; SET TimeZone = UTC""")

    def load(self, table: Table, rows: list[Row]) -> None:
        with self._connection.cursor().copy(f"COPY {table.name} ({', '.join(rows[0])}) FROM STDIN") as copy:
            for row in rows:
                copy.write_row(list(row.values()))
        self._connection.execute(f"SELECT setval(pg_get_serial_sequence('{table.name}', 'id'), max(id)) FROM {table.name}")
        self._connection.execute(f"ANALYZE {table.name}")

    def rows(self, table: Table) -> list[Row]:
        return self._connection.execute(f"SELECT coalesce(json_agg(t), '[]') FROM {table.name} t").fetchone()[0]

    def definitions(self) -> set[str]:
        command = [Postgres.program("pg_dump"), "--schema-only", "--no-owner", *_BOOKKEEPING, self.url]
        return definitions_in(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout)

    @contextmanager
    def locking(self, table: Table, row_id: int) -> Iterator[None]:
        with self._server.connect(self._name, self._name) as connection, connection.transaction():
            connection.execute(f"SELECT FROM {table.name} WHERE id = %s FOR UPDATE", [row_id])
            yield

    def blocked_requests(self) -> int:
        query = "SELECT count(*) FROM pg_stat_activity WHERE usename = %s AND wait_event_type = 'Lock'"
        return self._connection.execute(query, [f"{self._name}_app"]).fetchone()[0]

    def close(self) -> None:
        self._connection.close()
