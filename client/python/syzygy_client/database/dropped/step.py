"""The copies of one migration or online step.

Each copy is committed before the step takes a lock. The step's transaction requires that they are still whole, and lets the server check that
nothing else has gone. Otherwise it is rolled back, and starts again with new copies.
"""

import re
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from typing import Any, Callable, ContextManager, Iterator, List, NamedTuple, Optional, TypeVar

from django.db import DatabaseError, InterfaceError

from ...analysis.sql.statements import is_plain_query, precedes_queries
from ...base.patching import replaced
from ...daemon.plan import DOWN, UP
from ..backends import ABORTED
from ..fence import Busy, Changed, FencedOut
from . import problems
from .forecast import Forecast, keeps_no_copy
from .store import CopyPlan, Fence, Store, Taken

LOST_COPIES_MAX = 10  # attempts; a process that applies the same migration may remove this one's copies

T = TypeVar("T")
_CURRENT = "syzygy_copies"  # an attribute of the connection while a migration runs
_DROPS_ROLE = re.compile(r"(?i)\bDROP\s+(?:ROLE|USER|GROUP)\b")


class CopyAgain(Exception):
    """The step has changed nothing. Roll back, call :meth:`Copies.take`, and run it again."""


class Context(NamedTuple):
    """What the steps of one migration share."""

    store: Store
    limit: int
    name: str
    backward: bool
    say: Callable[[str], None]
    warn: Callable[[str], None]
    refuse_undeclared: Callable[[List[str]], None]  # raises if these objects must not be dropped at this stage
    ask_gate: Callable[[], None]


