"""Forces the order of a migration and a writer."""

import psycopg

from .processes import wait_until


def wait_until_blocked_by(writer: psycopg.Connection) -> None:
    blocked = "SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))"
    wait_until("a session waits for the writer's lock", lambda: writer.execute(blocked).fetchall())
