"""What a migration will destroy, from the SQL that its operations generate. No SQL of it is run, and no RunPython or custom operation."""

import re
from typing import Any, Iterator, List, NamedTuple, Optional, Sequence, Tuple

from django.db import migrations, router
from django.db.migrations.operations.base import Operation
from django.db.migrations.state import ProjectState

from ...analysis.forecast import is_built_in, scripts
from ...analysis.loop_form import is_loop
from ...analysis.migration_sql import collecting_editor, flat
from ...analysis.sql.drops import Loss, Reader, destroys
from ...analysis.sql.statements import with_blocks_opened
from ...analysis.steps.step import Step
from .moves import moves_in

_MARKER = r"--\s*syzygy:no-copy\b"


class Forecast(NamedTuple):
    losses: List[Loss]
    may_hide: bool  # it may destroy more than `losses`
    runs_code: bool = False  # it calls code that was not read


def keeps_no_copy(migration: Any) -> bool:
    """For data that must be erased. As in an SQL migration, the marker applies to the whole file."""
    operations = (one for _, one in flat(migration.operations) if isinstance(one, migrations.RunSQL))
    texts = (sql for one in operations for sql in (*scripts(one.sql), *scripts(one.reverse_sql)))
    return bool(getattr(migration, "no_copy", False)) or any(re.search(_MARKER, sql) for sql in texts)


def forecast_sql(sql: str, earlier: Sequence[Step] = ()) -> Forecast:
    """`earlier`: the online steps that precede it."""
    reader = Reader()
    reader.read(sql)
    return Forecast(reader.losses + (moves_in(earlier) if destroys(reader.losses) else []), bool(sql))


def forecast_operations(
    app: str, operations: Sequence[Any], backward: bool, before: ProjectState, connection: Any, reader: Optional[Reader] = None
) -> Forecast:
    """`before` is the state without the operations, and is not modified. `reader` has read the pending SQL that precedes them."""
    reader = reader or Reader()
    known = len(reader.losses)
    editor = _editor(connection, reader)
    has_sql = runs_code = False
    changes = list(_changes(app, operations, before))
    for operation, old, new in reversed(changes) if backward else changes:
        if is_loop(operation):  # it only changes rows
            continue
        if isinstance(operation, migrations.RunPython):
            runs_code |= (operation.reverse_code if backward else operation.code) is not migrations.RunPython.noop
            continue
        if isinstance(operation, migrations.RunSQL):
            texts = scripts(operation.reverse_sql if backward else operation.sql)
            has_sql = True
            runs_code |= any(re.match(r"(?i)(?:DO|CALL)\b", one) for sql in texts for one in with_blocks_opened(sql))
        known_class: Any = next((one for one in type(operation).__mro__ if is_built_in(one)), Operation)
        runs_code |= known_class is not type(operation)
        try:
            if backward:
                known_class.database_backwards(operation, app, editor, new, old)
            else:
                known_class.database_forwards(operation, app, editor, old, new)
        except Exception:  # a custom operation, or one that needs the effect of those before it
            runs_code = True
        editor.pass_on()
    losses = reader.losses[known:]
    return Forecast(losses, has_sql or runs_code or destroys(losses), runs_code)


def drops_anything(migration: Any, backward: bool, connection: Any) -> bool:
    """For a database whose SQL the reader does not know. SQLite drops a table for most changes, but first copies its rows."""
    removals = (migrations.AddField, migrations.CreateModel) if backward else (migrations.RemoveField, migrations.DeleteModel)
    for _, one in flat(migration.operations):
        if isinstance(one, removals) and router.allow_migrate(connection.alias, migration.app_label):
            return True
        if isinstance(one, migrations.RunSQL) and router.allow_migrate(connection.alias, migration.app_label, **one.hints):
            if any(destroys(forecast_sql(sql.replace("`", '"')).losses) for sql in scripts(one.reverse_sql if backward else one.sql)):
                return True
    return False


def _changes(app: str, operations: Sequence[Any], state: ProjectState) -> Iterator[Tuple[Any, ProjectState, ProjectState]]:
    """The database operations, each with the states before and after it."""
    for operation in operations:
        after = state.clone()
        operation.state_forwards(app, after)
        if isinstance(operation, migrations.SeparateDatabaseAndState):
            yield from _changes(app, operation.database_operations, state)
        else:
            yield operation, state, after
        state = after


def _editor(connection: Any, reader: Reader) -> Any:
    connection.pg_version  # noqa: B018 (cached first, because collecting_editor would assume one)

    class Editor(collecting_editor(connection)):  # type: ignore[misc]
        def pass_on(self) -> None:
            for sql in self.collected_sql:
                reader.read(str(sql))
            self.collected_sql.clear()

        def effective_default(self, field: Any) -> None:
            """A callable default is code of the project."""

        def _constraint_names(self, model: Any, column_names: Optional[List[str]] = None, *more: Any, **named: Any) -> Any:
            """Django looks for a key in order to drop it. Its name here is a guess, so the reader gets its columns."""
            if named.get("primary_key") or named.get("unique"):
                self.pass_on()
                for column in column_names or [model._meta.pk.column]:
                    reader.lose_key(self.quote_name(model._meta.db_table), self.quote_name(column))
            return super()._constraint_names(model, column_names, *more, **named)

    return Editor()
