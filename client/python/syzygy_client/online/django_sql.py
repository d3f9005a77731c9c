"""The SQL that Django would send for one migration, as it is and in the form that ``syzygy split`` gets. No database is asked."""

import re
from dataclasses import dataclass, field
from typing import Any, Dict, Iterable, Iterator, List, Optional, Sequence

from django.db import router
from django.db.backends.utils import names_digest, strip_quotes
from django.db.migrations.state import ProjectState

from ..analysis.migration_sql import collecting_editor
from ..base.patching import replaced
from ..database.casts import without_truncation
from ..database.column_defaults import fills_with_one_value, is_unique, unique_default_sql
from .footprints import Footprint, footprint
from .names import AssumedName

PLACEHOLDER = "syzygy_default_"  # begins the text that stands for the value of a callable default
_NAME_BYTES = 63
# A unique key with a condition is an index, and one without is a constraint, which takes its name from its index.
_CREATE_INDEX = re.compile(r'^(?:CREATE (?:UNIQUE )?INDEX|ALTER TABLE \S+ ADD CONSTRAINT(?= "[^"]+" UNIQUE)) ("[^"]+")')
_DROP_INDEX = re.compile(r'^DROP INDEX IF EXISTS ("[^"]+")')
_DROP_NEW_INDEX = re.compile(r'^(?:DROP INDEX IF EXISTS|ALTER TABLE \S+ DROP CONSTRAINT) ("[^"]+")')
_SET_CONSTRAINTS = re.compile(r"^SET CONSTRAINTS \S+ IMMEDIATE; |; SET CONSTRAINTS \S+ IMMEDIATE(?=;$)")


class _Expression(str):
    """SQL in the place of a default's value."""


@dataclass
class OperationSql:
    operation: Any
    footprint: Footprint
    now: List[str] = field(default_factory=list)
    late: List[str] = field(default_factory=list)  # Django runs these after all operations
    needless: List[str] = field(default_factory=list)  # among `now`: they drop a foreign key and add it again, which reads every row
    down: Optional[List[str]] = None
    required: List[str] = field(default_factory=list)  # the fields that become NOT NULL, each as "model.field"
    repeated: List[str] = field(default_factory=list)  # the new unique fields in which all rows get one value


def as_written(parts: Sequence[OperationSql]) -> List[str]:
    return [*(sql for part in parts for sql in part.now), *(sql for part in parts for sql in part.late)]


def replaced_indexes(parts: Sequence[OperationSql]) -> Dict[str, str]:
    """The indexes that Django drops and builds again under the same name, each with a name for building it beside the old one."""
    dropped: List[str] = []
    found: Dict[str, str] = {}
    for sql in as_written(parts):
        dropped += _DROP_INDEX.findall(sql)
        found.update((name, f"syzygy_new_{names_digest(name, length=8)}") for name in _CREATE_INDEX.findall(sql) if name in dropped)
    return found


def _renamed(statements: Iterable[str], pattern: "re.Pattern[str]", names: Dict[str, str]) -> List[str]:
    return [pattern.sub(lambda match: match[0].replace(match[1], names.get(match[1], match[1])), sql) for sql in statements]


def simplified(parts: Sequence[OperationSql]) -> List[str]:
    """Without the statements that only serve Django's single transaction, or that the next one undoes.

    An index that replaces another has its name from :func:`replaced_indexes`. One for LIKE outlasts the change of its type.
    """
    needless = {sql for part in parts for sql in part.needless}
    result: List[str] = []
    for sql in (_SET_CONSTRAINTS.sub("", sql) for sql in as_written(parts) if sql not in needless):
        column, sets_default, default = sql.partition(" SET DEFAULT ")
        if sets_default and result and result[-1] == f"{column} DROP DEFAULT;":
            result.pop()
            if result and " ADD COLUMN " in result[-1] and f" DEFAULT {default.rstrip(';')} " in result[-1]:
                continue
        result.append(sql)
    new_indexes = replaced_indexes(parts)
    result.sort(key=lambda sql: any(name in new_indexes and name.endswith('_like"') for name in _DROP_INDEX.findall(sql)))
    return _renamed(result, _CREATE_INDEX, new_indexes)


