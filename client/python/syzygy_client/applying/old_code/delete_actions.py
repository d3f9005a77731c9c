"""Makes PostgreSQL apply ``on_delete`` until the deployment is over, for the relations that only one release knows (see :mod:`...analysis.on_delete`).

Each gets a second foreign key with an ON DELETE action. It is NOT VALID, so no row is read, and Django's own key is deferred, so it sees
the result. PostgreSQL renames and drops it with its column. It is added within a migration, because an extra step would change the plan.
"""

from typing import Any, Callable, Dict, List, NamedTuple, Optional, Set, Type

from django.db.backends.utils import names_digest
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.operations.base import Operation
from django.db.migrations.state import ProjectState

from ...analysis.loop_form import is_resumable
from ...analysis.on_delete import Deletes, Relation, blocked, changes_relations, relations, tables
from ...base.patching import replaced

PREFIX = "syzygy_on_delete_"

_FOREIGN_KEYS = """
WITH known AS (SELECT name, to_regclass(quoted) AS id FROM unnest(%s::text[], %s::text[]) AS t (name, quoted))
SELECT coalesce(child.name, k.conrelid::regclass::text), a.attname, parent.name, k.conname, b.attname,
  CASE k.confdeltype WHEN 'a' THEN '' WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' ELSE 'other' END,
  c.relkind = 'r' AND pg_has_role(c.relowner, 'USAGE')
FROM pg_constraint k
JOIN known parent ON parent.id = k.confrelid
LEFT JOIN known child ON child.id = k.conrelid
JOIN pg_class c ON c.oid = k.conrelid
JOIN pg_attribute a ON (a.attrelid, a.attnum) = (k.conrelid, k.conkey[1])
JOIN pg_attribute b ON (b.attrelid, b.attnum) = (k.confrelid, k.confkey[1])
WHERE k.contype = 'f' AND cardinality(k.conkey) = 1 AND k.conparentid = 0
ORDER BY 1, 2, 4
"""


class _ForeignKey(NamedTuple):
    relation: Relation
    name: str
    target_column: str
    action: str
    is_alterable: bool  # a partitioned table accepts no NOT VALID foreign key

    @property
    def is_kept(self) -> bool:
        return self.name.startswith(PREFIX)


def keeping_actions(
    base: Type[MigrationExecutor], warn: Optional[Callable[[str], None]], wrap: Callable[[Any], Any] = lambda added: added
) -> Type[MigrationExecutor]:
    """The operation that it appends is passed through `wrap`."""

    class KeepingDeleteActions(base):
        def migrate(self, *args: Any, **named: Any) -> ProjectState:
            self.keep_actions: Optional[List[Operation]] = None
            return super().migrate(*args, **named)

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            if self.keep_actions is None:
                old = self._create_project_state(with_applied_migrations=True)
                self.keep_actions = [] if fake else _operations(self.connection, old, self.loader.project_state(), warn or (lambda _: None))
            # ForEachRow tolerates no other operation, and alters no key.
            appended = [] if is_resumable(migration) else map(wrap, self.keep_actions)
            with replaced(migration, "operations", [*migration.operations, *appended]):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

    return KeepingDeleteActions


def has_kept_actions(connection: Any) -> bool:
    if connection.vendor != "postgresql":
        return False
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1 FROM pg_constraint WHERE contype = 'f' AND starts_with(conname, %s) LIMIT 1", [PREFIX])
        return cursor.fetchone() is not None


def kept_actions(connection: Any) -> Set[Relation]:
    if not has_kept_actions(connection):
        return set()
    return {key.relation for key in _foreign_keys(connection, set(connection.introspection.table_names())) if key.is_kept}


def drop_kept_actions(connection: Any) -> None:
    """Requires that no migration is pending. A relation that only a later release has keeps its action, as do those that it cascades to."""
    registry = MigrationLoader(connection).project_state().apps
    known = relations(registry)
    kept = [key for key in _foreign_keys(connection, tables(registry)) if key.is_kept]
    staying = {key for key in kept if key.relation not in known}
    while more := {key for key in kept if key.relation.target in {one.relation.table for one in staying}} - staying:
        staying |= more
    with connection.schema_editor() as editor:
        for key in kept:
            if key not in staying:
                _drop(editor, key)


