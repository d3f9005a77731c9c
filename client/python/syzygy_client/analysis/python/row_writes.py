"""Whether Python code may insert rows, and which fields it may assign. It errs towards writing too much."""

import ast
import inspect
import re
from typing import Any, FrozenSet, Iterator, NamedTuple, Optional, Set

from .functions import unwrapped

_INSERTING = {"create", "bulk_create", "get_or_create", "update_or_create", "copy", "deepcopy", "execute", "executemany", "add"}
_ONLY_READING = {
    "F", "OuterRef", "Q", "When", "aggregate", "alias", "annotate", "defer", "distinct", "exclude", "filter", "get", "get_model", "getattr",
    "only", "order_by", "select_related", "values", "values_list",
}  # fmt: skip


class RowWrites(NamedTuple):
    inserts: bool
    assigned: FrozenSet[str]  # in lower case; includes words that are not fields


def writes_of(function: Any) -> Optional[RowWrites]:
    """Of the function's whole module, which has its helpers. None without source."""
    function = unwrapped(function)
    try:
        tree = ast.parse(inspect.getsource(inspect.getmodule(function) or function))
    except (OSError, TypeError, SyntaxError):
        return None
    assigned = frozenset(word for text in _assigned(tree) for word in re.findall(r"\w+", text.lower()))
    calls = [node for node in ast.walk(tree) if isinstance(node, ast.Call)]
    inserting = _INSERTING | _model_variables(tree)
    saves_copy = any(name in ("pk", "id", "adding") for name in _stored(tree))
    inserts = saves_copy or any(_name(call.func) in inserting or _is_model(call.func) for call in calls)
    return RowWrites(inserts, assigned | {name[: -len("_id")] for name in assigned if name.endswith("_id")})


def _assigned(node: ast.AST) -> Iterator[str]:
    """Attributes, keyword arguments and strings, apart from the direct arguments of a call that only reads."""
    children = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.Call) and _name(node.func) in _ONLY_READING:
        children = [child.value if isinstance(child, ast.keyword) else child for child in children]
        children = [child for child in children if not isinstance(child, ast.Constant)]
    elif isinstance(node, ast.Attribute) and not isinstance(node.ctx, ast.Load):
        yield node.attr
    elif isinstance(node, ast.keyword) and node.arg:
        yield node.arg
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield node.value
    elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):  # a docstring
        return
    for child in children:
        yield from _assigned(child)


def _stored(tree: ast.AST) -> Iterator[str]:
    return (node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store))


def _model_variables(tree: ast.AST) -> Set[str]:
    assignments = (node for node in ast.walk(tree) if isinstance(node, ast.Assign))
    of_models = (node for node in assignments if any(map(_is_model, getattr(node.value, "elts", [node.value]))))
    return {name.id for node in of_models for target in node.targets for name in ast.walk(target) if isinstance(name, ast.Name)}


def _is_model(value: ast.AST) -> bool:
    if isinstance(value, ast.Call):
        return _name(value.func) in ("get_model", "type")
    return _name(value) in ("__class__", "model")


def _name(node: ast.AST) -> str:
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))
