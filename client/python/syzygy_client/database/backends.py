"""The database-specific parts of the fence for PostgreSQL and SQLite, on a Django connection.

The locks are those of postgres_driver.cpp and sqlite_driver.cpp: the fence row guards a step in a transaction, and the step lock guards one
outside.
"""

import hashlib
import os
import threading
from contextlib import contextmanager, nullcontext, suppress
from typing import Any, Callable, ContextManager, Dict, Iterator, List, NamedTuple, Optional, Sequence

from django.conf import settings as project_settings
from django.db import transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.utils import DatabaseError, InterfaceError, OperationalError

from ..daemon.round_state import Identity
from ..settings import ROUNDS, keeps_session
from .batch import Batch, batch_of, skip_to_last_result

SCHEMA = "syzygy"
CHECK_CLIENT_MS = 2000  # how soon the server notices that this process has died (PostgreSQL 14 and newer)
Row = Sequence[Any]

LOCK_STATES = ("55P03", "40P01")  # lock timeout, deadlock
BREAK_GLASS_RUN = "a break-glass run"  # as the role of a blocker
MADE_STATES = ("42P06", "42P07", "42701", "42710", "23505")
LOST_STATES = ("57P01", "57P02", "57P03", "25P03")
SERIALIZATION_FAILURE = "40001"
TRANSACTION_TIMEOUT = "25P04"

LEASE_SECONDS = 15.0  # the daemon's default, for a run without a round; an applier that is silent for this long is frozen
IDLE_SECONDS_MIN = 2.0
IDLE_TIMEOUT = "idle_in_transaction_session_timeout"
IDLE, BUSY, OPEN, ABORTED = range(4)  # of a transaction, as libpq numbers them

# The parameters are the key of the election, the application, and the key of the step lock. A process that only polls holds that lock for a
# moment too, so the session that has been silent for longest comes first.
_BLOCKER = """
with locks as (
  select *, case when locktype = 'advisory' and objsubid = 1
    and database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())
    then classid::bigint << 32 | objid::bigint end as key
  from pg_catalog.pg_locks where granted and pid <> pg_catalog.pg_backend_pid())
select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), l.locktype = 'advisory' and l.mode = 'ExclusiveLock',
  exists (select from locks where pid = l.pid and key = %s::bigint) as is_elected,
  case when a.state ~ '^idle' then extract(epoch from pg_catalog.clock_timestamp() - a.state_change) when a.state = 'active' then 0 end as silent
from locks l left join pg_catalog.pg_stat_activity a on a.pid = l.pid
where (l.locktype = 'transactionid' and l.mode = 'ExclusiveLock' and l.transactionid = (select xmax from {schema}fence where application = %s))
  or l.key = %s::bigint
order by is_elected desc, silent desc nulls last, l.pid limit 1
"""


def state_of(error: Optional[BaseException]) -> str:
    """The SQLSTATE from psycopg 2 or 3, or "" if there is none."""
    while error is not None:
        state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
        if state:
            return str(state)
        error = error.__cause__
    return ""


def is_lock_timeout(error: BaseException) -> bool:
    return state_of(error) in LOCK_STATES or (
        isinstance(error, OperationalError) and str(error) in ("database is locked", "database table is locked")
    )


def is_made_already(error: BaseException) -> bool:
    """Whether another process has just created the same table, schema or row."""
    return state_of(error) in MADE_STATES or (not state_of(error) and "already exists" in str(error))  # SQLite has no states


