"""Everything that the check does with one project, on a server of its own."""

import re
import time
from collections import Counter
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import ScratchDirectory

from .checkout import Checkout
from .databases import Comparison, Database, PostgresDatabase, ReplayError, Snapshot, SqliteDatabase, temporary
from .program import REFUSED, Fault, Program
from .projects import GitError, Project, read_files
from .releases import Outcome, Release, Shipment

SHOWN_STEPS = 10
SHOWN_FAULTS = 8  # of one release


@dataclass(frozen=True)
class Options:
    syzygy: Path
    released: Path | None = None  # a program whose plans must be the same
    clones: Path | None = None
    releases: int = 30
    plans_only: bool = False
    quick: bool = False
    seed: int = 1
    keeping_only: bool = False


@dataclass
class Report:
    project: str
    migrations: int = 0
    shipments: dict[str, Shipment] = field(default_factory=dict)  # by file
    refusals: dict[str, str] = field(default_factory=dict)  # the reason, by file or command
    tried: set[str] = field(default_factory=set)  # the files and commands that could have been refused
    notes: list[str] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    seconds: float = 0

    @property
    def outcomes(self) -> Counter[Outcome]:
        return Counter(shipment.outcome for shipment in self.shipments.values())


def examine(project: Project, options: Options) -> Report:
    report, began = Report(project.name), time.monotonic()
    with ExitStack() as stack:
        try:
            Trial(project, options, report, stack).run()
        except (Fault, GitError, ReplayError) as error:
            report.faults.append(str(error))
    report.seconds = time.monotonic() - began
    return report


