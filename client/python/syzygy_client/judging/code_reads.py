"""Which models the function of a RunPython or ForEachRow may read. No code is executed. What cannot be followed counts as a read.

Python reaches the database only through its arguments, or through a name outside the function. Those values are followed through variables
and the project's functions, regardless of the order of the statements.
"""

import ast
import builtins
import functools
import importlib.util
import inspect
import sys
from dataclasses import dataclass, field
from typing import Any, Dict, FrozenSet, Iterable, NamedTuple, Optional, Sequence, Set, Tuple, Union

from django.apps import apps
from django.apps.registry import Apps
from django.db import connection, connections
from django.db.migrations import RunPython
from django.db.models import Manager, Model, QuerySet

from ..analysis.loop_form import is_loop
from ..analysis.python.functions import Definition, definition_of, is_in_library, unwrapped, variables_around
from .history import Label

UNKNOWN: Label = ("", "")

_MANAGERS = ("objects", "_default_manager", "_base_manager", "default_manager", "base_manager")
_INSERTS = ("create", "bulk_create", "create_user", "create_superuser")
_UPSERTS = ("get_or_create", "update_or_create")  # they only insert if nothing uses their result
_ROUTING = ("using", "db_manager")
_OF_SCHEMA = ("_meta", "__name__")
_DATABASE_FACTS = (
    "alias",
    "vendor",
    "features",
    "settings_dict",
    "in_atomic_block",
    "quote_name",
    "ops",
    "introspection",
    "fetchone",
    "fetchall",
)
_WITHOUT_ROWS = ("allow_migrate_model", "db_for_read", "db_for_write", "is_installed")  # methods that take a model or an app
_EXECUTING = ("execute", "executemany", "executescript", "callproc", "copy", "copy_expert")
_DYNAMIC = ("eval", "exec", "globals", "__import__", "import_module", "import_string", "call_command")
_NESTING_MAX = 4  # of the global collections that are searched for models and functions


@dataclass
class Uses:
    read: Set[Label] = field(default_factory=set)
    inserted: Set[Label] = field(default_factory=set)
    sql: Set[str] = field(default_factory=set)  # that it executes
    relations: Set[str] = field(default_factory=set)  # the names through which it may reach the rows of another model


class _Access(NamedTuple):
    """A value that leads to the database."""

    kind: str  # "apps", "database", "model", "manager" or "row"
    model: Label = UNKNOWN


@dataclass(frozen=True)
class _Outer:
    """A module, class or function that is defined outside the code."""

    identity: int
    value: Any = field(compare=False)


@dataclass(eq=False)
class _Scope:
    """The variables of a function. The functions that are nested in it share them."""

    around: Dict[str, Any]
    variables: Dict[str, "_Values"] = field(default_factory=dict)


class _Function(NamedTuple):
    definition: Definition
    scope: _Scope


_Values = FrozenSet[Union[_Access, _Outer, _Function]]
_NOTHING: _Values = frozenset()
_APPS, _DATABASE = _Access("apps"), _Access("database")


def uses_of(operation: Any, app: str) -> Uses:
    """`app` has the operation's migration."""
    if operation.code is RunPython.noop:
        return Uses()
    search = _Search(_module_of(unwrapped(operation.code)))
    second = _Access("row", _label(operation.model_label(app))) if is_loop(operation) else _DATABASE
    try:
        search.run(operation.code, [frozenset([_APPS]), frozenset([second])])
    except Exception:  # the names outside the code stand for arbitrary objects
        search.uses.read.add(UNKNOWN)
    search.uses.read.update([second.model] if is_loop(operation) else [])
    return search.uses


