"""Warns before a migration of an installed package blocks writes to a large table. The project's own migrations have the linter for that."""

import re
from contextlib import nullcontext
from typing import Any, Callable, Set, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.sql.statements import is_plain_query, statements
from ..analysis.sql.table_locks import ACCESS_EXCLUSIVE, may_scan, table_locks
from ..analysis.stage.config import is_third_party
from ..database.backends import estimated_rows

LARGE_ROWS = 100_000


def warning_about_large_tables(base: Type[MigrationExecutor], warn: Callable[[str], None]) -> Type[MigrationExecutor]:
    class Watching(base):
        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            is_watched = self.connection.vendor == "postgresql" and is_third_party(migration.app_label)
            with self.connection.execute_wrapper(_Watch(self.connection, migration, warn)) if is_watched else nullcontext():
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

    return Watching


class _Watch:
    """Sees each statement of one migration before it is sent."""

    def __init__(self, connection: Any, migration: Any, warn: Callable[[str], None]) -> None:
        self._connection, self._migration, self._warn = connection, migration, warn
        self._exclusive: Set[str] = set()  # tables that the current transaction has locked against reads
        self._checked: Set[str] = set()

    def __call__(self, execute: Callable[..., Any], sql: Any, *more: Any) -> Any:
        for statement in statements(sql) if isinstance(sql, str) and not is_plain_query(sql) else ():
            self._look_at(statement)
        if isinstance(sql, str) and re.match(r"(?i)\s*(?:SELECT|UPDATE|DELETE|WITH)\b", sql):  # as in a RunPython after an AddField
            for table in self._exclusive - self._checked:
                if re.search(r"\b" + re.escape(table.strip('"')) + r"\b", sql):
                    self._check(table, ACCESS_EXCLUSIVE)
        return execute(sql, *more)

    def _look_at(self, statement: str) -> None:
        locks = table_locks([statement])
        if self._connection.in_atomic_block:
            self._exclusive.update(lock.table for lock in locks if lock.mode == ACCESS_EXCLUSIVE)
        if locks and locks[0].table not in self._checked and may_scan(statement):
            self._check(locks[0].table, ACCESS_EXCLUSIVE if locks[0].table in self._exclusive else locks[0].mode)

    def _check(self, table: str, mode: str) -> None:
        self._checked.add(table)
        rows = estimated_rows(self._connection, table)
        if rows >= LARGE_ROWS:
            self._warn(
                f"{self._migration} may scan or rewrite table {table} (about {rows:,} rows) under a lock in {mode} mode, which blocks "
                f"{'reads and writes' if mode == ACCESS_EXCLUSIVE else 'writes'} meanwhile.\n"
                f"hint: To see such locks before an upgrade, run manage.py syzygylint {self._migration.app_label} --unapplied."
            )
