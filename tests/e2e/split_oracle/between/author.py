"""Writes a schema and a migration: replacements in some order, among other statements."""

import random
import re
from collections.abc import Iterator
from dataclasses import dataclass

from .changes import ITEMS, SCHEMA, SHOPS, Change, Changes, Statements

_UNRELATED = [
    ["CREATE INDEX items_note ON items (note)"],
    ["CREATE INDEX shops_city ON shops (city)"],
    [ITEMS + "ADD COLUMN extra text"],
    [ITEMS + "ADD COLUMN twice integer", "UPDATE items SET twice = id * 2"],
    ["UPDATE items SET note = 'none' WHERE note IS NULL"],
    [ITEMS + "ALTER COLUMN weight TYPE bigint"],
    [ITEMS + "ALTER COLUMN note SET NOT NULL"],
    [SHOPS + "DROP COLUMN city"],
    [ITEMS + "ADD CONSTRAINT items_note_short CHECK (length(note) < 99)"],
]
_NUMBERS = ("shop_id", "qty", "rank")
_SUBCOMMAND = re.compile(r"(ALTER TABLE \w+) ((?!RENAME|VALIDATE).*)")
_RENAME = re.compile(r"RENAME COLUMN (\w+) TO (\w+)")


@dataclass(frozen=True)
class Probe:
    kind: str
    spellings: list[Statements]  # with the old and the new name of a renamed column; the first whose columns exist is used


@dataclass(frozen=True)
class Case:
    base: Statements
    migration: Statements
    marker: str  # the stage that the author has declared, if any
    probes: list[Probe]


def script(statements: Statements) -> str:
    return "".join(f"{statement};\n" for statement in statements)


def proposed_cases(seed: int, number: int) -> Iterator[Case]:
    """Endless. The server rejects some of them."""
    changes = Changes(random.Random(f"{seed}/{number}"))
    while True:
        chosen = changes.some()
        migration = list(dict.fromkeys(statement for block in _blocks(changes, chosen) for statement in block))
        renames = [(index, found) for index, statement in enumerate(migration) if (found := _RENAME.search(statement))]
        probes = [Probe(change.kind, [probe]) for change in chosen for probe in change.probes]
        for index, rename in renames:
            migration[index + 1 :] = _renamed(migration[index + 1 :], rename)
            probes = [Probe(probe.kind, [*probe.spellings, _renamed(probe.spellings[-1], rename)]) for probe in probes]
        base = SCHEMA + [statement for change in chosen for statement in change.base]
        yield Case(base, _joined(migration) if changes.one_in(4) else migration, changes.pick("", "", "pre_deploy", "post_deploy"), probes)


def _blocks(changes: Changes, chosen: list[Change]) -> list[Statements]:
    others = changes.chance.sample(_UNRELATED, changes.pick(0, 1, 1, 2))
    middles = [change.columns + _edit_of_subject(changes, change.subject) for change in chosen]
    drops, adds = [change.drops for change in chosen], [change.adds for change in chosen]
    match changes.pick("drops first", "drops first", "additions first", "one by one"):
        case "drops first":
            return drops + middles + others + adds
        case "additions first":
            return middles + others + adds + drops
    blocks = [changes.pick(drop + middle, middle + drop) + add for drop, middle, add in zip(drops, middles, adds, strict=True)]
    for other in others:
        blocks.insert(changes.chance.randint(0, len(blocks)), other)
    return blocks


def _edit_of_subject(changes: Changes, column: str) -> Statements:
    """What an author may have dropped the old object for."""
    if not column or not changes.one_in(4):
        return []
    function, wider = ("abs", "bigint") if column in _NUMBERS else ("lower", "varchar(80)")
    update = f"UPDATE items SET {column} = {function}({column}) WHERE {column} <> {function}({column})"
    return [changes.pick(update, ITEMS + f"ALTER COLUMN {column} TYPE {wider}", ITEMS + f"RENAME COLUMN {column} TO new_{column}")]


def _renamed(statements: Statements, rename: re.Match[str]) -> Statements:
    return [re.sub(rf"\b{rename[1]}\b", rename[2], statement) for statement in statements]


def _joined(statements: Statements) -> Statements:
    """Makes one ALTER TABLE of adjacent ones for the same table."""
    joined: Statements = []
    for statement in statements:
        previous, current = _SUBCOMMAND.match(joined[-1]) if joined else None, _SUBCOMMAND.match(statement)
        if previous and current and previous[1] == current[1]:
            joined[-1] += f", {current[2]}"
        else:
            joined.append(statement)
    return joined