def estimated_rows(connection: BaseDatabaseWrapper, table: str) -> int:
    """On PostgreSQL. It takes no lock. A table that has not been analysed yet has only the second estimate."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT greatest(reltuples::bigint, pg_stat_get_live_tuples(oid)) FROM pg_class WHERE oid = to_regclass(%s)", [table]
        )
        (rows,) = cursor.fetchone() or (0,)
    return int(rows)


def tightened(setting: str, milliseconds: int, local: bool = True) -> str:
    """An SQL expression that lowers a timeout and never raises it."""
    return f"pg_catalog.set_config('{setting}', least(nullif({_milliseconds(setting)}, 0), {milliseconds})::text, {str(local).lower()})"


def lifted(timeouts: Sequence[str], local: bool = True) -> str:
    """A statement that turns these timeouts off, as far as the server has them."""
    return (
        f"select pg_catalog.set_config(name, '0', {str(local).lower()}) from pg_catalog.unnest('{{{','.join(timeouts)}}}'::text[]) name "
        "where pg_catalog.current_setting(name, true) is not null"
    )


def _milliseconds(setting: str) -> str:
    return f"(extract(epoch from pg_catalog.current_setting('{setting}')::interval) * 1000)::bigint"


class Conditions(NamedTuple):
    """What may change between two migrations. A step in a batch reads it with the fence."""

    idle_timeout: int  # the session's own, in milliseconds
    awaits_standby: bool
    has_row_security: bool  # in any table


_AWAITS_STANDBY = "pg_catalog.current_setting('synchronous_standby_names') <> '' and pg_catalog.current_setting('synchronous_commit') not in ('off', 'local')"
_OWN_IDLE_TIMEOUT = "syzygy.idle_timeout"  # where Postgres.step() saves it, before lowering it
CONDITIONS = f"{_milliseconds(_OWN_IDLE_TIMEOUT)}, {_AWAITS_STANDBY}, exists (select from pg_catalog.pg_class where relrowsecurity)"


class Blocker(NamedTuple):
    """The holder of the fence row or of the step lock."""

    session: str  # a description
    pid: int = 0  # 0: it cannot be terminated, or must not be
    role: str = ""
    is_working: bool = False  # neither this nor `is_frozen` holds for a session that this role cannot see
    is_frozen: bool = False
    is_elected: bool = False  # it applies a round


class Database:
    """Wraps one connection. No transaction or lock outlasts a call, except the step lock, which ends at the latest with the session."""

    vendor = ""
    transactional_ddl = True
    key: str  # identifies the owner of a step lock

    def __init__(self, connection: BaseDatabaseWrapper, application: str) -> None:
        self.connection = connection
        self.application = application
        self.schema = SCHEMA
        self.lease = LEASE_SECONDS  # how long a frozen process may keep its locks
        self.awaits_standby = False  # a commit waits for a synchronous standby; see read_settings()
        self.quiet: Any = vars(connection).setdefault("syzygy_quiet", threading.RLock())  # no heartbeat is sent while it is held
        self._session: object = None  # the driver's connection that ran our last statement
        self._loss: Optional[BaseException] = None  # the last error that ended a session; cleaning up after it opens another

    def execute(self, sql: str, params: Sequence[object] = ()) -> List[Row]:
        with self.connection.cursor() as cursor:
            self._session = self.connection.connection
            cursor.execute(sql, list(params))
            return list(cursor.fetchall()) if cursor.description else []

    @property
    def batch(self) -> Optional[Batch]:
        return batch_of(self.connection)

    def send(self, sql: str, params: Sequence[object] = ()) -> None:
        """For a statement without a result. In a batch, it is sent with the next one, which raises its error."""
        if self.batch:
            self.batch.add(sql, list(params) or None)
        else:
            self.execute(sql, params)

    def text_of(self, sql: Any) -> str:
        """The text of a statement that an execute wrapper receives."""
        if hasattr(sql, "as_string"):  # composed with psycopg.sql
            return str(sql.as_string(self.connection.connection))
        return sql.decode(errors="replace") if isinstance(sql, bytes) else str(sql)

    def is_lost(self, error: BaseException) -> bool:
        """Whether the session has ended, so that the outcome of the last statement is unknown."""
        if not isinstance(error, (OperationalError, InterfaceError, DatabaseError)):
            return False
        state = state_of(error)
        is_reported = state in LOST_STATES or state.startswith("08") or self.connection.connection is None
        # Django may already have reconnected while it left the transaction.
        if is_reported or self.connection.connection is not self._session or not self._alive():
            self._loss = error
        return error is self._loss

    def _alive(self) -> bool:
        return True

    def is_lock_timeout(self, error: BaseException) -> bool:
        return is_lock_timeout(error)

    def dialect(self, statements: Dict[str, str]) -> Dict[str, str]:
        """The statements of ledger.sql, as this database needs them."""
        return statements

    def transaction_state(self) -> int:
        raise NotImplementedError

    def keeps_snapshot(self) -> bool:
        """Is the isolation level above READ COMMITTED? Asking takes no snapshot."""
        return False

    def commit_synchronously(self) -> None:
        """Makes the commit of the current transaction wait until it is durable."""

    def read_settings(self) -> None:
        """Before a step, and outside its transaction: notes the session's own timeouts, and whether it has a standby."""

    def note_conditions(self, conditions: Conditions) -> None:
        """Takes the place of :meth:`read_settings` for a step in a batch."""

    def limit_idle_session(self) -> None:
        """Extends the limit on idle transactions to all of them, until the step lock is released."""

    def heartbeat(self) -> Optional[Callable[[], None]]:
        """What another thread must call several times per lease during a step, to show that this process is not frozen."""
        return None

    def names(self) -> "dict[str, str]":
        """The values of the placeholders in ledger.sql."""
        raise NotImplementedError

    def describe(self) -> str:
        raise NotImplementedError

    def address(self) -> str:
        settings = self.connection.settings_dict
        port = f":{settings['PORT']}" if settings.get("PORT") else ""
        return f"{settings.get('NAME') or '(the default database)'} at {settings.get('HOST') or 'the local socket'}{port}"

    def identity(self) -> Identity:
        raise NotImplementedError

    def grant(self, error: BaseException) -> str:
        """For a permission error, a hint with the statements that grant the privileges. Otherwise ""."""
        return ""

    def has_ledger(self) -> bool:
        raise NotImplementedError

    def has_target_column(self) -> bool:
        """Whether the fence has the column that layout 2 added. REQUIRES: has_ledger()."""
        raise NotImplementedError

    def create_schema(self) -> None:
        raise NotImplementedError

    def lock_for_prepare(self) -> bool:
        """Returns False if another process is preparing the tables."""
        return True

    @contextmanager
    def writing(self) -> Iterator[None]:
        """A transaction for Syzygy's own statements."""
        raise NotImplementedError
        yield

    @contextmanager
    def reading(self) -> Iterator[None]:
        """A transaction that reads from one snapshot."""
        raise NotImplementedError
        yield

    @contextmanager
    def step(self, lock_timeout: float) -> Iterator[None]:
        """The transaction of a migration, at the connection's own isolation level. `lock_timeout` applies to all its statements; 0 sets none."""
        raise NotImplementedError
        yield

    def row_lock(self, nowait: bool) -> str:
        return ""

    def present(self, token: str, incarnation: str, lasting: bool = False) -> None:
        """Presents the token to the DDL guard (`syzygy guard`) for this transaction, or with `lasting` until the step lock is released."""

    def give_reason(self, reason: str) -> None:
        """Gives the DDL guard a reason instead of a token, until the step lock is released."""

    def show_election(self, lasting: bool = False) -> None:
        """Shows a successor that this session applies a round: for this transaction, or with `lasting` until the step lock is released."""

    def why_no_step_lock(self) -> str:
        """Why a session lock is unreliable on this connection, or "" if it is reliable."""
        return ""

    def try_step_lock(self) -> bool:
        raise NotImplementedError

    def release_step_lock(self) -> None:
        raise NotImplementedError

    def step_lock_free(self, exclusive: bool) -> bool:
        """Whether the step lock is available. Inside a transaction, it stays available until the transaction ends."""
        raise NotImplementedError

    def blocker(self) -> Optional[Blocker]:
        """None if no other session holds the fence row or the step lock."""
        return Blocker("another process")

    def terminate(self, pid: int) -> bool:
        """Ends that session, if this role may. Returns whether it has."""
        return False

    def session(self) -> int:
        return 0


