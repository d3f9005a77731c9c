"""The fence on MySQL and MariaDB, where every schema change commits.

No transaction can guard a migration there. A named lock of the session does, for the whole run, and each migration is marked as begun first.
"""

import hashlib
import re
from contextlib import closing, contextmanager, suppress
from typing import Dict, Iterator, Optional

from django.db import transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.utils import DatabaseError, InterfaceError

from ..analysis.sql.statements import is_plain_query, statements
from ..daemon.round_state import Identity
from .backends import IDLE, LEASE_SECONDS, OPEN, SCHEMA, Blocker, Database
from .sql_files import read_statements

LOCK_ERRORS = (1020, 1205, 1213, 3572)  # changed since the snapshot, lock wait timeout, deadlock, NOWAIT
LOST_ERRORS = (1053, 1927, 2002, 2003, 2006, 2013, 2055, 4031)
DENIED_ERRORS = (1044, 1142)
_ELECTION_LOCK = "concat('syzygy election ', {session})"


def _number(error: BaseException) -> object:
    return error.args[0] if isinstance(error, DatabaseError) and error.args else None


class MySql(Database):
    vendor = "mysql"
    transactional_ddl = False

    def __init__(self, connection: BaseDatabaseWrapper, application: str) -> None:
        super().__init__(connection, application)
        self._locker = 0  # the session that last asked for the lock
        # Lock names are shared by all databases of a server, and have at most 64 characters.
        self._lock_sql = f"concat('syzygy ', left(sha2(concat(database(), '{hashlib.sha256(application.encode()).hexdigest()}'), 256), 32))"

    def dialect(self, statements: Dict[str, str]) -> Dict[str, str]:
        quoted = {name: re.sub(r"\bkey\b", "`key`", sql) for name, sql in statements.items()}
        return {**quoted, **read_statements("database/mysql.sql")}

    def names(self) -> Dict[str, str]:
        return {
            "schema": f"{SCHEMA}_",
            "seq": "bigint auto_increment primary key",
            "at": "bigint",
            "now": "round(unix_timestamp(now(3)) * 1000)",
            "ms": "at",
            "options": "engine InnoDB row_format dynamic character set utf8mb4 collate utf8mb4_bin",
        }

    def is_lock_timeout(self, error: BaseException) -> bool:
        return _number(error) in LOCK_ERRORS

    def is_lost(self, error: BaseException) -> bool:
        return isinstance(error, InterfaceError) or _number(error) in LOST_ERRORS or super().is_lost(error)

    def transaction_state(self) -> int:
        return IDLE if self.connection.get_autocommit() else OPEN

    def describe(self) -> str:
        return f"MySQL {self.address()}"

    def identity(self) -> Identity:
        return Identity("", str(self.execute("select database()")[0][0]))  # a server's own ID changes in a failover

    def grant(self, error: BaseException) -> str:
        if _number(error) not in DENIED_ERRORS:
            return ""
        return f". This user needs CREATE, SELECT, INSERT, UPDATE and DELETE on the tables named {SCHEMA}_*"

    def has_ledger(self) -> bool:
        sql = "select 1 from information_schema.tables where table_schema = database() and table_name = %s"
        return bool(self.execute(sql, [f"{SCHEMA}_meta"]))

    def has_target_column(self) -> bool:
        return True

    def create_schema(self) -> None:
        pass

    @contextmanager
    def writing(self) -> Iterator[None]:
        with transaction.atomic(using=self.connection.alias):
            yield

    @contextmanager
    def reading(self) -> Iterator[None]:
        is_first = self.transaction_state() == IDLE
        with transaction.atomic(using=self.connection.alias):
            if is_first:
                self.execute("set transaction isolation level repeatable read")
            yield

    @contextmanager
    def step(self, lock_timeout: float) -> Iterator[None]:
        """Only for --fake, which changes no schema."""
        with self.writing():
            yield

    def row_lock(self, nowait: bool) -> str:
        return " for update nowait" if nowait else " for update"

    def session(self) -> int:
        return int(self.execute("select connection_id()")[0][0])

    def show_election(self, lasting: bool = False) -> None:
        """A named lock cannot end with a transaction. This one lasts as long as the session, and blocks no other."""
        if lasting:
            self.execute(f"select get_lock({_ELECTION_LOCK.format(session='connection_id()')}, 0)")

    def why_no_step_lock(self) -> str:
        is_galera = any(value == "ON" for _, value in self.execute("show variables like 'wsrep_on'"))
        return "the nodes of a Galera cluster share no lock" if is_galera else ""

    def try_step_lock(self) -> bool:
        """The lock is recursive: a session must release it as often as it has acquired it."""
        ((held, session),) = self.execute(f"select get_lock({self._lock_sql}, 0), connection_id()")
        self._locker = int(session)
        return bool(held)

    def release_step_lock(self) -> None:
        self.execute(f"select release_lock({self._lock_sql})")

    def step_lock_free(self, exclusive: bool) -> bool:
        """A shared request is blocked only by a break-glass run, and MySQL has none."""
        return not exclusive or not self._other_holder()

    def _other_holder(self) -> int:
        return int(self.execute(f"select nullif(is_used_lock({self._lock_sql}), connection_id())")[0][0] or 0)

    def blocker(self) -> Optional[Blocker]:
        """Without a heartbeat, a silent session may be healthy."""
        holder = self._other_holder()
        if not holder:
            return None
        rows = self.execute("select user, host, command, time from information_schema.processlist where id = %s", [holder])
        session = f"session {holder}" + "".join(f" ({user}@{host})" for user, host, *_ in rows)
        is_working = any(command != "Sleep" or seconds < LEASE_SECONDS for *_, command, seconds in rows)
        is_elected = bool(self.execute(f"select is_used_lock({_ELECTION_LOCK.format(session=holder)})")[0][0])
        return Blocker(session, holder, is_working=is_working, is_elected=is_elected)

    def terminate(self, pid: int) -> bool:
        with suppress(DatabaseError):  # it has ended, or is another user's and will be waited for
            if pid == self._other_holder():  # a restarted server reuses the numbers
                self.execute(f"kill {int(pid)}")
                return True
        return False

    def cancel(self) -> None:
        """Stops the statement of a run that another thread waits for. The drivers have no call for that."""
        with closing(self.connection.get_new_connection(self.connection.get_connection_params())) as other, other.cursor() as cursor:
            cursor.execute(f"select is_used_lock({self._lock_sql})")
            if cursor.fetchone()[0] == self._locker:
                cursor.execute(f"kill query {self._locker}")


