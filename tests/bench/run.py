#!/usr/bin/env python3
"""The benchmarks, as ./dev bench starts them: prints one Markdown table, with the machine that it comes from.

  run.py BUILD [REGEX] [--page] [--runs N] [--only REGEX] [--json FILE] [--directory DIR] [--quick]

REGEX selects rows by their name (--list shows them). Every row starts what it needs: a syzygyd with its embedded store, etcd,
PostgreSQL, and the programs beside this file, which measure; here it is only started, sampled and put together. State, etcd's
data and the floor's file stand below one directory (--directory, by default a new one in the temporary directory), so that all
of them wait for the same disk. --quick measures a tenth as often, to see that everything runs. --only selects among the lines of "stall",
which takes half an hour for each run, and of "backfill": 'type change.*(psql|Syzygy)', 'UUID'.

--page measures the lines of docs/performance.md, at its sizes. The rows of that page, and "history database", print the median of --runs
runs. The other rows run once.

  SYZYGY_RELEASED=PROGRAM   those rows also measure this `syzygy` of an earlier release, with the `syzygyd` and `python` beside it
  SYZYGY_BENCH_ROWS=N       the size of the tables
"""

import argparse
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import backfill_row
import branch_row
import client_rows
import distance_row
import drop_row
import fill_row
import history_row
import key_row
import load_rows
import loop_row
import move_row
import new_database_row
import round_rows
import round_trips_row
import schema_row
import stall_row
import status_row
import table_move_row
import targets_row
import tenants_row
import type_change_row
import undo_row
import verify_row
from figures import RUNS, Bench, Failed
from programs import Programs, Release

# The rows of docs/performance.md, by section.
PAGE = (
    *("stall", "stall distance", "common runs", "django round trips"),
    *("backfill", "constant fill", "django loop"),
    *("type change", "key", "move", "table move"),
    *("drop", "undo"),
    *("history commands", "branch indexes", "branch renames", "lint", "drift"),
    *("new database", "new database without fsync"),
    "tenants",
    *("barrier 100", "joins", "distant status"),
    *("idle targets", "distant start", "dashboards"),
)


def rows_of(bench: Bench) -> dict[str, Callable[[], None]]:
    return {
        "barrier 3": lambda: round_rows.barrier(bench, 3, 500),
        "barrier 10": lambda: round_rows.barrier(bench, 10, 300),
        "barrier 100": lambda: round_rows.barrier(bench, 100, 150),
        "round 3": lambda: round_rows.whole_round(bench, 3, 50),
        "round 10": lambda: round_rows.whole_round(bench, 10, 20),
        "round 100": lambda: round_rows.whole_round(bench, 100, 5),
        "waiters http": lambda: load_rows.waiters(bench, "http", 0.5, 12),
        "waiters grpc": lambda: load_rows.waiters(bench, "grpc", 1.2, 40),
        "joins": lambda: load_rows.joins(bench),
        "distant status": lambda: status_row.distant_status(bench),
        "idle targets": lambda: targets_row.idle_memory(bench),
        "distant start": lambda: targets_row.distant_start(bench),
        "dashboards": lambda: targets_row.dashboards(bench),
        "crowd": lambda: load_rows.crowd(bench),
        "migrate": lambda: client_rows.migrate(bench),
        "new database": lambda: new_database_row.new_database(bench, fsync=True),
        "new database without fsync": lambda: new_database_row.new_database(bench, fsync=False),
        "history commands": lambda: history_row.one_new_file(bench),
        "history database": lambda: history_row.whole_history(bench),
        "branch indexes": lambda: branch_row.split_branch(bench, "indexes"),
        "branch renames": lambda: branch_row.split_branch(bench, "renames"),
        "stall": lambda: stall_row.stall(bench),
        "stall distance": lambda: distance_row.distance(bench),
        "common runs": lambda: distance_row.common_runs(bench),
        "backfill": lambda: backfill_row.backfill(bench),
        "constant fill": lambda: fill_row.constant_fill(bench),
        "type change": lambda: type_change_row.type_change(bench),
        "move": lambda: move_row.move(bench),
        "table move": lambda: table_move_row.table_move(bench),
        "key": lambda: key_row.key(bench),
        "drop": lambda: drop_row.drop(bench),
        "undo": lambda: undo_row.undo(bench),
        "django loop": lambda: loop_row.django_loop(bench),
        "django round trips": lambda: round_trips_row.django_round_trips(bench),
        "tenants": lambda: tenants_row.tenants(bench),
        "lint": lambda: client_rows.lint(bench),
        "verify": lambda: verify_row.verify(bench),
        "drift": lambda: schema_row.drift(bench),
        "idle": lambda: load_rows.idle(bench),
        "presences": lambda: load_rows.presences(bench),
        "replicas barrier 3": lambda: round_rows.replicated_barrier(bench, 3, 200),
        "replicas contention": lambda: load_rows.contention(bench),
        "replicas waiting": lambda: load_rows.waiting(bench),
    }


