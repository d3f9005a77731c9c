"""A case: a table, a change, and how they are split and applied. The seed and the number determine all of it."""

import re
from dataclasses import dataclass
from random import Random

from ..support.postgres import SUPERUSER
from .changes import Change, generate_change
from .datatypes import DEFINITIONS
from .tables import APPLICATION, OVERVIEW, OWNER, PARENTS, UNRELATED, generate_table

_PARENTS = [
    f"CREATE TABLE {PARENTS} (id int PRIMARY KEY)",
    f"INSERT INTO {PARENTS} VALUES (1), (2), (3)",
    f"GRANT SELECT, DELETE ON {PARENTS} TO {APPLICATION}",
]


@dataclass(frozen=True)
class Migrator:
    """The session that applies the migrations, on both databases."""

    role: str
    time_zone: str
    date_style: str
    skips_triggers: bool = True  # it may set session_replication_role


@dataclass(frozen=True)
class Case:
    seed: int
    number: int
    setup: str  # migration 0001
    change: Change  # migration 0002
    next_release: str  # a migration that arrives while the post-deploy stage waits; may be empty
    migrator: Migrator
    tries_unsplit: bool  # `split` runs only if `check` rejects the migration
    split_with_database: bool
    through_migrate: bool  # otherwise the files run statement by statement, as in another tool
    stage: str  # the answer if `split` asks for --stage
    volunteers_stage: bool  # --stage post_deploy is given without a question


def generate_case(seed: int, number: int) -> Case:
    rng = Random(f"{seed}/{number}")
    table = generate_table(rng)
    change = generate_change(rng, table)
    text = "\n".join([*table.statements, change.sql])
    prelude = [definition for name, definition in DEFINITIONS.items() if re.search(rf"\b{name}\b", text)]
    if PARENTS in text:
        prelude += _PARENTS
    role = OWNER if rng.random() < 0.75 else SUPERUSER
    migrator = Migrator(
        role,
        "UTC" if rng.random() < 0.75 else "Europe/Berlin",
        "ISO, MDY" if rng.random() < 0.9 else "SQL, DMY",
        skips_triggers=role != OWNER or rng.random() < 0.6,
    )
    next_release = ""
    if rng.random() < 0.4:
        # The author's CASCADE may reach anything on the table, so later changes of that table wait for it.
        same_table = rng.random() < 0.6 and "positional_function" not in table.features and "CASCADE" not in change.sql
        # While a view may stand for the table's new name, that name cannot take a column.
        # A view that is yet to be recreated with a * would get the column.
        same_table = same_table and not change.new_table_name and OVERVIEW not in change.sql
        prelude += [] if same_table else [f"CREATE TABLE {UNRELATED} (id int)"]
        next_release = f"ALTER TABLE {table.beside(table.name) if same_table else UNRELATED} ADD COLUMN motto text;\n"
    return Case(
        seed,
        number,
        "".join(f"{statement};\n" for statement in prelude + table.statements),
        change,
        next_release,
        migrator,
        tries_unsplit=rng.random() < 0.3,
        split_with_database=rng.random() < 0.4,
        through_migrate=rng.random() < 0.1,
        stage=rng.choice(("pre_deploy", "post_deploy")),
        volunteers_stage=any(edit.widens for edit in change.edits) and rng.random() < 0.15,
    )
