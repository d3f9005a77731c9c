"""Finds NOT NULL fields that a migration removes from Django's state while their columns stay in the database."""

import re
from typing import Any, Iterable, Iterator, List, Tuple

from django.db.migrations import AlterField, RemoveField

from ...analysis.migration_sql import Key, flat
from ...analysis.sql.statements import statements
from ...analysis.stage.fields import column, is_required
from ...judging.run_sql import sql_of


def abandoned_columns(loader: Any, key: Key) -> Iterator[Tuple[int, str, str]]:
    """The number of each such operation, with the table and the column."""
    app, migration = key[0], loader.graph.nodes[key]
    if not any(_state_removals(operation) for operation in migration.operations):
        return
    state, final = loader.project_state(key, at_end=False), loader.project_state(key)
    history = [loader.graph.nodes[one] for one in loader.graph.forwards_plan(key)]
    for number, operation in enumerate(migration.operations):
        for removal in _state_removals(operation):
            before, after = (one.models.get((app, removal.model_name_lower)) for one in (state, final))
            field = before.fields.get(removal.name) if before else None
            if field is None or after is None or not is_required(field) or not after.options.get("managed", True):
                continue
            table, name = after.options.get("db_table") or f"{app}_{after.name_lower}", column(field, removal.name) or ""
            still_mapped = any(column(other, its_name) == name for its_name, other in after.fields.items())
            if not (still_mapped or _handled_by_operation(migration, removal) or _handled_by_sql(history, table, name)):
                yield number, table, name
        operation.state_forwards(app, state)


def _state_removals(operation: Any) -> List[Any]:
    """Both SeparateDatabaseAndState and RunSQL have state operations."""
    return [one for one in getattr(operation, "state_operations", ()) if isinstance(one, RemoveField)]


def _handled_by_operation(migration: Any, removal: Any) -> bool:
    return any(
        (isinstance(one, RemoveField) or (isinstance(one, AlterField) and not is_required(one.field)))
        and one.is_same_field_operation(removal)
        for _, one in flat(migration.operations)
    )


def _handled_by_sql(history: Iterable[Any], table: str, name: str) -> bool:
    """Whether the last RunSQL that concerns the column dropped it, made it nullable or gave it a default."""
    quoted = rf'"?{re.escape(name)}\b"?'
    head = rf'(?i)ALTER TABLE (?:IF EXISTS |ONLY )*(?:\S+\.)?"?{re.escape(table)}"? '
    change = rf"(?i)\bDROP (?:COLUMN )?(?:IF EXISTS )?{quoted}|\bALTER (?:COLUMN )?{quoted} ((?:SET|DROP) (?:NOT NULL|DEFAULT))"
    altering = (one for migration in history for one in statements(sql_of(migration)) if re.match(head, one))
    changes = [found.upper() or "DROP" for statement in altering for found in re.findall(change, statement)]
    nullable = [one for one in changes if one.endswith("NULL")][-1:] == ["DROP NOT NULL"]
    has_default = [one for one in changes if one.endswith("DEFAULT")][-1:] == ["SET DEFAULT"]
    return nullable or has_default or changes[-1:] == ["DROP"]
