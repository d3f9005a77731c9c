"""Generates a schema with rows, and a migration that changes its keys."""

from dataclasses import dataclass, replace
from random import Random

_TABLES = """
CREATE TABLE orgs (id int PRIMARY KEY);
CREATE TABLE teams (id int PRIMARY KEY, org int NOT NULL REFERENCES orgs ON DELETE CASCADE, code text NOT NULL UNIQUE, UNIQUE (org, id));
CREATE TABLE tickets (id int PRIMARY KEY, ref text NOT NULL UNIQUE, org int, title text);
INSERT INTO orgs VALUES (1), (2);
INSERT INTO teams VALUES (1, 1, 'a'), (2, 2, 'b');
INSERT INTO tickets VALUES (1, 'A', 1, 'first'), (2, 'B', 2, 'second');
"""
_ON_DELETE = ("", " ON DELETE RESTRICT", " ON DELETE CASCADE", " ON DELETE CASCADE", " ON DELETE SET NULL")
_ON_UPDATE = ("", "", " ON UPDATE CASCADE")


@dataclass(frozen=True)
class Case:
    kind: str  # the difference that new code may notice: a key of KINDS
    base: str
    change: str
    flags: tuple[str, ...] = ()  # of `split`
    must_ship: bool = False  # there is an order that needs no question
    number: int = 0


@dataclass(frozen=True)
class _Reference:
    """A column tickets.team, and the foreign key that it has or gets."""

    column: str
    key: str
    is_natural: bool
    is_composite: bool


def _reference(rng: Random) -> _Reference:
    key = rng.choice(["(team) REFERENCES teams"] * 3 + ["(team) REFERENCES teams (code)", "(org, team) REFERENCES teams (org, id)"])
    of_type, value = ("text", "lower(ref)") if "code" in key else ("int", "id")
    column = f"ALTER TABLE tickets ADD team {of_type};\nUPDATE tickets SET team = {value};\n"
    return _Reference(column, f"ADD CONSTRAINT owned FOREIGN KEY {key}", "code" in key, "org" in key)


def _leaving_key(rng: Random) -> Case:
    reference, on_delete, on_update = _reference(rng), rng.choice(_ON_DELETE), rng.choice(_ON_UPDATE)
    base = f"{reference.column}ALTER TABLE tickets {reference.key}{on_delete}{on_update};\n"
    if "SET NULL" not in on_delete and rng.random() < 0.3:
        base += "ALTER TABLE tickets ALTER team SET NOT NULL;\n"
    drop_key, drop_column = "ALTER TABLE tickets DROP CONSTRAINT owned;\n", "ALTER TABLE tickets DROP COLUMN team;\n"
    with_column = [drop_column, drop_column, drop_key + drop_column, "ALTER TABLE tickets DROP CONSTRAINT owned, DROP COLUMN team;\n"]
    with_table = ["DROP TABLE tickets;\n", "DROP TABLE teams CASCADE;\n", drop_key + "DROP TABLE teams;\n"]
    change = rng.choice([*with_column, *with_column, *with_table, drop_key])
    only_rejects = on_delete in _ON_DELETE[:2] and not (reference.is_natural and on_update)
    clears_only_itself = "SET NULL" in on_delete and not reference.is_composite and not reference.is_natural
    return Case("leaving", base, change, must_ship=(only_rejects and change != drop_key) or (clears_only_itself and change in with_column))


def _omitted_column(rng: Random) -> Case:
    definition, flags = rng.choice(
        [
            ("int NOT NULL DEFAULT 0", ()),
            ("int DEFAULT 1", ()),
            ("int", ()),
            ("serial", ()),
            ("int NOT NULL", ()),
            ("int NOT NULL", ("--default", "place=0")),
            ("int NOT NULL", ("--default", "place=1")),
        ]
    )
    key = rng.choice(
        [
            "ALTER TABLE slots ADD CONSTRAINT placed UNIQUE (org, place)",
            "ALTER TABLE slots ADD CONSTRAINT placed UNIQUE (place)",
            "ALTER TABLE slots ADD CONSTRAINT placed UNIQUE NULLS NOT DISTINCT (org, place)",
            "ALTER TABLE slots ADD CONSTRAINT placed FOREIGN KEY (place) REFERENCES teams ON DELETE SET NULL",
            "ALTER TABLE slots ADD CONSTRAINT placed CHECK (place > 0)",
            "CREATE UNIQUE INDEX placed ON slots (org, place)",
            "CREATE UNIQUE INDEX placed ON slots (org, coalesce(place, 0))",
            "CREATE UNIQUE INDEX placed ON slots (org) WHERE place IS NULL OR place < 1",
        ]
    )
    base = f"CREATE TABLE slots (id int PRIMARY KEY, org int NOT NULL, place {definition});\n"
    base += f"INSERT INTO slots VALUES (1, 1, 1), (2, 2, 2);\n{key};\nSELECT setval(pg_get_serial_sequence('slots', 'place'), 2);\n"
    drop_key = "DROP INDEX placed;\n" if "INDEX" in key else "ALTER TABLE slots DROP CONSTRAINT placed;\n"
    change = rng.choice(["", "", drop_key]) + "ALTER TABLE slots DROP COLUMN place;\n"
    never_collides = "DEFAULT" not in definition and not flags and "UNIQUE" in key and key.endswith("place)") and "NULLS" not in key
    return Case("omitted", base, change, flags, must_ship=never_collides)


def _arriving_foreign_key(rng: Random) -> Case:
    reference, actions = _reference(rng), rng.choice(_ON_DELETE) + rng.choice(_ON_UPDATE)
    if rng.random() < 0.2:
        return Case("arriving", "", f"ALTER TABLE tickets ADD team int DEFAULT 1 REFERENCES teams{actions};\n")
    change = f"ALTER TABLE tickets {reference.key}{actions}{rng.choice(['', '', ' NOT VALID'])};\n"
    return Case("arriving", reference.column, change, must_ship="CASCADE" not in actions and "SET NULL" not in actions)


def _arriving_unique_key(rng: Random) -> Case:
    key = rng.choice(["ALTER TABLE tickets ADD CONSTRAINT one_slug UNIQUE ({});\n", "CREATE UNIQUE INDEX one_slug ON tickets ({});\n"])
    key = key.format(rng.choice(["slug", "org, slug"]))
    if rng.random() < 0.15:
        return Case("arriving", "ALTER TABLE tickets ADD slug text;\nUPDATE tickets SET slug = ref;\n", key)
    if rng.random() < 0.25:
        return Case("arriving", "", "ALTER TABLE tickets ADD slug uuid NOT NULL DEFAULT gen_random_uuid();\n" + key, must_ship=True)
    rest = [key, "ALTER TABLE tickets ALTER slug SET NOT NULL;\n"]
    rng.shuffle(rest)
    change = "ALTER TABLE tickets ADD slug text;\nUPDATE tickets SET slug = lower(ref);\n" + "".join(rest)
    return Case("arriving", "", change, ("--fill", "once"), must_ship=True)


KINDS = {"leaving": [_leaving_key], "omitted": [_omitted_column], "arriving": [_arriving_foreign_key, _arriving_unique_key]}


def generate_case(seed: int, number: int) -> Case:
    rng = Random(f"{seed}/{number}")
    case = rng.choice(list(KINDS.values())[number % len(KINDS)])(rng)
    return replace(case, base=_TABLES + case.base, number=number)
