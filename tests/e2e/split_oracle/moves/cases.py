"""Generates a table, and a migration that moves one of its values."""

import random
from dataclasses import dataclass

from ..tables import delimit, literal
from .shapes import SHAPES, Column, Shape, Value

_PARTITIONS = """ PARTITION BY LIST (part);
CREATE TABLE items_0 PARTITION OF items FOR VALUES IN (0);
CREATE TABLE items_1 PARTITION OF items FOR VALUES IN (1)"""


def _see(columns: tuple[Column, ...]) -> str:
    """PL/pgSQL reserves more words than SQL does, and fails on NEW.loop."""
    seen = ", ".join(column.read.replace(column.name, "NEW." + delimit(column.name.strip('"'))) for column in columns)
    return (
        f"CREATE OR REPLACE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.seen := concat({seen}); RETURN NEW; END $$;\n"
    )


@dataclass(frozen=True)
class Case:
    seed: int
    number: int
    shape: Shape
    required: bool
    old_default: Value  # None: there is none
    new_default: Value
    adds_with_default: bool  # ADD COLUMN has the default and NOT NULL, instead of later statements
    separate_updates: bool
    partitioned: bool
    has_trigger: bool  # of the table's own, which copies the old columns to `seen`, and the new ones once those are dropped
    copies_back: bool = True

    @property
    def values(self) -> tuple[Value, ...]:
        return self.shape.values if self.required else (*self.shape.values, None)

    @property
    def flags(self) -> list[str]:
        reverses = [word for reverse in self.shape.reverses if self.copies_back for word in ("--reverse", reverse)]
        return reverses + ["--allow-triggers"] * self.has_trigger + self._fill

    @property
    def _fill(self) -> list[str]:
        """A reverse for an input that stays is an answer too."""
        answer = "follow" if self.shape.source_stays and not self.copies_back else self.shape.fill
        return ["--fill", answer] if answer else []

    @property
    def setup(self) -> str:
        columns = "".join(f", {self._definition(column, self.old_default)}" for column in self.shape.old)
        sql = f"CREATE TABLE items (id int, part int DEFAULT 0, memo int, seen text{columns}, PRIMARY KEY (id, part))"
        sql += f"{_PARTITIONS if self.partitioned else ''};\n"
        if self.has_trigger:
            sql += _see(self.shape.old)
            sql += "CREATE TRIGGER see BEFORE INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION see();\n"
        return sql

    @property
    def change(self) -> str:
        new, sql = self.shape.new, self.shape.types
        for column in new:
            definition = self._definition(column, self.new_default) if self.adds_with_default else f"{column.name} {column.type}"
            sql += f"ALTER TABLE items ADD COLUMN {definition};\n"
        assignments = [f"{column.name} = {column.forward}" for column in new]
        for assigned in assignments if self.separate_updates else [", ".join(assignments)]:
            accepts = not self.copies_back and not self.shape.source_stays
            sql += "-- syzygy:ignore one-way-copy because this tests the oracle\n" * accepts + f"UPDATE items SET {assigned};\n"
        for column in () if self.adds_with_default else new:
            alter = f"ALTER TABLE items ALTER COLUMN {column.name} SET"
            sql += f"{alter} NOT NULL;\n" * self.required
            sql += f"{alter} DEFAULT {literal(column.stored(self.new_default))};\n" * (self.new_default is not None)
        sql += _see(new) * (self.has_trigger and not self.shape.source_stays)
        return sql + "".join(f"ALTER TABLE items DROP COLUMN {column.name};\n" for column in self.shape.old if not column.key)

    def _definition(self, column: Column, default: Value) -> str:
        clause = "" if default is None else f" DEFAULT {literal(column.stored(default))}"
        return f"{column.name} {column.type}{' NOT NULL' * self.required}{clause}"


def generate_case(seed: int, number: int) -> Case:
    rng = random.Random(f"move {seed} {number}")
    shape = SHAPES[number % len(SHAPES)]
    required = not shape.allows_null or rng.random() < 0.5
    default = rng.choice(shape.values)
    old_default = default if rng.random() < 0.5 else None
    # An INSERT that omits both sides counts as old code's, unless old code could not have sent it.
    shows_new_code = required and not shape.source_stays
    new_default = default if (old_default or shows_new_code) and rng.random() < 0.7 else None
    return Case(
        seed,
        number,
        shape,
        required,
        old_default,
        new_default,
        adds_with_default=new_default is not None and rng.random() < 0.5,
        separate_updates=rng.random() < 0.5,
        partitioned=rng.random() < 0.2,
        has_trigger=rng.random() < 0.3,
    )
