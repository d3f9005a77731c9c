"""What can be wrong with a RunPython operation, which no SQL shows. Needs nothing but the standard library."""

import ast
import enum
import inspect
import sys
import textwrap
from typing import AbstractSet, Any, Callable, Dict, Iterator, List, NamedTuple, Optional, Set

from ..loop_form import is_loop
from ..sql.statements import statements
from .functions import model_asked_for, name_of, unwrapped, variables_around
from .unlocked_saves import unlocked_saves


class Finding(NamedTuple):
    """``line`` is that of ``file``, in which the function stands; 0 if it is not known."""

    rule: str
    severity: str
    message: str
    line: int
    file: str = ""
    hashed: str = ""  # as in lint.report.Finding


def look_at(operation: Any) -> List[Finding]:
    """The findings for a RunPython, or for any object with ``code`` and ``reverse_code``."""
    found: List[Finding] = []
    if operation.reverse_code is None:
        found.append(
            Finding(
                "no-way-back", "warning", f"{name_of(operation.code)}() has no reverse_code, and so the migration cannot be reverted", 0
            )
        )
    for function in (operation.code, operation.reverse_code):
        if function is not None:
            backward = function is not operation.code  # the SQL of a revert is not linted in RunSQL either
            findings = _look_at_function(function, not is_loop(operation), set())
            found.extend(one for one in findings if one not in found and not (backward and one.rule == "sql-in-python"))
    return found


def look_at_saves(operation: Any, is_atomic: bool, new_models: AbstractSet[str]) -> Iterator[Finding]:
    """`is_atomic`: its migration is. `new_models`: those that the migration creates, in lower case."""
    gets_row = is_loop(operation)
    for function in filter(None, (operation.code, operation.reverse_code)):
        for save in unlocked_saves(function, gets_row, is_atomic or gets_row or bool(operation.atomic), new_models):
            does = "update() with values from" if save.method == "update" else f"{save.method}() for"
            message = f"{save.function}() calls {does} rows that were read without a lock, which can undo the application's writes"
            yield Finding("unlocked-save", "error", message, save.line, save.file)


def _look_at_function(function: Callable[..., Any], gets_editor: bool, seen: Set[str]) -> Iterator[Finding]:
    function, partial = unwrapped(function), function
    code = getattr(function, "__code__", None)
    if code is None:  # built in
        return
    name, file, first = name_of(function), code.co_filename, code.co_firstlineno
    seen.add(name)
    tree = _tree(function)
    if tree is None:  # a lambda within an expression, or a function without source
        for known in code.co_names:
            if _is_model(getattr(function, "__globals__", {}).get(known)):
                yield _imported(name, known, first, file)
        return
    named = [argument.arg for argument in tree.args.args[inspect.ismethod(function) :]]
    usual = len(named) >= 2 and named[0] in ("apps", "_apps") and named[1] in ("schema_editor", "_schema_editor")
    if gets_editor and name != "noop" and partial is function and not usual:
        message = f"{name}() should take (apps, schema_editor)"
        yield Finding("python-arguments", "note", message, first, file, hashed=f"{message}, as every reader expects")
    yield from (one._replace(line=first + one.line - 1, file=file) for one in _models(tree, name, function))
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign) and len(node.targets) == 1 and isinstance(node.targets[0], ast.Name):
            model = model_asked_for(node.value)
            if model and model.replace("_", "").lower() != node.targets[0].id.replace("_", "").lower():
                variable, line = node.targets[0].id, first + node.lineno - 1
                message = f"{name}() assigns the model {model} to a variable named {variable}"
                yield Finding("model-variable", "note", message, line, file, hashed=f"{name}() calls the model {model} {variable}")
        if isinstance(node, ast.Call) and (sql := _executed_sql(node, function)):
            yield Finding("sql-in-python", "warning", f"{name}() executes SQL that is not checked: {sql}", first + node.lineno - 1, file)
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):  # also check the functions that it calls in the same file
            called = getattr(function, "__globals__", {}).get(node.func.id)
            if inspect.isfunction(called) and called.__module__ == function.__module__ and called.__name__ not in seen:
                yield from _look_at_function(called, False, seen)


