"""A backfill overwrites a column under load, with and without `keep_changed`, and `dropped restore` undoes it."""

import os
import re
import subprocess
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from drop_row import FAX, ROWS, Users
from figures import MS, Bench, Failed, ms
from servers import Postgres, Process

BACKFILL = "-- syzygy:backfill\nUPDATE users SET fax = 'unknown' WHERE fax <> 'unknown';"
# The goals.
TIMES_PLAIN = 2
LONGEST_WAIT = 25 * MS
MEMORY = 100e6


@dataclass
class Peaks:
    """In bytes. A server process counts without the shared buffers."""

    client: int = 0
    server: int = 0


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


def _measure(bench: Bench, users: Users, name: str, command: list[object], has_goals: bool = True) -> int:
    """Prints the figures, and returns the time."""
    users.psql("VACUUM", "CHECKPOINT")
    peaks, postmaster = Peaks(), users.psql("SELECT pg_read_file('postmaster.pid')").split()[0]
    figures = users.measure(lambda: _run_sampled(command, postmaster, users.root / "output", peaks))
    bench.raw.setdefault("undo", {})[name] = asdict(figures) | asdict(peaks)
    longest = max(figures.waits)
    took = f"took {figures.took / 1e9:.1f} s; peak memory {peaks.client / 1e6:.0f} MB, and {peaks.server / 1e6:.0f} MB in a server process"
    cells = f"undo, {users.rows:,} rows: {name}", f"longest wait {ms(longest)}", took
    if has_goals:
        bench.line(
            *cells, f"≤ {ms(LONGEST_WAIT)}, {MEMORY / 1e6:.0f} MB", longest <= LONGEST_WAIT and peaks.client + peaks.server <= MEMORY
        )
    else:
        bench.line(*cells)
    return figures.took


def undo(bench: Bench) -> None:
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    with Postgres(bench) as postgres:
        without = Users(bench, postgres, "without_keeping", rows, BACKFILL)
        plain = _measure(bench, without, "backfill without keeping", without.migrate_command(), has_goals=False)
        users = Users(bench, postgres, "with_keeping", rows, BACKFILL)
        kept = _measure(
            bench, users, "**backfill with keep_changed**", users.migrate_command("--keep-dropped", "7d", "--keep-changed", "require")
        )
        bench.line(
            "undo: time with keeping against without",
            f"{kept / plain:.2f} times",
            "",
            f"≤ {TIMES_PLAIN} times",
            kept <= TIMES_PLAIN * plain,
        )
        restored = _measure(bench, users, "**dropped restore**", [users.program, "dropped", "restore", "0002", "--database", users.url])
        if (found := int(users.psql(f"SELECT count(*) FROM users WHERE fax = {FAX}"))) != rows:
            raise Failed(f"{rows - found} values were not restored")
        # The longest wait grows with the time observed.
        _measure(bench, users, "no migration, for as long as the restore", ["sleep", restored / 1e9], has_goals=False)
