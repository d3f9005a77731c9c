"""The tables that a function seems to write, from the names in it and in the project's helpers that it names. None of it is run."""

import sys
import sysconfig
from types import CodeType, FunctionType, ModuleType
from typing import Any, Dict, Iterable, Iterator, List, Set

from django.db import models
from django.db.migrations.state import ProjectState
from django.db.models.deletion import get_candidate_relations_to_delete

from ...analysis.python.functions import unwrapped, variables_around
from ...analysis.sql.writes import Write, intent_of

FUNCTIONS_MAX = 200  # that are read; the tables of any others are armed just before their first write

_WRITING_METHODS = {"save", "save_base", "update", "bulk_update", "update_or_create", "update_conflicts", "delete", "_raw_delete"}
_RELINKING_METHODS = {"add", "remove", "set", "clear"}  # of related managers, but also of Python's sets
_LIBRARIES = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))


def writes_of(function: Any, model_labels: Iterable[str], state: ProjectState, connection: Any) -> Iterator[Write]:
    """`model_labels`: the models whose rows it is given, such as "shop.order"."""
    text = _Text(function)
    words = {word.lower() for word in (*text.names, *text.strings, *model_labels)}
    for sql in sorted(text.strings):
        yield from intent_of(sql).writes
    if not words & (_WRITING_METHODS | _RELINKING_METHODS):
        return
    named = [state.apps.get_model(*key) for key in state.models if words.issuperset(key) or ".".join(key) in words]
    relations = _followed_relations(named, text.names | text.strings if "getattr" in text.names else text.names)
    updated = [relation.related_model for relation in relations if relation.one_to_many]
    deleted = [_through_model(relation) for relation in relations if relation.many_to_many]
    if words & _WRITING_METHODS:
        updated += named + [relation.related_model for relation in relations]
    if "delete" in words:  # a single related row is mostly read, and its cascades could reach every table
        deleted += named + [relation.related_model for relation in relations if relation.one_to_many or relation.many_to_many]
    for event, reached in ("update", updated), ("delete", _reached_by_delete(deleted)):
        for model in reached:
            for stored in (model, *model._meta.get_parent_list()):
                yield Write(connection.ops.quote_name(stored._meta.db_table), event)


class _Text:
    """The names and strings of a function, and of the project's functions, classes and constants that it leads to."""

    def __init__(self, function: Any) -> None:
        self.names: Set[str] = set()
        self.strings: Set[str] = set()
        self._seen: Set[CodeType] = set()
        self._package = str(getattr(unwrapped(function), "__module__", "")).partition(".")[0]
        self._read_function(unwrapped(function))

    def _read_function(self, function: Any) -> None:
        code = getattr(function, "__code__", None)
        if code is None or code in self._seen or len(self._seen) >= FUNCTIONS_MAX:
            return
        self._seen.add(code)
        names = set(self._read_code(code))
        self.names |= names
        self._read_named({**sys.modules, **variables_around(function)}, names, set())  # a function may import a module

    def _read_code(self, code: CodeType) -> Iterator[str]:
        yield from (*code.co_names, *code.co_freevars)
        for constant in code.co_consts:
            if isinstance(constant, CodeType):
                yield from self._read_code(constant)
            else:
                self._read_constant(constant)

    def _read_constant(self, value: Any) -> None:
        items = value if type(value) in (tuple, list, set, frozenset) else [value]
        self.strings.update(item for item in items if type(item) is str)

    def _read_named(self, variables: Dict[str, Any], names: Set[str], modules: Set[str]) -> None:
        """It asks only for types, because isinstance() would evaluate a lazy object."""
        for value in [variables[name] for name in sorted(names) if name in variables]:
            if type(value) is FunctionType and self._is_of_project(value.__module__):
                self._read_function(unwrapped(value))
            elif type(value) is ModuleType and value.__name__ not in modules and self._is_of_project(value.__name__):
                self._read_named(vars(value), names, modules | {value.__name__})
            elif issubclass(type(value), type):
                self._read_class(value)
            else:
                self._read_constant(value)

    def _read_class(self, named: Any) -> None:
        if issubclass(named, models.Model) and named is not models.Model:
            self.strings.add(named._meta.label_lower)
        elif self._is_of_project(named.__module__):
            for member in vars(named).values():
                method = member.__func__ if type(member) in (staticmethod, classmethod) else member
                if type(method) is FunctionType:
                    self._read_function(unwrapped(method))

    def _is_of_project(self, module: str) -> bool:
        """The project may itself be installed among the libraries."""
        package = str(module).partition(".")[0]
        path = getattr(sys.modules.get(module), "__file__", None)
        return package == self._package or (
            package not in ("django", "syzygy_client") and bool(path) and not str(path).startswith(_LIBRARIES)
        )


def _followed_relations(named: List[Any], attributes: Set[str]) -> List[Any]:
    """The fields and reverse relations that these attributes reach from the models, in any number of steps."""
    reached, followed = list(named), []
    for model in reached:
        for field in model._meta.get_fields():
            accessor = field.get_accessor_name() if isinstance(field, models.ForeignObjectRel) else field.name
            if field.related_model and accessor in attributes:
                followed.append(field)
                reached += {field.related_model} - set(reached)
    return followed


def _through_model(relation: Any) -> Any:
    return (relation if isinstance(relation, models.ForeignObjectRel) else relation.remote_field).through


def _reached_by_delete(named: List[Any]) -> Set[Any]:
    """Django follows on_delete itself, so the server does not know these tables."""
    deleted, updated = list(named), set()
    for model in deleted:
        for relation in get_candidate_relations_to_delete(model._meta):
            if relation.on_delete is models.CASCADE and relation.related_model not in deleted:
                deleted.append(relation.related_model)
            elif relation.on_delete not in (models.DO_NOTHING, models.PROTECT, models.RESTRICT):
                updated.add(relation.related_model)
    return {*deleted, *updated}