class Copies:
    """`keeps`: False for a step whose data must be erased. It then only removes the copies that an earlier attempt has left."""

    def __init__(self, context: Context, forecast: Forecast, keeps: bool = True) -> None:
        self._context, self._store, self._keeps = context, context.store, keeps
        self._forecast = forecast if keeps else Forecast([], False)
        self._plan: Optional[CopyPlan] = None
        self._found: List[object] = []  # by the server's check
        self._taken: List[Taken] = []
        self._lost = 0
        self._parts: List[Copies] = []

    def take(self, fence: Optional[Fence] = None) -> bool:
        """Takes the copies that are due, and returns whether there were any. Raises :class:`~.problems.NotKept`."""
        if self._plan is not None:
            return False
        plan, self._taken = CopyPlan([], {}, []), []
        if self._forecast.losses or self._found or not self._keeps:
            with self._store.transaction(fence):
                self._store.remove_unused()
                plan = self._store.plan(self._forecast.losses, self._found, self._forecast.runs_code)
        if plan.undeclared:
            self._context.refuse_undeclared(plan.undeclared)
        for copy in plan.copies:
            with self._store.transaction(fence):
                try:
                    taken = self._store.take(copy, self._context.name, DOWN if self._context.backward else UP)
                except DatabaseError as error:
                    if self._store.db.is_lost(error):
                        raise
                    raise problems.copy_failed(self._context.name, copy, self._context.limit, error) from None
            self._taken += [taken] if taken else []
        self._plan = plan
        return bool(plan.copies)

    def run(self, attempt: Callable[[], T], fence: Optional[Fence] = None) -> T:
        """For a caller without a loop of its own. `attempt` uses :meth:`guarding` or :meth:`around`."""
        while True:
            if self.take(fence):
                self._context.ask_gate()
            with suppress(CopyAgain):
                return attempt()

    @contextmanager
    def around(self, migration: Any) -> Iterator[None]:
        """For one attempt of the executor, which opens the migration's transaction and then calls one of these methods."""

        def guarded(method: Callable[..., T]) -> Callable[..., T]:
            def call(state: Any, editor: Any, *more: Any, **named: Any) -> T:
                with self.guarding() if editor.atomic_migration else self._outside_transaction():
                    return method(state, editor, *more, **named)

            return call

        name = "unapply" if self._context.backward else "apply"
        connection = self._store.db.connection
        with replaced(connection, _CURRENT, self), replaced(migration, name, guarded(getattr(migration, name))):
            with connection.execute_wrapper(self._releasing_roles):
                yield

    def _releasing_roles(self, execute: Callable[..., T], sql: Any, *more: Any) -> T:
        """DROP ROLE would stop at the role's grants on the copies."""
        text = self._store.db.text_of(sql)
        if _DROPS_ROLE.search(text) and not is_plain_query(text) and self._store.db.transaction_state() != ABORTED:
            self._store.release_roles(text)
        return execute(sql, *more)

    @contextmanager
    def guarding(self) -> Iterator[None]:
        """Encloses the step's statements, inside its transaction. Raises :class:`CopyAgain`."""
        db = self._store.db
        has_begun = is_inside = False

        def begin() -> None:
            nonlocal has_begun
            has_begun = True
            self._require_whole()
            if self._forecast.may_hide and db.in_transaction():
                self._store.watch()

        def statement(execute: Callable[..., T], sql: Any, *more: Any) -> T:
            nonlocal is_inside
            if has_begun or is_inside:
                return execute(sql, *more)
            if not precedes_queries(db.text_of(sql)):
                begin()
            is_inside = True  # the fence may send statements of its own first
            try:
                return execute(sql, *more)
            finally:
                is_inside = False

        with ExitStack() as stack:
            if self._taken or self._forecast.may_hide:
                db.connection.execute_wrappers.insert(0, statement)  # the outermost: the savepoint of a lock wait would close the cursor
                stack.callback(db.connection.execute_wrappers.remove, statement)
            yield
        if self._plan is None:  # the migration's code has caught the exception
            raise CopyAgain
        if db.transaction_state() == ABORTED:
            return
        if not has_begun:
            self._require_whole()
        elif self._forecast.may_hide:
            self._require_nothing_else_gone()

    def finish(self, fence: Optional[Fence] = None) -> None:
        """After the step has committed: removes the copies that it has not needed, and names the others. It never fails."""
        taken = [one for copies in (self, *self._parts) for one in copies._taken]
        if taken:
            with suppress(DatabaseError, InterfaceError, Busy, Changed, FencedOut), self._store.transaction(fence):
                self._store.remove_unused()
                taken = self._store.remaining(taken)
        for one in taken:
            rows = f"{one.rows:,} row{'s' * (one.rows != 1)}"
            self._context.say(f"kept a copy of {problems.listed(one.objects)} ({rows}) until {one.expires_at}")

    def part(self, forecast: Forecast, keeps: bool) -> "Copies":
        """For a step of this migration that commits on its own."""
        self._parts.append(Copies(self._context, forecast, self._keeps and keeps))
        return self._parts[-1]

    @contextmanager
    def _outside_transaction(self) -> Iterator[None]:
        if self._forecast.runs_code:
            self._context.warn(
                f"{self._context.name} runs outside a transaction, so no copy is kept of tables and columns that its code drops"
            )
        with self._store.protecting_session() if self._taken else nullcontext():
            self._require_whole()
            yield

    def _require_whole(self) -> None:
        if not self._taken or self._store.protect(self._taken):
            return
        self._plan, self._lost = None, self._lost + 1
        if self._lost >= LOST_COPIES_MAX:
            raise problems.unsteady(self._context.name, "its copies keep disappearing")
        raise CopyAgain

    def _require_nothing_else_gone(self) -> None:
        assert self._plan is not None
        found = self._store.check(self._plan.covered)
        if not found:
            return
        if self._found:
            raise problems.unsteady(self._context.name, "it destroys other data in each attempt")
        self._plan, self._found = None, found
        self._context.warn(
            f"{self._context.name} was rolled back, because it destroys data that its operations do not name; keeping that first"
        )
        raise CopyAgain


def is_keeping(connection: Any) -> bool:
    """Whether a migration with copies is running on this connection. What it calls is part of it."""
    return hasattr(connection, _CURRENT)


def run_online_step(connection: Any, migration: Any, forecast: Callable[[], Forecast], attempt: Callable[[ContextManager[None]], T]) -> T:
    """Runs one transaction of an online migration. `attempt` opens it, and enters its argument around the statements."""
    current: Optional[Copies] = getattr(connection, _CURRENT, None)
    if current is None:
        return attempt(nullcontext())
    copies = current.part(forecast(), not keeps_no_copy(migration))
    return copies.run(lambda: attempt(copies.guarding()))
