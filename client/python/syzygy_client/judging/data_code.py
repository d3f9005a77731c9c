"""What the source of an operation reveals about the data that it may read. No code is executed."""

import enum
import functools
import inspect
import re
from types import CodeType
from typing import AbstractSet, Any, FrozenSet, Iterable, Iterator, List, NamedTuple, Optional, Set

from django.db import migrations

from ..analysis.forecast import scripts
from ..analysis.loop_form import is_loop
from ..analysis.python.row_writes import RowWrites, writes_of
from ..analysis.sql.statements import statement_texts, statements
from ..analysis.stage.operations import NO_EFFECT, is_empty_function

_CHANGES_ROWS = re.compile(r"(?i)(?:INSERT|UPDATE|MERGE|WITH|SELECT|DO|CALL)\b|CREATE (?:\w+ )?TABLE .*\bAS \(?(?:SELECT|WITH|TABLE)\b")
_SIMPLE_WRITE = re.compile(r"(?i)(?:INSERT|UPDATE)\b(?!.*\b(?:SELECT|FROM|TABLE)\b)")
_ASSIGNMENT = re.compile(r'(?i)(?:\bSET |, ?)"?(\w+)"? ?=')
_CLASS_NAME = re.compile(r"\b[A-Z][a-z]\w*")
_KNOWN_PACKAGES = ("django", "syzygy", "syzygy_client")


class Reach(enum.Enum):
    """What code may read besides what it names."""

    NOTHING = enum.auto()
    APP = enum.auto()
    EVERYTHING = enum.auto()


class DataCode(NamedTuple):
    """An operation or a statement that may write rows. All names are in lower case."""

    words: FrozenSet[str]
    reach: Reach
    classes: FrozenSet[str] = frozenset()  # capitalised words of Python code: the model Country is not the field country

    def names_table(self, names: AbstractSet[str]) -> bool:
        return not names.isdisjoint(self.words | self.classes)

    def names_column(self, names: AbstractSet[str]) -> bool:
        return not names.isdisjoint(self.words)


def writes_rows(operation: Any) -> bool:
    return any(map(code_of_sql, sql_texts(operation))) or (isinstance(operation, migrations.RunPython) and bool(code_of_python(operation)))


def row_writes(operation: Any) -> Optional[RowWrites]:
    """None if they cannot be told. Of SQL, only plain UPDATE statements are read."""
    if isinstance(operation, migrations.RunPython):
        return writes_of(operation.code)
    texts = [" ".join(statements(text)) for text in sql_texts(operation)]
    if any(re.match(r"(?i)(?:INSERT|MERGE|COPY)\b", text) for text in texts):
        return RowWrites(True, _words(" ".join(texts)))
    if not texts or not all(re.match(r"(?i)UPDATE\b(?!.*\) ?=)", text) for text in texts):  # not SET (a, b) = …
        return None
    assigned = {name for text in texts for name in assigned_by(text)}
    return RowWrites(False, frozenset(assigned | {re.sub("_id$", "", name) for name in assigned}))


def sql_texts(operation: Any) -> List[str]:
    """The statements of a RunSQL, as they are written."""
    return [text for sql in scripts(operation.sql) for text in statement_texts(sql)] if isinstance(operation, migrations.RunSQL) else []


def code_of_python(operation: Any) -> Optional[DataCode]:
    """For RunPython, and for a custom operation that extends none of Django's. Otherwise None."""
    if isinstance(operation, migrations.RunPython):
        function = operation.code
        while isinstance(function, functools.partial):
            function = function.func
        arguments = [getattr(operation.code, "args", ""), getattr(operation.code, "keywords", "")]
        arguments += [operation.model, operation.where] if is_loop(operation) else []
        return None if is_empty_function(operation.code) else _of_function(function, arguments)
    kinds = [kind for kind in type(operation).__mro__ if kind not in (migrations.operations.base.Operation, object)]
    if any(kind.__module__.partition(".")[0] in _KNOWN_PACKAGES or kind.__name__ in NO_EFFECT for kind in kinds):
        return None
    function = type(operation).database_forwards
    return None if is_empty_function(function) else _of_function(function, vars(operation).values())


def code_of_sql(text: str) -> Optional[DataCode]:
    """For one statement. None if it writes no rows."""
    statement = " ".join(statements(text))
    if not _CHANGES_ROWS.match(statement):
        return None
    if re.match(r"(?i)(?:DO|CALL|SELECT)\b", statement):
        return DataCode(_words(text), Reach.EVERYTHING)
    if not _SIMPLE_WRITE.match(statement):
        return DataCode(_words(statement), Reach.APP)
    assigned = assigned_by(statement)
    if not assigned and statement.upper().startswith("INSERT"):
        return DataCode(frozenset(), Reach.NOTHING)
    return DataCode(_words(statement).difference(assigned if len(assigned) == 1 else ()), Reach.NOTHING)  # a sole target goes nowhere else


def assigned_by(statement: str) -> List[str]:
    return [name.lower() for name in _ASSIGNMENT.findall(statement)]


def _of_function(function: Any, arguments: Iterable[Any]) -> DataCode:
    text = " ".join([*_texts_in(function, set()), *map(repr, arguments)])
    return DataCode(_words(_CLASS_NAME.sub(" ", text)), Reach.APP, _words(" ".join(_CLASS_NAME.findall(text))))


def _words(text: str) -> FrozenSet[str]:
    """Includes the fields in a lookup such as ``order__note__isnull``."""
    words = re.findall(r"\w+", text.lower())
    return frozenset([*words, *(part for word in words for part in word.split("__") if part)])


def _texts_in(function: Any, seen: Set[CodeType]) -> Iterator[str]:
    """The names and strings in a function, and in the functions and strings of its module that it uses."""
    function = inspect.unwrap(function)
    code = getattr(function, "__code__", None)
    if code is None or code in seen:
        return
    seen.add(code)
    for text in _texts_of_code(code):
        yield text
        used = function.__globals__.get(text)
        if isinstance(used, str):
            yield used
        elif inspect.isfunction(used) and used.__module__ == function.__module__:
            yield from _texts_in(used, seen)


def _texts_of_code(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        yield from _texts_of_code(constant) if isinstance(constant, CodeType) else [str(constant)]
