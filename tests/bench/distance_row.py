"""Syzygy and its peers at a distance from the database, while the application is next to it."""

import json
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from figures import MS, Bench, Failed, ms
from servers import Daemon, Postgres, Process, run
from stall_row import STALL_TABLES, table_size

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the relay and the pinned tools of the end-to-end tests

ROUND_TRIP_MS = 80
QUERIES_PER_SECOND = 200
SMALL_MIGRATIONS = 20
SYZYGY, SYZYGY_LOCAL = "**Syzygy**", "Syzygy, next to the database"
PEERS = ("golang-migrate", "dbmate")
WAIT, MANY, NOTHING = "longest application wait, 10 ADD COLUMNs in a file", f"{SMALL_MIGRATIONS} small migrations", "nothing to do"

COMMON_ROUND_TRIP_MS = 70
SYZYGY_WITH_COPY = "Syzygy, with a kept copy"
NONE_PENDING, ONE_PENDING = "nothing pending", "one pending migration"
COMMON_GOALS = {(ONE_PENDING, "golang-migrate"): 0.7, (NONE_PENDING, "goose"): 1.25}  # times that peer


@dataclass
class Project:
    """One tool with its own database and migrations."""

    directory: Path
    command: list[object]
    direct_url: str
    file_format: Callable[[int, str], tuple[str, str]]  # the name and text of a file, from its number and SQL
    files: int = 0
    columns: int = 0  # that those files add

    def add(self, sql: str) -> None:
        self.files += 1
        self.columns += sql.count("ADD COLUMN")
        name, text = self.file_format(self.files, sql)
        (self.directory / name).write_text(text)

    def migrate(self) -> int:
        """Returns the nanoseconds that it took."""
        began = time.monotonic_ns()
        run(*self.command)
        return time.monotonic_ns() - began


def distance(bench: Bench) -> None:
    from tests.e2e.support.relay import Relay

    with (
        Daemon(bench, "distance") as daemon,
        Postgres(bench) as postgres,
        closing(Relay(postgres.port, ROUND_TRIP_MS / 1000)) as relay,
    ):
        ports = dict.fromkeys((*PEERS, SYZYGY), relay.port) | ({} if bench.page else {SYZYGY_LOCAL: postgres.port})
        projects = {tool: _project(bench, daemon, postgres, tool, f"distance{n}", ports[tool]) for n, tool in enumerate(ports)}
        for project in projects.values():
            _create_tables(bench, postgres, project)
        run(postgres.bin / "psql", "-X", "-c", "checkpoint", postgres.url)
        medians = bench.medians(
            "stall distance", {tool: partial(_run, bench, project) for tool, project in projects.items()}, ours=[SYZYGY]
        )
        for project in projects.values():
            _check_applied(postgres, project)
    _report(bench, medians)


def common_runs(bench: Bench) -> None:
    """`migrate` with nothing and with one pending migration. A copy of dropped data adds work to every run until it expires."""
    from tests.e2e.support.relay import Relay

    ours = (SYZYGY, SYZYGY_WITH_COPY)
    peers = ("golang-migrate", "goose")
    with (
        Daemon(bench, "common") as daemon,
        Postgres(bench) as postgres,
        closing(Relay(postgres.port)) as relay,
    ):
        projects = {tool: _project(bench, daemon, postgres, tool, f"common{n}", relay.port) for n, tool in enumerate((*peers, *ours))}
        for tool, project in projects.items():
            project.add("CREATE TABLE notes (id int PRIMARY KEY, fax text);\nINSERT INTO notes VALUES (1, '555');\n")
            project.migrate()
            if tool == SYZYGY_WITH_COPY:
                project.add("ALTER TABLE notes DROP COLUMN fax;\n")
                project.migrate()
        relay.set_round_trip(COMMON_ROUND_TRIP_MS / 1000)
        medians = bench.medians("common runs", {tool: partial(_common_run, project) for tool, project in projects.items()}, ours=ours)
        for project in projects.values():
            _check_applied(postgres, project)
    for column in (NONE_PENDING, ONE_PENDING):
        what = f"{COMMON_ROUND_TRIP_MS} ms away, {column}"
        for tool, figures in medians.items():
            bench.line(f"{what}: {tool}", f"{figures[column] / 1e9:.2f} s")
        for peer in peers:
            goal = COMMON_GOALS.get((column, peer))
            bench.ratio(f"{what}: against {peer}", medians[SYZYGY][column], medians[peer][column], goal)
            bench.ratio(f"{what}: with a kept copy, against {peer}", medians[SYZYGY_WITH_COPY][column], medians[peer][column])


