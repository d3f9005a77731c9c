"""Applies and undoes the steps of one migration on PostgreSQL.

A step either commits together with its position, or can be repeated from its start. A process may therefore die at any point. Waiting for
table locks is left to the fence's statement wrapper, as for every migration.
"""

import re
import shlex
import time
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Callable, ContextManager, Iterator, List, Mapping, Optional

from django.db import DEFAULT_DB_ALIAS, DatabaseError, InterfaceError, transaction

from ..analysis.sql.statements import statement_texts
from ..analysis.steps.step import Kind, Step
from ..base.patching import replaced
from ..base.tenants_backend import has_tenants
from ..database.activity import activity_of
from ..database.backends import Postgres, lifted, state_of
from ..database.casts import step_corrector
from ..database.concurrent_indexes import find_index, guarding_indexes
from ..database.dropped.forecast import forecast_sql
from ..database.dropped.problems import NotKept
from ..database.dropped.step import run_online_step
from ..database.row_waits import LIMIT_ROW_WAIT, commit_batch
from ..database.step_guard import limits_lock_waits
from .authorship import is_generated
from .names import with_live_names
from .position import Position, Reached
from .steps_file import StepsError, load
from .unvalidated import unvalidated_hints

BATCH_SECONDS = 0.05  # that a batch should take, and so the longest that a writer waits for one of its rows
BATCH_PAGES = (4, 200)

_APPLIED_STEPS = "syzygy_applied_steps"  # an attribute of the exception of a failed step
_RAISED = "P0001"  # by a precondition in the generated SQL
_FLAGS_OF_GUARDS = ("--allow-triggers", "--allow-published")  # of split; a precondition can name its answer only in its message
_UNSUPPORTED = ("0A000", "42809")  # as when a partitioned table gets a constraint USING INDEX or NOT VALID
_CONCURRENTLY = re.compile(r"(?m)^((?:CREATE|CREATE UNIQUE|DROP) INDEX) CONCURRENTLY")
_PAGES = """
SELECT coalesce(max(pg_relation_size(part)), 0) / current_setting('block_size')::bigint
FROM (SELECT %(table)s::regclass AS part UNION SELECT relid FROM pg_partition_tree(%(table)s::regclass)) AS parts
"""


def begun_otherwise(migration: Any, connection: Any) -> StepsError:
    return StepsError(
        f"this database has begun steps of {migration} that the migration no longer has\n"
        "hint: Restore the migration and its steps file from version control. Then either finish them with migrate, or undo them "
        f"with: {_command(migration, connection, '--abandon')}"
    )


def cannot_undo(migration: Any) -> StepsError:
    return StepsError(f"the steps of {migration} cannot be undone halfway\nhint: Finish them with migrate, then revert it.")


def steps_applied_before(error: BaseException) -> int:
    """How many steps of its migration had committed when a step raised `error`."""
    return getattr(error, _APPLIED_STEPS, 0)


def _command(migration: Any, connection: Any, flag: str) -> str:
    database = "" if connection.alias == DEFAULT_DB_ALIAS else f" --database={connection.alias}"
    return f"manage.py syzygysplit {migration} {flag}{database}"


