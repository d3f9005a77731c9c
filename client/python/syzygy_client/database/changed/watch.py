"""Has the server check each transaction of one migration for changes that were not kept.

Python code runs only once, so a table that the forecast lacks is armed just before the statement that first names it. SQL and batches may
instead be rolled back and run again.
"""

import json
import re
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence, Set, TypeVar

from django.db import DatabaseError

from ...analysis.forecast import is_repeatable, uses_transaction
from ...analysis.sql.statements import ending, is_plain_query, precedes_queries, sets_isolation
from ...analysis.sql.writes import Intent, intent_of, may_write, overwrites_of, parts_of
from ...base.patching import around_commit_hooks, replaced
from ..activity import TablesMissed, activity_of
from ..backends import ABORTED, IDLE, OPEN, Postgres, state_of
from ..shared_statements import RESULT, block, do, literal, requesting, statement
from ..step_guard import is_guarded
from . import gaps
from .forecast import Forecast, renames_content_type
from .gaps import Gap
from .log import REFRESH_CACHES, ChangeLog
from .triggers import Table, in_use_key

RERUNS_MAX = 5  # of one migration or of all its batches; then a missed table is a gap
INTENTS_MAX = 1000  # that are remembered; then they are forgotten, and forecast again

_MISSED, _REFUSED = "SY004", "SY005"
_TRANSACTION = "pg_catalog.date_part('epoch', pg_catalog.now())"  # its start identifies it
_START = """
select pg_catalog.pg_advisory_xact_lock_shared({of_application}), pg_catalog.pg_advisory_xact_lock_shared({of_log}); {refresh};
select {transaction}, pg_catalog.to_regproc('syzygy_dropped.' || {log} || '_watch') is not null,
  pg_catalog.to_regclass('syzygy_dropped.' || {log}) is not null, pg_catalog.txid_current_if_assigned() is not null
"""
_SWITCHES_TRIGGERS = re.compile(r"(?i)ABLE\s+(?:\w+\s+)?TRIGGER\b")
_ADDS_COLUMN = re.compile(r"(?i)\bADD\s")
_DYNAMIC = re.compile(r"(?i)\bEXECUTE\b")
_DECLARES_CURSOR = re.compile(r"(?i)\bDECLARE\s.*\bCURSOR\b")
_OUTDATES_FORECASTS = re.compile(r"(?i)\b(?:CREATE|ALTER|DROP|search_path)\b")
T = TypeVar("T")


