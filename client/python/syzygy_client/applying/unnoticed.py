"""Finds the migrations that change no statement's result: they only validate constraints, or change indexes that are not unique.

A release that lacks such a migration still works, so it does not rule out a rollback. Every doubt counts as noticed. PostgreSQL only.
"""

import re
from typing import Any, Iterator, List, Optional

from django.db import DatabaseError, InterfaceError, migrations

from ..analysis.forecast import is_built_in, scripts
from ..analysis.sql.statements import statements
from ..database.backends import Postgres
from ..online.migration import Online
from ..online.steps_file import load

_NAME = r'(?:"[^"]+"|[\w$]+)(?:\.(?:"[^"]+"|[\w$]+))?'
_HARMLESS = re.compile(
    rf"(?i)ALTER TABLE (?:IF EXISTS )?(?:ONLY )?{_NAME} VALIDATE CONSTRAINT {_NAME}|CREATE INDEX .*|SET (?:LOCAL )?\w+_timeout\b.*"
)
_DROP_INDEX = re.compile(rf"(?i)DROP INDEX (?:CONCURRENTLY )?(?:IF EXISTS )?({_NAME})")
_IS_PLAIN = "select not (indisunique or indisexclusion) from pg_catalog.pg_index where indexrelid = pg_catalog.to_regclass(%s)"


def is_unnoticed(migration: Any, connection: Any) -> bool:
    """Call it before the migration runs, outside a transaction: only the catalog knows whether an index that it removes is unique."""
    has_own_code = not isinstance(migration, Online) and type(migration).apply is not migrations.Migration.apply
    if connection.vendor != "postgresql" or has_own_code:
        return False
    removed = [index for operation in migration.operations for index in _removed_by(operation, connection)]
    if isinstance(migration, Online) and migration.finishes:
        removed += [index for step in load(migration.finished()).steps if step.deferred for index in _removed_by_sql(step.sql)]
    if not removed or None in removed:
        return False
    try:
        return all(_is_plain(connection, index) for index in removed if index)
    except (DatabaseError, InterfaceError):
        return False


def _removed_by(operation: Any, connection: Any) -> List[Optional[str]]:
    """For each change: the index that it removes or renames, as SQL; "" if there is none; None if a statement may notice it."""
    if not is_built_in(type(operation)):
        return [None]
    if isinstance(operation, migrations.RunSQL):
        return [index for sql in scripts(operation.sql) for index in _removed_by_sql(sql)]
    if isinstance(operation, migrations.RemoveIndex):
        return [connection.ops.quote_name(operation.name)]
    if isinstance(operation, migrations.RenameIndex) and operation.old_name:
        return [connection.ops.quote_name(operation.old_name)]
    if isinstance(operation, migrations.AddIndex):  # another package's class may be unique
        return ["" if type(operation.index).__module__.startswith("django.") else None]
    return ["" if type(operation).__name__ == "ValidateConstraint" else None]  # its module needs the driver of PostgreSQL


def _removed_by_sql(sql: str) -> Iterator[Optional[str]]:
    for statement in statements(sql):
        dropped = _DROP_INDEX.fullmatch(statement)
        yield dropped[1] if dropped else "" if _HARMLESS.fullmatch(statement) else None


def _is_plain(connection: Any, index: str) -> bool:
    return Postgres(connection, "").raw(_IS_PLAIN, [index], fetch=True) == [(True,)]
