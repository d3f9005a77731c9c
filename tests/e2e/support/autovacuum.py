"""An autovacuum that visits every changed table each second. With the default settings, most tests end before its first visit."""

from typing import Any

import psycopg

from .postgres import SUPERUSER, Postgres
from .processes import wait_until

_EAGER = {
    "autovacuum_vacuum_threshold": "0",
    "autovacuum_vacuum_scale_factor": "0",
    "autovacuum_vacuum_insert_threshold": "0",
    "autovacuum_vacuum_insert_scale_factor": "0",
    # These slow a worker down, so that it often holds its lock when a migration asks for the table.
    "autovacuum_vacuum_cost_delay": "10ms",
    "autovacuum_vacuum_cost_limit": "50",
}
_APPLICATION_TABLES = "SELECT relid::regclass::text FROM pg_stat_user_tables WHERE schemaname !~ '^(syzygy|pg_temp)'"
_AWAITING = f"{_APPLICATION_TABLES} AND n_dead_tup + n_ins_since_vacuum > 0 AND coalesce(last_autovacuum < %s, true)"
_VACUUMED = f"{_APPLICATION_TABLES} AND autovacuum_count > 0"


def hasten(server: Postgres) -> None:
    with server.connect("postgres", SUPERUSER) as connection:
        for name, value in _EAGER.items():
            connection.execute(f"ALTER SYSTEM SET {name} = '{value}'".encode())
    server.vacuum_often()


def vacuumed(connection: psycopg.Connection[Any]) -> set[str]:
    """Waits until autovacuum has visited the application's tables that have changed so far. Returns all that it has ever vacuumed.

    The server counts a session's changes when that session ends, or up to ten seconds after it becomes idle.
    """
    connection.execute("SELECT pg_stat_force_next_flush()")
    [(start,)] = connection.execute("SELECT now()")
    wait_until("autovacuum visits the changed tables", lambda: not connection.execute(_AWAITING, [start]).fetchall())
    return {name for (name,) in connection.execute(_VACUUMED)}
