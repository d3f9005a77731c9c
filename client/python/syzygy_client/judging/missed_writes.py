"""Finds the pre-deploy code that reads existing rows once, and so misses what old code writes afterwards."""

import re
from functools import cached_property
from typing import AbstractSet, Any, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.db import migrations

from ..analysis.migration_sql import flat
from ..analysis.sql.reads import NAME, plain, tables_filled, tables_read
from ..analysis.sql.statements import statements
from ..analysis.stage.config import Key, is_third_party
from ..analysis.steps.step import Step
from ..online.steps_file import StepsError, load
from .code_reads import UNKNOWN, uses_of
from .data_code import assigned_by, sql_texts
from .drops import Release, names
from .history import History, Label, Stored

# A comment for one of these has accepted the same harm in a RunSQL.
SQL_RULES = ("missed-writes", "stale-copy", "stale-fill")

_ANSWERED = re.compile(rf"--\s*syzygy:ignore(?:-file)?\b.*\b(?:{'|'.join(SQL_RULES)})\b.*\bbecause +\S")
_TEMPORARY = re.compile(rf"(?i)\bCREATE\s+TEMP\w*\s+TABLE\s+{NAME}")
_TRIGGER = re.compile(rf"(?i)\bCREATE (?:OR REPLACE |CONSTRAINT )?TRIGGER [^;]*? ON {NAME}")
_FUNCTION = re.compile(r"(?is)\bRETURNS\s+trigger\b.*?(?:(\$\w*\$).*?\1|'(?:[^']|'')*')")
_UPDATE = re.compile(rf'(?i)UPDATE (?:ONLY )?{NAME} (?:(?:AS )?(?P<alias>"?\w+"?) )?(?P<clauses>SET .*)')
_WORD_WITHOUT_COLUMN = re.compile(r'\b\w+\b(?!"?\.["\w])')
_NULL_FILL = re.compile(rf'(?i)UPDATE {NAME} SET "?(?P<column>\w+)"? ?=(?P<value>.*) WHERE "?(?P=column)"? IS NULL')
_ROW_ASSIGNMENT = re.compile(r'(?i)\bNEW\."?(\w+)"?\s*:?=|\bINTO\s+NEW\."?(\w+)')


class Reading(NamedTuple):
    """One operation. A model is named as "shop.order", and a table that has none by its own name."""

    key: Key
    operation: int
    sources: List[str]  # empty if its code cannot be followed
    targets: List[str]  # that it inserts into
    is_sql: bool


def readings(history: History, release: Release, keys: AbstractSet[Key]) -> Iterator[Reading]:
    """Of these migrations of the release. Those of packages are left out, because the project cannot change them."""
    for key in sorted(key for key in keys if not is_third_party(key[0])):
        for number, operation in flat(release.graph.nodes[key].operations):
            if isinstance(operation, (migrations.RunPython, migrations.RunSQL)) and release.is_early(key):
                yield from filter(None, [_Migration(history, release, key).reading(number, operation)])


def copies_only_what_is_removed(reading: Reading, history: History, release: Release) -> bool:
    """Whether the release removes every existing field that the code names. The question about that removal then covers the same writes."""
    runs = [run for run in history.runs if (run.at.key, run.at.operation) == (reading.key, reading.operation)]
    removed = [
        one.stored for one in history.drops if release.has(one.at) and not one.erases and any(run.at.order < one.at.order for run in runs)
    ]
    tables = {column.parent for column in removed if column.parent and [".".join(column.parent.model or ())] == reading.sources}
    columns = {
        *(column for column in removed if column.parent in tables),
        *(column for table in tables for column in table.columns.values()),
    }
    named = {column for column in columns if not release.has(column.added) and any(names(run, column) for run in runs)}
    return bool(named) and named.issubset(removed)


