"""Finds where a data migration saves rows that it has read without a lock, or passes their values to update(). Needs nothing but the standard library.

It follows values through variables, collections and the project's own functions, in the order of the source. A value of unknown origin is
not reported, and neither is a loop around SQL.
"""

import ast
import enum
import inspect
import sys
from typing import AbstractSet, Any, Dict, Iterable, List, NamedTuple, Optional, Sequence, Set, Union

from .functions import Definition, definition_of, is_in_library, model_asked_for, unwrapped, variables_around

_MANAGERS = ("objects", "_default_manager", "_base_manager")
_QUERIES = ("all", "annotate", "exclude", "filter", "get_or_create", "in_bulk", "iterator", "only", "order_by", "select_related", "using")
_CREATIONS = ("create", "bulk_create", "create_user", "create_superuser", "update_or_create")  # the last one locks the row that it finds
_COLLECTING = ("add", "append", "extend", "insert", "setdefault")
_VALUES = ("aggregate", "count", "values", "values_list")
_KEYS = ("pk", "id")


class Origin(enum.IntEnum):
    """Of a value, or of the items in it. Where several are possible, the highest counts."""

    UNKNOWN = 0
    PRIVATE = 1  # no other transaction can write it, or what it refers to
    COMPUTED = 2  # from the fields of an unlocked row, but not that row
    MODEL = 3
    LOCKED = 4
    REBUILT = 5  # a new instance with the key of an unlocked row: save() may insert a copy, but bulk_update() overwrites that row
    OF_LOCKED = 6  # an attribute of a locked row: a current value, or a related row, which the lock does not cover
    UNLOCKED = 7  # a row, its key, or a query
    OF_UNLOCKED = 8  # any other attribute of an unlocked row


_MAY_BE_UNLOCKED = (Origin.OF_LOCKED, Origin.UNLOCKED, Origin.OF_UNLOCKED)
_OUTDATED = (Origin.COMPUTED, Origin.OF_UNLOCKED)


class Save(NamedTuple):
    file: str
    line: int
    function: str
    method: str


class _Search(NamedTuple):
    new_models: AbstractSet[str]
    found: Set[Save]
    callers: List[Definition]
    definitions: Dict[Any, Optional[Definition]]  # by code object
    loops: List[Any]  # around the current statement


def unlocked_saves(code: Any, gets_row: bool, is_atomic: bool, new_models: AbstractSet[str] = frozenset()) -> List[Save]:
    """`gets_row`: its second argument is a locked row. `new_models`, in lower case, have no other writers yet."""
    search, function = _Search(new_models, set(), [], {}, [code] * gets_row), unwrapped(code)
    if definition := _definition_of(function, search):
        bound = [Origin.UNKNOWN] * (inspect.ismethod(function) + len(getattr(code, "args", ())))
        arguments = [*bound, Origin.UNKNOWN, Origin.LOCKED if gets_row else Origin.UNKNOWN]
        _Reader(search, function, is_atomic).read(definition, arguments, {})
    return sorted(search.found)


