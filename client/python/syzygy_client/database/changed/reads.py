"""The tables and columns that a migration seems to read, as texts for the statement "note reads". None of its code is run.

A restore uses them to tell the drop of a source of the migration's values from an unrelated one. A false match only makes it more careful.
"""

import dis
import re
import sys
from functools import partial
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, Dict, Iterable, Iterator, List, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState
from django.db.models import Q
from django.db.models.expressions import Combinable

from ...analysis.forecast import is_built_in, scripts
from ...analysis.loop_form import is_loop
from ...analysis.migration_sql import flat
from ...analysis.python.functions import is_in_library, variables_around
from ...analysis.sql.statements import statement_texts

TEXT_BYTES_MAX = 256 * 1024
VALUES_MAX = 10_000  # that one function may lead to

_RENAMES = (migrations.RenameField, migrations.RenameModel, migrations.AlterModelTable)
_READS_UNNAMED = {"_meta", "__dict__", "vars", "model_to_dict", "serialize", "open", "read_text", "import_module", "call_command"}
_PARTS: Dict[type, Tuple[str, ...]] = {
    CodeType: ("co_names", "co_consts"),
    partial: ("func", "args", "keywords"),
    MethodType: ("__func__", "__self__"),
    staticmethod: ("__func__",),
    classmethod: ("__func__",),
}
_LIBRARIES = ("django", "syzygy_client")


def read_texts(migration: Any, backward: bool, state: ProjectState, connection: Any) -> Optional[List[str]]:
    """None if the migration may read anything."""
    texts: List[str] = []
    operations = [operation for _, operation in flat(migration.operations)]
    for operation in operations:
        if not is_built_in(type(operation)):
            return None
        if isinstance(operation, migrations.RunSQL):
            texts += (text for script in scripts(operation.reverse_sql if backward else operation.sql) for text in statement_texts(script))
        elif isinstance(operation, migrations.RunPython):
            loop = (operation.model, operation.where) if is_loop(operation) else ()
            words = _Reach(migration).words_of([operation.reverse_code if backward else operation.code, *loop])
            if words is None or any(isinstance(other, _RENAMES) for other in operations):
                return None
            # The server judges an UPDATE by its own words. It would take cursor.execute() for dynamic SQL, but that text is among them.
            names = {*words, *map(connection.ops.quote_name, _database_names(words, state))} - {"execute"}
            texts.append(f"UPDATE ({' '.join(sorted(names))})")
    return texts if sum(map(len, texts)) <= TEXT_BYTES_MAX else None


def _words_in(text: str) -> Set[str]:
    """Also the parts of a lookup such as author__name."""
    return {part for word in re.findall(r"\w+", text) for part in (word, *word.split("__")) if part}


class _Reach:
    """The names and strings of a function, and of the project's code and constants that it names.

    It tests the type of a value, because isinstance() would evaluate a lazy object.
    """

    def __init__(self, migration: Any) -> None:
        self._package = type(migration).__module__.partition(".")[0]
        self._is_incomplete = False

    def words_of(self, function: Any) -> Optional[Set[str]]:
        """None if there are too many, or if some are unknown."""
        words: Set[str] = set()
        seen, pending = {}, [function]
        while pending:
            value = pending.pop()
            if id(value) in seen:
                continue
            seen[id(value)] = value  # so that no other value gets its ID
            if len(seen) > VALUES_MAX:
                return None
            if issubclass(type(value), str):
                words |= _words_in(value)
            else:
                pending += self._parts_of(value)
        return None if self._is_incomplete else words

    def _parts_of(self, value: Any) -> Iterable[Any]:
        kind = type(value)
        if issubclass(kind, (tuple, list, set, frozenset)):
            return list(value)
        if issubclass(kind, dict):
            return list(value.items())
        if issubclass(kind, type):
            return [member for base in value.__mro__ if self._is_of_project(base.__module__) for member in vars(base).values()]
        if kind is FunctionType:
            wrapped = vars(value).get("__wrapped__")  # a decorator's wrapper has the name of that function's module
            if not self._is_of_project(value.__globals__.get("__name__")):
                return [wrapped]
            return [wrapped, value.__code__, value.__defaults__, value.__kwdefaults__, *self._named_by(value)]
        if kind is CodeType:
            self._is_incomplete |= not _READS_UNNAMED.isdisjoint(value.co_names)
        if issubclass(kind, (Combinable, Q)) or self._is_of_project(kind.__module__):
            return [kind, *getattr(value, "__dict__", {}).values()]
        return [getattr(value, name) for name in _PARTS.get(kind, ())]

    def _named_by(self, function: FunctionType) -> Iterator[Any]:
        codes, around = list(_with_nested(function.__code__)), variables_around(function)
        names = {name for code in codes for name in (*code.co_names, *code.co_freevars)}
        imports = {step.argval for code in codes for step in dis.get_instructions(code) if step.opname == "IMPORT_NAME"}
        yield from (around[name] for name in names if name in around)
        for module in [*map(around.get, names), *map(self._imported, imports)]:
            if type(module) is ModuleType and self._is_of_project(module.__name__):
                yield from (vars(module)[name] for name in names if name in vars(module))

    def _imported(self, name: str) -> Optional[ModuleType]:
        """A module that a function imports itself. It is not run, so one that is not loaded yet may read anything."""
        self._is_incomplete |= name not in sys.modules and name.partition(".")[0] not in _LIBRARIES
        return sys.modules.get(name)

    def _is_of_project(self, module: Optional[str]) -> bool:
        """An installed library does not know the project's fields."""
        package = str(module).partition(".")[0]
        file = getattr(sys.modules.get(str(module)), "__file__", None)
        return package == self._package or not (package in _LIBRARIES or file is None or is_in_library(file))


def _with_nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _with_nested(constant)


def _database_names(words: Set[str], state: ProjectState) -> Iterator[str]:
    """The tables of the models and relations that are named, and the columns of the fields."""
    lowered = {word.lower() for word in words}
    for model in state.apps.get_models(include_auto_created=True):
        tables = [model] if model._meta.model_name in lowered else []
        for field in model._meta.get_fields():
            accessor = field.get_accessor_name() if hasattr(field, "get_accessor_name") else getattr(field, "attname", None)
            if words.isdisjoint({field.name, accessor}):
                continue
            if getattr(field, "column", None):
                yield field.column
            tables += (field.related_model, getattr(field, "through", None), getattr(field.remote_field, "through", None))
        for table in (table for table in tables if isinstance(table, type)):
            yield from (one._meta.db_table for one in (table, *table._meta.get_parent_list()))  # type: ignore[attr-defined]
