"""Runs the shared statements about copies on one Django connection. They bypass its execute wrappers, which are for a migration's statements."""

import json
from contextlib import contextmanager, suppress
from typing import Any, Callable, ContextManager, Dict, Iterator, List, NamedTuple, Optional, Sequence, Tuple

from django.db import DatabaseError, InterfaceError, transaction

from ...analysis.sql.drops import Loss
from ..backends import Postgres, is_lock_timeout, state_of
from ..shared_statements import RESULT, block, do, literal, requesting, statement
from .config import Config

Copy = Dict[str, Any]  # an element of "copies" in the result of "plan copies"
Fence = Callable[[], ContextManager[object]]  # opens a transaction in which no other process applies a migration

UNKEPT, TOO_LARGE = "SY002", "SY003"
REMOVAL_SECONDS = 0.5  # how long the removal of an unused copy waits for its readers

# A step's transaction shares this lock, and a removal needs it exclusively. That protects the step's copies where there is no fence.
_IN_USE = "pg_catalog.hashtextextended('syzygy copies in use ' || {application}, 0)"
_SETTINGS = "select name, pg_catalog.current_setting(name) from pg_catalog.pg_settings where context in ('user', 'superuser')"
# The request is {"copy", "migration"}. Only the copy's owner can change its description.
_NOTE_TAKE_BACK = """
declare
  request jsonb := current_setting('syzygy.request');
  copy regclass := (request ->> 'copy')::oid;
  before jsonb;
begin
  if exists (select from pg_class where oid = copy and pg_has_role(relowner, 'usage')) then
    execute format('lock table %s in share update exclusive mode', copy);
    select description into strict before from {copies} kept where oid = copy;
    execute format('comment on table %s is %L', copy, 'syzygy:copy 1 ' ||
      jsonb_set(before, array['take_backs'], coalesce(before -> 'take_backs', '[]') || (request -> 'migration'))::text);
  end if;
end
"""


class CopyPlan(NamedTuple):
    copies: List[Copy]
    covered: Dict[str, str]
    undeclared: List[str]


class Taken(NamedTuple):
    objects: List[str]
    name: str
    rows: int
    expires_at: str


class Restorable(NamedTuple):
    name: str  # as ``syzygy dropped restore`` takes it
    table: Tuple[str, str]  # its schema and name
    column: str  # empty for a whole table
    migration: str
    copy: int  # the OID
    is_computed: bool  # by a conversion that is more than a cast
    is_awaited: bool  # see Store.await_restore()
    is_waived: bool
    take_backs: Tuple[str, ...]  # see Store.note_take_back()


