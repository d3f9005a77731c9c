"""Generates the statements that destroy data of one table, and the ways in which a migration hides them."""

import enum
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random

from .tables import Key, Layout, Table, literal, quoted


class Form(enum.StrEnum):
    PLAIN = "plain"
    RENAMED = "after renames"
    BLOCK = "DO block"
    DYNAMIC = "dynamic SQL"
    FUNCTION = "function"
    PROCEDURE = "procedure"


VISIBLE_FORMS = (Form.PLAIN, Form.RENAMED, Form.BLOCK)  # the others are covered only in a transaction


@dataclass(frozen=True)
class Change:
    statements: tuple[str, ...]
    columns: tuple[str, ...] = ()  # whose values it destroys; none stands for all
    suffix: str = ""  # of the partition that it destroys
    converts: bool = False
    leaves_room: bool = False  # an empty table or column has the original name afterwards
    kind: str = ""
    form: Form = Form.PLAIN
    setup: tuple[str, ...] = ()
    earlier_names: dict[str, str] = field(default_factory=dict)  # of the table and column that it renames


@dataclass(frozen=True)
class Subject:
    """A table and one of its columns, with the names that the statements must use."""

    table: Table
    column: str
    table_sql: str
    column_sql: str

    def alter(self, action: str) -> str:
        return f"ALTER TABLE {self.table_sql} {action}"

    @property
    def drop_column(self) -> str:
        return self.alter(f"DROP COLUMN {self.column_sql}")

    @property
    def drop_table(self) -> str:
        return f"DROP TABLE {self.table_sql}{' CASCADE' if self.table.layout is Layout.INHERITED else ''}"

    @property
    def drop_type(self) -> str:
        return self.table.own(self.table.columns[self.column].drop)

    @property
    def other_column(self) -> str:
        return next(name for name in self.table.columns if name != self.column)


def _convert(random: Random, s: Subject) -> Change | None:
    if not (conversions := s.table.columns[s.column].conversions):
        return None
    target = random.choice(conversions).replace("{c}", s.column_sql)
    return Change((s.alter(f"ALTER COLUMN {s.column_sql} TYPE {target}"),), (s.column,), converts=True)


def _shift_key(_: Random, s: Subject) -> Change | None:
    """Each row gets the key of its predecessor."""
    updates = (f"UPDATE {s.table_sql} SET id = -id - 1000000", f"UPDATE {s.table_sql} SET id = -id - 1000001")
    return Change((*updates, s.drop_column), (s.column,)) if s.table.key in (Key.INTEGER, Key.SERIAL, Key.UNIQUE) else None


def _replace_column(_: Random, s: Subject) -> Change:
    return Change((s.drop_column, s.alter(f"RENAME COLUMN {quoted(s.other_column)} TO {quoted(s.column)}")), (s.column,))


def _add_column_again(random: Random, s: Subject) -> Change:
    datatype = s.table.columns[s.column]
    value = next(value for value in datatype.values if "NULL" not in value)  # the migration may run with array_nulls = off
    default = random.choice(("", f" DEFAULT {literal(value)}"))
    add = s.alter(f"ADD COLUMN {quoted(s.column)} {s.table.own(datatype.sql)}{default}")
    return Change((s.drop_column, add), (s.column,), leaves_room=True)


def _drop_partition(random: Random, s: Subject) -> Change | None:
    suffix = random.choice(("_0", "_rest"))
    partition = s.table.sql(suffix)
    statements = random.choice(((f"DROP TABLE {partition}",), (s.alter(f"DETACH PARTITION {partition}"), f"DROP TABLE {partition}")))
    return Change(statements, suffix=suffix) if s.table.layout is Layout.PARTITIONED else None


def _truncate_by_cascade(_: Random, s: Subject) -> Change | None:
    statements = (f"TRUNCATE {s.table.prefix}_parts CASCADE", f"INSERT INTO {s.table.prefix}_parts VALUES (0), (1), (2)")
    return None if s.table.layout is Layout.INHERITED else Change(statements, leaves_room=True)  # a child has no foreign key


