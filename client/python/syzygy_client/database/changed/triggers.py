"""Adds and removes the keeping triggers, each in a short transaction that waits for its table outside the lock queue."""

import json
import time
from contextlib import suppress
from typing import Any, Callable, Dict, List, Optional

from django.db import DatabaseError

from ...analysis.sql.table_locks import ACCESS_EXCLUSIVE, SHARE_ROW_EXCLUSIVE, TableLock
from ..backends import Postgres, tightened
from ..lock_wait import LockWait
from ..shared_statements import RESULT, block, literal, query

DROP_PATIENCE_SECONDS = (
    3.0  # for all tables, and enough to interrupt an autovacuum; then a trigger is only disabled, which does not wait for readers
)
DISABLE_PATIENCE_SECONDS = 10.0  # for all tables; then it stays until the next run
TABLE_PATIENCE_MIN_SECONDS = 0.2  # after a deadline, so that a busy table does not cost a free one its turn

Table = Dict[str, Any]  # a "table reference"


def patience_within(seconds: float, lock_patience: float) -> float:
    """A `lock_patience` of 0 has no end."""
    return min(seconds, lock_patience or seconds)


class Deadline:
    """Several tables share it."""

    def __init__(self, seconds: float) -> None:
        self._end = time.monotonic() + seconds

    def left(self) -> float:
        return max(self._end - time.monotonic(), 0.0)

    def share(self) -> float:
        """How long the next table may be waited for."""
        return max(self.left(), TABLE_PATIENCE_MIN_SECONDS)


class Triggers:
    """`db` must be between transactions. Every method raises DatabaseError. Times are in seconds.

    All of its removals share deadlines, which begin when it is created."""

    def __init__(self, db: Postgres, lock_timeout: float, warn: Callable[[str], None], lock_patience: float = 0) -> None:
        self.db, self._lock_timeout, self._warn = db, lock_timeout, warn
        self._limit = _limit_of(lock_timeout)
        patience = patience_within(DISABLE_PATIENCE_SECONDS, lock_patience)
        self._drops, self._disables = Deadline(min(DROP_PATIENCE_SECONDS, patience / 2)), Deadline(patience)

    def open_log(self, request: object) -> str:
        return str(json.loads(self.db.value(f"{self._limit}; {block('open change log', request)}; {RESULT}"))["log"])

    def close_log(self, log: str, is_finished: bool) -> Dict[str, Any]:
        close = block("close change log", {"log": log, "finished": is_finished})
        return dict(
            json.loads(self.db.value(f"{self._limit}; select pg_catalog.pg_advisory_xact_lock({in_use_key(log)}); {close}; {RESULT}"))
        )

    def run(self, name: str, request: object, patience: float = 0) -> None:
        """Runs a block, which queues for its locks once."""
        self.db.raw(f"{_limit_of(patience_within(self._lock_timeout, patience))}; {block(name, request)}")

    def run_when_free(self, name: str, request: object, table: Table, mode: str, patience: float) -> None:
        spelled = ".".join('"' + table[part].replace('"', '""') + '"' for part in ("schema", "name"))
        wait = LockWait(self.db, self._lock_timeout, patience, (), False, lambda told: self._warn(told.note) if told.note else None)
        wait.run_locking([TableLock(spelled, mode)], lambda: self.run(name, request, patience))

    def disarm(self, log: str) -> None:
        """A table that stays locked does not keep the others armed."""
        errors = []
        for trigger in keeping_triggers(self.db, log):
            try:
                if not self.drop(trigger, self._drops.share()):
                    self.run_when_free("disarm table", {**trigger, "drop": False}, trigger, SHARE_ROW_EXCLUSIVE, self._disables.share())
            except DatabaseError as error:
                errors.append(error)
        if errors:
            raise errors[0]

    def drop(self, trigger: Table, patience: float = TABLE_PATIENCE_MIN_SECONDS) -> bool:
        """False if that would block the readers of this server or of a standby."""
        with suppress(DatabaseError):
            if trigger["may_drop"]:
                self.run_when_free("disarm table", {**trigger, "drop": True}, trigger, ACCESS_EXCLUSIVE, patience)
                return True
        return False

    def drop_idle(self) -> bool:
        """Returns whether all are gone. They do no harm, so this takes a few seconds at most."""
        deadline = Deadline(DROP_PATIENCE_SECONDS)
        return all([deadline.left() > 0 and self.drop(trigger) for trigger in keeping_triggers(self.db, None)])


def _limit_of(seconds: float) -> str:
    return f"select {tightened('lock_timeout', max(round(seconds * 1000), 1))}"


def in_use_key(name: str) -> str:
    """Of an advisory lock that a running migration shares. Its application's keeps other runs from removing leftovers, and its log's keeps them
    from closing that log during a transaction."""
    return f"pg_catalog.hashtextextended('syzygy change log in use ' || {literal(name)}, 0)"


def keeping_triggers(db: Postgres, log: Optional[str]) -> List[Table]:
    """Without a log, the idle ones."""
    return list(json.loads(db.value(query("keeping triggers", {"log": log, "replicas": 0}))))