class Commits:
    """Follows one migration's statements, to tell whether a failure has left a part of it behind. An unknown statement counts as a change."""

    _HARMLESS = re.compile(r"(?i)[\s(]*(?:SELECT|SHOW|DESCRIBE|EXPLAIN|SET(?! STATEMENT)|SAVEPOINT|RELEASE|ROLLBACK)\b")
    _OF_ROWS = re.compile(r"(?i)\s*(?:INSERT|UPDATE|DELETE|REPLACE)\b")
    _OF_SEVERAL = re.compile(r"(?i)\s*(?:CALL|BEGIN)\b|\s*DROP\s+TABLE\b.*,")  # these can fail halfway

    def __init__(self) -> None:
        self.has_changed = False
        self._has_written = False  # in the open transaction

    @contextmanager
    def running(self, sql: str, in_transaction: bool, many: bool) -> Iterator[None]:
        """Around one call of the cursor. `many`: it repeats the statement."""
        parts = [sql] if is_plain_query(sql) else statements(sql) or [sql]  # MySQL executes the contents of /*! ... */
        changes = [one for one in parts if not self._HARMLESS.match(one)]
        is_undoable = in_transaction and all(map(self._OF_ROWS.match, changes))
        if changes and not is_undoable:
            self.ended("COMMIT")  # a schema change commits first, even if it then fails
            self.has_changed |= many or len(parts) > 1 or bool(self._OF_SEVERAL.match(changes[0]))
        yield
        self._has_written |= bool(changes)
        if not is_undoable:
            self.ended("COMMIT")

    def ended(self, how: str) -> None:
        """The transaction has ended; anything but "COMMIT" undoes it."""
        self.has_changed |= self._has_written and how == "COMMIT"
        self._has_written = False