class _Reader(ast.NodeVisitor):
    """Reads one call of `function`, or of a function that is nested in it. Visiting an expression returns its origin."""

    def __init__(self, search: _Search, function: Any, is_atomic: bool) -> None:
        self._search, self._function, self._is_atomic = search, function, is_atomic
        self._around = variables_around(function)
        self._variables: Dict[str, Origin] = {}
        self._nested: Dict[str, Definition] = {}
        self._created: Dict[str, str] = {}  # the variable of a row, by that of its flag from get_or_create()
        self._result = Origin.UNKNOWN
        self._compared: Set[str] = set()  # while it reads the values of an update(): the expressions that its filter requires

    def read(self, definition: Definition, arguments: Sequence[Origin], keywords: Dict[str, Origin]) -> Origin:
        if definition in self._search.callers:
            return Origin.UNKNOWN
        names = [parameter.arg for parameter in (*definition.args.posonlyargs, *definition.args.args)]
        self._variables.update({**dict.fromkeys(names, Origin.UNKNOWN), **dict(zip(names, arguments)), **keywords})
        self._search.callers.append(definition)
        if isinstance(definition, ast.Lambda):
            self._result = self._highest([definition.body])
        else:
            self._is_atomic |= any(map(_opens_transaction, definition.decorator_list))
            self._highest(definition.body)
        self._search.callers.pop()
        return self._result

    def _highest(self, nodes: Iterable[Optional[ast.AST]]) -> Origin:
        return max((self.visit(node) or Origin.UNKNOWN for node in nodes if node), default=Origin.UNKNOWN)

    def visit(self, node: ast.AST) -> Any:
        return Origin.UNKNOWN if self._compared and ast.dump(node) in self._compared else super().visit(node)

    def generic_visit(self, node: ast.AST) -> Origin:
        return self._highest(ast.iter_child_nodes(node))

    # ---- statements

    def visit_FunctionDef(self, node: ast.FunctionDef) -> None:
        self._nested[node.name] = node

    def visit_Import(self, node: ast.Import) -> None:
        """Nothing is imported here, so a module is known only if the project has loaded it."""
        for alias in node.names:
            module = alias.name if alias.asname else alias.name.partition(".")[0]
            self._around[alias.asname or module] = sys.modules.get(module)

    def visit_Return(self, node: Union[ast.Return, ast.Yield, ast.YieldFrom]) -> None:
        self._result = max(self._result, self._highest([node.value]))

    visit_Yield = visit_YieldFrom = visit_Return

    def visit_Assign(self, node: ast.Assign) -> None:
        origin = self._highest([node.value])
        clears = isinstance(node.value, ast.Constant) and node.value.value is None
        for target in node.targets:
            if clears and isinstance(target, ast.Attribute) and target.attr in _KEYS:  # save() then inserts a copy
                self._assign(target.value, Origin.PRIVATE)
            else:
                self._assign(target, origin)
                self._created.update(_creation_flag(target, node.value))

    def visit_NamedExpr(self, node: Union[ast.NamedExpr, ast.AnnAssign]) -> Origin:
        origin = self._highest([node.value])
        self._assign(node.target, origin)
        return origin

    visit_AnnAssign = visit_NamedExpr

    def visit_AugAssign(self, node: ast.AugAssign) -> None:
        self._collect(node.target, self._highest([node.value]))

    def visit_If(self, node: ast.If) -> None:
        self.visit(node.test)
        test, if_true, if_false = node.test, node.body, node.orelse
        if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
            test, if_true, if_false = test.operand, if_false, if_true
        self._either(if_true, if_false, self._created.get(test.id) if isinstance(test, ast.Name) else None)

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> None:
        self._either(node.body, [])

    def visit_For(self, node: ast.For) -> None:
        origin = self._highest([node.iter])
        for _ in range(2):  # the second pass sees what the first has collected
            self._assign(node.target, origin)
            self._repeat(node)
        self._either(node.orelse, [])

    def visit_While(self, node: ast.While) -> None:
        for _ in range(2):
            self.visit(node.test)
            self._repeat(node)
        self._either(node.orelse, [])

    def _repeat(self, loop: Union[ast.For, ast.While]) -> None:
        self._search.loops.append(loop)
        self._either(loop.body, [])
        self._search.loops.pop()

    def visit_With(self, node: ast.With) -> None:
        if self._is_atomic or not any(_opens_transaction(item.context_expr) for item in node.items):
            self.generic_visit(node)
            return
        queries = self._locked_names()  # they are lazy, and lock in each transaction that evaluates them
        self._is_atomic = True
        self.generic_visit(node)
        self._is_atomic = False
        self._variables.update(dict.fromkeys(self._locked_names() - queries, Origin.UNLOCKED))
        self._variables.update({name: Origin.OF_UNLOCKED for name, origin in self._variables.items() if origin is Origin.OF_LOCKED})

    def _locked_names(self) -> Set[str]:
        return {name for name, origin in self._variables.items() if origin is Origin.LOCKED}

    def _either(self, first: List[ast.stmt], second: List[ast.stmt], new_in_first: Optional[str] = None) -> None:
        before = dict(self._variables)
        if new_in_first:
            self._variables[new_in_first] = Origin.PRIVATE
        self._highest(first)
        after_first, self._variables = self._variables, before
        self._highest(second)
        for name, origin in after_first.items():
            self._variables[name] = max(origin, self._variables.get(name, origin))

    def _assign(self, target: ast.expr, origin: Origin) -> None:
        if isinstance(target, ast.Name):
            self._variables[target.id] = origin
            self._created = {flag: row for flag, row in self._created.items() if target.id not in (flag, row)}
        elif isinstance(target, (ast.Tuple, ast.List)):
            for item in target.elts:
                self._assign(item, origin)
        elif isinstance(target, (ast.Subscript, ast.Starred)):
            self._collect(target.value, origin)

    def _collect(self, collection: ast.expr, origin: Origin) -> None:
        if isinstance(collection, ast.Name):
            self._variables[collection.id] = max(origin, self.visit_Name(collection))
        elif isinstance(collection, ast.Subscript):
            self._collect(collection.value, origin)
        elif isinstance(collection, ast.Call) and isinstance(collection.func, ast.Attribute) and collection.func.attr == "setdefault":
            self._collect(collection.func.value, origin)

    # ---- expressions

    def visit_Name(self, node: ast.Name) -> Origin:
        return self._variables.get(node.id, Origin.UNKNOWN)

    def visit_Subscript(self, node: ast.Subscript) -> Origin:
        return _combined(self._highest([node.value]), [self._highest([node.slice])])

    def visit_BinOp(self, node: ast.expr) -> Origin:
        operands = []
        while isinstance(node, ast.BinOp):  # a long concatenation would exceed the recursion limit
            operands.append(node.right)
            node = node.left
        return self._highest([node, *reversed(operands)])

    def visit_Dict(self, node: ast.Dict) -> Origin:
        return self._highest(node.values)

    def visit_IfExp(self, node: ast.IfExp) -> Origin:
        return _combined(self._highest([node.body, node.orelse]), [self._highest([node.test])])

    def visit_ListComp(self, node: Union[ast.ListComp, ast.SetComp, ast.GeneratorExp, ast.DictComp]) -> Origin:
        outside = dict(self._variables)
        for generator in node.generators:
            self._assign(generator.target, self._highest([generator.iter]))
            self._highest(generator.ifs)
        self._search.loops.append(node)
        origin = self._highest([node.value if isinstance(node, ast.DictComp) else node.elt])
        self._search.loops.pop()
        self._variables = outside
        return origin

    visit_SetComp = visit_GeneratorExp = visit_DictComp = visit_ListComp

    def visit_Attribute(self, node: ast.Attribute) -> Origin:
        return _attribute(self._highest([node.value]), node.attr)

    def visit_Call(self, node: ast.Call) -> Origin:
        if _last_name(node.func) == "map" and len(node.args) > 1:
            return self.visit_Call(ast.copy_location(ast.Call(node.args[0], node.args[1:], []), node))
        arguments = [self._highest([argument]) for argument in node.args]
        keywords = {keyword.arg or "": self._highest([keyword.value]) for keyword in node.keywords}
        name, callee, given = _last_name(node.func), self._resolved(node.func), [*arguments, *keywords.values()]
        if name in ("Subquery", "Exists") or any(_last_name(getattr(one.value, "func", one.value)) == "OuterRef" for one in node.keywords):
            return Origin.PRIVATE  # the database evaluates it
        if name == "getattr" and arguments and arguments[0] is Origin.UNLOCKED:
            return Origin.OF_UNLOCKED
        if name == "get_model":
            return Origin.PRIVATE if model_asked_for(node).lower() in self._search.new_models else Origin.MODEL
        if isinstance(node.func, ast.Name) and name in self._nested:
            reader = _Reader(self._search, self._function, self._is_atomic)
            reader._variables, reader._nested = dict(self._variables), dict(self._nested)
            return reader.read(self._nested[name], arguments, keywords)
        if self._is_of_project(callee) and (definition := _definition_of(callee, self._search)):
            return _Reader(self._search, callee, self._is_atomic).read(definition, arguments, keywords)
        if name.endswith("Paginator"):
            return max(given, default=Origin.UNKNOWN)
        if isinstance(node.func, ast.Attribute) and callee is None and name != "through":
            return self._method(node, node.func, arguments, keywords)
        is_class = name[:1].isupper() or name == "through"
        if is_class or self._highest([node.func]) in (Origin.MODEL, Origin.PRIVATE):
            return Origin.REBUILT if any(keywords.get(key) in _MAY_BE_UNLOCKED for key in _KEYS) else _combined(Origin.PRIVATE, given)
        return _combined(max(arguments, default=Origin.UNKNOWN), given)  # as list() and enumerate() pass their items on

    def _method(self, call: ast.Call, method: ast.Attribute, arguments: List[Origin], keywords: Dict[str, Origin]) -> Origin:
        name, owner = method.attr, self._highest([method.value])
        if name == "save" and self._saved_by(call, method.value) in _MAY_BE_UNLOCKED:
            self._report(call, name)
        elif name == "bulk_update" and (arguments[0] if arguments else keywords.get("objs")) in (Origin.REBUILT, *_MAY_BE_UNLOCKED):
            self._report(call, name)
        elif name == "update" and owner in (Origin.LOCKED, Origin.UNLOCKED) and not arguments:
            if self._stores_outdated_values(call, _conditions(method.value)):
                self._report(call, name)
        elif name == "update":  # of a dictionary
            self._collect(method.value, _combined(Origin.UNKNOWN, [*arguments, *keywords.values()]))
        elif name in _COLLECTING and arguments:
            self._collect(method.value, arguments[-1])
        elif name == "refresh_from_db" and "from_queryset" in keywords:
            self._assign(method.value, keywords["from_queryset"])
        if name in _CREATIONS or _locks_related_rows(call):
            return Origin.PRIVATE
        if name == "select_for_update":
            return Origin.LOCKED
        is_related = isinstance(method.value, ast.Attribute) and owner in _MAY_BE_UNLOCKED
        if name in _QUERIES and (is_related or owner in (Origin.UNKNOWN, Origin.MODEL)):
            return Origin.UNLOCKED
        if name in _VALUES and owner is Origin.UNLOCKED and not _names_only_keys(call):
            return Origin.OF_UNLOCKED
        return _combined(owner, [*arguments, *keywords.values()])

    def _stores_outdated_values(self, update: ast.Call, conditions: Dict[str, ast.expr]) -> bool:
        """A filter for the value that was read makes the update() skip a row that has changed since."""
        keys = [self._highest([conditions[key]]) for key in _KEYS if key in conditions]
        if not (keys or self._search.loops) or Origin.OF_LOCKED in keys or Origin.LOCKED in keys:
            return False
        if any(self._highest([conditions.get(keyword.arg or "")]) in _OUTDATED for keyword in update.keywords):
            return False
        self._compared = {ast.dump(value) for value in conditions.values() if self._highest([value]) in _OUTDATED}
        origins = [self._highest([keyword.value]) for keyword in update.keywords]
        self._compared = set()
        return any(origin in _OUTDATED for origin in origins)

    def _saved_by(self, call: ast.Call, owner: ast.expr) -> Origin:
        """With positional arguments, it saves something else, such as an image. But ``row.file.save(name, content)`` saves the row too."""
        flags = {keyword.arg: getattr(keyword.value, "value", None) for keyword in call.keywords}
        if flags.get("force_insert") is True or flags.get("save") is False:
            return Origin.UNKNOWN
        if isinstance(owner, ast.Attribute) and owner.attr != "storage" and (len(call.args) == 2 or "content" in flags):
            return self._highest([owner.value])
        return Origin.UNKNOWN if call.args else self._highest([owner])

    def _report(self, call: ast.Call, method: str) -> None:
        self._search.found.add(Save(self._function.__code__.co_filename, call.lineno, self._function.__name__, method))

    def _resolved(self, node: ast.expr) -> Any:
        """The object that a global name stands for, also within a module or a class. None if it is not known."""
        value = None
        if isinstance(node, ast.Name) and node.id not in self._variables:
            value = self._around.get(node.id)
        elif isinstance(node, ast.Attribute):
            owner = self._resolved(node.value)
            value = inspect.getattr_static(owner, node.attr, None) if inspect.ismodule(owner) or inspect.isclass(owner) else None
        value = value.__func__ if isinstance(value, staticmethod) else value
        return inspect.unwrap(value) if inspect.isfunction(value) else value

    def _is_of_project(self, callee: Any) -> bool:
        if not inspect.isfunction(callee):
            return False
        package, own_package = (str(function.__module__).partition(".")[0] for function in (callee, self._function))
        return package == own_package or not is_in_library(callee.__code__.co_filename)