def down_of(parts: Sequence[OperationSql], new_indexes: Dict[str, str]) -> Optional[str]:
    """`new_indexes`: the names under which indexes were built, where those differ from Django's."""
    if any(part.down is None for part in parts):
        return None
    statements = (_SET_CONSTRAINTS.sub("", sql) for part in reversed(parts) for sql in part.down or ())
    return "\n".join(_renamed(statements, _DROP_NEW_INDEX, new_indexes))


def default_literals(migration: Any, state: ProjectState, connection: Any) -> Dict[str, str]:
    """By placeholder. Calls the defaults, as Django does when it applies the migration."""
    sql = DjangoSql(connection, calls_defaults=True)
    sql.of(migration.app_label, type(migration).operations, state)
    return sql.literals


class DjangoSql:
    """Routers are not asked, because one file serves all databases. Raises whatever an operation raises."""

    def __init__(self, connection: Any, calls_defaults: bool = False) -> None:
        self._connection, self._calls_defaults = connection, calls_defaults
        self.literals: Dict[str, str] = {}
        self.names: Dict[str, AssumedName] = {}  # of the existing objects that the SQL may name
        self._editor = _editor_class(self, connection)

    def of(self, app: str, operations: Sequence[Any], state: ProjectState) -> List[OperationSql]:
        """`state` is the one before the operations, and is not modified."""
        state, editor = state.clone(), self._editor()
        state.apps  # noqa: B018 (rendered once, and then updated by each operation)
        parts: List[OperationSql] = []
        owners: Dict[int, Any] = {}
        with replaced(router, "routers", []):
            for operation in operations:
                part, old = OperationSql(operation, footprint(app, operation, state)), state.clone()
                operation.state_forwards(app, state)
                operation.database_forwards(app, editor, old, state)
                part.now, part.needless = editor.take()
                part.required, part.repeated, editor.required, editor.repeated = editor.required, editor.repeated, [], []
                part.down = None if self._calls_defaults else self._down(app, operation, old, state)
                for statement in editor.deferred_sql:
                    owners.setdefault(id(statement), (statement, part))
                parts.append(part)
        for statement in editor.deferred_sql:
            editor.execute(statement, None)
            owners[id(statement)][1].late += editor.take()[0]
        return parts

    def schema(self, state: ProjectState) -> str:
        """The statements that create the tables of `state`."""
        editor = self._editor()
        for model in state.apps.get_models(include_auto_created=True):
            if model._meta.can_migrate(self._connection):
                editor.assume_names(model)
                if not model._meta.auto_created:
                    editor.create_model(model)
        for statement in editor.deferred_sql:
            editor.execute(statement, None)
        return "\n".join(editor.take()[0])

    def _down(self, app: str, operation: Any, old: ProjectState, new: ProjectState) -> Optional[List[str]]:
        editor = self._editor()
        try:
            operation.database_backwards(app, editor, new, old)
        except NotImplementedError:
            return None
        for statement in editor.deferred_sql:
            editor.execute(statement, None)
        statements, needless = editor.take()
        return [sql for sql in statements if sql not in needless]

    def placeholder(self, editor: Any, field: Any, value: Any) -> str:
        """`value` computes the default."""
        text: str = PLACEHOLDER + names_digest(field.model._meta.db_table, field.column, length=8)
        if self._calls_defaults:
            self.literals[text] = editor._literal(value())
        return text


