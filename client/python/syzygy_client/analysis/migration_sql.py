"""The SQL that Django would send for each migration, with the operation that produces each statement.

Unlike ``sqlmigrate``, this queries no database. The name of a dropped constraint is derived from Django's naming rules. One project state
is carried from migration to migration, instead of being rebuilt for each.
"""

import hashlib
import json
import os
import sys
import tempfile
from contextlib import suppress
from typing import AbstractSet, Any, Dict, Iterable, Iterator, List, Mapping, NamedTuple, Optional, Set, Tuple

import django
from django.conf import settings
from django.db import router
from django.db.migrations import RenameField, RenameModel, RunPython, RunSQL, SeparateDatabaseAndState
from django.db.migrations.exceptions import NodeNotFoundError
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.state import ProjectState

from .. import __version__
from ..base import patching
from ..base.key_defaults import with_keys_as_defaults

Key = Tuple[str, str]
BEFORE: Key = ("", "before")  # the tables that exist before the first linted migration
SERVER_VERSION = 150000  # as syzygy lint assumes it
RENDERING = 5  # after this many consecutive migrations that need no SQL, it is faster to render the models again later


class Part(NamedTuple):
    """A statement, and the index of the operation that produces it."""

    operation: int
    sql: str
    late: bool = False  # it runs after all operations
    anew: bool = False  # it adds a foreign key that Django has just dropped
    pythons: int = 0  # how many RunPython of the migration run before it
    changes_action: bool = False  # with `anew`: the key gets another ON DELETE, so online steps cannot just keep it


class Written(NamedTuple):
    parts: List[Part]
    untold: Dict[int, str]  # the operations whose SQL cannot be generated, with the reason
    back: List[str]  # the SQL of the revert, if it was requested


def load(connection: Any = None, divided: Optional[AbstractSet[Key]] = None) -> MigrationLoader:
    """Loads all migrations on disk. A squashed migration is left out while those that it replaces exist, because it would repeat them.

    With `divided`, the other squashed migrations replace their parts, as in Django."""
    loader = MigrationLoader(None, load=False, replace_migrations=False)
    with suppress(NodeNotFoundError):  # one that was squashed and deleted may still be depended on; the graph is checked below
        loader.build_graph()
    loader.connection = connection
    replaced: Dict[Key, List[Key]] = {}

    def standing_for(key: Key) -> List[Key]:
        return [one for inner in replaced[key] for one in standing_for(inner)] if key in replaced else [key]

    def settle(key: Key) -> None:
        """Resolves nested squashes, the innermost first."""
        if key in waiting:
            names = [(app, name) for app, name in waiting.pop(key).replaces]
            for name in names:
                settle(name)
            parts = [one for name in names for one in standing_for(name)]
            if (divided is None or key in divided) and all(name in loader.disk_migrations for name in names):
                loader.graph.remove_replacement_node(key, parts)
                replaced[key] = parts
            else:
                loader.graph.remove_replaced_nodes(key, parts)

    waiting = dict(loader.replacements)
    for key in sorted(waiting):
        settle(key)
    loader.graph.validate_consistency()
    loader.graph.ensure_not_cyclic()
    return loader


def parents(loader: MigrationLoader, key: Key) -> List[Key]:
    return sorted(parent.key for parent in loader.graph.node_map[key].parents)


def order(loader: MigrationLoader, wanted: Set[Key]) -> Tuple[List[Key], List[Key]]:
    """The wanted migrations and their dependencies, in order: those that can run before the first wanted one, and the rest."""
    plan: List[Key] = []
    seen: Set[Key] = set()
    for key in sorted(wanted):
        if key not in seen:
            new = [one for one in loader.graph.forwards_plan(key) if one not in seen]
            plan += new
            seen.update(new)
    late: Set[Key] = set()
    for key in plan:
        if key in wanted or any(parent in late for parent in parents(loader, key)):
            late.add(key)
    return [key for key in plan if key not in late], [key for key in plan if key in late]