class Postgres(Database):
    vendor = "postgresql"

    def __init__(self, connection: BaseDatabaseWrapper, application: str) -> None:
        super().__init__(connection, application)
        self._step_key = lock_key(f"syzygy step lock\n{SCHEMA}\n{application}")
        self._prepare_key = lock_key(f"syzygy prepare\n{SCHEMA}")
        self._election_key = lock_key(f"syzygy election\n{SCHEMA}\n{application}")
        self._shows_election = False  # until the step lock is released
        self._looks_for_clients: Optional[bool] = None
        self._own_idle_timeout = 0  # the session's, in milliseconds, before the current step lowered it

    def _alive(self) -> bool:
        return not self.is_closed()

    def is_closed(self) -> bool:
        raw = self.connection.connection
        return raw is None or bool(raw.closed)

    def raw(self, sql: str, params: Optional[Sequence[object]] = None, fetch: bool = False) -> List[Row]:
        """Runs SQL between a migration's statements, unseen by execute wrappers and by cursors that send statements of their own."""
        self.connection.ensure_connection()
        self._session = self.connection.connection
        with self.connection.wrap_database_errors, self.connection.connection.cursor() as cursor:
            if self.batch:
                self.batch.execute(cursor, sql, params)
            else:
                cursor.execute(sql, params)
            skip_to_last_result(cursor)
            return list(cursor.fetchall()) if fetch else []

    def raw_later(self, sql: str) -> None:
        """:meth:`raw` for a statement without a result. In a batch, it is sent with the next one."""
        if self.batch:
            self.batch.add(sql)
        else:
            self.raw(sql)

    def fact(self, name: str, ask: Callable[[], bool]) -> bool:
        """Asks once per connection of the driver, for a property of the server or of the route to it."""
        self.connection.ensure_connection()
        raw, facts = vars(self.connection).get("syzygy_facts", (None, {}))
        if raw is not self.connection.connection:
            raw, facts = self.connection.syzygy_facts = self.connection.connection, {}
        if name not in facts:
            facts[name] = ask()
        return bool(facts[name])

    def _failing_alone(self) -> ContextManager[Any]:
        """For one statement, whose error must not abort the caller's transaction."""
        self.connection.ensure_connection()
        return nullcontext() if self.is_between_transactions() else transaction.atomic(using=self.connection.alias)

    def value(self, sql: str) -> Any:
        """:meth:`raw`, for SQL whose last statement returns one value."""
        return self.raw(sql, fetch=True)[0][0]

    def is_between_transactions(self) -> bool:
        """Whether the next statement commits by itself. Asking sends nothing."""
        return self.transaction_state() == IDLE and bool(self.connection.autocommit)

    def transaction_state(self) -> int:
        with self.quiet:  # during a heartbeat, the state would be BUSY
            return ABORTED if self.is_closed() else int(self.connection.connection.info.transaction_status)

    def in_transaction(self) -> bool:
        """Will the next statement run in a transaction block?"""
        if self.transaction_state() == IDLE and not self.connection.get_autocommit():
            self.raw("show lock_timeout")  # the driver sends BEGIN with its first statement
        return self.transaction_state() != IDLE

    def keeps_snapshot(self) -> bool:
        return self.raw("show transaction_isolation", fetch=True)[0][0] in ("repeatable read", "serializable")

    def commit_synchronously(self) -> None:
        self.send(
            "select pg_catalog.set_config('synchronous_commit', 'on', true) where pg_catalog.current_setting('synchronous_commit') = 'off'"
        )

    def idle_limit(self, local: bool = True) -> str:
        """An SQL expression: the server ends this session, and so its locks, if it is idle in a transaction for a lease."""
        return tightened(IDLE_TIMEOUT, round(self.lease * 1000), local)

    def read_settings(self) -> None:
        ((idle_timeout, awaits_standby),) = self.execute(f"select {_milliseconds(IDLE_TIMEOUT)}, {_AWAITS_STANDBY}")
        self._own_idle_timeout = int(idle_timeout)
        self.awaits_standby = bool(awaits_standby) and self.is_between_transactions()  # a caller's transaction commits as the caller wants

    def note_conditions(self, conditions: Conditions) -> None:
        assert self.batch is not None
        self._own_idle_timeout, self.awaits_standby = conditions.idle_timeout, conditions.awaits_standby
        self.batch.saw_no_row_security = not conditions.has_row_security

    @property
    def beats_in_transaction(self) -> bool:
        """False if the role's own timeout is in force, which must not be defeated."""
        return not 0 < self._own_idle_timeout <= self.lease * 1000

    def heartbeat(self) -> Optional[Callable[[], None]]:
        raw = self.connection.connection

        def is_due() -> bool:
            state = raw.info.transaction_status
            return bool(raw.autocommit) if state == IDLE else self.beats_in_transaction and state in (OPEN, ABORTED)

        def beat() -> None:
            # Any message restarts the server's timer, also one that fails in an aborted transaction.
            with suppress(self.connection.Database.Error):
                if not raw.closed and is_due():
                    with raw.cursor() as cursor:
                        cursor.execute("show lock_timeout")

        return beat

    def names(self) -> "dict[str, str]":
        return {
            "schema": f"{self.connection.ops.quote_name(self.schema)}.",
            "index": "",
            "seq": "bigint generated always as identity primary key",
            "at": "timestamptz",
            "now": "pg_catalog.clock_timestamp()",
            "ms": "(extract(epoch from at) * 1000)::bigint",
        }

    def describe(self) -> str:
        return f"PostgreSQL {self.address()}"

    def identity(self) -> Identity:
        sql = "select datname, oid::text, {} from pg_catalog.pg_database where datname = pg_catalog.current_database()"
        try:
            with self._failing_alone():
                ((name, number, system),) = self.execute(sql.format("(select system_identifier::text from pg_catalog.pg_control_system())"))
        except DatabaseError as error:  # some hosted servers deny access to it; the ID in the fence row then identifies the database
            if self.is_lost(error):
                raise
            return Identity("", self.execute(sql.format("null"))[0][0])
        return Identity(system, name, hashlib.sha256(f"syzygy place\n{system}\n{number}".encode()).hexdigest()[:16])

    def grant(self, error: BaseException) -> str:
        if state_of(error) != "42501":
            return ""
        role, schema = (
            self.connection.ops.quote_name(self.execute("select current_user")[0][0]),
            self.connection.ops.quote_name(self.schema),
        )
        if not self.execute("select 1 from pg_catalog.pg_namespace where nspname = %s", [self.schema]):
            return f". The database's owner can run: CREATE SCHEMA {schema}; GRANT USAGE, CREATE ON SCHEMA {schema} TO {role}"
        return (
            f". The schema's owner can run: GRANT USAGE ON SCHEMA {schema} TO {role}; "
            f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {schema} TO {role}"
        )

    def has_ledger(self) -> bool:
        beside = f"{SCHEMA}_target"
        rows = self.execute(
            "select n.nspname, c.relname from pg_catalog.pg_namespace n join pg_catalog.pg_class c on c.relnamespace = n.oid "
            "and c.relname in ('meta', 'fence', 'record') where n.nspname in (%s, %s)",
            [SCHEMA, beside],
        )
        there = {(str(schema), str(table)) for schema, table in rows}
        # A daemon's store may be in this database, and already use the schema name.
        store_was_first = (SCHEMA, "record") in there and (SCHEMA, "fence") not in there
        stands_beside = (SCHEMA, "meta") not in there and (beside, "fence") in there
        self.schema = beside if store_was_first or stands_beside else SCHEMA
        return (self.schema, "meta") in there

    def has_target_column(self) -> bool:
        sql = "select 1 from pg_catalog.pg_attribute where attrelid = pg_catalog.to_regclass(%s) and attname = 'target'"
        return bool(self.execute(sql, [f"{self.schema}.fence"]))

    def create_schema(self) -> None:
        # IF NOT EXISTS would require the CREATE privilege even if the owner has already created the schema.
        if not self.execute("select 1 from pg_catalog.pg_namespace where nspname = %s", [self.schema]):
            self.execute(f"create schema {self.connection.ops.quote_name(self.schema)}")

    def lock_for_prepare(self) -> bool:
        rows = self.execute(
            "select pg_catalog.pg_try_advisory_xact_lock(%s::bigint), "
            "pg_catalog.set_config('syzygy.reason', 'the tables that Syzygy keeps', true)",
            [self._prepare_key],
        )
        return bool(rows[0][0])

    @contextmanager
    def writing(self) -> Iterator[None]:
        outermost = not self.connection.in_atomic_block
        with transaction.atomic(using=self.connection.alias):
            if outermost:
                self.send(
                    f"set transaction isolation level read committed, read write; set local lock_timeout = '500ms'; select {self.idle_limit()}"
                )
            yield

    @contextmanager
    def reading(self) -> Iterator[None]:
        outermost = not self.connection.in_atomic_block
        with transaction.atomic(using=self.connection.alias):
            if outermost:
                self.send("set transaction isolation level repeatable read, read only")
            yield

    @contextmanager
    def step(self, lock_timeout: float) -> Iterator[None]:
        looks = self._can_look_for_clients()
        outermost = not self.connection.in_atomic_block
        with transaction.atomic(using=self.connection.alias):
            settings = ["set transaction read write"] if outermost else []
            if self.batch:
                settings.append(f"select pg_catalog.set_config('{_OWN_IDLE_TIMEOUT}', pg_catalog.current_setting('{IDLE_TIMEOUT}'), true)")
            if looks:
                settings.append(f"set local client_connection_check_interval = {CHECK_CLIENT_MS}")
            if lock_timeout:
                settings.append(f"select {tightened('lock_timeout', max(round(lock_timeout * 1000), 1))}")
            self.send("; ".join((*settings, f"select {self.idle_limit()}")))
            yield

    def row_lock(self, nowait: bool) -> str:
        return " for no key update nowait" if nowait else " for no key update"

    def present(self, token: str, incarnation: str, lasting: bool = False) -> None:
        self.send(
            "select pg_catalog.set_config('syzygy.application', %s, %s), pg_catalog.set_config('syzygy.token', %s, %s), "
            "pg_catalog.set_config('syzygy.incarnation', %s, %s)",
            [self.application, not lasting, token, not lasting, incarnation, not lasting],
        )

    def give_reason(self, reason: str) -> None:
        self.execute("select pg_catalog.set_config('syzygy.reason', %s, false)", [reason])

    def show_election(self, lasting: bool = False) -> None:
        if not (lasting and self._shows_election):
            self.send(f"select pg_catalog.pg_advisory_{'' if lasting else 'xact_'}lock_shared(%s::bigint)", [self._election_key])
        self._shows_election |= lasting

    def why_no_step_lock(self) -> str:
        return "the connection goes through a pooler, which cannot hold a session lock" if self.is_pooled() else ""

    def is_pooled(self) -> bool:
        """Whether the next transaction may run in another session. A proxy announces a PID of its own, even if it keeps the session."""
        if self.fact("is direct", lambda: self.value("select pg_catalog.pg_backend_pid()") == self.connection.connection.info.backend_pid):
            return False
        return not keeps_session(getattr(project_settings, ROUNDS, None) or {}, os.environ)

    def session(self) -> int:
        return int(self.execute("select pg_catalog.pg_backend_pid()")[0][0])

    def try_step_lock(self) -> bool:
        held = bool(self.execute("select pg_catalog.pg_try_advisory_lock_shared(%s::bigint)", [self._step_key])[0][0])
        if held and self._can_look_for_clients():
            self.execute(f"set client_connection_check_interval = {CHECK_CLIENT_MS}")
        return held

    def limit_idle_session(self) -> None:
        self.execute(f"select {self.idle_limit(local=False)}")

    def release_step_lock(self) -> None:
        resets = "".join(f"reset syzygy.{name}; " for name in ("application", "token", "incarnation", "reason"))
        hides = f"; select pg_catalog.pg_advisory_unlock_shared({self._election_key})" if self._shows_election else ""
        self._shows_election = False
        self.execute(f"{resets}set {IDLE_TIMEOUT} = {self._own_idle_timeout}{hides}")
        self.execute("select pg_catalog.pg_advisory_unlock_shared(%s::bigint)", [self._step_key])

    def step_lock_free(self, exclusive: bool) -> bool:
        call = "pg_try_advisory_xact_lock" if exclusive else "pg_try_advisory_xact_lock_shared"
        return bool(self.execute(f"select pg_catalog.{call}(%s::bigint)", [self._step_key])[0][0])

    def blocker(self) -> Optional[Blocker]:
        self.execute("select pg_catalog.pg_stat_clear_snapshot()")  # in a transaction, an old reading would make the session look frozen
        rows = self.execute(_BLOCKER.format(schema=self.names()["schema"]), [self._election_key, self.application, self._step_key])
        if not rows:
            return None
        pid, name, state, is_break_glass, is_elected, silent = rows[0]
        session = f"session {pid} ({', '.join(part for part in (name or 'no application_name', state) if part)})"
        if is_break_glass:  # an operator started it deliberately, so only an operator may end it
            return Blocker(session, role=BREAK_GLASS_RUN, is_working=True)
        is_frozen = silent is not None and silent >= LEASE_SECONDS
        return Blocker(session, int(pid), "another applier", silent is not None and not is_frozen, is_frozen, is_elected)

    def terminate(self, pid: int) -> bool:
        try:
            with transaction.atomic(using=self.connection.alias):
                return bool(self.execute("select pg_catalog.pg_terminate_backend(%s)", [pid])[0][0])
        except DatabaseError:
            return False  # the session belongs to another role, so the caller waits for it

    def _can_look_for_clients(self) -> bool:
        """Whether the server supports client_connection_check_interval, which depends on its operating system."""
        if self._looks_for_clients is None:
            self._looks_for_clients = False
            try:
                with self._failing_alone():
                    rows = self.execute(
                        "select pg_catalog.set_config(name, %s, true) from pg_catalog.pg_settings "
                        "where name = 'client_connection_check_interval'",
                        [str(CHECK_CLIENT_MS)],
                    )
                    self._looks_for_clients = bool(rows)
            except DatabaseError:
                pass
        return self._looks_for_clients


