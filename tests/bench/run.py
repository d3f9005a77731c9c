#!/usr/bin/env python3
"""The benchmarks, as ./dev bench starts them: prints one Markdown table, with the machine that it comes from.

  run.py BUILD [REGEX] [--only REGEX] [--json FILE] [--directory DIR] [--quick]

REGEX selects rows by their name (--list shows them). Every row starts what it needs: a syzygyd with its embedded store, etcd,
PostgreSQL, and the programs beside this file, which measure; here it is only started, sampled and put together. State, etcd's
data and the floor's file stand below one directory (--directory, by default a new one in the temporary directory), so that all
of them wait for the same disk. --quick measures a tenth as often, to see that everything runs. --only selects among the lines of "stall",
which takes half an hour in all, and of "backfill": 'type change.*(psql|Syzygy)', 'UUID'.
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
from collections.abc import Callable
from pathlib import Path
from typing import Any

import backfill_row
import branch_row
import client_rows
import distance_row
import drop_row
import history_row
import key_row
import load_rows
import loop_row
import move_row
import new_database_row
import round_rows
import schema_row
import stall_row
import table_move_row
import tenants_row
import type_change_row
import undo_row
import verify_row
from figures import Bench, Failed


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
        "backfill": lambda: backfill_row.backfill(bench),
        "type change": lambda: type_change_row.type_change(bench),
        "move": lambda: move_row.move(bench),
        "table move": lambda: table_move_row.table_move(bench),
        "key": lambda: key_row.key(bench),
        "drop": lambda: drop_row.drop(bench),
        "undo": lambda: undo_row.undo(bench),
        "django loop": lambda: loop_row.django_loop(bench),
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


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("build", type=Path)
    parser.add_argument("regex", nargs="?", default="")
    parser.add_argument("--only", metavar="REGEX", default="", help="measure only these lines of the rows stall and backfill")
    parser.add_argument("--json", metavar="FILE", help="write the raw figures, in nanoseconds")
    parser.add_argument("--directory", type=Path, help="where state is kept while it runs: the disk that is measured")
    parser.add_argument("--quick", action="store_true", help="a tenth of the samples")
    parser.add_argument("--list", action="store_true", help="the rows' names")
    arguments = parser.parse_intermixed_args()
    directory = Path(tempfile.mkdtemp(prefix="syzygy-bench-", dir=arguments.directory))
    directory.chmod(0o755)  # PostgreSQL's user walks through it
    bench = Bench(arguments.build.resolve(), directory, arguments.quick, arguments.only)
    rows = {name: row for name, row in rows_of(bench).items() if re.search(arguments.regex, name)}
    if arguments.list or not rows:
        print("\n".join(rows_of(bench)))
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
            started = time.monotonic()
            try:
                row()
            except Failed as why:
                failed.append(name)
                print(f"  {name}: not measured: {why}", file=sys.stderr)
            bench.raw.setdefault("seconds", {})[name] = round(time.monotonic() - started, 1)
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    print("\n" + table(bench.lines))
    if bench.headline:
        print("\n" + bench.headline)
    print(f"\n{time.monotonic() - began:.0f} s in all")
    if arguments.json:
        Path(arguments.json).write_text(json.dumps({"machine": here, "rows": bench.raw}, indent=1) + "\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