class Store:
    """The copies of one application. Every method raises DatabaseError. `patience`: the seconds to wait for a lock, or 0 for no limit."""

    def __init__(self, connection: Any, application: str, config: Config, patience: float) -> None:
        self.db = Postgres(connection, application)
        self._config, self._patience = config, patience
        self._own = {"application": application}
        self._in_use = _IN_USE.format(application=literal(application))

    @contextmanager
    def transaction(self, fence: Optional[Fence] = None, writes: bool = True) -> Iterator[None]:
        """Every method needs one, except those for the step's own transaction."""
        db = self.db
        db.connection.ensure_connection()
        callers = dict(map(tuple, db.raw(_SETTINGS, fetch=True))) if db.in_transaction() else {}
        with fence() if fence else transaction.atomic(using=db.connection.alias):
            if not fence and not callers:
                db.raw(f"set transaction isolation level read committed, read {'write' if writes else 'only'}; select {db.idle_limit()}")
            db.raw(f"set local lock_timeout = {round(self._patience * 1000)}; {statement('copy settings')}")
            yield
        for name, value in db.raw(_SETTINGS, fetch=True) if callers else ():  # a savepoint does not end local settings
            if callers.get(name, value) != value:
                db.raw("select pg_catalog.set_config(%s, %s, true)", [name, callers[name]])

    def exists(self) -> bool:
        """Whether a copy was ever taken in this database. It needs no transaction."""
        connection, sql = self.db.connection, "select pg_catalog.to_regnamespace('syzygy_dropped') is not null"
        try:
            return bool(self.db.value(sql))
        except (DatabaseError, InterfaceError):
            if connection.connection is None or connection.in_atomic_block or connection.is_usable():
                raise
        connection.close()  # it may have been idle during a long wait for other regions
        return bool(self.db.value(sql))

    def plan(self, losses: Sequence[Loss], found: Sequence[object] = (), runs_code: bool = False) -> CopyPlan:
        request = {"losses": losses, "found": found, "discard": self._config.discard, "is_readable": not runs_code}
        plan = json.loads(self.db.value(statement("plan copies", request)))
        for copy in plan["copies"]:
            if copy["has_large_values"]:
                copy["bytes"] = self._call("measure copy", copy)
        return CopyPlan(*(plan[field] for field in CopyPlan._fields))

    def take(self, copy: Copy, migration: str, direction: str) -> Optional[Taken]:
        """None if there is no value to keep."""
        about = {"migration": migration, "direction": direction, "seconds": self._config.seconds, "limit": self._config.limit}
        self.db.commit_synchronously()
        result = self._call("take copy", {**copy, **self._own, **about})
        return Taken(copy["objects"], result["name"], result["rows"], result["expires_at"]) if result else None

    def remove_unused(self) -> None:
        """A copy that cannot be dropped now, as during a pg_dump, stays until it expires."""
        if not self.db.value(f"select pg_try_advisory_xact_lock({self._in_use})"):
            return
        try:
            with transaction.atomic(using=self.db.connection.alias):
                self.db.raw(
                    f"set local lock_timeout = {round(REMOVAL_SECONDS * 1000)}; {requesting(self._own)}; "
                    f"{do(statement('remove unused copies'))}; set local lock_timeout = {round(self._patience * 1000)}"
                )
        except DatabaseError as error:
            if not is_lock_timeout(error):
                raise

    def remaining(self, taken: Sequence[Taken]) -> List[Taken]:
        return [one for one in taken if self.db.value(f"select to_regclass({literal(one.name)}) is not null")]

    def restorable(self) -> List[Restorable]:
        """What applied migrations have destroyed, unless it is restored or has moved to another column. Tables come first."""
        about = json.dumps({**self._own, "direction": "up"})
        rows = self.db.raw(
            f"select oid::bigint, description::text from {statement('copies')} kept "
            f"where description @> {literal(about)} and not {statement('original is intact')}",
            fetch=True,
        )
        found = (restorable for oid, text in rows for restorable in _restorable_from(oid, json.loads(text)))
        return sorted(found, key=lambda restorable: (bool(restorable.column), restorable.name))

    def await_restore(self, restorable: Restorable, waives: bool) -> None:
        """Keeps its copy from expiring until it is restored. `waives`: also records that releases may be deployed without the values."""
        request = {"copy": restorable.copy, "waived": [restorable.name] if waives else []}
        self.db.raw(f"{requesting(request)}; {do(statement('await restore'))}")

    def note_take_back(self, copy: int, migration: str) -> None:
        """Records that the migration is applied by a client that refuses to deploy it without its values, which 0.5.0 did not."""
        body = _NOTE_TAKE_BACK.format(copies=statement("copies"))
        self.db.raw(f"{requesting({'copy': copy, 'migration': migration})}; {do(body)}")

    def review_readers(self) -> None:
        """Revokes the copies from the roles that can no longer read their sources, and grants them back to those that can again."""
        self.db.raw(block("review readers", self._own))

    def release_roles(self, role_drop: str) -> None:
        """Revokes the copies from the roles that this SQL is about to drop. It needs no transaction."""
        self.db.raw(f"select pg_catalog.set_config('syzygy.role_drop', {literal(role_drop)}, true); {block('review readers', self._own)}")

    def has_expired(self) -> bool:
        self.db.raw(requesting(self._own))
        return bool(self.db.value(f"select exists {statement('expired copies')}"))

    def remove_expired(self, in_use: Sequence[str] = ()) -> List[str]:
        """`in_use`: the OIDs that standbys are reading."""
        return list(self._call("remove expired copies", {**self._own, "in_use": list(in_use)}))

    # ---- in the step's own transaction

    def protect(self, taken: Sequence[Taken]) -> bool:
        """Keeps other processes from removing the copies until the transaction ends. Returns whether they are still whole."""
        self.db.raw(f"select pg_catalog.pg_advisory_xact_lock_shared({self._in_use})")
        return bool(self.db.value(f"select {statement('copies are whole', [one.name for one in taken])}"))

    @contextmanager
    def protecting_session(self) -> Iterator[None]:
        """Extends that protection over a step without a transaction. A pooler cannot hold the lock."""
        if self.db.why_no_step_lock():
            yield
            return
        self.db.raw(f"select pg_catalog.pg_advisory_lock_shared({self._in_use})")
        try:
            yield
        finally:
            if not self.db.is_closed():
                with suppress(DatabaseError):  # the lock ends with the session
                    self.db.raw(f"select pg_catalog.pg_advisory_unlock_shared({self._in_use})")

    def watch(self) -> None:
        self.db.raw(statement("watch losses"))

    def check(self, covered: Dict[str, str]) -> List[object]:
        """What has gone since :meth:`watch` and is not covered. If anything has, the transaction is aborted.

        A migration that has ended its transaction has also closed the cursor, and cannot be checked."""
        is_watching = "exists (select from pg_catalog.pg_cursors where name = 'syzygy_before')"
        try:
            self.db.raw(f"{requesting(covered)}; " + do(f"begin if {is_watching} then {statement('check losses')}; end if; end"))
        except DatabaseError as error:
            if state_of(error) != UNKEPT:
                raise
            cause: Any = error.__cause__
            return list(json.loads(cause.diag.message_detail))
        return []

    def _call(self, name: str, request: object) -> Any:
        return json.loads(self.db.value(f"{block(name, request)}; {RESULT}"))


def _restorable_from(oid: int, description: Dict[str, Any]) -> Iterator[Restorable]:
    if description["loss"] in ("change", "overwrite") or description.get("moves") or description.get("restored"):
        return
    schema, table, awaited = description["schema"], description["table"], description.get("awaited", {})
    for column in [column["name"] for column in description["columns"] if column["is_lost"]] or [""]:
        name = ".".join(filter(None, ("" if schema == "public" else schema, table, column)))
        yield Restorable(
            name=name,
            table=(schema, table),
            column=column,
            migration=description["migration"],
            copy=oid,
            is_computed=description["loss"] == "convert" and "casts" not in description,
            is_awaited=bool(awaited),
            is_waived=name in awaited.get("waived", ()),
            take_backs=tuple(description.get("take_backs", ())),
        )