# Each returns None if the table does not suit it.
_KINDS: dict[str, Callable[[Random, Subject], Change | None]] = {
    "drop column": lambda _, s: Change((s.drop_column,), (s.column,)),
    "drop two columns": lambda _, s: Change((f"{s.drop_column}, DROP COLUMN {quoted(s.other_column)}",), (s.column, s.other_column)),
    "drop key": lambda _, s: Change((s.drop_column, s.alter("DROP COLUMN id")), (s.column, "id")),
    "drop generated column": lambda _, s: Change((s.alter("DROP COLUMN base CASCADE"),), ("base", "derived")),
    "drop column and type": lambda _, s: Change((s.drop_column, s.drop_type), (s.column,)) if s.drop_type else None,
    "drop type by cascade": lambda _, s: Change((f"{s.drop_type} CASCADE",), (s.column,)) if s.drop_type else None,
    "replace column": _replace_column,
    "add column again": _add_column_again,
    "shift key": _shift_key,
    "convert": _convert,
    "drop table": lambda _, s: Change((s.drop_table,)),
    "drop table and type": lambda _, s: Change((s.drop_table, s.drop_type)) if s.drop_type else None,
    "drop schema": lambda _, s: None if s.table.schema == "public" else Change((f"DROP SCHEMA {s.table.schema} CASCADE",)),
    "drop partition": _drop_partition,
    "truncate": lambda random, s: Change((f"TRUNCATE {s.table_sql}{random.choice(('', ' RESTART IDENTITY'))}",), leaves_room=True),
    "truncate by cascade": _truncate_by_cascade,
}
_WEIGHTS = {"convert": 5, "drop column": 2, "drop partition": 3, "shift key": 3}
_WRITE_ROWS = ("shift key", "truncate by cascade")  # a subscriber would get these rows twice


def _hide(change: Change, routine: str) -> Change:
    form = change.form
    body = "".join(f"{statement}; " for statement in change.statements)
    if form is Form.BLOCK:
        return replace(change, statements=(f"DO $body$ BEGIN IF true THEN {body}END IF; END $body$",))
    if form is Form.DYNAMIC:
        texts = ", ".join(map(literal, change.statements))
        loop = f"DECLARE one text; BEGIN FOREACH one IN ARRAY ARRAY[{texts}] LOOP EXECUTE one; END LOOP; END"
        return replace(change, statements=(f"DO $body$ {loop} $body$",))
    code = f"LANGUAGE plpgsql AS $body$ BEGIN {body}END $body$"
    if form is Form.FUNCTION:
        return replace(change, statements=(f"SELECT {routine}()",), setup=(f"CREATE FUNCTION {routine}() RETURNS void {code}",))
    if form is Form.PROCEDURE:
        return replace(change, statements=(f"CALL {routine}()",), setup=(f"CREATE PROCEDURE {routine}() {code}",))
    return change


def generate_change(random: Random, table: Table, form: Form, is_published: bool) -> Change:
    kinds = [kind for kind in _KINDS if not (is_published and kind in _WRITE_ROWS)]
    while True:
        (kind,) = random.choices(kinds, [_WEIGHTS.get(kind, 1) for kind in kinds])
        column = random.choice(list(table.columns))
        subject = Subject(table, column, table.sql(), quoted(column))
        new_table, new_column = f"{table.prefix}_renamed", "obsolete"
        renames = (subject.alter(f"RENAME {quoted(column)} TO {new_column}"), subject.alter(f"RENAME TO {new_table}"))
        # The new storage that these cause must not hide a loss.
        rewrite = subject.alter(random.choice(("ALTER COLUMN visits TYPE bigint", "ADD COLUMN token float8 DEFAULT random()")))
        if form is Form.RENAMED:
            subject = replace(subject, table_sql=f"{table.schema}.{new_table}", column_sql=new_column)
        if change := _KINDS[kind](random, subject):
            break
    change = _hide(replace(change, kind=kind, form=form), f"{table.prefix}_tidy")
    if form is Form.RENAMED:
        return replace(change, statements=renames + change.statements, earlier_names={new_table: table.name, new_column: column})
    return replace(change, statements=(rewrite, *change.statements)) if random.random() < 0.2 and not is_published else change