def _attribute(owner: Origin, name: str) -> Origin:
    """A model's attribute may be a manager."""
    if name == "object_list":  # of a Paginator's page
        return owner
    if owner is Origin.MODEL or (owner in (Origin.UNKNOWN, Origin.COMPUTED) and name in _MANAGERS):
        return Origin.UNLOCKED
    if owner is Origin.LOCKED:
        return Origin.OF_LOCKED
    return Origin.OF_UNLOCKED if owner is Origin.UNLOCKED and name not in (*_KEYS, *_MANAGERS, "through") else owner


def _combined(origin: Origin, inputs: Iterable[Origin]) -> Origin:
    """Of a value that also depends on these inputs, without containing them."""
    return max(origin, Origin.COMPUTED) if any(one in _OUTDATED for one in inputs) else origin


def _names_only_keys(call: ast.Call) -> bool:
    return bool(call.args) and all(getattr(argument, "value", None) in _KEYS for argument in call.args)


def _last_name(node: ast.expr) -> str:
    return node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""


def _creation_flag(target: ast.expr, value: ast.expr) -> Dict[str, str]:
    """{"created": "row"} for ``row, created = ….get_or_create()``."""
    names = [item.id for item in getattr(target, "elts", ()) if isinstance(item, ast.Name)]
    may_create = isinstance(value, ast.Call) and _last_name(value.func) == "get_or_create"
    return {names[1]: names[0]} if may_create and len(names) == 2 else {}


