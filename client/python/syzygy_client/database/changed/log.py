"""The change log of one migration. It is opened for the first table or gap.

A trigger that the migration's own transaction created would block the table's writers until the commit. So while that transaction is open, a
second connection arms the tables, except those that the migration has locked anyway.
"""

import json
import math
from contextlib import suppress
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Sequence

from django.db import DatabaseError, InterfaceError

from ...analysis.sql.table_locks import SHARE_ROW_EXCLUSIVE
from ...analysis.sql.writes import Intent, Write
from ..backends import OPEN, Postgres, is_lock_timeout, state_of
from ..dropped.config import Config
from ..fence import words_of
from ..lock_wait import LockNotGranted
from ..shared_statements import block, literal, query, statement
from .gaps import DISCARDED, LOCK, Gap, gaps_in
from .triggers import Deadline, Table, Triggers, in_use_key, keeping_triggers

_EXCUSES = {"42501": "privilege", "SY006": DISCARDED}  # by SQLSTATE
_BLOCKS_WRITERS = {"ShareLock", "ShareRowExclusiveLock", "ExclusiveLock", "AccessExclusiveLock"}
_OWN_LOCKS = """
select {counted}::text, mode, c.oid::pg_catalog.regclass::text from pg_catalog.pg_lock_status() join pg_catalog.pg_class c on c.oid = relation
where pid = pg_catalog.pg_backend_pid() and c.relkind in ('r', 'p') and mode <> 'AccessShareLock' and c.relname <> 'django_migrations'
  and {of_application}
""".format(counted=statement("counted table"), of_application=statement("is a table of the application"))
# A transaction updates its catalog caches only when it takes a lock that it does not have.
REFRESH_CACHES = "savepoint syzygy_arm; lock pg_catalog.pg_transform in access share mode; rollback to syzygy_arm; release syzygy_arm"
_COLUMN_COUNT = "select (select relnatts from pg_catalog.pg_class where oid = {:d})"
_LATER_COLUMNS = "select array(select attname::text from pg_catalog.pg_attribute where attrelid = {:d} and attnum > {:d})"
_UNARMED_REASON = "select " + statement("unarmed reason") + " from (select {}::text) given (excuse)"


class Terms(NamedTuple):
    """What the migrations of one command share."""

    config: Config
    lock_timeout: float
    lock_patience: float
    warn: Callable[[str], None]


class Kept(NamedTuple):
    name: str  # as ``syzygy dropped restore`` takes it; a migration's name alone means its forward run
    rows: int
    tables: List[str]
    expires_at: str