def machine(directory: Path) -> dict[str, Any]:
    cpu = re.search(r"^model name\s*: (.*)$", Path("/proc/cpuinfo").read_text(), re.M)
    memory = re.search(r"MemTotal:\s+(\d+) kB", Path("/proc/meminfo").read_text())
    disk = subprocess.run(["df", "--output=fstype,source", directory], stdout=subprocess.PIPE, text=True, check=False)
    release = platform.freedesktop_os_release().get("PRETTY_NAME", "")
    return {
        "processor": cpu.group(1) if cpu else platform.machine(),
        "cores": os.cpu_count(),
        "memory_gb": round(int(memory.group(1)) / 1e6) if memory else None,
        "kernel": platform.release(),
        "system": release,
        "disk": " ".join(disk.stdout.splitlines()[-1].split()) if disk.returncode == 0 else "",
        "load": os.getloadavg()[0],
    }


def table(lines: list[tuple[str, ...]]) -> str:
    head = ("", "p50", "p99", "goal", "")
    widths = [max(len(line[i]) for line in [head, *lines]) for i in range(5)]

    def row(cells: tuple[str, ...]) -> str:
        return "| " + " | ".join(cell.ljust(width) for cell, width in zip(cells, widths, strict=True)) + " |"

    return "\n".join([row(head), "|" + "|".join("-" * (width + 2) for width in widths) + "|", *map(row, lines)])


def measure_row(bench: Bench, name: str, row: Callable[[], None]) -> bool:
    """Returns whether it succeeded. Neither its failure nor its files affect the later rows."""
    started = time.monotonic()
    bench.directory.mkdir(exist_ok=True)
    bench.directory.chmod(0o755)  # PostgreSQL's user walks through it
    try:
        row()
        return True
    except Exception as why:
        print(f"  {name}: not measured: {why if isinstance(why, Failed) else traceback.format_exc()}", file=sys.stderr)
        return False
    finally:
        shutil.rmtree(bench.directory, ignore_errors=True)
        bench.raw.setdefault("seconds", {})[name] = round(time.monotonic() - started, 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("build", type=Path)
    parser.add_argument("regex", nargs="?", default="")
    parser.add_argument("--only", metavar="REGEX", default="", help="measure only these lines of the rows stall and backfill")
    parser.add_argument("--json", metavar="FILE", help="write the lines and the figures of every run, after each row")
    parser.add_argument("--page", action="store_true", help="measure what docs/performance.md shows")
    parser.add_argument("--runs", metavar="N", type=int, help=f"print the median of N runs ({RUNS}, or 1 with --quick)")
    parser.add_argument("--directory", type=Path, help="where state is kept while it runs: the disk that is measured")
    parser.add_argument("--quick", action="store_true", help="a tenth of the samples")
    parser.add_argument("--list", action="store_true", help="the rows' names")
    arguments = parser.parse_intermixed_args()
    if arguments.runs is not None and arguments.runs < 1:
        parser.error("--runs must be at least 1")
    runs = arguments.runs or (1 if arguments.quick else RUNS)
    released = Release.collected_in(Path(os.environ["SYZYGY_RELEASED"]).absolute().parent) if os.environ.get("SYZYGY_RELEASED") else None
    if released and (missing := released.missing()):
        parser.error(f"{missing[0]} does not exist; keep that release's syzygy, its syzygyd and its client/python in one directory")
    directory = Path(tempfile.mkdtemp(prefix="syzygy-bench-", dir=arguments.directory))
    directory.chmod(0o755)  # PostgreSQL's user walks through it
    build = arguments.build.resolve()
    programs = Programs(directory / "programs", Release.built_in(build))
    bench = Bench(build, programs, directory / "row", arguments.quick, arguments.only, arguments.page, runs, released)
    names = PAGE if arguments.page else tuple(rows_of(bench))
    rows = {name: rows_of(bench)[name] for name in names if re.search(arguments.regex, name)}
    if arguments.list or not rows:
        print("\n".join(names))
        shutil.rmtree(directory)
        return 0 if arguments.list else 2
    here = machine(directory)
    load = f", load {here['load']:.1f} at the start" if here["load"] > 0.5 else ""
    print(
        f"{here['processor']}, {here['cores']} cores, {here['memory_gb']} GB, {here['system']}, Linux {here['kernel']}, "
        f"{here['disk']}{load}\n"
    )
    failed, began = [], time.monotonic()
    try:
        for name, row in rows.items():
            if not measure_row(bench, name, row):
                failed.append(name)
            if arguments.json:
                results = {"machine": here, "runs": runs, "failed": failed, "lines": bench.lines, "rows": bench.raw}
                Path(arguments.json).write_text(json.dumps(results, indent=1, default=asdict) + "\n")
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    print("\n" + table(bench.lines))
    if bench.headline:
        print("\n" + bench.headline)
    print(f"\n{time.monotonic() - began:.0f} s in all")
    if failed:
        print(f"not measured: {', '.join(failed)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