class _Migration:
    """One migration, and the tables as its release finds and adds them."""

    def __init__(self, history: History, release: Release, key: Key) -> None:
        self._history, self._release, self._key = history, release, key
        self._tables = [one.stored for one in history.additions if one.stored.parent is None]
        self._new = [table for table in self._tables if release.has(table.added)]
        self._old = [table for table in self._tables if not release.has(table.added)]

    def reading(self, number: int, operation: Any) -> Optional[Reading]:
        is_sql = isinstance(operation, migrations.RunSQL)
        sources, targets = self._of_sql(operation) if is_sql else self._of_python(operation)
        return Reading(self._key, number, sorted(filter(None, sources)), sorted(targets), is_sql) if sources else None

    def _of_sql(self, operation: Any) -> Tuple[Set[str], Set[str]]:
        texts = [text for text in sql_texts(operation) if self._old_tables(text) and not _ANSWERED.search(text)]
        texts = [text for text in texts if not (self._fills_constants(text) or self._replaces_nulls_twice(text) or self._is_followed(text))]
        sources = {self._shown(name) for text in texts for name in self._old_tables(text)}
        return sources, {self._shown(name) for text in texts for name in tables_filled(text)}

    def _of_python(self, operation: Any) -> Tuple[Set[str], Set[str]]:
        uses = uses_of(operation, self._key[0])
        models = uses.read - (_labels(self._new) - _labels(self._old))
        for table in (table for table in self._new if _labels([table]) & uses.read):
            related = (column.refers_to for column in table.columns.values() if column.field_name in uses.relations)
            models.update(other.model or UNKNOWN for other in related if other and other not in self._new)
        sources = {".".join(label).strip(".") for label in models}
        sources.update(self._shown(name) for sql in uses.sql for name in self._old_tables(sql, with_queries=True))
        return sources, {".".join(label) for label in uses.inserted - {UNKNOWN}}

    def _old_tables(self, sql: str, with_queries: bool = False) -> Set[str]:
        return tables_read(sql, self._old_names, with_queries) - self._new_names

    @cached_property
    def _old_names(self) -> Set[str]:
        return {table.name for table in self._old}

    @cached_property
    def _new_names(self) -> Set[str]:
        """Including the join tables of many-to-many fields, and the migration's temporary tables."""
        columns = [one.stored for one in self._history.additions if self._release.has(one.at)]
        columns += [column for table in self._new for column in table.columns.values()]
        joins = {f"{column.table.name}_{column.name}" for column in columns if column.is_many}
        temporary = set(map(plain, _TEMPORARY.findall(self._sql_of(self._key))))
        return {name for table in self._new for name in table.names}.union(joins, temporary) - self._old_names

    @cached_property
    def _sql_so_far(self) -> str:
        """Of the release, on one line."""
        earlier = (key for key in self._release.graph.forwards_plan(self._key) if key in self._release.keys)
        return " ".join(" ".join(map(self._sql_of, earlier)).split())

    def _fills_constants(self, text: str) -> bool:
        """Whether it is an UPDATE that neither reads nor sets a column that old code writes."""
        statement = " ".join(statements(text))
        found = re.match(rf"(?i)UPDATE (?:ONLY )?{NAME}(?!.*\b(?:SELECT|FROM)\b)(.*)", statement)
        table = next((table for table in self._old if found and table.name == plain(found[1])), None)
        if found is None or table is None or self._reads_whole_row(statement, table):
            return False
        columns = self._columns_of(table)
        new = {name for column in columns if self._release.has(column.added) for name in column.names}
        old = {name for column in columns if not self._release.has(column.added) for name in column.names}
        assigned = assigned_by(statement)
        return bool(assigned) and new.issuperset(assigned) and old.isdisjoint(re.findall(r"\w+", found[2].lower()))

    def _replaces_nulls_twice(self, text: str) -> bool:
        """Whether it gives a column's NULLs a constant, and a post-deploy step does so again, as before SET NOT NULL.

        A constant has no source that could change, and the second run finds each NULL that old code has written meanwhile.
        """
        found = _NULL_FILL.fullmatch(" ".join(statements(text)))
        table = next((table for table in self._old if found and table.name == plain(found[1])), None)
        if found is None or table is None or self._reads_whole_row(found[0], table):
            return False
        columns = {name for column in self._columns_of(table) for name in column.names}
        if not {"select", "from", *columns}.isdisjoint(re.findall(r"\w+", found["value"].lower())):
            return False
        later = (statement for step in self._steps_of(self._key) if step.deferred for statement in statements(step.sql))
        return any(_fills_nulls(statement, table.name, found["column"].lower()) for statement in later)

    def _reads_whole_row(self, statement: str, table: Stored) -> bool:
        """As in to_jsonb(orders), which names no column. If a column has the table's name, the server takes the column."""
        update = _UPDATE.match(statement)
        if update is None:
            return False
        row_names = {table.name, plain(update["alias"] or "")} - table.columns.keys()
        return not row_names.isdisjoint(_WORD_WITHOUT_COLUMN.findall(update["clauses"].lower()))

    def _columns_of(self, table: Stored) -> List[Stored]:
        return [*table.columns.values(), *(one.stored for one in self._history.drops if one.stored.parent is table)]

    def _is_followed(self, text: str) -> bool:
        """Whether the release puts a trigger on a table that the statement reads, and has a trigger function that writes its target."""
        if self._old_tables(text).isdisjoint(map(plain, _TRIGGER.findall(self._sql_so_far))):
            return False
        bodies = " ".join(found[0] for found in _FUNCTION.finditer(self._sql_so_far))
        if filled := tables_filled(text):
            return filled <= {plain(name) for name in re.findall(rf"(?i)\bINSERT INTO {NAME}", bodies)}
        written = {*assigned_by(bodies), *("".join(found).lower() for found in _ROW_ASSIGNMENT.findall(bodies))}
        assigned = assigned_by(" ".join(statements(text)))
        return bool(assigned) and written.issuperset(assigned)

    def _sql_of(self, key: Key) -> str:
        """What the migration runs before the deployment, as far as its files have that as SQL."""
        migration = self._release.graph.nodes[key]
        texts = [text for _, operation in flat(migration.operations) for text in sql_texts(operation)]
        texts += [step.sql for step in self._steps_of(key) if not step.deferred]
        return "".join(f"{text}\n;\n" for text in texts)

    def _steps_of(self, key: Key) -> List[Step]:
        migration = self._release.graph.nodes[key]
        try:
            return load(migration).steps if getattr(migration, "steps", "") else []
        except StepsError:  # reported as stale steps
            return []

    def _shown(self, name: str) -> str:
        return next((".".join(table.model) for table in self._tables if table.name == name and table.model), name)


def _fills_nulls(statement: str, table: str, column: str) -> bool:
    update = _UPDATE.match(statement)
    if update is None or plain(update[1]) != table:
        return False
    return column in assigned_by(statement) and bool(re.search(rf'(?i)\b{column}"? IS NULL\b', statement))


def _labels(tables: List[Stored]) -> Set[Label]:
    """Under every name that their models have had."""
    return {(table.model[0], name) for table in tables if table.model for name in table.names}