def flat(operations: Iterable[Any], first: int = 0) -> Iterator[Tuple[int, Any]]:
    """The operations with their indexes. The database operations of a SeparateDatabaseAndState replace it, and share its index."""
    for number, operation in enumerate(operations, first):
        if isinstance(operation, SeparateDatabaseAndState):
            for inner in operation.database_operations:
                for _, one in flat([inner]):
                    yield number, one
        else:
            yield number, operation


class Writer:
    """Generates the SQL for one database. `cache` is the path of the cache file, or "" for none."""

    def __init__(self, loader: MigrationLoader, connection: Any, cache: str, backwards: bool = False) -> None:
        self._loader, self._connection, self._backwards = loader, connection, backwards
        self._cache = _Cache("" if backwards else cache)
        self._state = ProjectState(real_apps=loader.unmigrated_apps)
        self._behind: List[Key] = []  # the migrations that are not yet applied to the state
        self._digests: Dict[Key, str] = {}
        self._editor = collecting_editor(connection)
        self._surroundings = (hashlib.sha256(_file_of(self)).hexdigest(), *_surroundings(connection))

    def write(self, before: List[Key], plan: List[Key]) -> Dict[Key, Written]:
        written: Dict[Key, Written] = {}
        for key in before:
            self._digest(key)
        self._behind += before
        if before:
            digest = hashlib.sha256(" ".join(sorted(self._digests.values())).encode()).hexdigest()
            written[BEFORE] = self._cache.get(BEFORE, digest) or self._cache.put(BEFORE, digest, self._tables())
        for key in plan:
            digest = self._digest(key)
            known = self._cache.get(key, digest)
            if known is None:
                known = self._cache.put(key, digest, self._migration(self._loader.graph.nodes[key]))
            else:
                self._behind.append(key)
            written[key] = known
        self._cache.save()
        return written

    def _digest(self, key: Key) -> str:
        """A hash of everything that the migration's SQL depends on."""
        migration = self._loader.graph.nodes[key]
        sql = [one.sql for _, one in flat(migration.operations) if isinstance(one, RunSQL)]  # which may come from another file
        needs = [self._digests.get(parent, "") for parent in parents(self._loader, key)]
        self._digests[key] = hashlib.sha256(repr((key, needs, sql, self._surroundings)).encode() + _file_of(migration)).hexdigest()
        return self._digests[key]

    def _catch_up(self) -> ProjectState:
        if len(self._behind) > RENDERING:
            self._state.__dict__.pop("apps", None)
        for key in self._behind:
            self._loader.graph.nodes[key].mutate_state(self._state, preserve=False)
        self._behind.clear()
        return self._state

    def _tables(self) -> Written:
        editor = self._editor()
        for model in self._catch_up().apps.get_models():
            if model._meta.can_migrate(self._connection):
                with suppress(Exception):  # any field may raise; its table then stays unknown, and is judged conservatively
                    editor.create_model(model)
        for statement in editor.deferred_sql:
            editor.execute(statement, None)
        return Written([Part(0, str(sql)) for sql in editor.collected_sql], {}, [])

    def _migration(self, migration: Any) -> Written:
        state, app = self._catch_up(), migration.app_label
        editor = self._editor()
        parts: List[Part] = []
        untold: Dict[int, str] = {}
        back: List[str] = []
        deferred: Dict[int, int] = {}  # the operation of each statement that runs at the end
        pythons = 0
        for number, operation in enumerate(migration.operations):
            old = state.clone()
            operation.state_forwards(app, state)
            try:
                for inner, then, now in _steps(operation, app, old, state):
                    pythons += isinstance(inner, RunPython)
                    self._forwards(inner, app, editor, then, now)
                    anew = _keeps_keys(inner, editor)
                    parts += [
                        Part(number, sql, False, anew and "FOREIGN KEY" in sql, pythons, editor.changes_action)
                        for sql in editor.collected_sql
                    ]
                    editor.collected_sql.clear()
            except Exception as error:  # any operation may raise, for example if it queries the database
                untold[number] = " ".join(str(error).split()) or type(error).__name__
                parts += [Part(number, sql, pythons=pythons) for sql in editor.collected_sql]
                editor.collected_sql.clear()
            for statement in editor.deferred_sql:
                deferred.setdefault(id(statement), number)
            if self._backwards:
                back = self._back(operation, app, old, state) + back
        for statement in editor.deferred_sql:
            editor.execute(statement, None)
            parts += [Part(deferred[id(statement)], str(sql), True) for sql in editor.collected_sql]
            editor.collected_sql.clear()
        return Written(parts, untold, back)

    def _forwards(self, operation: Any, app: str, editor: Any, old: Any, new: Any) -> None:
        editor.points_elsewhere = editor.changes_action = False
        if any(base.__name__ == "CreateExtension" for base in type(operation).__mro__):  # it would query the database for the extension
            editor.execute(f"CREATE EXTENSION IF NOT EXISTS {editor.quote_name(operation.name)}")
        elif operation.reduces_to_sql and not isinstance(operation, RunPython):  # other operations must not be executed to collect SQL
            operation.database_forwards(app, editor, old, new)

    def _back(self, operation: Any, app: str, old: Any, new: Any) -> List[str]:
        editor = self._editor()
        if not operation.reversible or not operation.reduces_to_sql or isinstance(operation, (RunPython, SeparateDatabaseAndState)):
            return []
        try:
            operation.database_backwards(app, editor, new, old)
            for statement in editor.deferred_sql:
                editor.execute(statement, None)
        except Exception:
            return []
        return [str(sql) for sql in editor.collected_sql]


