"""The executor that stops before the first migration if a later one would create a published table. See :mod:`..database.own_tables`."""

from typing import Any, Iterator, Type

from django.db.migrations.executor import MigrationExecutor

from ..analysis.loop_form import loops_in
from ..database import own_tables
from ..online.migration import Online
from ..operations import PostponeOperations
from .executor import DjangoPlan


def sparing_subscribers(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    class SparingSubscribers(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            for table in () if clean_start else sorted({table for step in plan for table in _tables_of(*step)}):
                own_tables.require_unpublished(self.connection, table)
            return plan

    return SparingSubscribers


def _tables_of(migration: Any, backward: bool) -> Iterator[str]:
    # The revert of a finishing migration records that the earlier one has steps left again.
    if isinstance(migration, Online) and (migration.finishes or not backward):
        yield own_tables.STEPS
    if loops_in(migration.operations):
        yield own_tables.ROW_CURSORS
    if any(isinstance(operation, PostponeOperations) for operation in migration.operations):
        yield own_tables.POSTPONED_OPERATIONS