class _Search:
    def __init__(self, module: str) -> None:
        self.uses = Uses()
        self._package = module.partition(".")[0]  # of the migration; a project may be installed like a library
        self._results: Dict[_Function, _Values] = {}  # of each function that may be called
        self._functions: Dict[Any, Optional[_Function]] = {}
        self._has_grown = False

    def run(self, code: Any, arguments: Sequence[_Values]) -> None:
        if not self.enter(code, arguments, {}):
            self.uses.read.add(UNKNOWN)
        while self._has_grown:
            self.uses, self._has_grown = Uses(), False  # only the last pass knows every value
            for function in list(self._results):
                _Reader(self, function).read()

    def add(self, known: Dict[Any, _Values], key: Any, values: _Values) -> None:
        if key not in known or not values <= known[key]:
            known[key], self._has_grown = known.get(key, _NOTHING) | values, True

    def add_result(self, function: _Function, values: _Values) -> None:
        self.add(self._results, function, values)

    def enter(self, callee: Any, arguments: Sequence[_Values], keywords: Dict[str, _Values]) -> Optional[_Function]:
        """Binds the arguments of a function, a method or a partial(). None if it has no source."""
        while isinstance(callee, functools.partial):
            arguments = [*map(self.values_of, callee.args), *arguments]
            keywords = {**{name: self.values_of(value) for name, value in callee.keywords.items()}, **keywords}
            callee = callee.func
        plain = unwrapped(callee)
        if inspect.ismethod(plain):
            arguments, plain = [self.values_of(plain.__self__), *arguments], plain.__func__
        if not inspect.isfunction(plain):
            return None
        if plain not in self._functions:
            definition = definition_of(plain)
            self._functions[plain] = _Function(definition, _Scope(variables_around(plain))) if definition else None
        if function := self._functions[plain]:
            self.bind(function, arguments, keywords)
        return function

    def bind(self, function: _Function, arguments: Sequence[_Values], keywords: Dict[str, _Values]) -> _Values:
        """Returns what the function is known to return so far."""
        signature, variables = function.definition.args, function.scope.variables
        positional = [one.arg for one in (*signature.posonlyargs, *signature.args)]
        named = [*positional, *(one.arg for one in signature.kwonlyargs)]
        given = {**dict(zip(positional, arguments)), **keywords}
        for name in named:
            self.add(variables, name, given.pop(name, _NOTHING))
        for rest in filter(None, (signature.vararg, signature.kwarg)):
            self.add(variables, rest.arg, _union([*arguments[len(positional) :], *given.values()]))
        self.add_result(function, _NOTHING)
        return self._results[function]

    def values_of(self, value: Any, depth: int = 0) -> _Values:
        """For an object outside the code. Only its type is asked, because isinstance() would evaluate a lazy object."""
        kind = type(value)
        if value is connection or value is connections:
            return frozenset([_DATABASE])
        if issubclass(kind, Apps):
            return frozenset([_APPS])
        if issubclass(kind, type) and issubclass(value, Model) and hasattr(value, "_meta"):
            return frozenset([_Access("model", _label(value._meta.label))])
        if issubclass(kind, (Manager, QuerySet)):
            return frozenset([_Access("manager", _label(value.model._meta.label))])
        if issubclass(kind, (list, tuple, set, frozenset, dict)):
            items = [*value, *(value.values() if issubclass(kind, dict) else ())] if depth < _NESTING_MAX else []
            return _union(self.values_of(item, depth + 1) for item in items)
        is_data = kind in (str, bytes, int, float, bool, type(None)) or kind.__module__ in ("django.conf", "django.utils.functional")
        return _NOTHING if is_data else frozenset([_Outer(id(value), value)])

    def escape(self, values: _Values) -> None:
        """They pass to code that is not followed."""
        for value in values:
            if isinstance(value, _Function):
                self.bind(value, [], {})
            elif isinstance(value, _Outer):
                self.call(value.value, [], {})
            elif value.kind != "row":
                self.uses.read.add(value.model)

    def call(self, callee: Any, arguments: Sequence[_Values], keywords: Dict[str, _Values]) -> _Values:
        """For an object outside the code."""
        plain = unwrapped(callee)
        subject = plain if inspect.isfunction(getattr(plain, "__func__", plain)) and not inspect.isclass(callee) else callee
        name, module = getattr(subject, "__name__", ""), _module_of(subject)
        if name == "get_user_model":
            return frozenset([_Access("model")])
        is_own = self.is_of_project(module)
        if is_own and inspect.isclass(callee):
            self._enter_methods(callee)
        elif is_own and (function := self.enter(callee, arguments, keywords)):
            return self._results[function]
        elif is_own and not callable(callee) and not inspect.ismodule(callee):
            self._enter_methods(type(callee))
        elif is_own or name in _DYNAMIC or _has_models(module):
            self.uses.read.add(UNKNOWN)
        passed = _union([*arguments, *keywords.values()])
        self.escape(passed)
        return _rows_in(passed)

    def is_of_project(self, module: str) -> bool:
        package = module.partition(".")[0]
        return package not in ("django", "syzygy_client", *sys.builtin_module_names) and (
            package == self._package or not _is_library(package)
        )

    def _enter_methods(self, kind: type) -> None:
        for base in kind.__mro__:
            for member in vars(base).values() if self.is_of_project(base.__module__) else ():
                member = getattr(member, "fget", None) or getattr(member, "__func__", member)
                if inspect.isfunction(member):
                    self.enter(member, [], {})  # one without source is generated, as in a dataclass
                else:
                    self.escape(frozenset(one for one in self.values_of(member) if isinstance(one, _Access)))


