"""A backfill overwrites a column under load, with and without `keep_changed`, and `dropped restore` undoes it."""

import re
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from drop_row import PAGE_ROWS, ROWS, DropFigures, Users
from figures import MS, Bench, Failed, ms
from servers import Postgres, Process

BACKFILL = "-- syzygy:backfill\nUPDATE users SET fax = 'unknown' WHERE fax <> 'unknown';"
# The goals.
TIMES_PLAIN = 3.5  # an empty trigger already costs 2.3
LONGEST_WAIT = 25 * MS
MEMORY = 100e6


@dataclass
class Peaks:
    """In bytes. A server process counts without the shared buffers."""

    client: int = 0
    server: int = 0


@dataclass(frozen=True)
class UndoFigures:
    load: DropFigures
    peaks: Peaks


def _memory(pid: int | str, field: str) -> int:
    """0 once the process has ended."""
    with suppress(OSError):
        if found := re.search(rf"{field}:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text()):
            return int(found.group(1)) * 1024
    return 0


def _run_sampled(command: list[object], postmaster: str, log: Path, peaks: Peaks) -> None:
    with open(log, "w") as output, Process(*command, stdout=output, stderr=output) as tool:
        while tool.child.poll() is None:
            backends = Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split()
            peaks.client = _memory(tool.pid, "VmHWM") or peaks.client
            peaks.server = max(peaks.server, *(_memory(backend, "RssAnon") for backend in backends))
            with suppress(subprocess.TimeoutExpired):
                tool.child.wait(0.1)
    if tool.child.returncode != 0:
        raise Failed(f"{command[0]}: {log.read_text()}")


def _measure(users: Users, command: list[object]) -> UndoFigures:
    users.psql("VACUUM", "CHECKPOINT")
    peaks, postmaster = Peaks(), (users.postgres.root / "postmaster.pid").read_text().split()[0]
    return UndoFigures(users.measure(lambda: _run_sampled(command, postmaster, users.root / "output", peaks)), peaks)


def _overwrite(template: Users) -> dict[str, UndoFigures]:
    with template.copy(BACKFILL) as users:
        return {"backfill": _measure(users, users.migrate_command("--keep-changed", "off"))}


def _keep_and_restore(template: Users) -> dict[str, UndoFigures]:
    with template.copy(BACKFILL) as users:
        kept = _measure(users, users.migrate_command("--keep-dropped", "7d", "--keep-changed", "require"))
        restored = _measure(users, [users.program, "dropped", "restore", "0002", "--database", users.url])
        users.require_restored()
    return {"backfill": kept, "restore": restored}


def _report(bench: Bench, name: str, figures: UndoFigures, has_goals: bool = True) -> None:
    longest, peaks = figures.load.longest_wait, figures.peaks
    took = f"took {figures.load.took / 1e9:.1f} s; peak memory {peaks.client / 1e6:.0f} MB, and {peaks.server / 1e6:.0f} MB in a server process"
    cells = name, f"longest wait {ms(longest)}", took
    if has_goals:
        bench.line(
            *cells, f"≤ {ms(LONGEST_WAIT)}, {MEMORY / 1e6:.0f} MB", longest <= LONGEST_WAIT and peaks.client + peaks.server <= MEMORY
        )
    else:
        bench.line(*cells)


def undo(bench: Bench) -> None:
    with Postgres(bench) as postgres:
        template = Users(bench, postgres, "users", bench.rows(PAGE_ROWS if bench.page else ROWS)).create()
        tools = {"plain": partial(_overwrite, template), "kept": partial(_keep_and_restore, template)}
        plain, kept = bench.medians("undo", tools, ours=tools).values()
        name = f"undo, {template.rows:,} rows"
        _report(bench, f"{name}: backfill without keeping", plain["backfill"], has_goals=False)
        _report(bench, f"{name}: **backfill with keep_changed**", kept["backfill"])
        bench.ratio("undo: time with keeping against without", kept["backfill"].load.took, plain["backfill"].load.took, TIMES_PLAIN)
        _report(bench, f"{name}: **dropped restore**", kept["restore"])
        if not bench.page:
            template.measure_idle(name, kept["restore"].load.took)
