"""A case is a table, a statement and the way in which it is run. A seed and a number determine it."""

from dataclasses import dataclass, field
from random import Random

from .statements import LATER_MIGRATIONS, generate_statement
from .tables import Table, generate_table

_KILL_POINTS = ("target_batch_before_commit", "target_batch_after_commit")
# A cursor that one session has written as text must mean the same to the next.
_SESSION_SETTINGS = (
    {},
    {"DateStyle": "SQL, DMY", "TimeZone": "Asia/Kolkata", "IntervalStyle": "sql_standard", "extra_float_digits": "-3"},
    {"DateStyle": "SQL, MDY", "TimeZone": "Europe/Dublin", "bytea_output": "escape", "standard_conforming_strings": "off"},
    {"default_transaction_isolation": "serializable", "enable_indexscan": "off"},
)


@dataclass(frozen=True)
class Run:
    kill_at: str = ""  # a value of SYZYGY_KILL_AT
    settings: dict[str, str] = field(default_factory=dict)  # the database's defaults

    @property
    def fatal_batch(self) -> int | None:
        return int(self.kill_at.partition(":")[2]) if self.kill_at else None


@dataclass(frozen=True)
class Case:
    number: int
    on_postgres: bool
    table: Table
    statement: str
    everyday: bool  # whether it must be accepted
    background: bool
    batch_rows: int
    runs: tuple[Run, ...]  # all but the last are killed
    later: str = ""  # a migration that arrives while the backfill is queued

    @property
    def migration(self) -> str:
        return f"-- syzygy:backfill{' background' if self.background else ''}\n{self.statement}"

    def __str__(self) -> str:
        database = "PostgreSQL" if self.on_postgres else "SQLite"
        return f"case {self.number}: {database}, {self.table.description}, --batch-rows {self.batch_rows}\n{self.migration}\n{self.later}"


def generate_case(seed: int, number: int) -> Case:
    random = Random(f"{seed} {number}")
    on_postgres = random.random() < 0.6
    table = generate_table(random, on_postgres)
    template, everyday = generate_statement(random, on_postgres)
    if table.trap and random.random() < 0.5:
        template = table.trap
    statement = template.format(table=table.name, first=table.key[0], key=table.key[-1])
    kills = [f"{random.choice(_KILL_POINTS)}:{random.randint(1, 4)}" for _ in range(random.choice((0, 1, 1, 2)))]
    runs = tuple(Run(kill_at, random.choice(_SESSION_SETTINGS) if on_postgres else {}) for kill_at in (*kills, ""))
    background, batch_rows = random.random() < 0.5, random.choice((1, 3, 7, 16))
    later = random.choice(LATER_MIGRATIONS).format(table=table.name) if background and random.random() < 0.5 else ""
    return Case(number, on_postgres, table, statement, everyday and table.everyday, background, batch_rows, runs, later)