def _steps(operation: Any, app: str, old: Any, new: Any) -> Iterator[Tuple[Any, Any, Any]]:
    """The operation, or its database operations, each with the states before and after it."""
    if not isinstance(operation, SeparateDatabaseAndState):
        yield operation, old, new
        return
    for inner in operation.database_operations:
        then = old.clone()
        inner.state_forwards(app, then)
        yield from _steps(inner, app, old, then)
        old = then


def _keeps_keys(operation: Any, editor: Any) -> bool:
    """Whether the operation has only added the same foreign keys that it dropped."""
    if isinstance(operation, RunSQL) or not any("DROP CONSTRAINT" in sql for sql in editor.collected_sql):
        return False
    return isinstance(operation, (RenameField, RenameModel)) or not editor.points_elsewhere


def _pointed_at(field: Any) -> Optional[Tuple[str, str]]:
    if not getattr(field, "db_constraint", False):
        return None
    return field.target_field.model._meta.db_table, field.target_field.column


def _action(field: Any) -> Any:
    """DB_CASCADE and the like, since Django 6.1."""
    return getattr(getattr(field.remote_field, "on_delete", None), "operation", None)


def _file_of(instance: object) -> bytes:
    """The source of the module that defines the object's class."""
    try:
        with open(getattr(sys.modules.get(type(instance).__module__), "__file__", None) or "", "rb") as file:
            return file.read()
    except OSError:
        return b""


def _surroundings(connection: Any) -> Tuple[str, ...]:
    routers = [type(one).__name__ + hashlib.sha256(_file_of(one)).hexdigest() for one in router.routers]
    return (
        __version__,
        django.get_version(),
        connection.settings_dict["ENGINE"],
        settings.AUTH_USER_MODEL,
        settings.DEFAULT_AUTO_FIELD,
        *routers,
    )


