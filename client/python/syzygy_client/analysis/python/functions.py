"""Inspects the functions of a data migration without calling them. Needs nothing but the standard library."""

import ast
import functools
import inspect
import linecache
import sysconfig
from contextlib import suppress
from typing import Any, Dict, Optional, Set, Union

Definition = Union[ast.FunctionDef, ast.Lambda]

_LIBRARIES = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))


def name_of(function: Any) -> str:
    return getattr(unwrapped(function), "__name__", "?")


def expects_editor(function: Any) -> bool:
    """Whether it was evidently written for RunPython."""
    with suppress(ValueError):  # built in
        return list(inspect.signature(function).parameters)[1:2] in (["schema_editor"], ["_schema_editor"])
    return False


def unwrapped(function: Any) -> Any:
    """The underlying function of a partial(), a decorated function or a callable object."""
    while isinstance(function, functools.partial):
        function = function.func
    function = inspect.unwrap(function)
    return function.__call__ if callable(function) and not inspect.isroutine(function) else function


def variables_around(function: Any) -> Dict[str, Any]:
    """The global and closure variables of a function, by name."""
    around = dict(getattr(function, "__globals__", {}))
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with suppress(ValueError):  # never assigned
            around[name] = cell.cell_contents
    return around


def is_in_library(path: str) -> bool:
    return path.startswith(_LIBRARIES)


def definition_of(function: Any) -> Optional[Definition]:
    """None without source. It is taken from the whole file, because the lines of a lambda cannot be parsed alone."""
    code = getattr(function, "__code__", None)
    if code is None:
        return None
    tree = ast.parse("".join(linecache.getlines(code.co_filename, function.__globals__)))
    definitions = (node for node in ast.walk(tree) if isinstance(node, (ast.FunctionDef, ast.Lambda)))
    on_line = [node for node in definitions if _first_line(node) == code.co_firstlineno]
    words = {*code.co_names, *code.co_varnames, *(one for one in code.co_consts if isinstance(one, str))}
    return min(on_line, key=lambda node: len(words ^ _words(node)), default=None)  # a line can have several lambdas


def _words(definition: Definition) -> Set[str]:
    values = (getattr(node, name, None) for node in ast.walk(definition) for name in ("id", "attr", "arg", "value"))
    return {value for value in values if isinstance(value, str)}


def _first_line(definition: Definition) -> int:
    decorators = definition.decorator_list if isinstance(definition, ast.FunctionDef) else []
    return decorators[0].lineno if decorators else definition.lineno


def model_asked_for(call: ast.expr) -> str:
    """The model's name in apps.get_model("app", "Model") or apps.get_model("app.Model")."""
    if not isinstance(call, ast.Call) or not isinstance(call.func, ast.Attribute) or call.func.attr != "get_model":
        return ""
    values = [*call.args[:2], *(keyword.value for keyword in call.keywords if keyword.arg == "model_name")]
    name = values[-1].value if values and isinstance(values[-1], ast.Constant) else None
    return name.rpartition(".")[2] if isinstance(name, str) else ""


def place_in_migration(error: BaseException) -> str:
    """The innermost line of a migration that it went through, such as shop/migrations/0002_fill.py:14."""
    place, trace = "", error.__traceback__
    while trace is not None:
        name = trace.tb_frame.f_code.co_filename
        parts = name.replace("\\", "/").split("/")
        if "migrations" in parts[:-1] and "django" not in parts:
            place = f"{'/'.join(parts[-3:])}:{trace.tb_lineno}"
        trace = trace.tb_next
    return place