class _Reader(ast.NodeVisitor):
    """Reads one function once. Visiting a node returns the values that it may have or contain."""

    def __init__(self, search: _Search, function: _Function) -> None:
        self._search, self._uses, self._function, self._scope = search, search.uses, function, function.scope
        self._statement: Optional[ast.expr] = None  # the latest expression whose result is unused

    def read(self) -> None:
        definition = self._function.definition
        self._search.escape(self._all([*definition.args.defaults, *definition.args.kw_defaults]))
        if isinstance(definition, ast.Lambda):
            self._statement = definition.body
            self._search.add_result(self._function, self._all([definition.body]))
        else:
            self._all(definition.body)

    def _all(self, nodes: Iterable[Optional[ast.AST]]) -> _Values:
        return _union([self.visit(node) or _NOTHING for node in nodes if node])

    def generic_visit(self, node: ast.AST) -> _Values:
        return self._all(ast.iter_child_nodes(node))

    def _assign(self, target: Optional[ast.expr], values: _Values) -> None:
        if isinstance(target, ast.Name):
            self._search.add(self._scope.variables, target.id, values)
        elif isinstance(target, (ast.Tuple, ast.List)):
            for item in target.elts:
                self._assign(item, values)
        elif isinstance(target, (ast.Subscript, ast.Starred)):
            self._assign(target.value, values)
        elif target:
            self._search.escape(values)

    # ---- statements

    def visit_Expr(self, node: ast.Expr) -> None:
        self._statement = node.value
        self.visit(node.value)

    def visit_FunctionDef(self, node: ast.FunctionDef) -> None:
        self._search.add(self._scope.variables, node.name, self.visit_Lambda(node))

    def visit_Import(self, node: ast.Import) -> None:
        for alias in node.names:
            package = alias.name.partition(".")[0]
            self._import(alias.asname or package, alias.name, sys.modules.get(alias.name if alias.asname else package))

    def visit_ImportFrom(self, node: ast.ImportFrom) -> None:
        module = importlib.util.resolve_name("." * node.level + (node.module or ""), self._scope.around.get("__package__") or "__main__")
        for alias in node.names:
            found = getattr(sys.modules.get(module), alias.name, sys.modules.get(f"{module}.{alias.name}"))
            self._import(alias.asname or alias.name, f"{module}.{alias.name}", found)

    def _import(self, variable: str, name: str, found: Any) -> None:
        """Nothing is imported here, so `found` is None unless the project has loaded it."""
        self._search.add(self._scope.variables, variable, self._search.values_of(found))
        if found is None and (self._search.is_of_project(name) or _has_models(name) or name.rpartition(".")[2] in _DYNAMIC):
            self._uses.read.add(UNKNOWN)

    def visit_Return(self, node: Union[ast.Return, ast.Yield, ast.YieldFrom]) -> None:
        self._search.add_result(self._function, self._all([node.value]))

    visit_Yield = visit_YieldFrom = visit_Return

    def visit_Assign(self, node: ast.Assign) -> None:
        for target in node.targets:
            self._assign(target, self._all([node.value]))

    def visit_NamedExpr(self, node: Union[ast.NamedExpr, ast.AnnAssign, ast.AugAssign]) -> _Values:
        values = self._all([node.value])
        self._assign(node.target, values)
        return values

    visit_AnnAssign = visit_AugAssign = visit_NamedExpr

    def visit_comprehension(self, node: ast.comprehension) -> None:
        self._assign(node.target, self._all([node.iter]))
        self._all(node.ifs)

    def visit_For(self, node: ast.For) -> None:
        self._assign(node.target, self._all([node.iter]))
        self._all([*node.body, *node.orelse])

    def visit_withitem(self, node: ast.withitem) -> None:
        self._assign(node.optional_vars, self._all([node.context_expr]))

    # ---- expressions

    def visit_Lambda(self, node: Definition) -> _Values:
        function = _Function(node, self._scope)
        self._search.bind(function, [], {})
        return frozenset([function])

    def visit_Compare(self, node: Union[ast.Compare, ast.JoinedStr]) -> None:
        self.generic_visit(node)

    visit_JoinedStr = visit_Compare

    def visit_Name(self, node: ast.Name) -> _Values:
        if node.id in self._scope.variables:
            return self._scope.variables[node.id]
        return self._search.values_of(self._scope.around.get(node.id, getattr(builtins, node.id, None)))

    def visit_Attribute(self, node: ast.Attribute) -> _Values:
        return self._attribute(self._all([node.value]), node.attr)

    def _attribute(self, owners: _Values, name: str) -> _Values:
        if name in _MANAGERS and not owners - _rows_in(owners):
            self._uses.read.add(UNKNOWN)
        return _union(self._attribute_of(owner, name) for owner in owners)

    def _attribute_of(self, owner: Union[_Access, _Outer, _Function], name: str) -> _Values:
        if isinstance(owner, _Function):
            return _NOTHING
        if isinstance(owner, _Outer):
            member = inspect.getattr_static(owner.value, name, None)
            is_method = isinstance(member, (classmethod, property)) or (callable(member) and not inspect.ismodule(owner.value))
            if member is None or is_method or isinstance(member, staticmethod):
                self._search.escape(frozenset([owner]))
                return _NOTHING
            return self._search.values_of(member)
        if owner.kind == "database":
            return _NOTHING if name in _DATABASE_FACTS else frozenset([owner])
        if owner.kind == "row":
            self._uses.relations.add(name)
            return frozenset([_Access("row")])
        if owner.kind == "model" and name in _OF_SCHEMA:
            return frozenset([owner._replace(kind="row")])
        if owner.kind == "model":
            return _NOTHING if name[0].isupper() else frozenset([owner._replace(kind="manager")])  # a constant, or else a manager
        if owner.kind == "manager" and name in ("through", *_MANAGERS):  # of a many-to-many field
            return frozenset([owner])
        self._uses.read.add(owner.model)
        return _NOTHING

    def visit_Call(self, node: ast.Call) -> _Values:
        is_statement = node is self._statement
        arguments = [self._all([argument]) for argument in node.args]
        keywords = {keyword.arg or "": self._all([keyword.value]) for keyword in node.keywords}
        passed = _union([*arguments, *keywords.values()])
        self._uses.relations.update(name.partition("__")[0] for name in _lookups(node))
        if not isinstance(node.func, ast.Attribute):
            return self._call(node, self._all([node.func]), arguments, keywords)
        owners, name = self._all([node.func.value]), node.func.attr
        accesses = [owner for owner in owners if isinstance(owner, _Access)]
        if name in _WITHOUT_ROWS:
            return _NOTHING
        if name == "get_model":
            return frozenset([_Access("model", self._model_asked_for(node))])
        if name in _EXECUTING and (_DATABASE in accesses or name.startswith("execute")):
            sql = self._text(next(iter([*node.args, *(keyword.value for keyword in node.keywords)]), None))
            if sql is None:
                self._uses.read.add(UNKNOWN)
            else:
                self._uses.sql.add(sql)
            return _NOTHING
        if accesses == [_DATABASE]:  # a schema editor's methods take a model, but read none of its rows
            return self._attribute(owners, name)
        results = [self._method(owner, name, is_statement) for owner in accesses if owner != _DATABASE]
        return _union([*results, _rows_in(passed), self._call(node, self._attribute(owners - set(accesses), name), arguments, keywords)])

    def _method(self, owner: _Access, name: str, is_statement: bool) -> _Values:
        row = frozenset([owner._replace(kind="row")])
        if owner.kind == "row":
            return row
        if owner.kind == "manager" and name in _ROUTING:
            return frozenset([owner])
        only_inserts = owner.kind == "manager" and (name in _INSERTS or (name in _UPSERTS and is_statement))
        if name in (*_INSERTS, *_UPSERTS):
            self._uses.inserted.add(owner.model)
        if not only_inserts:
            self._uses.read.add(owner.model)
        return row

    def _call(self, node: ast.Call, callees: _Values, arguments: Sequence[_Values], keywords: Dict[str, _Values]) -> _Values:
        is_unpacked = "" in keywords or any(isinstance(argument, ast.Starred) for argument in node.args)
        if is_unpacked or not callees:
            self._search.escape(_union([*arguments, *keywords.values()]))
        results = []
        for callee in callees:
            if isinstance(callee, _Function):
                results.append(self._search.bind(callee, arguments, keywords))
            elif isinstance(callee, _Outer):
                results.append(self._search.call(callee.value, arguments, keywords))
            elif callee.kind == "model":
                self._uses.inserted.add(callee.model)
                results.append(frozenset([callee._replace(kind="row")]))
            elif callee.kind != "row":
                self._uses.read.add(callee.model)
        return _union(results)

    def _model_asked_for(self, call: ast.Call) -> Label:
        keywords = {keyword.arg: keyword.value for keyword in call.keywords}
        parts = [
            self._text(node) for node in (*call.args[:2], *(keywords[name] for name in ("app_label", "model_name") if name in keywords))
        ]
        return UNKNOWN if None in parts else _label(".".join(map(str, parts)))

    def _text(self, node: Optional[ast.expr]) -> Optional[str]:
        """The value of a string literal or a global constant."""
        is_global = isinstance(node, ast.Name) and node.id not in self._scope.variables
        value = self._scope.around.get(getattr(node, "id", "")) if is_global else getattr(node, "value", None)
        return value if type(value) is str else None


