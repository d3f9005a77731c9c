"""One application with its repository, database and instances, to which changes are shipped in sequence."""

import itertools
import os
import re
import sys
from collections.abc import Sequence
from contextlib import ExitStack, closing
from pathlib import Path

from tests.e2e.support.daemon import Daemon
from tests.e2e.support.manual import GIT_SETTINGS
from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import ScratchDirectory

from . import dump
from .cell import Cell
from .changes import FIRST_RELEASE
from .checkout import Checkout, Failed
from .client import Workload
from .database import Database
from .planted import Sabotage
from .projects.project import Project
from .questions import Refused
from .races import ForcedRaces, Races
from .release import Change, Detour, Release
from .rollout import Control, Image, Staged
from .schema import Schema
from .traffic import Traffic


class Trial:
    """Starts with the first release running. Once `is_broken` is set, later changes would fail through no fault of their own."""

    def __init__(self, kind: type[Project], server: Postgres, with_syzygy: bool, seed: int, sabotage: Sabotage) -> None:
        with ExitStack() as resources:
            self._directory = Path(resources.enter_context(closing(ScratchDirectory(kind.name))).path)
            self._database = resources.enter_context(closing(Database(server)))
            self._reference = resources.enter_context(closing(Database(server)))  # has no rows, and only the framework migrates it
            self._differences: set[str] = set()  # between the two, which earlier changes have reported
            self._checkout = Checkout(self._directory / "shop", _environment(server, self._database))
            self._project = kind(self._checkout)
            self._workload = Workload(kind.read_as_strings)
            self._traffic = Traffic(self._workload, self._database, seed)
            self._sabotage = sabotage
            self._numbers = itertools.count(1)
            self._with_syzygy = with_syzygy
            self.is_broken = False

            self._project.write(FIRST_RELEASE, {})
            self._project.checkout.must(
                f"{self._project.migrate}; git init -qb main; git add -A; git commit -qm start; git switch -qc work"
            )
            if with_syzygy:
                self._project.adopt(resources.enter_context(closing(Daemon())))
            self._image = self._merge(FIRST_RELEASE.after({}))
            self._rollout = resources.enter_context(closing((Staged if with_syzygy else Control)(self._project, self._traffic, sabotage)))
            self._rollout.start(self._image)
            self._fill_tables()
            self.versions = {"version": self._traffic.instances[0].version, "postgresql": self._database.major_version}
            self.close = resources.pop_all().close

    def ship(self, change: Change, is_last: bool) -> Cell:
        cell = self._workload.cell = Cell()
        self._workload.entity = change.entity
        try:
            try:
                self._ship_releases(change.releases, change)
            except Refused as refusal:
                self._take_detour(change.detour, refusal, change)
            if self._image.has_views:
                self._image.checkout.must(self._project.validate)
            if is_last and self._with_syzygy:  # the framework must accept the history, and find nothing to apply
                self._image.checkout.must(self._project.migrate)
                self._traffic.audit(self._image.schema.values())
            if self._with_syzygy:
                self._compare_schemas()
        except Failed as failure:
            cell.stopped = str(failure)
            self.is_broken |= not isinstance(failure, Refused)
        self.is_broken |= bool(cell.lost) or cell.errors_last
        return cell

    def _fill_tables(self) -> None:
        for table in self._image.schema.values():
            self._workload.entity = table.entity
            self._traffic.seed(table)
            self._traffic.round()
        if problems := self._workload.cell.problems:
            raise Failed(f"the first release does not work: {problems[0]}")

    def _take_detour(self, detour: Detour | None, refusal: Refused, change: Change) -> None:
        if not detour or detour.title in self._workload.cell.detours or not re.search(detour.advice, str(refusal)):
            raise refusal
        self._workload.cell.detours.append(detour.title)
        self._ship_releases(detour.releases, change)

    def _ship_releases(self, releases: Sequence[Release], change: Change) -> None:
        for release in releases:
            try:
                self._ship_release(release, change)
            except Refused as refusal:
                self._take_detour(self._project.detour(release), refusal, change)

    def _ship_release(self, release: Release, change: Change) -> None:
        old, workload = self._image, self._workload
        hotfix = self._hotfix(release.hotfix) if release.hotfix else None
        self._checkout.must("git reset -q --hard; git clean -qfd")  # discards a refused branch, or the hotfix
        self._project.write(release, old.schema)
        if self._with_syzygy:
            workload.cell.answers += self._project.prepare(release)
        self._image = self._merge(release.after(old.schema))

        races = ForcedRaces(self._traffic, change.races_on) if change.races_on and release.migrations else Races()
        workload.locks_rows = release.changes_rows
        self._traffic.round()  # so that old code has read the catalog and prepared its statements
        workload.ledger.begin(change.entity, release)
        self._rollout.ship(old, self._image._replace(answer=release.deploy_answer, hotfix=hotfix), change.rolls_back, races)
        workload.ledger.finish(change.entity)
        self._check_finished_release()

    def _check_finished_release(self) -> None:
        cell = self._workload.cell
        self._traffic.audit(table for table in self._image.schema.values() if table.entity == self._workload.entity)
        earlier = cell.disturbances
        self._traffic.round()
        cell.errors_last |= cell.disturbances != earlier

    def _hotfix(self, release: Release) -> Image:
        """Of the running release. It is never merged."""
        self._project.write(release, self._image.schema)
        checkout = self._project.build(self._directory / f"{self._image.checkout.root.name}.1")
        return Image(checkout, release.after(self._image.schema), release.deploy_answer)

    def _merge(self, schema: Schema) -> Image:
        self._checkout.must("git add -A; git commit -q --allow-empty -m release; git branch -f main")
        checkout = self._project.build(self._directory / f"v{next(self._numbers)}")
        if self._sabotage.after_build:
            checkout.must(self._sabotage.after_build)
        return Image(checkout, schema)

    def _compare_schemas(self) -> None:
        self._project.create_schema(self._image.checkout.with_variables(DATABASE_URL=self._reference.url))
        differences = dump.differences(self._database.definitions(), self._reference.definitions())
        self._workload.cell.schema = sorted(differences - self._differences)
        self._differences = differences


def _environment(server: Postgres, database: Database) -> dict[str, str]:
    programs = (os.environ["SYZYGY"], sys.executable, Postgres.program("pg_dump"))
    return {
        **{name: value for name, value in os.environ.items() if not name.startswith("SYZYGY_")},
        **GIT_SETTINGS,
        "PATH": os.pathsep.join([*(os.path.dirname(os.path.abspath(one)) for one in programs), os.environ["PATH"]]),
        "DATABASE_URL": database.url,
        "SYZYGY_SCRATCH": server.scratch_url,
        "TZ": "UTC",
        "PYTHONDONTWRITEBYTECODE": "1",
    }