def _executed_sql(call: ast.Call, function: Any) -> str:
    """How the statement of an execute() call begins. Empty for other calls, and for SQL that is known to be only queries."""
    given = [*call.args[:1], *(keyword.value for keyword in call.keywords if keyword.arg == "sql")]
    if not isinstance(call.func, ast.Attribute) or call.func.attr not in ("execute", "executemany", "executescript") or not given:
        return ""
    argument = given[0]
    text = variables_around(function).get(argument.id) if isinstance(argument, ast.Name) else getattr(argument, "value", None)
    if isinstance(argument, ast.JoinedStr):
        text = "".join(str(part.value) if isinstance(part, ast.Constant) else "…" for part in argument.values)
    if not isinstance(text, str):
        return "a statement that is built at run time"
    changing = [one for one in statements(text) if one.split()[0].upper() not in ("SELECT", "SHOW", "SET")]
    return textwrap.shorten(changing[0], 80, placeholder=" …") if changing else ""


def _imported(function: str, model: str, line: int, file: str = "") -> Finding:
    return Finding(
        "imported-model",
        "error",
        f"{function}() uses the model {model} as imported, instead of its historical version from apps.get_model()",
        line,
        file,
        hashed=f"{function}() uses the model {model} as it is today, and the migration runs with the tables of its own time",
    )


def _models(tree: ast.FunctionDef, name: str, function: Any) -> Iterator[Finding]:
    """Reports the first use of each model that does not come from apps.get_model()."""
    around = variables_around(function)
    imported: Dict[str, Any] = {}  # by local name
    own: Set[str] = {argument.arg for argument in tree.args.args}
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                what = _from_module(node, alias.name, around)
                if what is not None:
                    imported[alias.asname or alias.name] = what
        elif isinstance(node, ast.Import):
            for alias in node.names:
                module = alias.name if alias.asname else alias.name.partition(".")[0]
                imported[alias.asname or module] = sys.modules.get(module)
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            own.add(node.id)
    told: Set[str] = set()
    hints = [getattr(node, kind, None) for node in ast.walk(tree) for kind in ("annotation", "returns")]
    hinting = {id(node) for hint in hints if hint for node in ast.walk(hint)}
    uses = {id(node.value): node for node in ast.walk(tree) if isinstance(node, ast.Attribute)}
    for node in sorted((one for one in ast.walk(tree) if isinstance(one, (ast.Name, ast.ImportFrom))), key=lambda one: one.lineno):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                if imported.get(alias.asname or alias.name) is _UNSEEN:  # its module is not loaded
                    yield _imported(name, alias.name, node.lineno)
            continue
        if not isinstance(node.ctx, ast.Load) or node.id in told or id(node) in hinting:
            continue
        what = imported[node.id] if node.id in imported else None if node.id in own else around.get(node.id)
        use = uses.get(id(node))
        while inspect.ismodule(what) and use:
            what, use = getattr(what, use.attr, None), uses.get(id(use))
        used = use.attr if use else ""
        if used == "get_model" and what is not None and what is getattr(sys.modules.get("django.apps"), "apps", None):
            told.add(node.id)
            yield _imported(name, "of django.apps.apps.get_model()", node.lineno)
        elif getattr(what, "__name__", "") == "get_user_model" or (_is_model(what) and not _is_constant(what, used)):
            told.add(node.id)
            yield _imported(name, str(getattr(what, "__name__", "")) if _is_model(what) else "of get_user_model()", node.lineno)


_UNSEEN = object()


def _from_module(node: ast.ImportFrom, name: str, around: Dict[str, Any]) -> Any:
    """The object that `from … import name` would bind, if its module is loaded. Modules with models always are."""
    module = node.module or ""
    if node.level:
        package = str(around.get("__package__") or "").split(".")
        module = ".".join([*package[: len(package) - node.level + 1], *([module] if module else [])])
    found = getattr(sys.modules.get(module), name, sys.modules.get(f"{module}.{name}"))
    if found is not None:
        return found
    looks = name == "models" if not node.module else "models" in module.split(".") and name[:1].isupper() and not name.isupper()
    return _UNSEEN if looks and not module.startswith("django.") else None


def _is_constant(model: Any, name: str) -> bool:
    """Whether the attribute is a constant or a choices class, neither of which depends on the schema."""
    return name.isupper() or isinstance(inspect.getattr_static(model, name, None), enum.EnumMeta)


def _is_model(value: Any) -> bool:
    return isinstance(value, type) and hasattr(value, "_meta") and hasattr(value, "_default_manager")


def _tree(function: Callable[..., Any]) -> "Optional[ast.FunctionDef]":
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(function)))
    except (OSError, TypeError, SyntaxError):  # SyntaxError: a lambda within an expression
        return None
    return next((node for node in tree.body if isinstance(node, ast.FunctionDef)), None)
