"""Tells the writes of a migration's author from those that ``syzygy split`` has added, whose old values are not worth keeping."""

import re
from typing import Any, Sequence

from django.db.migrations import RunSQL

from ..analysis.migration_sql import flat
from ..analysis.sql.statements import with_blocks_opened
from ..analysis.sql.writes import may_write
from ..analysis.steps.step import Kind, Step

_ASSIGNMENT = re.compile(r'\bUPDATE \S+ SET ("[^"]+"|\w+) = (\1(?:,| WHERE ))?')


def is_generated(step: Step, steps: Sequence[Step], migration: Any) -> bool:
    """`steps` are all those of the migration."""
    if not any(isinstance(operation, RunSQL) for _, operation in flat(migration.operations)):
        return True
    if step.kind is not Kind.BACKFILL:
        return not any(map(may_write, with_blocks_opened(step.sql)))
    assignment = _ASSIGNMENT.search(step.sql)
    if not assignment:
        return False
    column, only_fires_trigger = assignment[1], bool(assignment[2])
    addition = rf"ALTER TABLE {re.escape(_unquoted(step.table))}\s[^;]*?ADD COLUMN {re.escape(_unquoted(column))} "
    return only_fires_trigger or any(re.search(addition, _unquoted(other.sql)) for other in steps)


def _unquoted(sql: str) -> str:
    """Django quotes every name, and ``split`` only where it must."""
    return sql.replace('"', "")