def _common_run(project: Project) -> dict[str, float]:
    project.add(f"ALTER TABLE notes ADD COLUMN small_{project.files} int;\n")
    return {ONE_PENDING: project.migrate(), NONE_PENDING: project.migrate()}


def _run(bench: Bench, project: Project) -> dict[str, float]:
    for _ in range(SMALL_MIGRATIONS):
        project.add(f"ALTER TABLE customers ADD COLUMN small_{project.files} int;\n")
    if bench.page:
        return {MANY: project.migrate()}
    return {MANY: project.migrate(), NOTHING: project.migrate(), WAIT: _longest_wait(bench, project)}


def _project(bench: Bench, daemon: Daemon, postgres: Postgres, tool: str, database: str, port: int) -> Project:
    """With the tool's own tables in place."""
    from tests.e2e.support.tools import tools

    directory = daemon.root / database
    directory.mkdir()
    url, direct_url = (f"postgres://bench@127.0.0.1:{each}/{database}?sslmode=disable" for each in (port, postgres.port))
    run(postgres.bin / "psql", "-X", "-c", f"create database {database}", postgres.url)
    if tool == "golang-migrate":
        command = [Path(tools()) / "migrate", "-path", directory, "-database", url, "up"]
    elif tool == "dbmate":
        command = [Path(tools()) / "dbmate", "--url", url, "--migrations-dir", directory, "--no-dump-schema", "migrate"]
    elif tool == "goose":
        command = [Path(tools()) / "goose", "-dir", directory, "postgres", url, "up"]
    else:
        party = ["--daemon", daemon.grpc, "--target", database, "--party", "eu", "--quorum", "1"]
        command = [bench.syzygy, "migrate", *party, "--database", url, "--dir", directory]
    project = Project(directory, command, direct_url, {"dbmate": _dbmate_file, "goose": _goose_file}.get(tool, _up_file))
    project.add("SELECT 1;\n")
    project.migrate()
    return project


def _create_tables(bench: Bench, postgres: Postgres, project: Project) -> None:
    script = project.directory.parent / "tables.sql"
    script.write_text(STALL_TABLES.format(rows=table_size(bench)))
    run(postgres.bin / "psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", script, project.direct_url)


def _up_file(number: int, sql: str) -> tuple[str, str]:
    return f"{number:04}_step.up.sql", sql


def _dbmate_file(number: int, sql: str) -> tuple[str, str]:
    return f"{number:04}_step.sql", f"-- migrate:up\n{sql}\n-- migrate:down\n"


def _goose_file(number: int, sql: str) -> tuple[str, str]:
    return f"{number:04}_step.sql", f"-- +goose Up\n{sql}"


def _longest_wait(bench: Bench, project: Project) -> int:
    project.add("".join(f"ALTER TABLE orders ADD COLUMN extra_{project.files}_{n} int;\n" for n in range(10)))
    with Process(
        bench.program("stall_bench"),
        project.direct_url,
        QUERIES_PER_SECOND,
        0,
        table_size(bench),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as load:
        if load.line() != "ready":
            raise Failed("stall_bench failed")
        time.sleep(0.2)
        project.migrate()
        load.child.stdin.close()
        return max(json.loads(load.line())["waits"])


def _check_applied(postgres: Postgres, project: Project) -> None:
    query = "select count(*) from pg_attribute where attname ~ '^(extra|small)_[0-9]'"
    found = int(run(postgres.bin / "psql", "-X", "-A", "-t", "-c", query, project.direct_url))
    if found != project.columns:
        raise Failed(f"{project.command[0]} added {found} of {project.columns} columns")


def _report(bench: Bench, medians: dict[str, dict[str, float]]) -> None:
    def text(column: str, nanoseconds: float) -> str:
        return ms(nanoseconds) if column == WAIT else f"{nanoseconds / 1e9:.2f} s"

    columns = list(medians[SYZYGY])
    for column in columns:
        goal = best = min(medians[peer][column] for peer in PEERS)
        if column == WAIT:
            goal = min(goal, medians[SYZYGY_LOCAL][column]) + 20 * MS
        ours = medians[SYZYGY][column]
        bench.line(f"{ROUND_TRIP_MS} ms away, {column}: {SYZYGY}", text(column, ours), "", f"≤ {text(column, goal)}", ours <= goal)
        bench.ratio(f"{ROUND_TRIP_MS} ms away, {column}: against the better of {' and '.join(PEERS)}", ours, best)
    table = [f"| {ROUND_TRIP_MS} ms round trip | {' | '.join(columns)} |", "|---|" + "---|" * len(columns)]
    table += [f"| {tool} | {' | '.join(text(*cell) for cell in row.items())} |" for tool, row in medians.items()]
    bench.headline = "\n".join([bench.headline, "", *table]).lstrip()
