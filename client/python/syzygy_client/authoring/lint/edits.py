"""Which operations of a migration a branch has edited. The others have passed the linter, or have shipped, so they are not judged again."""

import ast
import re
from typing import List, NamedTuple, Optional, Set

from ...online.steps_file import assigned_name

# What projects change in old migrations, as for a squash or a translation. None of it alters what applying one does.
_IDLE_ATTRIBUTES = ("dependencies", "initial", "replaces", "run_before")
_IDLE_ARGUMENTS = ("choices", "elidable", "help_text", "reverse_code", "reverse_sql", "validators", "verbose_name")


class _Outline(NamedTuple):
    """Of a migration's file, without its layout, imports and docstrings."""

    attributes: List[str]  # of its class, such as the stage
    code: List[str]  # functions and constants
    operations: List[ast.expr]


def edited_operations(before: str, after: str) -> Optional[Set[int]]:
    """Their numbers, from two versions of the source. None if the edit concerns the whole migration, or cannot be narrowed down."""
    old, new = _outline(before), _outline(after)
    if old is None or new is None or old.attributes != new.attributes or not _comments(before) <= _comments(after):
        return None
    known = set(map(_forward_part, old.operations))
    if len(new.operations) < len(old.operations):
        return None  # the other operations may have relied on the removed one
    edited = {number for number, operation in enumerate(new.operations) if _forward_part(operation) not in known}
    if not set(old.code) <= set(new.code):
        edited |= {number for number, operation in enumerate(new.operations) if _may_run_code(operation)}
    return edited


def _outline(source: str) -> Optional[_Outline]:
    """None unless the operations are a plain list."""
    try:
        body = ast.parse(source).body
    except (SyntaxError, ValueError):
        return None
    members = [member for node in body if _is_migration(node) for member in getattr(node, "body", ())]
    lists = [getattr(member, "value", None) for member in members if assigned_name(member) == "operations"]
    if len(lists) != 1 or not isinstance(lists[0], ast.List) or any(isinstance(one, ast.Starred) for one in lists[0].elts):
        return None
    attributes = [ast.dump(member) for member in members if assigned_name(member) not in ("", "operations", *_IDLE_ATTRIBUTES)]
    others = [*(node for node in body if not _is_migration(node)), *(member for member in members if not assigned_name(member))]
    return _Outline(sorted(attributes), [ast.dump(node) for node in others if not _is_import_or_docstring(node)], lists[0].elts)


def _forward_part(operation: ast.expr) -> str:
    """Edits the tree."""
    for call in (node for node in ast.walk(operation) if isinstance(node, ast.Call)):
        call.keywords = [keyword for keyword in call.keywords if keyword.arg not in _IDLE_ARGUMENTS]
        if getattr(call.func, "attr", "") in ("RunPython", "RunSQL"):
            del call.args[1:2]  # the reverse
    return ast.dump(operation)


def _is_migration(node: ast.stmt) -> bool:
    return isinstance(node, ast.ClassDef) and node.name == "Migration"


def _is_import_or_docstring(node: ast.stmt) -> bool:
    return isinstance(node, (ast.Import, ast.ImportFrom)) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant))


def _may_run_code(operation: ast.expr) -> bool:
    """Whether it uses any name but Django's modules, as RunPython(fill) and RunSQL(STATEMENT) do."""
    return any(isinstance(node, ast.Name) and node.id not in ("migrations", "models", "django", "settings") for node in ast.walk(operation))


def _comments(source: str) -> Set[str]:
    return set(re.findall(r"#\s*(syzygy:.*\S)", source))
