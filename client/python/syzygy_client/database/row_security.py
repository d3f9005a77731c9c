"""Stops a migration at a statement that PostgreSQL's row-level security would filter. A copy or an UPDATE would otherwise miss rows silently.

With ``row_security = off``, the server rejects every statement to which a policy applies, even one that is ``USING (true)``. A statement that
names a table with such a policy therefore runs with row security on, and its locks then show whether it has also used a filtered table.
"""

import re
from contextlib import contextmanager, suppress
from typing import Any, Callable, Iterator, List, NamedTuple, Optional, Sequence, TypeVar

from django.conf import settings
from django.db import DatabaseError, InterfaceError

from ..analysis.sql.statements import controls_transaction, is_plain_query, statements
from ..errors import ConfigurationError
from .backends import ABORTED, Postgres

ATTRIBUTE = "allow_filtered_rows"
SETTING = "SYZYGY_ALLOW_FILTERED_ROWS"
T = TypeVar("T")

# A command sees all rows if one of its permissive policies is plainly true, and so is each restrictive one.
_TABLES = """
SELECT c.oid::bigint, c.oid::regclass::text, c.relname::text, pg_catalog.row_security_active(c.oid), ARRAY(
  SELECT command FROM pg_catalog.unnest('{r,w,d}'::text[]) AS command JOIN pg_catalog.pg_policy p ON p.polcmd::text IN (command, '*'),
    LATERAL (SELECT pg_catalog.pg_get_expr(p.polqual, p.polrelid) = 'true' AS is_true) AS q
  WHERE p.polrelid = c.oid AND p.polqual IS NOT NULL
    AND EXISTS (SELECT FROM pg_catalog.unnest(p.polroles) AS r WHERE CASE r WHEN 0 THEN true ELSE pg_catalog.pg_has_role(r, 'USAGE') END)
  GROUP BY command HAVING bool_or(p.polpermissive AND is_true) AND bool_and(p.polpermissive OR is_true))
FROM pg_catalog.pg_class c WHERE c.relrowsecurity
"""
_LOCKS = """
SELECT relation::bigint, mode = 'AccessShareLock' FROM pg_catalog.pg_locks
WHERE pid = pg_catalog.pg_backend_pid() AND locktype = 'relation' AND mode IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')
"""
_IS_EMPTY = "SELECT relkind = 'r' AND pg_catalog.pg_relation_size(oid) = 0 FROM pg_catalog.pg_class WHERE oid = pg_catalog.to_regclass(%s)"
_NEW_FOREIGN_KEY = re.compile(
    r'ALTER TABLE ("[^"]+"(?:\."[^"]+")?) ADD CONSTRAINT "[^"]+" FOREIGN KEY \([^()]+\) REFERENCES [^(),]+\([^()]+\)[A-Z ]*'
)
_ENABLES = re.compile(r"(?i)\bROW\s+LEVEL\s+SECURITY\b")
_CHANGES_POLICIES = re.compile(r"(?i)\b(?:ROW\s+LEVEL\s+SECURITY|(?:CREATE|ALTER|DROP)\s+POLICY|SET\s+(?:LOCAL\s+|SESSION\s+)?ROLE)\b")
_OUTDATES_TABLES = re.compile(r"(?i)\b(?:POLICY|SECURITY|ROLE|AUTHORIZATION|OWNER|GRANT|REVOKE|RENAME|DROP)\b")
_WITHOUT_ROWS = re.compile(r"(?i)(?:SET|RESET|SHOW|LOCK|BEGIN|START|COMMIT|END|ROLLBACK|ABORT|SAVEPOINT|RELEASE)\b")
_FITS_TRANSACTION = re.compile(r"(?i)\(|(?:SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|CREATE TABLE|ALTER TABLE)\b(?!.*\bCONCURRENTLY\b)")


class _Table(NamedTuple):
    """A table with row-level security."""

    oid: int
    sql_name: str
    name: str
    is_active: bool  # its policies apply to the current role
    unfiltered: Sequence[str]  # the commands that see all rows, as in pg_policy.polcmd

    def filters(self, only_reads: bool) -> bool:
        return self.is_active and not set("r" if only_reads else "rwd").issubset(self.unfiltered)


def allows_filtered_rows(migration: Any) -> bool:
    allowed = getattr(settings, SETTING, False)
    if not isinstance(allowed, (bool, list, tuple, set)):
        raise ConfigurationError(f'{SETTING} must be True, False or a list of migrations, such as ["shop.0007_fill"], not {allowed!r}')
    return bool(getattr(migration, ATTRIBUTE, False)) or (allowed if isinstance(allowed, bool) else str(migration) in allowed)


@contextmanager
def refusing_filtered_rows(migration: Any, connection: Any) -> Iterator[None]:
    """For the time in which the migration is applied or reverted."""
    if allows_filtered_rows(migration):
        yield
        return
    db = Postgres(connection, "")
    guard = _Guard(db)
    try:
        if not (db.batch and db.batch.saw_no_row_security):
            guard.read_policies()
        with connection.execute_wrapper(guard.statement):
            yield
    except DatabaseError as error:
        if _is_refusal(error):
            error.args = (
                f"{error}\ndetail: Row-level security may hide rows from {migration}, which would then miss them silently.\n"
                "hint: Run migrate as a role with BYPASSRLS, or give this role a policy with USING (true). If the migration is meant to see "
                f'only some rows, set {ATTRIBUTE} = True in its class, or {SETTING} = ["{migration}"] in the settings.',
            )
        raise
    finally:
        guard.restore()


