"""A backfill under load: Syzygy's directive beside no migration, the plain statement and pgroll.

Each measurement runs in a fresh copy of one database, and then checks that no row was left out.
"""

import json
import re
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

import pgroll_peer
from backfill_shapes import FILL, LARGE, NOTHING, PGROLL, PLAIN, SHAPES, SYZYGY, Shape
from figures import MS, Bench, Failed, ms
from servers import Daemon, Postgres, Process, run

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the pinned tools of the end-to-end tests

QUERIES_PER_SECOND = 300
IDLE_SECONDS = 10
# The goals.
EXTRA_WAIT = 20 * MS
TIMES_PLAIN = 3
TOLERANCE = 1.2  # for "constant" memory and "linear" time


@dataclass(frozen=True)
class Figures:
    took: int
    peak_memory: int  # bytes, of the tool
    waits: list[int]


def backfill(bench: Bench) -> None:
    results: dict[tuple[Shape, str], Figures] = {}
    with Daemon(bench, "backfill") as daemon, Postgres(bench) as postgres:
        for number, shape in enumerate((FILL,) if bench.quick else SHAPES):
            tools = [tool for tool in shape.tools if re.search(bench.only, f"{shape.name}: {tool}")]
            if PGROLL in tools and not pgroll_peer.install(bench, "backfill"):
                tools.remove(PGROLL)
            if not tools:
                continue
            psql(postgres, "postgres", f"CREATE DATABASE table{number}")
            psql(postgres, f"table{number}", *shape.setup())
            for tool in tools:
                database = f"backfill{len(results)}"
                psql(postgres, "postgres", f"CREATE DATABASE {database} TEMPLATE table{number} STRATEGY file_copy")
                results[shape, tool] = measure(bench, postgres, database, _prepare(bench, daemon, postgres, database, shape, tool))
                if tool != NOTHING and int(psql(postgres, database, f"SELECT count(*) FROM orders WHERE {shape.left_out}")) != 0:
                    raise Failed(f"{shape.name}: {tool} left out rows")
                psql(postgres, "postgres", f"DROP DATABASE {database} WITH (FORCE)")
                _report(bench, shape, tool, results)
    bench.raw["backfill"] = {f"{shape.name}: {tool}": asdict(figures) for (shape, tool), figures in results.items()}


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
        SYZYGY: [bench.build / "client/cli/syzygy", "migrate", *party, "--database", url, "--dir", directory],
    }[tool]


def measure(bench: Bench, postgres: Postgres, database: str, command: list[object], rows: int = FILL.rows) -> Figures:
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
        return Figures(took, peak_memory, json.loads(load.line())["waits"])


def _peak_memory(pid: int) -> int:
    """0 once the process has ended. getrusage() would include what Python used before exec."""
    found = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    return int(found.group(1)) * 1024 if found else 0


def _report(bench: Bench, shape: Shape, tool: str, results: dict[tuple[Shape, str], Figures]) -> None:
    """A goal is judged if the line that it refers to was measured."""
    name, figures = f"backfill, {shape.name}: {tool}", results[shape, tool]
    took = f"took {figures.took / 1e9:.1f} s" + (f"; peak memory {figures.peak_memory / 1e6:.1f} MB" if tool == SYZYGY else "")
    if shape is LARGE:  # the application uses only the first million rows, so its waits say little here
        bench.line(name, "", took)
        if small := results.get((FILL, SYZYGY)):
            _ratio(bench, f"{name}, time against a million", figures.took / small.took, TOLERANCE * LARGE.rows / FILL.rows)
            _ratio(bench, f"{name}, memory against a million", figures.peak_memory / small.peak_memory, TOLERANCE)
        return
    longest = max(figures.waits)
    cells = (name, f"longest wait {ms(longest)}", took)
    if tool == SYZYGY and (idle := results.get((shape, NOTHING)) or results.get((FILL, NOTHING))):
        limit = max(idle.waits) + EXTRA_WAIT
        bench.line(*cells, f"≤ {ms(limit)}", longest <= limit)
    else:
        bench.line(*cells)
    if tool == SYZYGY and (plain := results.get((shape, PLAIN))):
        _ratio(bench, f"{name}, time against the {PLAIN}", figures.took / plain.took, TIMES_PLAIN)


def _ratio(bench: Bench, name: str, ratio: float, limit: float) -> None:
    bench.line(name, f"{ratio:.2f} times", "", f"≤ {limit:g} times", ratio <= limit)


def url_of(postgres: Postgres, database: str) -> str:
    return f"{postgres.url.rsplit('/', 1)[0]}/{database}?sslmode=disable"


def psql(postgres: Postgres, database: str, *statements: str) -> str:
    commands = [word for statement in statements for word in ("-c", statement)]
    return run(postgres.bin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *commands, url_of(postgres, database))
