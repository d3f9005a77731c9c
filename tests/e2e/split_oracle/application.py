"""An application that is generated from one schema. It knows nothing of the other schema, or of `split`."""

import enum
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from random import Random

from .schemas import Attribute, Key, Schema
from .snapshot import Row
from .tables import APPLICATION, REVISION, delimit, literal
from .values import ValueSource, use_of

REPLICA = "session_replication_role = replica"
SETTINGS = (
    "TimeZone = 'Asia/Tokyo'",
    "TimeZone = 'America/Los_Angeles'",
    "DateStyle = 'German, DMY'",
    "IntervalStyle = 'sql_standard'",
    "extra_float_digits = -3",
    "bytea_output = 'escape'",
    "search_path = ''",
)


class Action(enum.Enum):
    INSERT_ALL = "insert with all columns"
    INSERT_FEWEST = "insert with the fewest columns"
    INSERT_SOME = "insert with some columns"
    UPDATE = "update of one column"
    TOUCH = "update that changes nothing"
    SAVE = "whole-row update"  # as an ORM writes: every column that it knows, one of them changed
    ECHO = "write of what SELECT * returned"  # likewise, but with every column that the database has
    UPSERT = "upsert on the primary key"
    UPSERT_ON_KEY = "upsert on any key"
    DELETE = "delete"
    DELETE_PARENT = "delete of a parent row"
    READ = "read"
    USE = "expression over a column"
    GROUP = "GROUP BY the key"
    CALL = "function call"


INSERTS = (Action.INSERT_ALL, Action.INSERT_FEWEST, Action.INSERT_SOME)
# These are compared and then rolled back.
PROBES = (Action.TOUCH, Action.DELETE_PARENT, Action.READ, Action.USE, Action.GROUP, Action.CALL)
_WEIGHTS = {
    **dict.fromkeys(INSERTS, 3),
    Action.UPDATE: 10,
    Action.SAVE: 4,
    Action.ECHO: 3,
    Action.UPSERT: 2,
    Action.UPSERT_ON_KEY: 2,
    Action.DELETE: 1,
    Action.DELETE_PARENT: 2,
    Action.USE: 1,
    Action.GROUP: 1,
    Action.CALL: 3,
}


@dataclass(frozen=True)
class Statement:
    action: Action
    on_reference: str
    on_subject: str  # differs only for ECHO, and with aliases
    written: frozenset[str]  # the columns that it assigns
    key: Key | None  # on which its ON CONFLICT or GROUP BY relies
    settings: tuple[str, ...]
    serial: int  # distinct for each statement of a case

    @property
    def session(self) -> str:
        return "".join(f"SET LOCAL {setting}; " for setting in (*self.settings, f"ROLE {APPLICATION}"))

    def __str__(self) -> str:
        return self.on_subject + (f"  -- with {', '.join(self.settings)}" if self.settings else "")


@dataclass(frozen=True)
class Aliases:
    """Other names for the same table and columns."""

    table: str = ""
    columns: Mapping[str, str] = field(default_factory=dict)


@dataclass
class Application:
    rng: Random
    schema: Schema
    values: ValueSource
    favorites: Collection[str]  # columns that it writes more often, so that few statements suffice
    settings: Collection[str]
    serial: int  # the next id to insert
    always_named: Collection[str] = ()  # columns that no INSERT omits
    identity: tuple[str, ...] = ("id",)  # the columns by which it finds a row; it never changes them
    subsets: tuple[str, ...] = ("id % 2 = 0", "id % 2 = 1")  # conditions for an update of several rows

    @property
    def writable(self) -> list[Attribute]:
        return [column for column in self.schema.columns if not column.generated and column.name not in (*self.identity, REVISION)]

    def choose(self, allowed: Collection[Action]) -> Action:
        schema = self.schema
        has_primary_key = any(key.primary for key in schema.keys)
        possible = {
            Action.UPSERT: has_primary_key,
            Action.GROUP: has_primary_key,
            Action.UPSERT_ON_KEY: bool(schema.keys),
            Action.DELETE_PARENT: bool(schema.parents),
            Action.CALL: bool(schema.functions),
        }
        actions = [action for action in _WEIGHTS if action in allowed and possible.get(action, True)]
        return self.rng.choices(actions, [_WEIGHTS[action] for action in actions])[0]

    def statement(self, action: Action, rows: Mapping[str, Row], live: Mapping[str, Row], aliases: Aliases | None = None) -> Statement:
        """`rows` and `live` are what SELECT * returns on the reference and on the subject, by identity."""
        self.serial += 1
        ids = sorted(rows.keys() & live.keys(), key=lambda key: (len(key), key))
        if not ids and action not in (*INSERTS, *PROBES):
            action = Action.INSERT_ALL
        # Few rows get most writes, so that the two applications meet.
        target = self.rng.choice(ids[:1] * 5 + ids[1:4] + ids[-1:] * 3) if ids else ""
        row, seed = rows.get(target, {}), self.rng.random()
        plain = _Composer(self, Random(seed), Aliases(), row)
        actual = _Composer(self, Random(seed), aliases or Aliases(), live[target] if action is Action.ECHO else row)
        settings = (self.rng.choice(sorted(self.settings)),) if self.rng.random() < 0.35 else ()
        return Statement(action, plain.compose(action), actual.compose(action), frozenset(plain.written), plain.key, settings, self.serial)