def _opens_transaction(node: ast.expr) -> bool:
    return _last_name(node.func if isinstance(node, ast.Call) else node) == "atomic"


def _locks_related_rows(query: ast.expr) -> bool:
    """Whether a chain of calls has select_related(), and a select_for_update() that is not limited to "self"."""
    calls: Dict[str, ast.Call] = {}
    while isinstance(query, ast.Call) and isinstance(query.func, ast.Attribute):
        calls[query.func.attr] = query
        query = query.func.value
    if "select_related" not in calls or "select_for_update" not in calls:
        return False
    limits = (keyword.value for keyword in calls["select_for_update"].keywords if keyword.arg == "of")
    return [getattr(item, "value", None) for limit in limits for item in getattr(limit, "elts", ())] != ["self"]


def _definition_of(function: Any, search: _Search) -> Optional[Definition]:
    code = getattr(function, "__code__", None)
    if code not in search.definitions:
        search.definitions[code] = definition_of(function)
    return search.definitions[code]


def _conditions(query: ast.expr) -> Dict[str, ast.expr]:
    """By field: the values that the filter() calls in a chain require."""
    found: Dict[str, ast.expr] = {}
    while isinstance(query, ast.Call) and isinstance(query.func, ast.Attribute):
        found.update((keyword.arg, keyword.value) for keyword in query.keywords if keyword.arg and query.func.attr == "filter")
        query = query.func.value
    return found
