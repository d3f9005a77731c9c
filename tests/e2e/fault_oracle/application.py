"""A client that keeps writing to the migrated table."""

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import psycopg


def _visit_item(connection: "psycopg.Connection[Any]") -> None:
    connection.execute("UPDATE items SET visits = visits + 1 WHERE id = 299")


class Application:
    """Calls `write` on a thread of its own until close(). The server times the waits, so a slow test process cannot cause a failure."""

    NAME = "shop"

    def __init__(
        self,
        connect: Callable[[], "psycopg.Connection[Any]"],
        patience_seconds: float,
        write: Callable[["psycopg.Connection[Any]"], None] = _visit_item,
    ) -> None:
        self.was_blocked = False
        self.writes = 0
        self._connect = connect
        self._write = write
        self._patience_seconds = patience_seconds
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closed.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._closed.wait(0.05):
            with suppress(psycopg.OperationalError), self._connect() as connection:  # the server may be down
                connection.execute(f"SET application_name = {self.NAME}; SET lock_timeout = '{self._patience_seconds:g}s'")
                while not self._closed.wait(0.1):
                    try:
                        self._write(connection)
                        self.writes += 1
                    except psycopg.errors.LockNotAvailable:
                        self.was_blocked = True
