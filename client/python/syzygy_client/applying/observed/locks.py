"""Times the locks with which a rehearsed migration would block the application."""

import json
import threading
import time
from contextlib import closing, contextmanager, suppress
from functools import partial
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Tuple, TypeVar

from django.db import DatabaseError, InterfaceError

from ...analysis.sql.statements import ends_transaction, is_plain_query, precedes_queries
from ...analysis.sql.writes import only_reads
from ...base.patching import replaced
from ...database.backends import IDLE, OPEN, Postgres
from ...database.shared_statements import statement
from .report import Caveat, StepReport

SAMPLE_SECONDS = 0.01
MODES = ("ShareLock", "ShareRowExclusiveLock", "ExclusiveLock", "AccessExclusiveLock")  # from the weakest
T = TypeVar("T")


class Hold(NamedTuple):
    strength: int  # an index of MODES
    seconds: float

    def worse(self, other: "Hold") -> "Hold":
        return Hold(max(self.strength, other.strength), max(self.seconds, other.seconds))


_Lock = Tuple[int, str, str]  # its relation, mode and transaction


class LockTimer:
    """A lock lasts from the start of the statement after which it is first seen, until its transaction ends."""

    def __init__(self, db: Postgres, report: StepReport) -> None:
        self._db, self._report = db, report
        self._since: Dict[_Lock, float] = {}
        self._unread_since = 0.0  # the start of the first statement whose locks have not been read
        self.worst: Dict[int, Hold] = {}  # by relation: its strongest mode, and its longest hold

    @contextmanager
    def timing(self) -> Iterator[None]:
        """Encloses every transaction of the migration."""
        connection = self._db.connection
        with replaced(connection, "_commit", partial(self._end, connection._commit)), connection.execute_wrapper(self._outer_statement):
            with replaced(connection, "_rollback", partial(self._end, connection._rollback)):
                yield

    def inner_statement(self, execute: Callable[..., T], sql: Any, *more: Any) -> T:
        """An execute wrapper inside the fence's, which gives a transaction to most statements that lock a table."""
        text, began = self._db.text_of(sql), time.monotonic()
        if is_plain_query(text) or only_reads(text):  # there may be millions, and few call a function that locks a table
            self._unread_since = self._unread_since or began
            return execute(sql, *more)
        if self._unread_since and not precedes_queries(text):
            self._read(self._unread_since)
        if self._db.is_between_transactions() or ends_transaction(text):
            with self._sampling():
                return execute(sql, *more)
        result = execute(sql, *more)
        if precedes_queries(text):
            self._unread_since = self._unread_since or began
        else:
            self._read(began)
        return result

    def _outer_statement(self, execute: Callable[..., T], *arguments: Any) -> T:
        try:
            return execute(*arguments)
        finally:
            if self._db.transaction_state() == IDLE:
                self._note([], 0.0)

    def _end(self, original: Callable[[], None]) -> None:
        if self._unread_since:
            self._read(self._unread_since)
        try:
            original()
        finally:
            self._note([], 0.0)

    def _read(self, began: float) -> None:
        if self._db.transaction_state() == OPEN:
            self._note(_locks(self._db, are_own=True), began)

    def _note(self, held: List[_Lock], began: float) -> None:
        now = time.monotonic()
        for (relation, mode, _), since in self._since.items():
            hold = Hold(MODES.index(mode), now - since)
            self.worst[relation] = hold.worse(self.worst.get(relation, hold))
        self._since, self._unread_since = {lock: self._since.get(lock, began) for lock in held}, 0.0

    @contextmanager
    def _sampling(self) -> Iterator[None]:
        """Meanwhile, this object belongs to a thread with a connection of its own."""
        is_ready, has_ended = threading.Event(), threading.Event()

        def sample() -> None:
            try:
                with suppress(DatabaseError, InterfaceError), closing(self._db.connection.copy()) as connection:
                    connection.set_autocommit(True)
                    is_ready.set()
                    while not has_ended.wait(SAMPLE_SECONDS):
                        self._note(_locks(Postgres(connection, ""), are_own=False), time.monotonic())
            finally:
                is_ready.set()

        self._report.caveats.add(Caveat.SAMPLED_LOCKS)
        sampler = threading.Thread(target=sample, name="syzygy lock sampler", daemon=True)
        sampler.start()
        try:
            is_ready.wait()
            yield
        finally:
            has_ended.set()
            sampler.join()


def _locks(db: Postgres, are_own: bool) -> List[_Lock]:
    return [tuple(lock) for lock in json.loads(db.value(statement("blocking locks", are_own)))["locks"]]
