"""Writes a steps file, and edits the few lines of its migration that refer to it."""

import ast
import json
import os
import re
from contextlib import suppress
from typing import Any, Iterator, Mapping, Optional, Sequence, Tuple

from ..base.text_files import edit_text, read_text
from ..judging.branching import shown_dependencies
from ..online.binding import with_binding
from ..online.engine import Refused
from ..online.planning import Planned
from ..online.steps_file import assigned_name, checksum, chosen_format, fingerprint, steps_path

_IMPORT = "from syzygy_client.online import Online\n"


def save(path: str, migration: Any, planned: Optional[Planned], attributes: Mapping[str, Optional[str]]) -> None:
    """`path` is the migration's file. It is left without steps if `planned` has none. An attribute that is None is removed."""
    steps = None
    if planned and planned.file.steps:
        planned.file.source = fingerprint(path, migration)
        text = planned.file.text(migration.name, planned.notes, chosen_format())
        text = planned.fold(text) if chosen_format() == 2 else text
        text = with_binding(text, planned.binding) if planned.binding else text
        with open(steps_path(path), "w", encoding="utf-8", newline="\n") as file:
            file.write(text)
        steps = checksum(text)
    else:
        remove_steps(path)
    set_attributes(path, {**attributes, "steps": steps})


def set_attributes(path: str, attributes: Mapping[str, Optional[str]]) -> None:
    edit_text(path, lambda source: _with_base(_with_attributes(source, attributes)))


def add_dependencies(path: str, keys: Sequence[Tuple[str, str]]) -> None:
    """Raises :class:`Refused` unless the migration's dependencies are a list display."""
    edit_text(path, lambda source: _with_dependencies(source, keys))


def replace_dependency(path: str, old: Tuple[str, str], new: Sequence[Tuple[str, str]]) -> bool:
    """False, and nothing is changed, unless the file has `old` exactly once, as a tuple of two literals."""
    written = re.compile(r"""\(\s*["']{}["']\s*,\s*["']{}["']\s*,?\s*\)""".format(*map(re.escape, old)))
    if len(written.findall(read_text(path))) != 1:
        return False
    edit_text(path, lambda source: written.sub(lambda _: shown_dependencies(new), source))
    return True


def add_comments(path: str, comments: Sequence[str]) -> None:
    """Above the migration's class."""

    def with_comments(source: str) -> str:
        lines, line = source.split("\n"), class_of(source).lineno - 1
        return "\n".join([*lines[:line], *(f"# {text}" for text in comments), *lines[line:]])

    edit_text(path, with_comments)


def remove_steps(path: str) -> None:
    with suppress(FileNotFoundError):
        os.remove(steps_path(path))


def warnings(migration: Any, planned: Planned) -> Iterator[str]:
    """About the locks that remain."""
    errors = [lock for lock in planned.locks if lock.is_error]
    if errors:
        details = "".join(f"\ndetail: {refusal}" for refusal in dict.fromkeys(planned.refusals))
        yield f"{migration} still {'; it '.join(lock.message for lock in errors)}.{details}\nhint: For advice, run: manage.py syzygylint {migration}"


def class_of(source: str) -> ast.ClassDef:
    return next(node for node in ast.parse(source).body if isinstance(node, ast.ClassDef) and node.name == "Migration")


def _with_attributes(source: str, attributes: Mapping[str, Optional[str]]) -> str:
    """An attribute keeps its line. A new one goes after those that are there, or first."""
    for name, value in attributes.items():
        lines, node = source.split("\n"), class_of(source)
        written = [] if value is None else [f"{' ' * node.body[0].col_offset}{name} = {json.dumps(value, ensure_ascii=False)}"]
        own = next((one for one in node.body if assigned_name(one) == name), None)
        if own is None:
            leading = [one for one in node.body if assigned_name(one) in ("stage", "generated_stage", *attributes)]
            leading = leading or node.body[: ast.get_docstring(node) is not None]
            start = end = (leading[-1] if leading else node.bases[-1]).end_lineno or 0
        else:
            start, end = own.lineno - 1, own.end_lineno or 0
        source = "\n".join([*lines[:start], *written, *lines[end:]])
    return source


def _with_dependencies(source: str, keys: Sequence[Tuple[str, str]]) -> str:
    """They go first, so that a comma or a comment after the last one does not matter."""
    entries = [f"({json.dumps(app)}, {json.dumps(name, ensure_ascii=False)})," for app, name in keys]
    value = next((getattr(one, "value", None) for one in class_of(source).body if assigned_name(one) == "dependencies"), None)
    if not (isinstance(value, ast.List) and value.elts):
        raise Refused(f"its steps need another order. Add to its dependencies: {' '.join(entries)} and rerun this command")
    lines, first = source.split("\n"), value.elts[0]
    line = lines[first.lineno - 1].encode()  # offsets count bytes
    before, after = line[: first.col_offset].decode(), line[first.col_offset :].decode()
    separator = " " if before.strip() else f"\n{before}"
    lines[first.lineno - 1] = before + separator.join([*entries, after])
    return "\n".join(lines)


def _with_base(source: str) -> str:
    """Derives the class from Online if it has steps or finishes some, and otherwise not."""
    source = re.sub(r"(?m)^(class Migration\(\s*)Online,\s*", r"\1", source)
    source = source.replace(f"\n\n{_IMPORT}", "\n").replace(_IMPORT, "")
    node = class_of(source)
    if not any(assigned_name(one) in ("steps", "finishes") for one in node.body):
        return source
    imports = [one for one in ast.parse(source).body if isinstance(one, (ast.Import, ast.ImportFrom)) and one.lineno < node.lineno]
    lines, end = source.split("\n"), imports[-1].end_lineno or 0
    source = "\n".join([*lines[:end], _IMPORT.rstrip(), *lines[end:]])
    return re.sub(r"(?m)^class Migration\(\s*", lambda match: f"{match.group()}Online, ", source, count=1)