def _operations(connection: Any, old: ProjectState, new: ProjectState, warn: Callable[[str], None]) -> List[Operation]:
    """What to append to each migration of the run."""
    if not old.models or not (changes_relations(old, new) or has_kept_actions(connection)):
        return []
    is_supported, targets = connection.vendor == "postgresql", tables(old.apps) | tables(new.apps)
    before = _foreign_keys(connection, targets) if is_supported else []
    deletes = Deletes(old.apps, new.apps, (key.relation for key in before if key.is_kept))
    for text in deletes.warnings(connection):
        warn(text)
    return [_KeepActions(deletes, targets, before, warn)] if is_supported else []


class _KeepActions(Operation):
    """Runs after every migration, because Django drops all foreign keys of a column that it alters. `before`: the keys before the run."""

    follows_online_steps = True

    def __init__(self, deletes: Deletes, targets: Set[str], before: List[_ForeignKey], warn: Callable[[str], None]) -> None:
        self._known, self._actions, self._targets, self._warn = deletes.fields, deletes.actions(), targets, warn
        self._removed = {key.relation: key for key in before if key.relation in deletes.removed and (key.is_kept or not key.action)}

    def state_forwards(self, app_label: str, state: Any) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        while schema_editor.deferred_sql:  # Django's own keys
            schema_editor.execute(schema_editor.deferred_sql.pop(0), None)
        keys = _foreign_keys(schema_editor.connection, self._targets)
        wanted = self._wanted(keys, to_state)
        kept = [key for key in keys if key.is_kept and key.relation in self._known]
        stale = [key for key in kept if key.relation not in wanted or key.action != self._actions[key.relation]]
        missing: Set[Relation] = wanted.keys() - {key.relation for key in kept if key not in stale}
        if stale or missing:
            schema_editor.connection.check_constraints()  # a table with pending checks cannot be altered
        for key in stale:
            _drop(schema_editor, key)
        for relation in sorted(missing):
            self._add(schema_editor, wanted[relation])

    def _wanted(self, keys: List[_ForeignKey], state: ProjectState) -> Dict[Relation, _ForeignKey]:
        """The keys to repeat with an action: Django's, and those that a pre-deploy migration has dropped from a removed relation."""
        existing = relations(state.apps) if self._removed else {}
        dropped = [key for relation, key in self._removed.items() if relation in existing]
        return {key.relation: key for key in (*dropped, *(key for key in keys if not key.action)) if key.relation in self._actions}

    def _add(self, editor: Any, key: _ForeignKey) -> None:
        if not key.is_alterable:
            del self._actions[key.relation]
            self._warn(blocked(key.relation, "its table is partitioned, or belongs to another role"))
            return
        table, column, target = map(editor.quote_name, key.relation)
        on_update = "CASCADE" if key.relation in self._removed else "NO ACTION"  # new code may change the value that it refers to
        editor.execute(
            f"ALTER TABLE {table} ADD CONSTRAINT {PREFIX}{names_digest(*key.relation, length=8)} FOREIGN KEY ({column}) REFERENCES {target} "
            f"({editor.quote_name(key.target_column)}) ON UPDATE {on_update} ON DELETE {self._actions[key.relation]} "
            "DEFERRABLE INITIALLY DEFERRED NOT VALID",
            None,
        )


def _foreign_keys(connection: Any, targets: Set[str]) -> List[_ForeignKey]:
    """Those that refer to these tables."""
    names = sorted(targets)
    with connection.cursor() as cursor:
        cursor.execute(_FOREIGN_KEYS, [names, [connection.ops.quote_name(name) for name in names]])
        return [_ForeignKey(Relation(*row[:3]), *row[3:]) for row in cursor.fetchall()]


def _drop(editor: Any, key: _ForeignKey) -> None:
    editor.execute(f"ALTER TABLE {editor.quote_name(key.relation.table)} DROP CONSTRAINT {editor.quote_name(key.name)}", None)