class Sqlite(Database):
    vendor = "sqlite"

    def __init__(self, connection: BaseDatabaseWrapper, application: str) -> None:
        super().__init__(connection, application)
        self._held: Optional[int] = None

    @property
    def path(self) -> str:
        return os.path.realpath(str(self.connection.settings_dict["NAME"]))

    def names(self) -> "dict[str, str]":
        return {
            "schema": f"{SCHEMA}_",
            "index": f"{SCHEMA}_",
            "seq": "integer primary key autoincrement",
            "at": "bigint",
            "now": "cast((julianday('now') - 2440587.5) * 86400000 as integer)",
            "ms": "at",
        }

    def transaction_state(self) -> int:
        return OPEN if self.connection.connection.in_transaction else IDLE

    def describe(self) -> str:
        return f"SQLite {self.path}"

    def identity(self) -> Identity:
        return Identity("sqlite", self.path)  # no `place`, because several machines may mount the same file

    def has_ledger(self) -> bool:
        return bool(self.execute("select 1 from sqlite_master where type = 'table' and name = %s", [f"{SCHEMA}_meta"]))

    def has_target_column(self) -> bool:
        return bool(self.execute("select 1 from pragma_table_info(%s) where name = 'target'", [f"{SCHEMA}_fence"]))

    def create_schema(self) -> None:
        pass

    @contextmanager
    def writing(self) -> Iterator[None]:
        if self.connection.in_atomic_block:
            yield
            return
        # Django's deferred BEGIN takes no write lock, and a later upgrade could fail.
        self.execute("begin immediate")
        try:
            yield
        except BaseException:
            self.execute("rollback")
            raise
        self.execute("commit")

    @contextmanager
    def reading(self) -> Iterator[None]:
        with transaction.atomic(using=self.connection.alias):
            yield

    @contextmanager
    def step(self, lock_timeout: float) -> Iterator[None]:
        outermost = not self.connection.in_atomic_block
        # Django's schema editor needs foreign key checks off, and SQLite cannot change that inside a transaction.
        checked = outermost and self.connection.disable_constraint_checking()
        try:
            with transaction.atomic(using=self.connection.alias):
                # The first statement writes: the lock is taken before anything is read.
                self.execute(f"update {SCHEMA}_fence set token = token where application = %s", [self.application])
                yield
        finally:
            if checked:
                self.connection.enable_constraint_checking()

    # The step lock is a lock on a file beside the database, which the kernel releases when its holder dies.
    def try_step_lock(self) -> bool:
        self._held = self._lock(shared=True, create=True)
        return self._held is not None

    def release_step_lock(self) -> None:
        if self._held is not None:
            os.close(self._held)
        self._held = None

    def step_lock_free(self, exclusive: bool) -> bool:
        if self._held is not None or not os.path.exists(self._lock_path):
            return True
        probe = self._lock(shared=not exclusive, create=False)
        if probe is not None:
            os.close(probe)
        return probe is not None

    @property
    def _lock_path(self) -> str:
        return f"{self.path}-syzygy"

    def _lock(self, shared: bool, create: bool) -> Optional[int]:
        import fcntl

        handle = os.open(self._lock_path, os.O_RDWR | os.O_CLOEXEC | (os.O_CREAT if create else 0), 0o666)
        try:
            fcntl.flock(handle, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(handle)
            return None
        return handle


def lock_key(name: str) -> int:
    return int(hashlib.sha256(name.encode()).hexdigest()[:16], 16) >> 1
