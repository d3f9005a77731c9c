"""Runs one case and gives the verdict."""

import subprocess
from collections import Counter
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

import psycopg

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from .cases import Case
from .database import STRANGER, Database, Values, Writer, Wrong
from .recovery import Recovery
from .release import Project
from .tables import quoted

_VALUES_SHOWN = 3


@dataclass
class Result:
    case: Case
    wrong: str = ""
    transcript: str = ""
    kills: int = 0
    values: int = 0  # restored and compared, other than NULL
    followed: Counter[str] = field(default_factory=Counter)


def _without_copy(database: Database, writer: Writer, column: str) -> Values:
    """What remains: the values of a converted column, cast back, and otherwise nothing but NULL."""
    if not writer.change.converts:
        return Counter({(tag, value): count for (tag, value), count in writer.expected[column].items() if value is None})
    converted = quoted(database.column_names(writer.victim)[writer.columns.index(column)])
    original_type = writer.table.own(writer.table.columns[column].sql)
    try:
        return database.values(writer.victim, f"{converted}::text::{original_type}", writer.last_tag, children=True)
    except psycopg.DataError:
        return Counter()


def _compare(database: Database, writer: Writer, recovered: dict[str, Values]) -> int:
    """Returns the number of restored values."""
    count = 0
    for column, expected in writer.expected.items():
        found = recovered[column] if column in recovered else _without_copy(database, writer, column)
        # A child table in which the column was always NULL needs no copy.
        missing, unexpected = [entry for entry in expected - found if entry[1] is not None], list(found - expected)
        if missing or unexpected:
            raise Wrong(
                f"{writer.table.name}.{column} lacks {len(missing)} values, such as {missing[:_VALUES_SHOWN]}, "
                f"and has {len(unexpected)} unexpected ones, such as {unexpected[:_VALUES_SHOWN]}"
            )
        count += sum(value is not None for _, value in recovered.get(column, Counter()).elements())
    return count


def _run(case: Case, database: Database, project: Project, result: Result) -> None:
    project.create_tables()
    if case.is_published:
        database.publish()
    database.execute(f"ALTER DEFAULT PRIVILEGES FOR ROLE {database.name} GRANT SELECT ON TABLES TO {STRANGER}")
    random = Random(f"{case.seed} {case.number} rows")
    writers = [Writer(database, table, change, random, case.is_published) for table, change in case.changes]

    database.set_defaults(case.migrate_settings)
    project.release(writers)
    database.change_subscriber(";".join(case.statements))

    database.set_defaults(case.restore_settings)
    database.execute("TRUNCATE audit")
    recovery = Recovery(case, database, project, result.followed)
    copies = recovery.copies()
    for writer in writers:
        result.values += _compare(database, writer, recovery.recover(writer, copies))
    if database.value("SELECT count(*) FROM audit") and not recovery.has_allowed_triggers:
        raise Wrong("a trigger has fired without consent")
    database.require_replication()


def run_case(daemon: Daemon, postgres: Postgres, case: Case, keeps: bool = True) -> Result:
    """`keeps` says whether copies are kept."""
    result = Result(case)
    with closing(ScratchDirectory("restore")) as scratch, closing(Database(postgres, f"case_{case.number}")) as database:
        project = Project(Path(scratch.path), case, database, daemon, keeps)
        try:
            _run(case, database, project, result)
        except (Wrong, psycopg.Error, subprocess.TimeoutExpired, AssertionError) as error:  # must fail a long run without discarding it
            result.wrong = f"{type(error).__name__}: {error}"
        result.transcript, result.kills = project.transcript, project.kills
    return result