class Trial:
    def __init__(self, project: Project, options: Options, report: Report, stack: ExitStack) -> None:
        self.project, self.options, self.report = project, options, report
        self.scratch = Path(stack.enter_context(closing(ScratchDirectory("corpus"))).path)
        files = read_files(project, options.clones)
        self.checkout = Checkout(project, files, self.scratch / "repository")
        self.migrations = self.checkout.migrations
        self.syzygy = Program(options.syzygy, self.checkout.root)
        self.server = stack.enter_context(closing(Postgres())) if project.dialect == "postgresql" else None
        self.comparison = Comparison("".join(migration.sql for migration in self.migrations), project.random)
        releases = min(options.releases, project.releases_max or options.releases)
        self.first_release = max(1, len(self.migrations) - releases)  # the first migration is no release
        report.migrations = len(self.migrations)

    def run(self) -> None:
        self._init()
        with temporary(self._create("replay")) as replay:
            ids = self._plan(replay)
            if self.options.plans_only:
                return
            expected = None if self.options.quick else self._replay(replay)
        if expected and self.server:
            self._migrate_keeping(ids[0], expected)
        if self.options.keeping_only:
            return
        if expected:
            self.syzygy.run("lint", "--output", "json", codes=(0, 1))
            self._verify(ids[self.first_release - 1])

        releases = self._create("releases")
        self.syzygy.run("migrate", "--local", "--database", releases.url, "--to", ids[self.first_release - 1])
        if expected:
            self._migrate_whole(releases, expected)
        self._ship(releases, ids)
        if expected:
            self._compare(expected, releases, "the last release")

    def _replay(self, empty: Database) -> Snapshot:
        empty.replay(self.migrations)
        return empty.snapshot()

    def _migrate_keeping(self, first: str, expected: Snapshot) -> None:
        """A first deployment keeps nothing, so it ends after one migration."""
        with temporary(self._create("keeping")) as database:
            self.syzygy.run("migrate", "--local", "--database", database.url, "--to", first)
            said = self.syzygy.run("migrate", "--local", "--database", database.url).err
            self._compare(expected, database, "migrate with keep_changed")
        rows, reruns = sum(map(int, re.findall(r"kept (\d+) changed row", said))), said.count("running it again")
        if rows or reruns:
            self.report.notes.append(f"changed rows kept: {rows}; steps run again for that: {reruns}")

    def _migrate_whole(self, releases: Database, expected: Snapshot) -> None:
        with temporary(releases.copy("whole")) as whole:
            self.syzygy.run("migrate", "--local", "--database", whole.url)
            self._compare(expected, whole, "migrate")
            self._unless_refused("drift", "--database", whole.url, codes=(1 if self.project.drifts else 0,), refused=REFUSED)

    def _create(self, name: str) -> Database:
        database = PostgresDatabase(self.server, name, self.project.search_path) if self.server else SqliteDatabase(self.scratch / name)
        if self.project.setup:
            database.execute(self.project.setup_sql)
        return database

    def _init(self) -> None:
        wanted = "prisma" if self.project.format == "drizzle-folders" else self.project.format
        flags = [] if self.project.detected else ["--format", wanted]
        flags += [f"--placeholder={name}={value}" for name, value in self.project.placeholders.items()]
        found = self.syzygy.run(
            "init", "--dir", self.checkout.directory, "--dialect", self.project.dialect, "--output", "json", *flags
        ).json()
        if found["format"] != wanted:
            raise Fault(f"syzygy init detects the format {found['format']} instead of {wanted}")
        self.checkout.configure()

    def _plan(self, empty: Database) -> list[str]:
        """The migrations' IDs."""
        command = ("plan", "--target", "corpus", "--database", empty.url, "--output", "json")
        plan = self.syzygy.run(*command).json()
        if [step["file"] for step in plan["steps"]] != [f"{self.checkout.directory}/{one.path}" for one in self.migrations]:
            raise Fault(f"syzygy plan has other files, or another order, than {self.project.format}")
        if self.options.released:
            released = Program(self.options.released, self.checkout.root).run(*command, codes=(0, REFUSED))
            if released.code == REFUSED:
                self.report.notes.append("the released program refuses this directory, so the plans are not compared")
            elif differences := plan_differences(released.json(), plan):
                self.report.faults.append("\n".join(["the plan differs from the released program's", *differences[:SHOWN_STEPS]]))
        return [step["id"] for step in plan["steps"]]

    def _verify(self, applied: str) -> None:
        """Its findings are the project's own faults. Only the URL of --scratch can give it a search path."""
        scratch = ["--scratch", f"{self.server.scratch_url}?search_path={self.project.search_path}"] if self.project.search_path else []
        self._unless_refused("verify", "--down", "--from", applied, *scratch, codes=(0, 1), refused=2)

    def _unless_refused(self, command: str, *flags: str, codes: tuple[int, ...], refused: int) -> None:
        self.report.tried.add(command)
        try:
            answer = self.syzygy.run(command, *flags, "--output", "json", codes=(*codes, refused))
        except Fault as fault:  # nothing depends on these commands
            self.report.faults.append(str(fault))
            return
        if answer.code == refused:
            self.report.refusals[command] = answer.message

    def _compare(self, expected: Snapshot, database: Database, what: str) -> None:
        if differences := self.comparison.differences(expected, database.snapshot()):
            self.report.faults.append(f"{what} leaves another database than the replay\n{differences}")

    def _ship(self, database: Database, ids: list[str]) -> None:
        self.checkout.go_to(self.first_release)
        for index in range(self.first_release, len(self.migrations)):
            self.checkout.commit()
            self.checkout.go_to(index + 1)
            release = Release(
                self.syzygy,
                self.checkout,
                database,
                self.comparison,
                self.migrations[index],
                ids[index],
                self.options.seed,
                self.options.quick,
            )
            path = release.migration.path
            try:
                shipment = release.ship()
            except Fault as fault:
                self.report.faults.append(f"{path}: {fault}")
                self.syzygy.run("migrate", "--local", "--database", database.url)
                continue
            self.report.shipments[path] = shipment
            if shipment.faults:
                self.report.faults.append(
                    "\n".join([f"{path} passes check, but (SYZYGY_SEED={self.options.seed})", *shipment.faults[:SHOWN_FAULTS]])
                )
            if shipment.gaps:
                self.report.faults.append("\n".join([f"{path} passes check, but its steps have a gap", *shipment.gaps[:SHOWN_FAULTS]]))
            self.report.tried.add(path)
            if shipment.outcome is Outcome.REFUSED:
                self.report.refusals[path] = shipment.refusal.replace(f"{self.checkout.directory}/", "").replace(f"{path}:", "line ")


def plan_differences(released: dict[str, Any], new: dict[str, Any]) -> list[str]:
    """What would make regions with the two programs disagree."""
    differences = [
        f"{after['file']}: {key} was {before[key]}, and is {after[key]}"
        for before, after in zip(released["steps"], new["steps"], strict=False)
        for key in ("id", "stage", "atomic", "backfill", "statements", "content")
        if before[key] != after[key] and (key, before[key]) != ("stage", "unknown")  # such a step runs only in a whole plan
    ]
    if released["plan_hash"] != new["plan_hash"]:
        differences.append(f"the plan hash was {released['plan_hash']}, and is {new['plan_hash']}")
    return differences