class Runner:
    """`migration` has the steps. Raises :class:`StepsError` if its file is stale, or differs from the one that was begun."""

    def __init__(self, migration: Any, connection: Any) -> None:
        self._migration, self._connection = migration, connection
        self._db = Postgres(connection, "")
        self.file = load(migration)
        self._is_in_callers_transaction = not connection.get_autocommit()  # as for a new tenant
        self._position = Position(connection, migration.app_label, migration.name)
        self.reached = self._position.read()
        if self.reached and self.reached.checksum != migration.steps:
            raise begun_otherwise(migration, connection)

    def advance(self, end: int, literals: Mapping[str, str]) -> None:
        """Runs the remaining steps before the one with that index. `literals` replace the placeholders of callable defaults."""
        run: Mapping[Kind, Callable[[Step], None]] = {
            Kind.TRANSACTION: lambda step: self._transaction(step.sql),
            Kind.CREATE_INDEX: self._create_index,
            Kind.DROP_INDEX: self._drop_index,
            Kind.BACKFILL: self._backfill,
            Kind.VERIFY: self._verify,
            Kind.VERIFY_KEY: self._verify,
            Kind.ADD_KEY: self._add_key,
        }
        corrected = step_corrector(self._migration, self._connection)
        activity = activity_of(self._connection)
        activity.is_resumed |= self._done not in (0, self.file.immediate)
        while self._done < end:
            step = self.file.steps[self._done]
            with self._explaining(replace(step, hint=corrected(step.hint))):
                sql = corrected(self._named(step.sql))
                for placeholder, literal in literals.items():
                    sql = literal.join(re.split(rf"(?<!')'{re.escape(placeholder)}'(?!')", sql))
                generated = is_generated(step, self.file.steps, self._migration)
                with replaced(activity, "is_generated", generated), guarding_indexes(self._connection, adopts=False):
                    run[step.kind](replace(step, sql=sql, index=self._named(step.index)))

    def can_undo(self, first: int) -> bool:
        return all(step.down is not None for step in self.file.steps[first : self._touched])

    def undo(self, first: int) -> None:
        """Undoes the steps from that index on, in one transaction. Without a position, all steps count as done."""
        if not self.can_undo(first):
            raise cannot_undo(self._migration)
        steps = self.file.steps[first : self._touched]
        with self._moving(Reached(self._migration.steps, first, False) if first else None):
            self._execute("SET CONSTRAINTS ALL IMMEDIATE")  # a table with pending checks cannot be altered
            for step in reversed(steps):
                if step.down:
                    self._execute(self._named(step.down))

    @property
    def _done(self) -> int:
        return self.reached.done if self.reached else 0

    @property
    def _touched(self) -> int:
        return self.reached.done + self.reached.begun if self.reached else len(self.file.steps)

    def _transaction(self, sql: str) -> None:
        def attempt(guard: ContextManager[None]) -> None:
            with self._moving(Reached(self._migration.steps, self._done + 1, False)), guard:
                self._execute(sql)

        run_online_step(self._connection, self._migration, lambda: forecast_sql(sql, self.file.steps[: self._done]), attempt)

    def _create_index(self, step: Step) -> None:
        """An interrupted build leaves an invalid index, or a valid one that was not recorded."""

        def drop_leftover() -> None:
            if leftover := find_index(self._db, step.table, step.index):
                self._execute(f"DROP INDEX CONCURRENTLY {leftover.name}")

        found = find_index(self._db, step.table, step.index)
        if found is None or found.is_leftover:
            with self._begun(drop_leftover):  # the step stays begun for as long as its index is there
                self._execute(step.sql)
        elif not (self.reached and self.reached.begun):
            self._execute(step.sql)  # the name is taken, and not by this step
        self._transaction("")

    def _drop_index(self, step: Step) -> None:
        self._execute(f"DROP INDEX CONCURRENTLY IF EXISTS {step.index}")
        self._transaction("")

    def _verify(self, step: Step) -> None:
        drop, add, validate = statement_texts(step.sql)
        with self._begun(lambda: self._execute(drop)):  # left in place, it would reject the writes that violate it
            with transaction.atomic(using=self._connection.alias):
                self._execute(f"{drop};\n{add}")
            self._transaction(validate)

    def _add_key(self, step: Step) -> None:
        """The key commits together with the position, so one of that name is this step's only if the step has begun."""
        add, validate = statement_texts(step.sql)
        table, _, name = validate.rpartition(" VALIDATE CONSTRAINT ")
        if self.reached and self.reached.begun:  # the key may have been dropped since
            add = f"DO $syzygy$ BEGIN {add}; EXCEPTION WHEN duplicate_object THEN NULL; END $syzygy$"
        with self._begun(lambda: self._execute(f"{table} DROP CONSTRAINT IF EXISTS {name}"), first=add):
            self._transaction(validate)

    def _backfill(self, step: Step) -> None:
        """A resumed backfill reads the table from its start, and writes only the remaining rows."""
        update = step.sql.rstrip(";")
        if self._is_in_callers_transaction:  # no batch could commit, and no table with pending checks could be altered afterwards
            self._transaction(update)
            self._connection.check_constraints()
            return
        with self._connection.cursor() as cursor:
            cursor.execute(_PAGES, {"table": step.table})
            (pages,) = cursor.fetchone()
        page, size = 0, BATCH_PAGES[0]
        while page <= pages:
            seconds = self._batch(f"{update} AND ctid >= '({page},0)'::tid AND ctid < '({page + size},0)'::tid")
            page += size
            size = min(size * 2, BATCH_PAGES[1]) if seconds < BATCH_SECONDS / 2 else max(size // 2, BATCH_PAGES[0])
        self._batch(update)  # rows that have moved to an earlier page meanwhile
        self._transaction("")

    def _batch(self, sql: str) -> float:
        """Returns the seconds that its last attempt took."""

        def attempt() -> float:
            began = time.monotonic()
            self._override_settings()
            self._execute(f"{LIMIT_ROW_WAIT}; {sql}")
            return began

        began = commit_batch(self._connection, attempt)
        return time.monotonic() - began

    @contextmanager
    def _begun(self, clean_up: Callable[[], object], first: str = "") -> Iterator[None]:
        """For a step that commits more than once. The SQL in `first` commits together with the position."""
        with self._moving(Reached(self._migration.steps, self._done, True)):
            self._execute(first)
            session = self._connection.connection
        try:
            yield
        except DatabaseError:
            with suppress(DatabaseError, InterfaceError):  # the next attempt cleans up too
                if self._connection.connection is session:  # a new session would not be behind the fence
                    clean_up()
                    with self._moving(Reached(self._migration.steps, self._done, False) if self._done else None):
                        pass
            raise

    @contextmanager
    def _moving(self, to: Optional[Reached]) -> Iterator[None]:
        is_outermost = self._connection.get_autocommit()
        with transaction.atomic(using=self._connection.alias):
            if is_outermost:
                self._override_settings()
            self._position.move(self.reached, to)
            yield
        self.reached = to

    def _override_settings(self) -> None:
        """At the start of a transaction. The role's settings are meant for the application, and the steps must see each row's latest version."""
        timeouts = ["statement_timeout", "transaction_timeout", *["lock_timeout"] * limits_lock_waits(self._connection)]
        self._db.raw(f"SET TRANSACTION ISOLATION LEVEL READ COMMITTED; {lifted(timeouts)}")

    @contextmanager
    def _explaining(self, step: Step) -> Iterator[None]:
        place = f"step {self._done + 1} of {len(self.file.steps)} of {self._migration}"
        try:
            yield
        except DatabaseError as error:
            hints = (f"hint: {one}" for one in (*unvalidated_hints(self._connection, error), *self._hints(step, error)))
            error.args = ("\n".join([str(error), f"detail: in {place}: {step.title}", *self._note_applied_steps(error), *hints]),)
            raise
        except NotKept as error:
            error.args = ("\n".join([str(error), *self._note_applied_steps(error)]),)
            raise

    def _note_applied_steps(self, error: Exception) -> List[str]:
        """Records them for :func:`steps_applied_before`, and returns the line that names them, if there are any."""
        if not self._done or self._is_in_callers_transaction:
            return []
        setattr(error, _APPLIED_STEPS, self._done)
        return ["detail: step 1 stays applied" if self._done == 1 else f"detail: steps 1 to {self._done} stay applied"]

    def _hints(self, step: Step, error: DatabaseError) -> Iterator[str]:
        state = state_of(error)
        command = partial(_command, self._migration, self._connection)
        if step.hint:
            yield step.hint
        yield "Remove the cause and rerun migrate, which resumes at this step."
        if step.deferred or (self.reached and not self.can_undo(0)):
            return
        if self.reached:
            yield f"To undo the earlier steps, run: {command('--abandon')}"
        if state == _RAISED:
            schema = f" --schema={shlex.quote(self._connection.schema_name)}" if has_tenants(self._connection) else ""
            yield f"To write steps for the table's own triggers and indexes, run: {command('--inspect')}{schema}"
            for flag in _FLAGS_OF_GUARDS:
                if flag in str(error):
                    yield f"To also accept what the message describes, run: {command('--inspect')}{schema} --flag={flag}"
        if state in (_RAISED, *_UNSUPPORTED) and not self._migration.finished_by:
            yield f"To apply the migration as written, with its locks, run: {command('--remove')}"

    def _named(self, sql: str) -> str:
        return with_live_names(sql, self.file.names, self._connection, "\n".join(step.sql for step in self.file.steps))

    def _execute(self, sql: str) -> None:
        """Several statements go in one message, so that a refused lock releases those of all."""
        if self._is_in_callers_transaction:
            sql = _CONCURRENTLY.sub(r"\1", sql)
        if sql:
            with self._connection.cursor() as cursor:
                cursor.execute(sql)
