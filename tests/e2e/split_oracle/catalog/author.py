"""Writes a schema, and a migration that the server accepts in one transaction."""

import random
import re
from dataclasses import dataclass, replace

import psycopg

from .objects import Connection, Object, read_dependents, read_objects

_KINDS = ["column"] * 4 + ["index", "constraint"] * 5 + ["default", "view", "trigger", "function", "type", "table"]
_KINDS_OF_BASE = _KINDS[3:-3] + ["view"]
_MOVES = ["remove"] * 5 + ["create"] * 2 + ["alter"] * 3 + ["swap", "rename"]
_STATEMENTS_MAX = 6
_DEPTH_MAX = 3  # of a chain of dependents


@dataclass(frozen=True)
class Case:
    base: str
    change: str


def generate_case(client: Connection, seed: int, number: int) -> Case:
    """The schema public must be empty, and stays so. A case can differ between versions of PostgreSQL."""
    with client.transaction(force_rollback=True):
        return _Author(client, seed * 1_000_000 + number).write()


class _Author:
    def __init__(self, client: Connection, seed: int) -> None:
        self.client, self.random = client, random.Random(seed)
        self.serial = 0  # for new names
        self.statements: list[str] = []
        self.live: list[Object] = []
        self.freed: list[Object] = []  # their names may be used again
        self.focus = ""  # the table of the last change

    def write(self) -> Case:
        for kind in ("type", "function", "function"):
            self._create(kind, "")
        for table in ("shops", "items", "sales")[: self.random.randint(2, 3)]:
            columns = f"id integer PRIMARY KEY, ref integer NOT NULL, qty integer, code text, state {self._pick('type')}"
            self._run(f"CREATE TABLE {table} ({columns})")
            quantity = self.random.choice(["3", "NULL"])
            self._run(f"INSERT INTO {table} VALUES (1, 1, 1, 'a', '1'), (2, 2, 2, 'b', '2'), (3, 3, {quantity}, 'c', '3')")
        for _ in range(self.random.randint(8, 14)):
            self._create(self.random.choice(_KINDS_OF_BASE), self._pick("table"))
        base, self.statements = self.statements, []
        length = self.random.randint(2, _STATEMENTS_MAX)
        while len(self.statements) < length:
            self._change()
        marker = "-- syzygy:stage post_deploy\n" if self._chance(0.3) else ""
        return Case("".join(base), marker + "".join(self.statements[:_STATEMENTS_MAX]))

    def _run(self, statement: str) -> bool:
        """Keeps the statement if the server accepts it."""
        try:
            with self.client.transaction():
                self.client.execute(statement)
        except psycopg.DatabaseError:
            return False
        self.statements.append(f"{statement};\n")
        self.live = read_objects(self.client)
        return True

    def _chance(self, share: float) -> bool:
        return self.random.random() < share

    def _pick(self, kind: str, table: str | None = None, like: str = "") -> str:
        names = [found.name for found in self.live if found.kind == kind and table in (None, found.table) and like in found.definition]
        return self.random.choice(names or ["missing"])

    def _change(self) -> None:
        kind = self.random.choice(_KINDS)
        table = self.focus = self.focus if self.focus and self._chance(0.7) else self._pick("table")
        candidates = [found for found in self.live if found.kind == kind and found.table in ("", table) and found.name != "id"]
        move = self.random.choice(_MOVES)
        target = self.random.choice(candidates) if candidates else None
        if move == "create" or not target:
            self._create(kind, table)
        elif move == "remove":
            self._remove(target)
        elif move == "rename" and self._run(target.rename(f"{target.name}_old")):
            self.freed.append(target)
        elif move == "swap" and kind != "default":
            self._swap(target, table)
        elif move == "alter":
            self._alter(table)
        self._reuse_names()

    def _create(self, kind: str, table: str, name: str = "", like: str = "") -> Object | None:
        candidates = (self._invent(kind, table, name, like) for _ in range(4))
        return next((candidate for candidate in candidates if self._run(candidate.create())), None)

    def _invent(self, kind: str, table: str, name: str, like: str) -> Object:
        """A constraint has the same kind as the definition `like`."""
        self.serial += 1
        first, second, other = self._pick("column", table), self._pick("column", table), self._pick("table")
        number, text = self._pick("column", table, "integer"), self._pick("column", table, "text")
        function = self._pick("function", like="RETURNS integer")
        source = self._pick("view") if self._chance(0.3) else other
        keys = re.findall(
            r"(?:PRIMARY KEY|UNIQUE) (\([\w, ]+\))", " ".join(found.definition for found in self.live if found.table == other)
        )
        definitions = {
            "table": ["", f", {other}_id integer REFERENCES {other}"],
            "column": [
                *("integer", "text", "integer NOT NULL DEFAULT 1", self._pick("type"), f"integer REFERENCES {other}"),
                f"integer GENERATED ALWAYS AS ({number} * 2) STORED",
            ],
            "default": ["'1'", "'2'", f"{function}(1)"],
            "constraint": [
                *(f"UNIQUE ({first})", f"UNIQUE ({first}, {second})", f"PRIMARY KEY ({first})", f"PRIMARY KEY (id, {second})"),
                *(f"CHECK ({number} > 0)", f"CHECK ({function}({number}) > 0)", f"CHECK ({first} <> '3' OR {second} IS NOT NULL)"),
                f"FOREIGN KEY ({number}) REFERENCES {other} ({self._pick('column', other, 'integer')})",
                *(f"FOREIGN KEY ({f'{first}, {second}' if ',' in key else number}) REFERENCES {other} {key}" for key in keys * 2),
            ],
            "index": [
                *(f"({first})", f"({first}, {second})", f"({first}) UNIQUE", f"({first}) WHERE {second} IS NOT NULL"),
                *(f"({first}) WHERE {second} = '1'", f"(lower({text}))", f"({function}({number}))"),
            ],
            "view": [
                f"SELECT id, {self._pick('column', table)} FROM {table}",
                f"SELECT id FROM {source}",
                f"SELECT id, {function}({number}) AS score FROM {table}",
            ],
            "trigger": [
                f"BEFORE {event} ON {table} FOR EACH ROW EXECUTE FUNCTION {self._pick('function', like='RETURNS trigger')}()"
                for event in ("INSERT", f"UPDATE OF {first}")
            ],
            "function": [
                f"(integer) RETURNS integer LANGUAGE sql IMMUTABLE AS $$ SELECT $1 + {self.serial} $$",
                "() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$",
            ],
            "type": ["'1', '2', '3'", "'1', '2', '3', '4'"],
        }[kind]
        if kind == "constraint" and like:
            definitions = [definition for definition in definitions if definition[:5] == like[:5]]
        return Object(kind, table, name or (first if kind == "default" else f"{kind[:3]}{self.serial}"), self.random.choice(definitions))

    def _remove(self, target: Object, depth: int = 0) -> None:
        self._remove_dependents(target, depth)
        before = self.live
        if self._run(target.drop()):
            # split always asks about a column or table that comes back, so few do.
            gone = (found for found in before if found not in self.live)
            self.freed += [found for found in gone if found.kind not in ("column", "table") or self._chance(0.05)]

    def _remove_dependents(self, target: Object, depth: int = 0) -> None:
        """Those that would prevent the target's removal, and some of those that would go with it anyway."""
        parts = [found for found in self.live if found == target or (target.kind == "table" and found.table == target.name)]
        dependents = read_dependents(self.client, parts)
        for found in list(self.live):
            ties = [prevents and found not in parts for address, prevents in dependents if address in found.addresses]
            if found == target or found not in self.live or not ties or depth >= _DEPTH_MAX:
                continue
            if any(ties) or self._chance(0.2 if found in parts else 0.5):
                tables = [table for table in self.live if table.kind == "table" and table.name == found.table != target.table]
                self._remove(tables[0] if tables and self._chance(0.3) else found, depth + 1)

    def _swap(self, target: Object, table: str) -> None:
        """Creates a successor, removes the target or something that it names, and passes the name on."""
        if successor := self._create(target.kind, table, like=target.definition):
            named = [found for found in self.live if found.name in re.findall(r"\w{3,}", target.definition)]
            self._remove(self.random.choice([target] * 3 + named))
            self._run(successor.rename(target.name))

    def _alter(self, table: str) -> None:
        column = self._pick("column", table)
        alter = f"ALTER TABLE {table} ALTER COLUMN {column}"
        changes = [f"{alter} {change}" for change in ("TYPE bigint", "TYPE text", "TYPE varchar(40)", "SET NOT NULL", "DROP NOT NULL")]
        changes += [f"UPDATE {table} SET {column} = '1' WHERE {column} IS NULL", f"ALTER TYPE {self._pick('type')} ADD VALUE '9'"]
        statement = self.random.choice(changes)
        if not self._run(statement) and statement.startswith(f"{alter} TYPE") and self._chance(0.5):
            for found in [found for found in self.live if (found.kind, found.table, found.name) == ("column", table, column)]:
                self._remove_dependents(found)
            self._run(statement)

    def _reuse_names(self) -> None:
        """Gives freed names to the same definitions, to existing objects, or to new ones."""
        while self.freed and self._chance(0.7):
            old = self.freed.pop(-1 if self._chance(0.7) else self.random.randrange(len(self.freed)))
            heir = replace(old, name=self._pick(old.kind, old.table))
            if not ((self._chance(0.4) and self._run(old.create())) or (self._chance(0.1) and self._run(heir.rename(old.name)))):
                self._create(old.kind, old.table or self.focus, old.name, old.definition)