def collecting_editor(connection: Any) -> Any:
    """A schema editor class that collects SQL, and derives constraint names without querying the database."""
    if connection.vendor == "postgresql":
        connection.__dict__.setdefault("pg_version", SERVER_VERSION)  # which Django would ask the server for

    class Editor(with_keys_as_defaults(connection.SchemaEditorClass)):  # type: ignore[misc]
        def __init__(self) -> None:
            super().__init__(connection, collect_sql=True, atomic=False)
            self.deferred_sql: List[Any] = []
            self.points_elsewhere = self.changes_action = False

        def alter_field(self, model: Any, old_field: Any, new_field: Any, strict: bool = False) -> None:
            self.points_elsewhere |= _pointed_at(old_field) != _pointed_at(new_field)
            self.changes_action |= _action(old_field) != _action(new_field)
            super().alter_field(model, old_field, new_field, strict)

        def execute(self, sql: Any, params: Any = ()) -> None:
            """Interpolates parameters without the PostgreSQL driver, which would need a connection."""
            with patching.replaced(
                connection.ops, "compose_sql", self._compose
            ):  # `sql` may be an object that only the backend understands
                super().execute(sql, params)

        def _compose(self, sql: str, params: Any) -> str:
            if isinstance(params, Mapping):
                return sql % {name: self._literal(value) for name, value in params.items()}
            return sql % tuple(self._literal(value) for value in params) if params else sql.replace("%%", "%")

        def _literal(self, value: Any) -> str:
            return "'" + value.replace("'", "''") + "'" if isinstance(value, str) else str(self.quote_value(value))

        def _constraint_names(
            self, model: Any, column_names: Optional[List[str]] = None, unique: Optional[bool] = None, primary_key: Optional[bool] = None,
            index: Optional[bool] = None, foreign_key: Optional[bool] = None, check: Optional[bool] = None, **_: Any,
        ) -> List[str]:  # fmt: skip
            table, columns = model._meta.db_table, list(column_names or [])
            if primary_key:
                return [f"{table}_pkey"]
            if not columns:
                return []
            if foreign_key:
                field = next((one for one in model._meta.local_fields if one.column == columns[0]), None)
                return (
                    [str(self._fk_constraint_name(model, field, "_fk_%(to_table)s_%(to_column)s"))]
                    if field is not None and field.remote_field
                    else []
                )
            if check:
                return [f"{table}_{columns[0]}_check"]
            if unique and len(columns) == 1:
                return [f"{table}_{columns[0]}_key"]
            if unique or index:
                return [str(self._create_index_name(table, columns, suffix="_uniq" if unique else "" if len(columns) == 1 else "_idx"))]
            return []

        def _get_sequence_name(self, table: str, column: str) -> str:
            return f"{table}_{column}_seq"

        def _is_collation_deterministic(self, _: str) -> bool:
            return True

    return Editor


class _Cache:
    """A file with the last generated SQL of each migration, and the hash of its inputs."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._changed = False
        self._entries: Dict[str, Any] = {}
        if path:
            try:
                with open(path, encoding="utf-8") as file:
                    self._entries = json.load(file)
            except (OSError, ValueError):  # missing or truncated; it is written again
                pass

    def get(self, key: Key, digest: str) -> Optional[Written]:
        entry = self._entries.get(".".join(key))
        if not entry or entry["digest"] != digest:
            return None
        return Written([Part(*part) for part in entry["parts"]], {int(number): why for number, why in entry["untold"].items()}, [])

    def put(self, key: Key, digest: str, written: Written) -> Written:
        if written.untold:  # not cached, because the next attempt may succeed
            return written
        self._entries[".".join(key)] = {"digest": digest, "parts": written.parts, "untold": written.untold}
        self._changed = True
        return written

    def save(self) -> None:
        """Replaces the file atomically. If it cannot be written, there is no cache."""
        if not self._path or not self._changed:
            return
        try:
            os.makedirs(os.path.dirname(self._path), exist_ok=True)
            with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(self._path), delete=False, encoding="utf-8") as file:
                json.dump(self._entries, file)
            os.replace(file.name, self._path)
        except OSError:
            pass
