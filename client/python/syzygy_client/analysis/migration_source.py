"""The source file of a migration: the positions of its operations, and its ignore comments.

``# syzygy:ignore create-index because the table has 40 rows`` applies to the operation, function or line that it is in or above. ``#
syzygy:ignore-file …`` applies to the whole file. As in SQL files, a comment without a reason has no effect.

``# syzygy:ships-with shop.0007_remark``, which ``makemigrations`` writes, names another migration of the same release.
"""

import ast
import io
import os
import re
import sys
import tokenize
from typing import Any, List, NamedTuple, Optional, Tuple

_SHIPS_WITH = re.compile(r"(?m)^\s*#\s*syzygy:ships-with (\w+)\.(\S+)")
_IGNORE = re.compile(r"#\s*syzygy:ignore(-file)?\b\s*(.*)")


class Place(NamedTuple):
    line: int
    column: int
    end: int  # its last line


class Ignore:
    def __init__(self, line: int, about: int, whole: bool, rules: List[str], because: str) -> None:
        self.line, self.about, self.whole, self.rules, self.because = line, about, whole, rules, because
        self.used = False


class Source:
    """The source of one migration. ``path`` is for display; without a file, it is the migration's name."""

    def __init__(self, migration: Any) -> None:
        path = getattr(sys.modules.get(type(migration).__module__), "__file__", None) or ""
        self.absolute = os.path.abspath(path) if path else ""
        self.path = shown_path(path) if path else str(migration)
        text = _read(path)
        self.lines = text.splitlines()
        self.ignores = list(_ignores(text)) if "syzygy:ignore" in text else []
        self.ships_with: List[Tuple[str, str]] = _SHIPS_WITH.findall(text)
        self._operations, self._whole = _operations(text, type(migration).__name__)
        if len(self._operations) != len(migration.operations):  # the list is computed, so the positions are unknown
            self._operations = []

    def place(self, operation: int) -> Place:
        """-1: the migration as a whole."""
        return self._operations[operation] if 0 <= operation < len(self._operations) else self._whole

    def covers(self, ignore: Ignore, operation: int) -> bool:
        place = self.place(operation)
        return ignore.whole or place.line <= ignore.about <= place.end

    def text(self, line: int) -> str:
        return self.lines[line - 1] if 0 < line <= len(self.lines) else ""


def shown_path(path: str) -> str:
    """The path relative to the working directory, or unchanged if it is outside."""
    try:
        relative = os.path.relpath(path)
    except ValueError:  # another drive
        return path
    return path if relative.startswith("..") else relative


def _read(path: str) -> str:
    try:
        with tokenize.open(path) as file:
            return file.read()
    except (OSError, SyntaxError, UnicodeDecodeError):
        return ""


def _place(node: Any) -> Place:
    return Place(node.lineno, node.col_offset + 1, node.end_lineno)


def _operations(text: str, name: str) -> Tuple[List[Place], Place]:
    """The positions of the items in `operations = […]`, and the position of that assignment, or else of the class."""
    try:
        tree = ast.parse(text)
    except (SyntaxError, ValueError):
        return [], Place(1, 1, 1)
    found = next((node for node in tree.body if isinstance(node, ast.ClassDef) and node.name == name), None)
    if found is None:
        return [], Place(1, 1, 1)
    whole = Place(found.lineno, 1, found.lineno)
    for node in found.body:
        targets: List[ast.expr] = node.targets if isinstance(node, ast.Assign) else [node.target] if isinstance(node, ast.AnnAssign) else []
        if any(isinstance(target, ast.Name) and target.id == "operations" for target in targets):
            value: Optional[ast.expr] = getattr(node, "value", None)
            listed = value.elts if isinstance(value, (ast.List, ast.Tuple)) else []
            return [_place(one) for one in listed], _place(node)._replace(end=node.lineno)
    return [], whole


def _ignores(text: str) -> List[Ignore]:
    found: List[Ignore] = []
    above: List[Ignore] = []  # comments on their own line, which apply to the next line of code
    code = 0  # the last line that contains code
    for token in tokenize.generate_tokens(io.StringIO(text).readline):
        if token.type == tokenize.COMMENT:
            match = _IGNORE.match(token.string)
            if match:
                rules, because, reason = match.group(2).partition("because")
                line = token.start[0]
                ignore = Ignore(line, line, bool(match.group(1)), re.findall(r"[\w-]+", rules), reason.strip() if because else "")
                found.append(ignore)
                if code != line:
                    above.append(ignore)
        elif token.type not in (tokenize.NL, tokenize.NEWLINE, tokenize.INDENT, tokenize.DEDENT):
            code = token.end[0]
            for ignore in above:
                ignore.about = token.start[0]
            above.clear()
    return found