def _editor_class(owner: DjangoSql, connection: Any) -> Any:
    class Editor(without_truncation(collecting_editor(connection))):  # type: ignore[misc]
        def __init__(self) -> None:
            super().__init__()
            self._needless: List[str] = []
            self.required: List[str] = []
            self.repeated: List[str] = []

        def take(self) -> Any:
            """The statements since the last call, and the needless ones among them."""
            taken = [_terminated(str(sql)) for sql in self.collected_sql], self._needless
            self.collected_sql.clear()
            self._needless = []
            return taken

        def effective_default(self, field: Any) -> Any:
            """The result of a callable belongs to the time and the environment of the migration, and may be a secret."""
            if per_row := unique_default_sql(field):
                expression = _Expression(per_row)
                owner.placeholder(self, field, lambda: expression)  # steps older than 0.7.0 may have the placeholder here
                return expression
            value = super().effective_default
            is_automatic = getattr(field, "auto_now", False) or getattr(field, "auto_now_add", False)
            is_computed = callable(field.default) if field.has_default() else is_automatic
            return owner.placeholder(self, field, lambda: value(field)) if is_computed else value(field)

        def _literal(self, value: Any) -> str:
            return str(value if isinstance(value, _Expression) else super()._literal(value))

        def add_field(self, model: Any, field: Any) -> None:
            super().add_field(model, field)
            self.repeated += [f"{model._meta.model_name}.{field.name}"] * _repeats_value(field)

        def alter_field(self, model: Any, old_field: Any, new_field: Any, strict: bool = False) -> None:
            first, self.points_elsewhere, self.changes_action = len(self.collected_sql), False, False
            super().alter_field(model, old_field, new_field, strict)
            if old_field.null and not new_field.null and not new_field.many_to_many:
                self.required.append(f"{model._meta.model_name}.{new_field.name}")
            if _repeats_value(new_field):  # without Django's fill, a remaining NULL stops the steps
                self.collected_sql[first:] = [sql for sql in self.collected_sql[first:] if not sql.startswith("UPDATE ")]
            statements = self.collected_sql[first:]
            drops = [sql for sql in statements if sql.startswith("SET CONSTRAINTS ")]
            adds = [sql for sql in statements if re.match(r"ALTER TABLE \S+ ADD CONSTRAINT \S+ FOREIGN KEY ", sql)]
            if len(drops) == len(adds) and not (self.points_elsewhere or self.changes_action):
                self._needless += [*drops, *adds]

        def assume_names(self, model: Any) -> None:
            for one in model._meta.local_concrete_fields:
                kinds = {
                    "primary_key": one.primary_key,
                    "unique": one.unique and not one.primary_key,
                    "foreign_key": getattr(one, "db_constraint", False),
                    "check": one.db_parameters(connection)["check"],
                    "index": one.db_index or one.unique,
                }
                for kind in filter(kinds.get, kinds):
                    self._constraint_names(model, [one.column], **{kind: True})
            for names in model._meta.unique_together:
                columns = [model._meta.get_field(name).column for name in names]
                self._assume(model, self._create_index_name(model._meta.db_table, columns, suffix="_uniq"), columns, "unique")

        def _constraint_names(self, model: Any, column_names: Optional[List[str]] = None, **wanted: Any) -> List[str]:
            table, columns = model._meta.db_table, list(column_names or [model._meta.pk.column])
            kind = next(one for one in ("primary_key", "foreign_key", "check", "unique", "index") if wanted.get(one))
            if kind == "foreign_key" and not any(
                getattr(one, "db_constraint", False) for one in model._meta.local_fields if one.column in columns
            ):
                return []
            names = [strip_quotes(name) for name in super()._constraint_names(model, column_names, **wanted)]
            if kind in ("primary_key", "check") or (kind == "unique" and len(columns) == 1):
                parts = [table] if kind == "primary_key" else [table, columns[0]]
                names = [_server_name(parts, {"primary_key": "pkey", "check": "check", "unique": "key"}[kind])]
            for name in names:
                self._assume(model, name, columns, kind)
            return [*names, *self._like_index(model, columns)] if kind == "index" else names

        def _like_index(self, model: Any, columns: List[str]) -> Iterator[str]:
            for one in model._meta.local_concrete_fields:
                if [one.column] == columns and self._create_like_index_sql(model, one) is not None:
                    name = self._create_index_name(model._meta.db_table, columns, suffix="_like")
                    self._assume(model, name, columns, "like")
                    yield name

        def _assume(self, model: Any, name: str, columns: List[str], kind: str) -> None:
            declared = sorted(one.name for one in (*model._meta.indexes, *model._meta.constraints))
            owner.names.setdefault(name, AssumedName(name, model._meta.db_table, columns, kind, declared))

    return Editor


def _repeats_value(field: Any) -> bool:
    return is_unique(field) and fills_with_one_value(field) and not unique_default_sql(field)


def _terminated(sql: str) -> str:
    """Django's semicolon may have ended up in a comment."""
    return f"{sql}\n;" if "--" in sql.rpartition("\n")[2] else sql


def _server_name(parts: List[str], suffix: str) -> str:
    """The name that PostgreSQL gives a constraint: it shortens the longer part."""
    while len("_".join([*parts, suffix]).encode()) > _NAME_BYTES:
        longer = 0 if len(parts[0]) > len(parts[-1]) else len(parts) - 1
        parts[longer] = parts[longer][:-1]
    return "_".join([*parts, suffix])
