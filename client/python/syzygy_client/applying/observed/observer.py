"""Observes the migrations of one ``migrate`` command, and keeps the rows that they change."""

import time
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Callable, Iterator, List, Mapping, NamedTuple, Optional, Type

from django.core.management.base import BaseCommand
from django.db import connections
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ...analysis.forecast import writes_no_rows
from ...analysis.sql.writes import may_write
from ...daemon.plan import PRE_DEPLOY, UNKNOWN
from ...database.activity import TablesMissed, activity_of, is_observed, observing
from ...database.backends import Postgres
from ...database.changed.gaps import Gap
from ...database.changed.watch import Watch
from ...settings import RoundSettings
from .aliases import before_other_aliases
from .changed_keeper import ChangeKeeper
from .counter import RowCounter
from .locks import LockTimer
from .report import Caveat, StepReport, count_lines
from .storage import comparing_tables


class Observation(NamedTuple):
    """Of one migration, across its attempts."""

    connection: Any
    counter: Optional[RowCounter] = None
    locks: Optional[LockTimer] = None
    watch: Optional[Watch] = None

    def before_attempt(self) -> None:
        """Outside a transaction."""
        if self.watch:
            self.watch.before_attempt()

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Inside the fence. Raises :class:`TablesMissed`."""
        with ExitStack() as stack:
            if self.counter:
                stack.enter_context(self.counter.running())
            if self.locks:
                stack.enter_context(self.connection.execute_wrapper(self.locks.inner_statement))
            if self.watch:
                stack.enter_context(self.watch.attempt())
            yield


class Observer:
    """Appends to `reports`. Raises ConfigurationError for an invalid option. `is_used`: False for a command that must keep nothing."""

    def __init__(
        self,
        command: BaseCommand,
        options: Mapping[str, Any],
        rounds: Optional[RoundSettings],
        reports: List[StepReport],
        is_used: bool,
        tenant: str = "",
    ) -> None:
        self._command, self._options, self._reports, self._tenant = command, options, reports, tenant
        self._connection = connections[options["database"]]
        self._is_used = is_used and not options.get("fake") and not is_observed(self._connection)
        self._changes = ChangeKeeper(self._connection, options, rounds, self._say, self._warn)

    @contextmanager
    def observing(self, executor: Any, migration: Any, backward: bool, stage: str, state: ProjectState) -> Iterator[Observation]:
        """Encloses every attempt and the commit."""
        connection = self._connection
        if not self._is_used:
            yield Observation(connection)
            return
        report = StepReport(str(migration), self._options.get("rehearsed_stage", stage), backward, tenant=self._tenant)
        self._reports.append(report)
        with ExitStack() as stack:
            stack.enter_context(observing(connection))
            counter = locks = None
            if connection.vendor == "postgresql":
                db = Postgres(connection, "")
                if self._options.get("rehearse") or not writes_no_rows(migration):  # counting takes several round trips
                    counter = RowCounter(db, report)
                if self._options.get("rehearse"):
                    locks = LockTimer(db, report)
                    stack.enter_context(comparing_tables(db, report, locks.worst))
            else:
                report.caveats.add(Caveat.INCOMPLETE)
            stack.enter_context(_timing(report))
            watch = stack.enter_context(self._changes.keeping(executor, migration, backward, state))
            # The counter comes first: it must be the last to see a commit, because it performs it.
            if counter:
                stack.callback(self._tell_counts, report)
                stack.enter_context(counter.counting())
            if locks:
                stack.enter_context(locks.timing())
            if watch:
                stack.enter_context(watch.intercepting())
            stack.enter_context(before_other_aliases(connection, partial(_notice_other_alias, report, watch)))
            yield Observation(connection, counter, locks, watch)
            report.applied = True

    def unfenced(self, base: Type[MigrationExecutor], pre_deploy: bool) -> Type[MigrationExecutor]:
        """An executor that observes where no :class:`~syzygy_client.applying.executor.Run` does."""
        observer = self

        class Observing(base):
            def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
                apply = super().apply_migration
                return self._observe(migration, False, state, lambda state: apply(state, migration, fake=fake, fake_initial=fake_initial))

            def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
                unapply = super().unapply_migration
                return self._observe(migration, True, state, lambda state: unapply(state, migration, fake=fake))

            def _observe(self, migration: Any, backward: bool, state: ProjectState, run: Callable[[ProjectState], Any]) -> ProjectState:
                with observer.observing(self, migration, backward, PRE_DEPLOY if pre_deploy else UNKNOWN, state) as observation:
                    while True:
                        observation.before_attempt()
                        with suppress(TablesMissed), observation.attempt():
                            return run(state.clone() if observation.watch else state)

        return Observing

    def finish(self) -> None:
        """After a successful command. It never fails."""
        if self._is_used:
            self._changes.remove_leftovers()

    def _tell_counts(self, report: StepReport) -> None:
        if activity_of(self._connection).is_resumed:
            report.caveats.add(Caveat.RESUMED)
        if not self._options.get("rehearse") and (report.applied or report.tables):
            for line in count_lines(report):
                self._say(line)

    def _say(self, text: str) -> None:
        if self._options["verbosity"]:
            self._command.stdout.write(f"syzygy: {text}")

    def _warn(self, text: str) -> None:
        self._command.stderr.write(f"syzygy: warning: {text}")


def _notice_other_alias(report: StepReport, watch: Optional[Watch], connection: Any, sql: str) -> None:
    if may_write(sql):
        report.caveats.add(Caveat.INCOMPLETE)
        if watch:
            watch.admit([Gap(f"the migration writes through the database alias {connection.alias}")])


@contextmanager
def _timing(report: StepReport) -> Iterator[None]:
    began = time.monotonic()
    try:
        yield
    finally:
        report.ms = round((time.monotonic() - began) * 1000)
