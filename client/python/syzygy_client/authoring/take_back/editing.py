"""Changes the lists in the text of a migration, and keeps the rest as its author wrote it. Pure."""

import ast
import json
import re
from typing import AbstractSet, Any, Iterable, List, Sequence, Tuple

from ...online.steps_file import assigned_name
from ..step_saving import class_of
from .returning import CannotTakeBack

_IMPORT = "import syzygy_client.operations"


def with_operations(source: str, migration: Any, kept: AbstractSet[int], marker: str = "") -> str:
    """`marker` is a class of :mod:`syzygy_client.operations`, to be appended with the migration's name as its argument."""
    added = [f"syzygy_client.operations.{marker}({json.dumps(migration.name, ensure_ascii=False)})"] if marker else []
    source = _with_items(source, migration, "operations", kept, added)
    lines = source.split("\n")
    if marker and _IMPORT not in lines:
        imports = (one for one in ast.parse(source).body if isinstance(one, (ast.Import, ast.ImportFrom)))
        lines.insert(next(one.lineno for one in imports if getattr(one, "module", "") != "__future__") - 1, _IMPORT)
    return "\n".join(lines)


def with_dependencies(source: str, migration: Any, keys: Sequence[Tuple[str, str]]) -> str:
    old = list(map(tuple, migration.dependencies))
    added = [f"({json.dumps(list(key), ensure_ascii=False)[1:-1]})" for key in keys if key not in old]
    return _with_items(source, migration, "dependencies", {number for number, key in enumerate(old) if key in keys}, added)


def without_comments(source: str) -> str:
    """Removes the answers and other directives, which were about operations that the file no longer has."""
    return re.sub(r"(?m)^[ \t]*#\s*syzygy:.*\n", "", source)


def without_answers(source: str, names: Iterable[str]) -> str:
    """The answer about one of several removals would otherwise count for the one that remains."""
    return re.sub(rf"(?mi)^[ \t]*#\s*syzygy:ignore-file .* because (?:{'|'.join(map(re.escape, names))}):.*\n", "", source)


def _with_items(source: str, migration: Any, attribute: str, kept: AbstractSet[int], added: List[str]) -> str:
    """An item keeps the comments above it and on its last line."""
    line = next((one for one in class_of(source).body if assigned_name(one) == attribute), None)
    items = getattr(line, "value", None)
    if line is None or not isinstance(items, ast.List) or len(items.elts) != len(getattr(migration, attribute)):
        raise CannotTakeBack(
            f"the {attribute} of {migration} are not a plain list", f"Write them as {attribute} = [...], and rerun this command."
        )
    spans = [_span(source, one) for one in items.elts]
    start, end = _span(source, items)
    gaps = [source[left:right] for left, right in zip([start, *(one[1] for one in spans)], [*(one[0] for one in spans), end])]
    texts: List[str] = []
    for number in sorted(kept):
        texts += re.findall("#.*", gaps[number].partition("\n")[2] if number else gaps[0])
        texts.append("  ".join([f"{source[slice(*spans[number])]},", *re.findall("#.*", gaps[number + 1].partition("\n")[0])]))
    texts += (f"{text}," for text in added)
    indent = " " * line.col_offset
    body = "".join(f"\n{indent}    {text}" for text in texts) + (f"\n{indent}" if texts else "")
    return f"{source[:start]}[{body}]{source[end:]}"


def _span(source: str, node: Any) -> Tuple[int, int]:
    """In characters; the parser counts bytes."""
    lines = source.split("\n")

    def offset(line: int, column: int) -> int:
        return sum(len(one) + 1 for one in lines[: line - 1]) + len(lines[line - 1].encode()[:column].decode())

    return offset(node.lineno, node.col_offset), offset(node.end_lineno, node.end_col_offset)
