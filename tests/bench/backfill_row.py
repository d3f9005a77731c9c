"""A backfill under load: Syzygy's directive beside no migration, the plain statement and pgroll.

Each measurement runs in a fresh copy of one database, and then checks that no row was left out.
"""

import json
import re
import subprocess
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import pgroll_peer
from backfill_shapes import FILL, LARGE, NOTHING, PGROLL, PLAIN, SHAPES, SYZYGY, Shape
from figures import MS, Bench, Failed
from servers import Daemon, Postgres, Process, run

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the pinned tools of the end-to-end tests

QUERIES_PER_SECOND = 300
IDLE_SECONDS = 10
PAGE_ROWS = 500_000
# The goals.
EXTRA_WAIT = 20 * MS
TIMES_PLAIN = 3
TOLERANCE = 1.2  # for "constant" memory and "linear" time


@dataclass(frozen=True)
class Figures:
    took: int
    peak_memory: int  # bytes, of the tool
    longest_wait: int


def backfill(bench: Bench) -> None:
    results: dict[Shape, dict[str, Figures]] = {}
    rows = bench.rows(PAGE_ROWS if bench.page else FILL.rows)
    with Daemon(bench, "backfill") as daemon, Postgres(bench) as postgres:

        def once(template: str, shape: Shape, tool: str) -> Figures:
            with postgres.copy_of(template) as database:
                figures = measure(bench, postgres, database, _prepare(bench, daemon, postgres, database, shape, tool), rows)
                if tool == PGROLL:
                    figures = complete_pgroll(postgres, database, figures)
                if tool != NOTHING and int(psql(postgres, database, f"SELECT count(*) FROM orders WHERE {shape.left_out}")) != 0:
                    raise Failed(f"{shape.name}: {tool} left out rows")
            return figures

        for number, shape in enumerate((FILL,) if bench.quick or bench.page else SHAPES):
            tools = available(bench, "backfill", (tool for tool in shape.tools if re.search(bench.only, f"{shape.name}: {tool}")))
            if not tools:
                continue
            template = f"table{number}"
            psql(postgres, "postgres", f"CREATE DATABASE {template}")
            psql(postgres, template, *replace(shape, rows=shape.rows * rows // FILL.rows).setup())
            measurements = {tool: partial(once, template, shape, tool) for tool in tools}
            results[shape] = bench.medians(f"backfill, {shape.name}", measurements, ours=[SYZYGY])
            _report(bench, shape, results[shape], results.get(FILL, {}))


def available(bench: Bench, row: str, tools: Iterable[str]) -> list[str]:
    """Those of the tools that this run measures."""
    conditions = {NOTHING: lambda: not bench.page, PGROLL: lambda: pgroll_peer.install(bench, row)}
    return [tool for tool in tools if tool not in conditions or conditions[tool]()]


def _prepare(bench: Bench, daemon: Daemon, postgres: Postgres, database: str, shape: Shape, tool: str) -> list[object]:
    """Returns the command to measure."""
    url, directory = url_of(postgres, database), daemon.root / database
    directory.mkdir()
    if tool == PGROLL:  # it fills a column only while adding it
        for command in pgroll_peer.preparation(pgroll_peer.program(), url, directory):
            run(*command)
        return [*pgroll_peer.migration(pgroll_peer.program(), url, directory, "a filled column")]
    psql(postgres, database, "ALTER TABLE orders ADD COLUMN cents bigint")
    file = directory / "0001_cents.sql"
    file.write_text(f"-- syzygy:backfill\n{shape.statement};\n")
    party = ["--daemon", daemon.grpc, "--target", database, "--party", "eu", "--quorum", "1"]
    return {
        NOTHING: ["sleep", IDLE_SECONDS],
        PLAIN: [postgres.bin / "psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", file, url],
        SYZYGY: [bench.syzygy, "migrate", *party, "--database", url, "--dir", directory],
    }[tool]


def measure(bench: Bench, postgres: Postgres, database: str, command: list[object], rows: int) -> Figures:
    """Runs the command beside an application that uses the first `rows` rows of `orders`."""
    psql(postgres, database, "CHECKPOINT")
    log = bench.directory / "backfill.log"
    application = (bench.program("stall_bench"), url_of(postgres, database), QUERIES_PER_SECOND, 0, rows)
    with Process(*application, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load, open(log, "w") as output:
        if load.line() != "ready":
            raise Failed("stall_bench failed")
        began, peak_memory = time.monotonic_ns(), 0
        with Process(*command, stdout=output, stderr=output) as tool:
            while tool.child.poll() is None:
                peak_memory = _peak_memory(tool.pid) or peak_memory
                with suppress(subprocess.TimeoutExpired):
                    tool.child.wait(0.05)
        took = time.monotonic_ns() - began
        if tool.child.returncode != 0:
            raise Failed(f"{command[0]}: {log.read_text()}")
        load.child.stdin.close()
        return Figures(took, peak_memory, max(json.loads(load.line())["waits"]))


def complete_pgroll(postgres: Postgres, database: str, started: Figures) -> Figures:
    """Adds the time of `pgroll complete`. It runs without load, because writes fail between its rename and the drop of its trigger."""
    began = time.monotonic_ns()
    run(*pgroll_peer.completion(url_of(postgres, database)))
    return replace(started, took=started.took + time.monotonic_ns() - began)


def _peak_memory(pid: int) -> int:
    """0 once the process has ended. getrusage() would include what Python used before exec."""
    found = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    return int(found.group(1)) * 1024 if found else 0


def _report(bench: Bench, shape: Shape, results: dict[str, Figures], of_fill: dict[str, Figures]) -> None:
    """A goal is judged if the line that it refers to was measured."""
    name, ours = f"backfill, {shape.name}", results.get(SYZYGY)
    if shape is LARGE:  # the application uses only the first million rows, so its waits say little here
        bench.line(f"{name}: {SYZYGY}", "", f"took {ours.took / 1e9:.1f} s")
        if small := of_fill.get(SYZYGY):
            bench.ratio(f"{name}: time against a million", ours.took, small.took, TOLERANCE * LARGE.rows / FILL.rows)
            bench.ratio(f"{name}: memory against a million", ours.peak_memory, small.peak_memory, TOLERANCE)
    else:
        idle = results.get(NOTHING) or of_fill.get(NOTHING)
        compare(bench, name, results, {PLAIN: TIMES_PLAIN}, idle.longest_wait + EXTRA_WAIT if idle else None)
    if ours and not bench.page:
        bench.line(f"{name}: {SYZYGY}, peak memory", f"{ours.peak_memory / 1e6:.1f} MB")


def compare(bench: Bench, name: str, results: dict[str, Figures], time_goals: dict[str, float], wait_goal: float | None = None) -> None:
    """Prints each tool's figures, and Syzygy's time as a multiple of each other's."""
    for tool, figures in results.items():
        bench.wait(f"{name}: {tool}", figures.longest_wait, figures.took, wait_goal if tool == SYZYGY else None)
    if SYZYGY not in results:
        return
    for tool in (PLAIN, PGROLL):
        if tool in results:
            bench.ratio(f"{name}: time against {tool}", results[SYZYGY].took, results[tool].took, time_goals.get(tool))


def url_of(postgres: Postgres, database: str) -> str:
    return f"{postgres.url.rsplit('/', 1)[0]}/{database}?sslmode=disable"


def psql(postgres: Postgres, database: str, *statements: str) -> str:
    commands = [word for statement in statements for word in ("-c", statement)]
    return run(postgres.bin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *commands, url_of(postgres, database))