class _Composer:
    """Writes one statement about `row`. Equal random states give the same statement, apart from names and what is copied from the row."""

    def __init__(self, application: Application, rng: Random, aliases: Aliases, row: Row) -> None:
        self._application, self._schema, self._rng, self._aliases, self._row = application, application.schema, rng, aliases, row
        self._table = f"{delimit(self._schema.namespace)}.{delimit(aliases.table or self._schema.table)}"
        self._writable = application.writable
        self._order = f"ORDER BY {self._list(application.identity)}"
        self.written: set[str] = set()
        self.key: Key | None = None

    def compose(self, action: Action) -> str:
        match action:
            case Action.INSERT_ALL:
                return self._insert(self._new_row(omit=0))
            case Action.INSERT_FEWEST:
                return self._insert(self._new_row(omit=1))
            case Action.INSERT_SOME:
                return self._insert(self._new_row(omit=0.4))
            case Action.UPDATE:
                return self._update_one_column()
            case Action.TOUCH:
                return f"UPDATE {self._table} SET qty = qty"
            case Action.SAVE:
                return self._update(self._edited([column.name for column in self._writable]))
            case Action.ECHO:
                return self._echo()
            case Action.UPSERT:
                return self._upsert(self._primary_key())
            case Action.UPSERT_ON_KEY:
                return self._upsert(self._rng.choice(self._schema.keys), by_name=self._rng.random() < 0.3)
            case Action.DELETE:
                return f"DELETE FROM {self._table} WHERE {self._this_row()}"
            case Action.DELETE_PARENT:
                return f"DELETE FROM public.{self._rng.choice(self._schema.parents)} WHERE id = {self._rng.randint(1, 3)}"
            case Action.READ:
                return f"SELECT {self._list(self._schema.names)} FROM {self._table} {self._order}"
            case Action.USE:
                column = self._column()
                name = self._name(column.name)
                return f"SELECT {self._list(self._application.identity)}, {use_of(column, name)} AS {name} FROM {self._table} {self._order}"
            case Action.GROUP:
                key = self._list(self._primary_key().columns)
                return f"SELECT {self._list(self._schema.names)}, count(*) FROM {self._table} GROUP BY {key} {self._order}"
            case Action.CALL:
                return f"SELECT 0 AS id, {', '.join(f'public.{function}()' for function in self._schema.functions)}"

    def _alias(self, name: str) -> str:
        return self._aliases.columns.get(name, name)

    def _name(self, name: str) -> str:
        return delimit(self._alias(name))

    def _list(self, names: Collection[str]) -> str:
        return ", ".join(map(self._name, names))

    def _this_row(self) -> str:
        return " AND ".join(f"{delimit(name)} = {literal(self._row[name])}" for name in self._application.identity)

    def _primary_key(self) -> Key:
        self.key = next(key for key in self._schema.keys if key.primary)
        return self.key

    def _column(self) -> Attribute:
        favorites = [column for column in self._writable if column.name in self._application.favorites]
        return self._rng.choice(favorites if favorites and self._rng.random() < 0.7 else self._writable)

    def _value(self, column: Attribute) -> str:
        return self._application.values.pick(self._rng, column, self._application.serial)

    def _new_row(self, omit: float) -> dict[str, str]:
        """Like each row below: SQL literals, by the names that the statement uses."""
        identity = [column for column in self._schema.columns if column.name in self._application.identity and not column.generated]
        row = {column.name: self._value(column) for column in identity}
        for column in self._writable:
            optional = (column.nullable or column.has_default) and column.name not in self._application.always_named
            if not (optional and self._rng.random() < omit):
                row[self._alias(column.name)] = self._value(column)
        return row

    def _edited(self, names: list[str]) -> dict[str, str]:
        column = self._column()
        return {**{self._alias(name): literal(self._row[name]) for name in names}, self._alias(column.name): self._value(column)}

    def _insert(self, row: dict[str, str]) -> str:
        self.written |= row.keys()
        return f"INSERT INTO {self._table} ({', '.join(map(delimit, row))}) VALUES ({', '.join(row.values())})"

    def _update(self, row: dict[str, str], where: str = "") -> str:
        self.written |= row.keys()
        assignments = ", ".join(f"{delimit(name)} = {value}" for name, value in row.items())
        return f"UPDATE {self._table} SET {assignments} WHERE {where or self._this_row()}"

    def _update_one_column(self) -> str:
        row = self._edited([])
        several = self._rng.random() < 0.2 and self._application.subsets and self._alias("code") not in row
        return self._update(row, self._rng.choice(self._application.subsets) if several else "")

    def _on_conflict(self, row: dict[str, str], target: str, assigned: list[str]) -> str:
        assignments = ", ".join(f"{delimit(name)} = excluded.{delimit(name)}" for name in assigned)
        return f"{self._insert(row)} ON CONFLICT {target} DO UPDATE SET {assignments}"

    def _upsert(self, key: Key, by_name: bool = False) -> str:
        self.key = key
        row = self._new_row(omit=0)
        if all(self._row[name] is not None for name in key.columns):  # otherwise there is no conflict, and the row needs its own id
            row |= {self._alias(name): literal(self._row[name]) for name in key.columns}
        others = [name for name in row if name not in self._application.identity]
        assigned = others if self._rng.random() < 0.5 else [self._alias(self._column().name)]
        target = f"ON CONSTRAINT {delimit(key.constraint)}" if by_name and key.constraint else f"({self._list(key.columns)})"
        return self._on_conflict(row, target, assigned)

    def _echo(self) -> str:
        generated = {name for column in self._schema.columns if column.generated for name in (column.name, self._alias(column.name))}
        edit = self._edited([])
        row = {name: literal(value) for name, value in self._row.items() if name not in generated} | edit
        key = self._primary_key().columns if any(key.primary for key in self._schema.keys) else ()
        finds_row = key and generated.isdisjoint(key) and edit.keys().isdisjoint(map(self._alias, key))  # or an upsert would copy it
        if self._rng.random() < 0.4 or not finds_row:
            return self._update(row)
        return self._on_conflict(row, f"({self._list(key)})", list(row))
