"""Lets one process at a time run the ``post_migrate`` handlers on PostgreSQL, because they insert the rows that they find missing.

The lock belongs to a transaction in a second session. It therefore works through a pooler, and the handlers keep Django's connection as they
expect it, outside a transaction. The server ends the session of a frozen process. If the lock cannot be had, the handlers run without it.
"""

import socket
import threading
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Callable, Iterator

from ..base.patching import replaced
from .applier_wait import Wait
from .backends import Postgres, lock_key
from .batch import skip_to_last_result
from .heartbeat import BEATS_PER_LIMIT

POOL_SECONDS = 5.0  # a pooler that has no second session for this long may have only one
_IS_HELD = "syzygy_holds_signal_lock"  # an attribute of the connection; a handler may run migrate itself


@contextmanager
def taking_turns(db: Postgres, wait: Wait) -> Iterator[None]:
    """Raises :class:`~.applier_wait.WaitExpired`."""
    connection = db.connection
    if getattr(connection, _IS_HELD, False) or connection.in_atomic_block:  # the caller's locks may be what the other process waits for
        yield
        return
    is_pooled = db.is_pooled()
    with ExitStack() as stack:
        stack.enter_context(replaced(connection, _IS_HELD, True))
        with suppress(connection.Database.Error, TypeError):  # a connection limit, or a backend with parameters of its own
            lock = _Lock(db)
            stack.callback(lock.close)
            while not lock.try_to_take():
                wait.pause()
            if is_pooled:
                with _if_pool_is_exhausted(lock.close):  # the lock may have the only session
                    db.raw("select 1")
        yield


@contextmanager
def _if_pool_is_exhausted(give_up: Callable[[], None]) -> Iterator[None]:
    """Encloses a statement that needs no time. Another thread calls `give_up`."""
    timer = threading.Timer(POOL_SECONDS, give_up)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


class _Lock:
    """Any thread may close it."""

    def __init__(self, db: Postgres) -> None:
        self._db, self._key = db, lock_key(f"syzygy post_migrate\n{db.application}")
        self._session = db.connection.Database.connect(**db.connection.get_connection_params())
        self._busy, self._closed = threading.Lock(), threading.Event()

    def try_to_take(self) -> bool:
        isolation = "set transaction isolation level read committed"  # a lasting snapshot would stop a handler's concurrent index
        with _if_pool_is_exhausted(self._disconnect):  # in session mode, Django's connection may have the only session
            row = self._execute(f"{isolation}; select pg_catalog.pg_try_advisory_xact_lock({self._key}), {self._db.idle_limit()}")
        if not row[0]:
            self._session.rollback()
            return False
        threading.Thread(target=self._beat, name="syzygy post_migrate lock", daemon=True).start()
        return True

    def close(self) -> None:
        self._closed.set()
        with self._busy:
            with suppress(self._db.connection.Database.Error):
                self._session.rollback()  # a pooler would discard a session that is left in a transaction
            self._session.close()

    def _disconnect(self) -> None:
        """Fails the statement that waits. A cancel request would need a session of the server."""
        with suppress(OSError, self._db.connection.Database.Error):
            with socket.fromfd(self._session.fileno(), socket.AF_INET, socket.SOCK_STREAM) as duplicate:
                duplicate.shutdown(socket.SHUT_RDWR)

    def _beat(self) -> None:
        with suppress(self._db.connection.Database.Error):
            while not self._closed.wait(self._db.lease / BEATS_PER_LIMIT):
                self._execute("show lock_timeout")

    def _execute(self, sql: str) -> Any:
        with self._busy, self._session.cursor() as cursor:
            cursor.execute(sql)
            skip_to_last_result(cursor)
            return cursor.fetchone() if cursor.description else None
