"""Refuses a RunSQL that is marked with ``-- syzygy:backfill`` and has no steps. Its author expects batches, not one statement."""

import re
from typing import Any, List, Optional, Set, Type

from django.db.migrations import RunSQL
from django.db.migrations.executor import MigrationExecutor

from ..analysis.forecast import scripts
from ..analysis.migration_sql import flat
from ..analysis.stage.config import is_third_party
from ..daemon.round_rules import EXIT_PLAN
from ..errors import SyzygyError
from ..online.marked_fill import FORM, fill_step
from ..online.planning import supports_steps
from .advice import BATCHES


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


def is_batched(migration: Any, connection: Any) -> bool:
    """SQLite is for development, and runs the operations of every migration that has steps."""
    return bool(getattr(migration, "steps", "")) and (supports_steps(connection) or connection.vendor == "sqlite")


def backfill_advice(migration: Any, connection: Any, backward: bool = False) -> str:
    if backward or not supports_steps(connection) or is_third_party(migration.app_label):
        return BATCHES
    command = f"manage.py syzygysplit {migration}"
    if fill_step(migration):
        return f"Run {command}, which writes a step that runs in batches."
    return f"If it can be a migration of its own with the form {FORM}, write that and run {command}. Otherwise: {BATCHES}"


def refusing_backfills(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """Use one class for a whole command. An app that had no applied migration when it first planned has no rows, and is not refused."""

    class Refusing(base):
        in_use: Optional[Set[str]] = None

        def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
            plan = super().migration_plan(targets, clean_start=clean_start)
            if Refusing.in_use is None:
                Refusing.in_use = {app for app, _ in self.loader.applied_migrations}
            for migration, backward in () if clean_start else plan:
                is_marked = migration.app_label in Refusing.in_use and marked_operations(migration, backward)
                if is_marked and (backward or not is_batched(migration, self.connection)):
                    raise MarkedBackfill(
                        f"{migration} has a RunSQL with -- syzygy:backfill, but no step that runs it in batches; nothing was applied\n"
                        "detail: It would change all rows in one transaction, and lock them until the end.\n"
                        f"hint: {backfill_advice(migration, self.connection, backward)} To run it as one statement, remove the comment."
                    )
            return plan

    return Refusing
