"""Refuses a RunSQL that is marked with ``-- syzygy:backfill``. Its author expects batches, and Django would run one statement."""

import re
from typing import Any, List, Optional, Set, Type

from django.db.migrations import RunSQL
from django.db.migrations.executor import MigrationExecutor

from .errors import SyzygyError
from .forecast import scripts
from .lint.advice import BATCHES
from .lint.sql import flat
from .rules import EXIT_PLAN


class MarkedBackfill(SyzygyError):
    code = EXIT_PLAN


def marked_operations(migration: Any, backward: bool = False) -> List[int]:
    """Their numbers."""
    return [
        number
        for number, one in flat(migration.operations)
        if isinstance(one, RunSQL)
        and any(re.search(r"--\s*syzygy:backfill\b", sql) for sql in scripts(one.reverse_sql if backward else one.sql))
    ]


def refusing_backfills(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """Use one class for a whole command. An app that had no applied migration when it first planned has no rows, and is not refused."""

    class Refusing(base):
        in_use: Optional[Set[str]] = None

        def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
            plan = super().migration_plan(targets, clean_start=clean_start)
            if Refusing.in_use is None:
                Refusing.in_use = {app for app, _ in self.loader.applied_migrations}
            for migration, backward in () if clean_start else plan:
                if migration.app_label in Refusing.in_use and marked_operations(migration, backward):
                    raise MarkedBackfill(
                        f"{migration} has a RunSQL with -- syzygy:backfill, which only SQL files support; nothing was applied\n"
                        "detail: It would change all rows in one transaction, and lock them until the end.\n"
                        f"hint: {BATCHES} To run it as one statement, remove the comment."
                    )
            return plan

    return Refusing