def _union(values: Iterable[_Values]) -> _Values:
    return _NOTHING.union(*values)


def _rows_in(values: _Values) -> _Values:
    return frozenset(value for value in values if isinstance(value, _Access) and value.kind == "row")


def _label(name: str) -> Label:
    app, _, model = name.rpartition(".")
    return app, model.lower()


def _lookups(call: ast.Call) -> Tuple[str, ...]:
    """Its arguments that follow a relation, such as ``customer__name``."""
    names = [*(keyword.arg for keyword in call.keywords), *(getattr(argument, "value", None) for argument in call.args)]
    return tuple(name for name in names if isinstance(name, str) and "__" in name and not name.endswith("__isnull"))


def _module_of(value: Any) -> str:
    is_named = inspect.isroutine(value) or inspect.isclass(value)
    return value.__name__ if inspect.ismodule(value) else getattr(value if is_named else type(value), "__module__", None) or "builtins"


def _is_library(package: str) -> bool:
    spec = getattr(sys.modules[package], "__spec__", None) if package in sys.modules else importlib.util.find_spec(package)
    return spec is not None and (spec.origin == "frozen" or any(map(is_in_library, spec.submodule_search_locations or [spec.origin or ""])))


def _has_models(module: str) -> bool:
    """Whether a library's module may query models by itself. Of Django's, only those that create permissions and content types do."""
    package = module.partition(".")[0]
    if package == "django":
        return ".management" in module or module.startswith("django.core.serializers")
    return any(config.name.partition(".")[0] == package and config.models for config in apps.get_app_configs())
