"""Runs one case and gives the verdict."""

import enum
import math
import signal
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import BOUND
from ..support.site import Ended, Site, syzygy
from .cases import Case, Run
from .databases import Database, PostgresDatabase, Rows, SqliteDatabase

_REFUSAL_CODES = (65, 80)  # from the statement's text, and from the catalog
_ROWS_SHOWN = 4
_SMALLEST_BATCH = 10  # unless --batch-rows is lower
_HEARTBEATS_MAX = 15  # they pass the same kill points as batches


class Verdict(enum.StrEnum):
    EQUAL = "equal"
    REFUSED = "refused"
    BOTH_FAIL = "both fail"
    WRONG = "WRONG"


@dataclass(frozen=True)
class Outcome:
    code: int
    output: str = ""
    kills: int = 0
    flaw: str = ""  # in how it ran, whatever the rows are


@dataclass(frozen=True)
class Result:
    case: Case
    verdict: Verdict
    detail: str
    outcome: Outcome


Backfill = Callable[[Case, Site, Database], Outcome]


def backfill_with_syzygy(case: Case, site: Site, database: Database) -> Outcome:
    site.write(m0001_backfill=case.migration)
    migrate = site.migrate("eu-west", "--timeout", f"{BOUND:g}s", quorum=1)
    work = ["backfill", "run", "--database", site.database] if case.background else migrate
    ended: list[Ended] = []
    rows = database.count(case.table.name)
    batches_max = math.ceil(rows / min(case.batch_rows, _SMALLEST_BATCH)) + _HEARTBEATS_MAX

    def execute(command: list[str], run: Run) -> int:
        database.set_defaults(run.settings)
        # The short lease lets the next run take over soon.
        env = (
            {"SYZYGY_KILL_AT": run.kill_at, "SYZYGY_LEASE": "1s"}
            if run.kill_at
            else {"SYZYGY_KILL_AT": f"target_batch_after_commit:{batches_max}"}
        )
        ended.append(syzygy(*command, "--batch-rows", str(case.batch_rows), env=env))
        return ended[-1].code

    if not case.background or execute(migrate, Run(settings=case.runs[-1].settings)) == 0:
        if case.later:
            site.write(m0002_later=case.later)
            execute(site.migrate("eu-west", "--timeout", "1s", quorum=1), Run())  # it overtakes the backfill, or gives up
        for run in case.runs:
            if execute(work, run) == 0:
                execute(migrate, Run())  # must not repeat the backfill
                break
    output = "".join(f"--- exit {one.code}\n{one.out}{one.err}" for one in ended)
    kills, first_kill = sum(one.code == -signal.SIGKILL for one in ended), case.runs[0].fatal_batch
    flaw = ""
    if ended[-1].code == -signal.SIGKILL:
        flaw = f"{rows} rows took {batches_max} batches or more"
    elif ended[-1].code == 0 and case.everyday and first_kill and rows >= first_kill * case.batch_rows and not kills:
        flaw = "the worker was meant to be killed, and never was"
    return Outcome(ended[-1].code, output, kills, flaw)


def run_case(daemon: Daemon, postgres: Postgres, case: Case, backfill: Backfill = backfill_with_syzygy) -> Result:
    with closing(Site(daemon, postgres if case.on_postgres else None)) as site:
        name = site.database.rsplit("/", 1)[1]
        database: Database = PostgresDatabase(postgres, name) if case.on_postgres else SqliteDatabase(site.path(name))
        with closing(database):
            database.execute(case.table.setup)
            before, expected = database.rows(), database.rows_after(case.statement, case.later)
            outcome = backfill(case, site, database)
            if outcome.flaw:
                return Result(case, Verdict.WRONG, outcome.flaw, outcome)
            return Result(case, *_judge(case, outcome.code, before, expected, database.rows()), outcome)


def _judge(case: Case, code: int, before: Rows, expected: Rows | None, actual: Rows) -> tuple[Verdict, str]:
    if code == 0 and expected is None:
        return Verdict.WRONG, "exit 0, although the plain statement fails"
    if code == 0:
        return (Verdict.EQUAL, "") if actual == expected else (Verdict.WRONG, f"exit 0 with other rows{_difference(expected, actual)}")
    if code not in _REFUSAL_CODES:
        return Verdict.WRONG, f"exit {code}"
    if expected is None:
        return Verdict.BOTH_FAIL, ""
    if actual != before:
        return Verdict.WRONG, f"exit {code} after rows were changed{_difference(before, actual)}"
    return (Verdict.WRONG, "an everyday backfill was refused") if case.everyday else (Verdict.REFUSED, "")


def _difference(expected: Rows, actual: Rows) -> str:
    sides = {"missing": expected - actual, "unexpected": actual - expected}
    return "".join(f"\n  {rows.total()} {label}: {sorted(rows)[:_ROWS_SHOWN]}" for label, rows in sides.items() if rows)