def _is_refusal(error: Optional[BaseException]) -> bool:
    """The SQLSTATE is that of any missing privilege, and the text depends on the server's language."""
    while error is not None and not hasattr(error, "diag"):
        error = error.__cause__
    return getattr(getattr(error, "diag", None), "source_function", None) == "check_enable_rls"


class _Guard:
    """Turns row security off for the session. Through a pooler, which would pass that on to the application, it does so for each statement."""

    def __init__(self, db: Postgres) -> None:
        self._db = db
        self._tables: List[_Table] = []
        self._is_stale = False
        self._session: Any = None  # the driver's connection, once a table with row security has been found in it
        self._is_pooled = False
        self._before = ""  # the session's own setting

    def read_policies(self) -> None:
        self._tables, self._is_stale = [_Table(*row) for row in self._db.raw(_TABLES, fetch=True)], False
        session = self._db.connection.connection
        if self._tables and session is not self._session:
            self._before = self._db.value("SELECT pg_catalog.current_setting('row_security')")
            self._session, self._is_pooled = session, self._db.is_pooled()
        if self._tables and not self._is_pooled:
            self._db.raw(f"SET row_security = {self._setting}")

    def restore(self) -> None:
        if self._session is not None and self._session is self._db.connection.connection:
            with suppress(DatabaseError, InterfaceError):  # the rollback of a failed transaction restores it
                if not self._is_pooled or self._db.in_transaction():
                    self._db.raw(f"SET {'LOCAL ' * self._is_pooled}row_security = {self._before}")

    @property
    def _setting(self) -> str:
        """A table whose policies spare this role may still filter a view or a function of another role."""
        return "on" if all(table.is_active and not table.filters(only_reads=False) for table in self._tables) else "off"

    def statement(self, execute: Callable[..., T], sql: Any, params: Any, many: bool, context: Any) -> T:
        text = self._db.text_of(sql)
        outdates = not is_plain_query(text) and bool((_OUTDATES_TABLES if self._tables else _ENABLES).search(text))
        try:
            if not (self._tables or self._is_stale or outdates) or self._db.transaction_state() == ABORTED:
                return execute(sql, params, many, context)
            return self._run(text, lambda: execute(sql, params, many, context))
        finally:
            self._is_stale |= outdates

    def _run(self, text: str, run: Callable[[], T]) -> T:
        parts = statements(text)
        if all(map(_WITHOUT_ROWS.match, parts)):  # a query of ours must not precede SET TRANSACTION or LOCK
            self._is_stale |= any(one[:4].upper() in ("ROLL", "ABOR", "RESE") for one in parts)  # these may undo the setting
            return run()
        if self._is_stale or (self._tables and self._session is not self._db.connection.connection):
            self.read_policies()
        if controls_transaction(parts) or not (self._db.in_transaction() or all(map(_FITS_TRANSACTION.match, parts))):
            return run()
        has_block = any(one.split()[0].upper() == "DO" for one in parts)
        if _CHANGES_POLICIES.search(text if has_block else " ".join(parts[:-1])):
            with self._locally("off"):  # the policies that its later statements will meet are not known
                return run()
        if self._setting == "on":
            return run()
        if self._validates_empty_table(parts):
            with self._locally("on"):
                return run()
        if self._names_unfiltered_table(parts):
            with self._locally("on"):
                result = run()
                self._fail_if_filtered()
                return result
        if self._is_pooled:
            with self._locally("off"):
                return run()
        return run()

    def _validates_empty_table(self, parts: List[str]) -> bool:
        """Django adds the foreign keys of a new table afterwards, and the query that validates them is subject to policies."""
        found = _NEW_FOREIGN_KEY.fullmatch(parts[0]) if len(parts) == 1 else None
        return found is not None and any(is_empty for (is_empty,) in self._db.raw(_IS_EMPTY, [found[1]], fetch=True))

    def _names_unfiltered_table(self, parts: List[str]) -> bool:
        names = (table.name for table in self._tables if table.is_active and not table.filters(only_reads=True))
        return any(re.search(rf"(?i)(?<!\w){re.escape(name)}(?!\w)", one) for name in names for one in parts)

    def _fail_if_filtered(self) -> None:
        """The server raises the error, so that the transaction is aborted even if the migration catches it."""
        tables = {table.oid: table for table in self._tables}
        for oid, only_reads in self._db.raw(_LOCKS, fetch=True):
            if oid in tables and tables[oid].filters(only_reads):
                self._db.raw(f"SET LOCAL row_security = off; SELECT FROM {tables[oid].sql_name} LIMIT 0")

    @contextmanager
    def _locally(self, value: str) -> Iterator[None]:
        """Outside a transaction, the statement gets one of its own."""
        is_own, reset = not self._db.in_transaction(), f"SET LOCAL row_security = {self._setting}"
        self._db.raw(f"{'BEGIN; ' * is_own}SET LOCAL row_security = {value}")
        try:
            yield
        except BaseException:
            if (is_own or self._db.transaction_state() != ABORTED) and not self._db.is_closed():
                self._db.raw("ROLLBACK" if is_own else reset)
            raise
        if is_own or value != self._setting:
            self._db.raw("COMMIT" if is_own else reset)
