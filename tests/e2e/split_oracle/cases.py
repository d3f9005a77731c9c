"""A case: a table, a change, and how they are split and applied. The seed and the number determine all of it."""

import re
from dataclasses import dataclass
from random import Random

from .changes import Change, generate_change
from .datatypes import DEFINITIONS
from .tables import OWNER, generate_table

_PARENTS = ["CREATE TABLE parents (id int PRIMARY KEY)", "INSERT INTO parents VALUES (1), (2), (3)"]


@dataclass(frozen=True)
class Migrator:
    """The session that applies the migrations, on both databases."""

    role: str
    time_zone: str
    date_style: str


@dataclass(frozen=True)
class Case:
    seed: int
    number: int
    setup: str  # migration 0001
    change: Change  # migration 0002
    migrator: Migrator
    split_with_database: bool
    through_migrate: bool  # otherwise the files run statement by statement, as in another tool
    stage: str  # the answer if `split` asks for --stage


def generate_case(seed: int, number: int) -> Case:
    rng = Random(f"{seed}/{number}")
    table = generate_table(rng)
    change = generate_change(rng, table)
    text = "\n".join([*table.statements, change.sql])
    prelude = [definition for name, definition in DEFINITIONS.items() if re.search(rf"\b{name}\b", text)]
    if "REFERENCES" in text:
        prelude += _PARENTS
    migrator = Migrator(
        OWNER if rng.random() < 0.75 else "postgres",
        "UTC" if rng.random() < 0.75 else "Europe/Berlin",
        "ISO, MDY" if rng.random() < 0.9 else "SQL, DMY",
    )
    setup = "".join(f"{statement};\n" for statement in prelude + table.statements)
    return Case(seed, number, setup, change, migrator, rng.random() < 0.5, rng.random() < 0.06, rng.choice(("pre_deploy", "post_deploy")))