class ChangeLog:
    """A table that cannot be armed raises nothing: the server names the gap if its rows change. `fresh` is that of "arm table"."""

    def __init__(self, db: Postgres, terms: Terms, migration: Any, backward: bool, fresh: List[Dict[str, str]]) -> None:
        self._db, self._terms, self._migration, self._backward, self._fresh = db, terms, migration, backward, fresh
        self._second: Optional[Postgres] = None
        self._opened: List[str] = []  # more than one if another process has purged or closed it
        self._locking_session: object = None  # the driver's connection that has in_use_key()
        self._patience_left = terms.lock_patience  # for all tables
        self.config = terms.config
        self.name: Optional[str] = None
        self.read_texts: Optional[List[str]] = None  # for "note reads"
        self.failure = ""  # why it could not be opened, as the reason of a gap
        self.excused: Dict[str, str] = {}  # for "watch changes"
        self.gaps: List[Gap] = []

    def forecast(self, intent: Intent) -> Dict[str, Any]:
        """The result of "forecast changes"."""
        request = {"writes": [write._asdict() for write in intent.writes], "code": intent.code, "schema": self._db.schema}
        return dict(json.loads(self._db.value(query("forecast changes", request))))

    def unarmed(self, tables: Sequence[Table]) -> List[Table]:
        """Those that are still worth a try."""
        armed = {trigger["relation"] for trigger in keeping_triggers(self._db, self.name)} if self.name and tables else set()
        return [table for table in tables if not (self.failure or table["relation"] in armed or str(table["relation"]) in self.excused)]

    def arm(self, tables: Sequence[Table], is_in_transaction: bool, may_rerun: bool = False) -> None:
        """`is_in_transaction`: the migration may hold locks. With `may_rerun`, it rather starts again than waits with them."""
        locks = self._db.raw(_OWN_LOCKS, fetch=True) if is_in_transaction else []
        deadline = Deadline(self._patience_left)
        for table in tables:
            patience = deadline.share() if self._terms.lock_patience else 0
            modes = {mode for relation, mode, _ in locks if relation == str(table["relation"])}
            try:
                if modes & _BLOCKS_WRITERS:
                    self._arm_locked(table)
                elif modes <= {"RowShareLock"} and not (locks and may_rerun) and self._open(table):
                    self._arm_apart(table, patience, is_patient=not locks)
            except (DatabaseError, InterfaceError) as error:
                if self._db.is_closed():
                    raise
                is_busy = isinstance(error, LockNotGranted) or is_lock_timeout(error)
                self.excused[str(table["relation"])] = LOCK if is_busy else _EXCUSES.get(state_of(error), "refused")
        self._patience_left = deadline.left()
        if self._db.transaction_state() == OPEN:
            self._db.raw(REFRESH_CACHES)

    def locked_tables(self) -> Intent:
        """Those whose writers the migration's transaction blocks."""
        names = (name for _, mode, name in self._db.raw(_OWN_LOCKS, fetch=True) if mode in _BLOCKS_WRITERS)
        return Intent(tuple(Write(name, "update") for name in sorted(set(names))))

    def gaps_of_unarmed(self, tables: Sequence[Table]) -> List[Gap]:
        """What a change of these tables would lack, after :meth:`arm`."""
        found = []
        for table in tables:
            excuse = self.excused.get(str(table["relation"]))
            if reason := self.failure or (excuse and self._db.value(_UNARMED_REASON.format(literal(excuse)))):
                name = f"{table['schema']}.{table['name']}" if table["schema"] != "public" else table["name"]
                found.append(Gap(reason, name, excuse if excuse in (LOCK, DISCARDED) else ""))
        return found

    def include_added_columns(self) -> bool:
        """A trigger ignores the columns that are newer than itself. Once committed, one may hold older values, as after a change of type."""
        try:
            for trigger in keeping_triggers(self._apart().db, self.name) if self.name else ():
                self._apart().run("prepare trigger", self._arming(trigger))
        except (DatabaseError, InterfaceError):
            return False
        return True

    def has_written(self) -> bool:
        """In the migration's transaction."""
        return any(mode == "RowExclusiveLock" for _, mode, _ in self._db.raw(_OWN_LOCKS, fetch=True))

    def tell(self, gaps: Sequence[Gap]) -> List[Gap]:
        """Warns about those that are new, and returns them."""
        new = [gap for gap in dict.fromkeys(gaps) if gap not in self.gaps]
        self.gaps += new
        for gap in new:
            self._warn(str(gap))
        return new

    def record(self, gaps: Sequence[Gap]) -> None:
        """Commits them at once, so that they survive a kill. :meth:`close` makes up for a failure."""
        new = self.tell(gaps)
        with suppress(DatabaseError, InterfaceError):
            if new and self._open():
                self._record(new)

    def close(self, is_finished: bool) -> Optional[Kept]:
        """It never fails."""
        about: Dict[str, Any] = {}
        for name in self._opened:
            try:
                try:
                    if name == self.name and self.gaps:
                        self._record(self.gaps)
                    self._apart().disarm(name)
                finally:
                    about = self._apart().close_log(name, is_finished)
            except (DatabaseError, InterfaceError):
                self._warn("could not remove all keeping triggers. They ignore the application's writes, and the next migrate removes them")
        self.tell(gaps_in(about.get("gaps", ())))  # those of earlier runs
        if not about.get("tables"):
            return None
        return Kept(self._opened[-1] if self._backward else str(self._migration), about["rows"], about["tables"], about["expires_at"])

    def release(self) -> None:
        with suppress(DatabaseError, InterfaceError):
            if self._second:
                self._second.connection.close()
            if self._locking_session is self._db.connection.connection and not self._db.is_closed():
                self._db.raw(f"select pg_catalog.pg_advisory_unlock_shared({in_use_key(self._db.application)})")

    def _open(self, table: Optional[Table] = None) -> bool:
        """`table` is the first to be armed. A lock that is not granted is raised, so that it counts as that table's."""
        if self.name is None and not self.failure:
            config = self._terms.config
            request = {
                "application": self._db.application,
                "migration": str(self._migration),
                "direction": "down" if self._backward else "up",
                "seconds": math.ceil(config.seconds),
                "limit": config.limit,
                "resume": bool(getattr(self._migration, "resumable", False)),
                "relations": [table["relation"]] if table else [],
            }
            try:
                self._mark_in_use(self._apart().db)
                self.name = self._apart().open_log(request)
                self._opened += {self.name} - set(self._opened)
                if self.read_texts is not None:
                    with suppress(DatabaseError):  # a restore then judges by the values alone
                        self._apart().run("note reads", {"log": self.name, "statements": self.read_texts})
            except (DatabaseError, InterfaceError) as error:
                if self._db.is_closed() or is_lock_timeout(error):
                    raise
                self._warn(f"could not create the copy in the schema syzygy_dropped: {words_of(error)}")
                self.failure = "the copy could not be created"
        return self.name is not None

    def _mark_in_use(self, db: Postgres) -> None:
        """Through a pooler, only each transaction holds the lock."""
        if self._locking_session is None and not db.why_no_step_lock():
            db.raw(f"select pg_catalog.pg_advisory_lock_shared({in_use_key(db.application)})")
            self._locking_session = db.connection.connection

    def _arm_apart(self, table: Table, patience: float, is_patient: bool) -> None:
        if not is_patient:
            return self._apart().run("arm table", self._arming(table), patience)
        self._apart().run("prepare trigger", self._arming(table))  # a table that is discarded, or not owned, is not waited for
        self._apart().run_when_free("add trigger", self._arming(table), table, SHARE_ROW_EXCLUSIVE, patience)

    def _arm_locked(self, table: Table) -> None:
        """The second connection still sees the table as it was before the migration, if it existed."""
        columns_before = self._apart().db.value(_COLUMN_COUNT.format(int(table["relation"])))
        if columns_before is None or not self._open(table):
            return
        self._db.raw(REFRESH_CACHES)
        added = self._db.value(_LATER_COLUMNS.format(int(table["relation"]), columns_before))
        try:
            self._db.raw(f"savepoint syzygy_arm; {block('arm table', {**self._arming(table), 'added': added})}; release syzygy_arm")
        finally:
            if self._db.transaction_state() != OPEN and not self._db.is_closed():
                self._db.raw("rollback to syzygy_arm; release syzygy_arm")

    def _arming(self, table: Table) -> Dict[str, Any]:
        return {"log": self.name, "relation": table["relation"], "fresh": self._fresh, "discard": self.config.discard}

    def _record(self, gaps: Sequence[Gap]) -> None:
        self._apart().run("record gaps", {"log": self.name, "gaps": [gap.to_json() for gap in gaps]})

    def _apart(self) -> Triggers:
        """Outside the migration's transaction."""
        db = self._db
        if not db.is_between_transactions():
            if self._second is None or self._second.is_closed():
                self._second = Postgres(db.connection.copy(), db.application)
                self._second.connection.set_autocommit(True)
            db = self._second
        return Triggers(db, self._terms.lock_timeout, self._warn, self._terms.lock_patience)

    def _warn(self, text: str) -> None:
        self._terms.warn(f"{self._migration}: {text}")