class Watch:
    """A gap that stops the migration raises :class:`~syzygy_client.database.dropped.problems.NotKept` before its transaction commits."""

    def __init__(self, db: Postgres, log: ChangeLog, migration: Any, backward: bool, forecast: Forecast) -> None:
        self._db, self._log, self._migration, self._forecast = db, log, migration, forecast
        self._method = "unapply" if backward else "apply"
        self._is_atomic = uses_transaction(db.connection, migration.atomic)
        self._is_resumable = bool(getattr(migration, "resumable", False))
        self._is_repeatable = self._is_atomic and is_repeatable(migration)
        self._is_nested = not db.connection.get_autocommit()  # in the caller's transaction, which outlasts the log
        self._is_running = False  # the operations are, or their on_commit() callbacks
        self._is_inside = False  # of a statement, for which the fence may send its own
        self._intents: Set[Intent] = set()  # whose tables are armed
        self._missed: List[Table] = []
        self._has_added_columns = False  # since the last watched transaction began
        self._reruns = 0
        self._refusal: Optional[Exception] = None
        # About the current transaction:
        self._watched: Optional[float] = None  # its _TRANSACTION, once watching has begun
        self._visible_log: Optional[str] = None  # it may not see one that was opened later, for a gap
        self._has_armed = False
        self._uncommitted: List[Gap] = []
        self.drops_idle_triggers = False

    @contextmanager
    def intercepting(self) -> Iterator[None]:
        """Encloses every transaction of the migration."""
        connection = self._db.connection
        with replaced(connection, "_commit", partial(self._commit, connection._commit)), connection.execute_wrapper(self._statement):
            with replaced(connection, "_rollback", partial(self._rollback, connection._rollback)):
                with around_commit_hooks(connection, partial(replaced, self, "_is_running", True)):
                    yield

    def before_attempt(self) -> None:
        self._forget_transaction(is_undone=True)
        if self._is_nested:
            self._expect_gap(gaps.CALLERS_TRANSACTION, self._forecast.runs_code)
        elif not self._is_resumable:  # otherwise all processes share one log, which only the holder of the fence may open
            if not self._is_atomic:
                self._expect_gap(gaps.OUTSIDE_TRANSACTION, self._forecast.has_loose_code)
            if self._log.config.requires_changes:
                self._refuse_gaps_after_commits()
            tables = self._arm_forecast()
            if not self._is_atomic and len(self._migration.operations) > 1:  # a later stop would leave it half done
                self._refuse_any(self._log.gaps_of_unarmed(tables))

    @contextmanager
    def attempt(self) -> Iterator[None]:
        with ExitStack() as stack:
            stack.enter_context(replaced(self._migration, self._method, partial(self._run, getattr(self._migration, self._method))))
            for operation in filter(renames_content_type, self._migration.operations):
                for name in "database_forwards", "database_backwards":
                    stack.enter_context(replaced(operation, name, partial(self._run_unkept, getattr(operation, name))))
            yield

    def _run(self, method: Callable[..., T], state: Any, editor: Any, *more: Any, **named: Any) -> T:
        if self._is_nested:
            return method(state, editor, *more, **named)
        if self._is_resumable and self._forecast.runs_code:
            self._arm_forecast()
        with replaced(self, "_is_running", True):
            if self._watches_everything() and self._is_behind_fence():
                self._begin()
            result = method(state, editor, *more, **named)
            while any(isinstance(sql, str) and may_write(sql) for sql in editor.deferred_sql):  # Django would run it after the check
                editor.execute(editor.deferred_sql.pop(0), None)
            self._end()
        if self.drops_idle_triggers and self._db.transaction_state() == OPEN:
            self._db.raw(do(statement("drop idle triggers")))
        return result

    def _run_unkept(self, method: Callable[..., None], *arguments: Any) -> None:
        """For a change that belongs to the schema's. A restore leaves the migration applied, so it must not undo that."""
        if self._watched is None and self._watches_everything() and self._db.in_transaction():
            self._begin()  # later, it would take the change for one that it has missed
        is_watched = self._watched is not None
        if is_watched:
            self._check("pause")
        with replaced(activity_of(self._db.connection), "is_generated", True):
            method(*arguments)
        if is_watched:
            self._check("resume")

    def _is_behind_fence(self) -> bool:
        """The fence has already used the transaction, and starts another if the migration begins with SET TRANSACTION."""
        return self._is_atomic and is_guarded(self._db.connection)

    def _watches_everything(self) -> bool:
        """Django's own operations write only with an evident UPDATE."""
        is_opaque = self._forecast.runs_code or bool(self._forecast.scripts)
        return is_opaque and self._is_running and not activity_of(self._db.connection).is_generated

    def _may_rerun(self) -> bool:
        can_repeat = self._is_repeatable or activity_of(self._db.connection).is_batch
        return can_repeat and self._reruns < RERUNS_MAX and not self._log.failure

    # ---- statements

    def _statement(self, execute: Callable[..., T], sql: Any, params: Any, many: bool, context: Dict[str, Any]) -> T:
        more = params, many, context
        if not self._is_running or self._is_inside or self._is_nested:
            return execute(sql, *more)
        text = self._db.text_of(sql)
        if activity_of(self._db.connection).is_generated:
            result = execute(sql, *more)
        else:
            with replaced(self, "_is_inside", True):
                self._before(text)
                if self._watched is not None and _opens_cursor(text, context) and self._db.transaction_state() == OPEN:
                    self._arm_for(self._log.locked_tables())  # the server does not alter a table while this session's cursor reads it
                result = execute(sql, *more)
                if not is_plain_query(text):
                    self._after(text)
        if not self._is_atomic and not is_plain_query(text) and _ADDS_COLUMN.search(text):
            self._has_added_columns = True
        return result

    def _before(self, sql: str) -> None:
        state = self._db.transaction_state()
        if self._watched is not None and state == IDLE:  # a query of ours would hide that from the fence
            return self._lose_transaction()
        if not is_plain_query(sql) and (how := ending(parts_of(sql))):
            return self._before_ending(sql, how)
        if state == ABORTED:
            return
        if self._watched is None:
            if not may_write(sql) and (not self._watches_everything() or precedes_queries(sql)):
                return
            if not self._db.in_transaction():
                if gaps.OUTSIDE_TRANSACTION not in self._log.gaps and may_write(sql) and self._may_overwrite(sql):
                    self.admit([gaps.OUTSIDE_TRANSACTION])
                return
            if any(map(sets_isolation, parts_of(sql))):
                return self.admit([gaps.SETS_ISOLATION])
            self._begin()
        self._arm_for(intent_of(sql))
        if not is_plain_query(sql) and _SWITCHES_TRIGGERS.search(sql):
            self._check("checkpoint")

    def _before_ending(self, sql: str, how: str) -> None:
        if may_write(sql):
            self.admit([gaps.ENDED_TRANSACTION])
        if how == "COMMIT":
            self._end()
            self._log.tell(self._uncommitted)
        self._forget_transaction(is_undone=how != "COMMIT")

    def _after(self, sql: str) -> None:
        may_have_disarmed = self._has_armed and "ROLLBACK" in sql.upper()
        if may_have_disarmed or _OUTDATES_FORECASTS.search(sql):
            self._intents.clear()
        if self._watched is None:
            if any(map(sets_isolation, parts_of(sql))) and may_write(sql):  # the fence has started another transaction for it
                self.admit([gaps.SETS_ISOLATION])
        elif may_have_disarmed or _SWITCHES_TRIGGERS.search(sql):
            self._check("checkpoint")

    def _may_overwrite(self, sql: str) -> bool:
        intent = overwrites_of(sql)
        if not any(intent):
            return False
        reached = self._log.forecast(intent)
        return bool(reached["tables"] or reached["runs_code"] or any(map(_DYNAMIC.search, intent.code)))

    # ---- arming

    def _arm_forecast(self) -> List[Table]:
        tables, self._missed = self._missed, []
        if any(self._forecast.intent) and (self._is_atomic or self._forecast.runs_code):
            tables += [table for table in self._log.forecast(self._forecast.intent)["tables"] if table not in tables]
        self._log.arm(self._log.unarmed(tables), is_in_transaction=False)
        return tables

    def _arm_for(self, intent: Intent) -> None:
        if not any(intent) or intent in self._intents:
            return
        if len(self._intents) >= INTENTS_MAX:
            self._intents.clear()
        self._intents.add(intent)
        tables = self._log.unarmed(self._log.forecast(intent)["tables"])
        if tables and self._db.keeps_snapshot():  # it would not see what the second connection commits
            self._missed += [table for table in tables if table not in self._missed]
        elif tables:
            self._has_armed = True
            self._log.arm(tables, is_in_transaction=True, may_rerun=self._may_rerun())
            self._visible_log = self._log.name
            self._check("checkpoint")

    # ---- transactions

    def _begin(self) -> None:
        log = self._log
        if self._missed:  # before the first query, which may take the transaction's snapshot
            log.arm(self._missed, is_in_transaction=False)
            self._missed = []
        if self._has_added_columns and not log.include_added_columns():
            self.admit([gaps.ADDED_COLUMNS])
        self._has_added_columns = False
        sql = _START.format(
            transaction=_TRANSACTION,
            log=literal(log.name) if log.name else "null",
            of_application=in_use_key(self._db.application),
            of_log=in_use_key(log.name or ""),
            refresh=REFRESH_CACHES,
        )
        ((self._watched, is_open, exists, has_id),) = self._db.raw(sql, fetch=True)
        if log.name and not (is_open and exists):  # another process has closed or purged it
            log.name, self._reruns = None, 0
            self._intents.clear()
        self._visible_log = log.name
        if is_open and not exists:
            self.admit([gaps.PURGED])
        if has_id and self._watches_everything() and log.has_written():
            self.admit([gaps.UNSEEN_WRITE])
        self._check("begin")

    def _end(self) -> None:
        if self._refusal:  # the migration's code may have caught it
            raise self._refusal
        state = self._db.transaction_state()
        if self._watched is None:
            if state == OPEN and self._watches_everything() and self._log.has_written():
                self.admit([gaps.UNSEEN_WRITE])
        elif state == IDLE or (state == OPEN and self._db.value(f"select {_TRANSACTION}") != self._watched):
            self._lose_transaction()
        elif state == OPEN:
            self._watched = None
            self._settle()

    def _settle(self) -> None:
        try:
            result = self._db.value(f"set constraints all immediate; {self._watching('end')}; {RESULT}")
        except DatabaseError as error:
            cause: Any = error.__cause__
            if state_of(error) == _REFUSED:
                self._refuse_any(gaps.gaps_in(json.loads(cause.diag.message_detail)["gaps"]))
            if state_of(error) != _MISSED:
                raise
            self._missed, self._reruns = json.loads(cause.diag.message_detail), self._reruns + 1
            raise TablesMissed from None
        found = [gap._replace(reason=self._log.failure or gap.reason) for gap in gaps.gaps_in(json.loads(result)["gaps"])]
        self._refuse_any(found)
        if found and self._visible_log is None:
            self._log.record(found)
        self._uncommitted += found

    def _commit(self, original: Callable[[], None]) -> None:
        connection = self._db.connection
        try:
            self._end()
        except BaseException:
            if not self._db.is_closed():  # Django rolls back only after a database error
                connection._rollback()
                connection.run_on_commit = []
            raise
        original()
        self._log.tell(self._uncommitted)
        self._forget_transaction(is_undone=False)

    def _rollback(self, original: Callable[[], None]) -> None:
        self._forget_transaction(is_undone=True)
        original()

    def _lose_transaction(self) -> None:
        """It has ended through the driver, and the last entries were not stored."""
        self._forget_transaction(is_undone=True)
        self._log.record([gaps.ENDED_TRANSACTION])
        self.admit([gaps.ENDED_TRANSACTION])

    def _forget_transaction(self, is_undone: bool) -> None:
        if is_undone and self._has_armed:
            self._intents.clear()
        self._watched, self._has_armed, self._uncommitted = None, False, []

    def _check(self, phase: str) -> None:
        self._db.raw(self._watching(phase))

    def _watching(self, phase: str) -> str:
        log = self._visible_log
        request = {
            "phase": phase,
            "log": log,
            "schema": self._db.schema,
            "excused": self._log.excused,
            "may_rerun": self._may_rerun(),
            "is_batch": activity_of(self._db.connection).is_batch,
        }
        return f"{requesting(request)}; select syzygy_dropped.{log}_watch()" if log else block("watch changes", request)

    # ---- gaps

    def _expect_gap(self, gap: Gap, has_code: bool) -> None:
        if has_code or any(map(self._may_overwrite, self._forecast.scripts)):
            self.admit([gap])

    def _refuse_gaps_after_commits(self) -> None:
        """The statements themselves would reveal these gaps only once a part of the migration has been committed."""
        scripts = self._forecast.scripts
        if any(ending(parts_of(sql)) and may_write(sql) for sql in scripts):
            self.admit([gaps.ENDED_TRANSACTION])
        if self._forecast.has_loose_fill:
            self.admit([gaps.LOOSE_FILL])
        if not self._is_atomic and len(scripts) > 1 and self._may_overwrite("\n;".join(scripts)):  # one may call another's function
            self.admit([gaps.OUTSIDE_TRANSACTION])

    def admit(self, found: Sequence[Gap]) -> None:
        self._refuse_any(found)
        self._log.record(found)

    def _refuse_any(self, found: Sequence[Gap]) -> None:
        if stopping := [gap for gap in found if gap.stops(self._log.config)]:
            is_halfway = self._is_running and not (self._is_atomic or self._is_resumable)
            self._refusal = gaps.refusal(str(self._migration), stopping, self._log.config, is_halfway)
            raise self._refusal from None


def _opens_cursor(sql: str, context: Dict[str, Any]) -> bool:
    """A server-side one, as iterator() does."""
    return bool(getattr(context["cursor"], "name", None) or (not is_plain_query(sql) and _DECLARES_CURSOR.search(sql)))
