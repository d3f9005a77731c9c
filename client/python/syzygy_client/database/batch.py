"""Saves round trips on PostgreSQL: a statement whose result is not needed waits, and is sent in one message with the next statement.

The server runs the same statements in the same order. That holds only while every statement passes through Django's cursors or
:class:`~.backends.Postgres`, so nothing may wait while the project's code runs, which may use the driver's connection. Nothing shares a
message with COMMIT, because an error must show whether the transaction was committed.
"""

from contextlib import ExitStack, contextmanager
from typing import Any, Callable, Iterator, List, Optional

from django.db.backends.base.base import BaseDatabaseWrapper

from ..base.patching import replaced

_CURRENT = "syzygy_batch"  # an attribute of the connection


class Batch:
    """The statements that wait. It belongs to the connection's thread."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._waiting: List[str] = []
        self._is_paused = False
        self.saw_no_row_security = False  # in any table, just after the fence was locked

    def add(self, sql: str, params: Any = None) -> None:
        self._waiting.append(sql if params is None else self._connection.ops.compose_sql(sql, params))
        if self._is_paused:
            self.flush()

    @contextmanager
    def paused(self) -> Iterator[None]:
        """For the project's code. Meanwhile, no statement waits."""
        self.flush()
        with replaced(self, "_is_paused", True):
            yield

    def execute(self, cursor: Any, sql: str, params: Any) -> Any:
        """Sends the statement behind those that wait, and raises the first error. The driver's `cursor` is left at this statement's result."""
        if not self._waiting:
            return cursor.execute(sql, params)
        self.add(sql, params)  # the server binds no parameters in a message of several statements
        result = cursor.execute(self._take())
        skip_to_last_result(cursor)
        return result

    def flush(self) -> None:
        if self._waiting:
            with self._connection.wrap_database_errors, self._connection.connection.cursor() as cursor:
                cursor.execute(self._take())

    def discard(self) -> None:
        self._waiting = []

    def _take(self) -> str:
        waiting, self._waiting = self._waiting, []
        return ";\n".join(waiting)


def skip_to_last_result(cursor: Any) -> None:
    while hasattr(cursor, "pgresult") and cursor.nextset():  # psycopg 2 has only the last one
        pass


def batch_of(connection: Any) -> Optional[Batch]:
    """None unless the current transaction began inside :func:`batching`."""
    return vars(connection).get(_CURRENT) if connection.in_atomic_block else None


def can_batch(connection: Any) -> bool:
    # A backend such as that of django-tenants sends a statement for each new cursor, and would swallow the error of one that waits.
    has_plain_cursors = type(connection)._cursor is BaseDatabaseWrapper._cursor
    return bool(connection.vendor == "postgresql" and has_plain_cursors and not connection.in_atomic_block and connection.get_autocommit())


@contextmanager
def batching(connection: Any) -> Iterator[None]:
    """Encloses whole transactions. Does nothing unless :func:`can_batch`."""
    if not can_batch(connection):
        yield
        return
    batch, create_cursor = Batch(connection), connection.create_cursor
    replacements = {
        _CURRENT: batch,
        "create_cursor": lambda name=None: _Carrier(batch, create_cursor(name), is_named=bool(name)),
        "_commit": _in_order(batch.flush, connection._commit),
        "_rollback": _in_order(batch.discard, connection._rollback),
        "_savepoint": lambda name: batch.add(connection.ops.savepoint_create_sql(name)),
        "_savepoint_commit": lambda name: batch.add(connection.ops.savepoint_commit_sql(name)),
    }
    with ExitStack() as stack:
        for name, value in replacements.items():
            stack.enter_context(replaced(connection, name, value))
        yield


def _in_order(first: Callable[[], None], second: Callable[[], None]) -> Callable[[], None]:
    def both() -> None:
        first()
        second()

    return both


class _Carrier:
    """The driver's cursor, below all execute wrappers, which therefore see each statement unchanged."""

    def __init__(self, batch: Batch, cursor: Any, is_named: bool) -> None:
        self._batch, self._cursor, self._is_named = batch, cursor, is_named

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("executemany", "callproc", "copy", "stream")):
            self._batch.flush()
        return getattr(self._cursor, name)

    def __iter__(self) -> Any:
        return iter(self._cursor)

    def execute(self, sql: Any, params: Any = None) -> Any:
        if self._is_named or not isinstance(sql, str):
            self._batch.flush()
        return self._batch.execute(self._cursor, sql, params)
