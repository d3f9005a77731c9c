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

from .cell import Cell
from .changes import FIRST_RELEASE
from .checkout import Checkout, Failed
from .database import Database
from .projects.project import Project
from .questions import Refused
from .release import Change, Release
from .rollout import Control, Image, Staged
from .schema import Schema
from .traffic import Traffic

_trials = itertools.count(1)


class Trial:
    """Starts with the first release running. Once `is_broken` is set, later changes would fail through no fault of their own."""

    def __init__(self, kind: type[Project], server: Postgres, with_syzygy: bool, seed: int) -> None:
        with ExitStack() as resources:
            self._directory = Path(resources.enter_context(closing(ScratchDirectory(kind.name))).path)
            self._database = resources.enter_context(closing(Database(server, f"shop{next(_trials)}")))
            self._checkout = Checkout(self._directory / "shop", _environment(server, self._database))
            self._project = kind(self._checkout)
            self._traffic = Traffic(seed)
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
            self._rollout = resources.enter_context(closing((Staged if with_syzygy else Control)(self._project, self._traffic)))
            self._rollout.start(self._image)
            self._fill_tables()
            self.versions = {"version": self._traffic.instances[0].version, "postgresql": self._database.major_version}
            self.close = resources.pop_all().close

    def ship(self, change: Change, is_last: bool) -> Cell:
        cell = self._traffic.cell = Cell()
        self._traffic.entity = change.entity
        try:
            self._ship_or_detour(change)
            if self._image.has_views:
                self._image.checkout.must(self._project.validate)
            if is_last and self._with_syzygy:  # the framework must accept the history, and find nothing to apply
                self._image.checkout.must(self._project.migrate)
                self._check_database()
        except Failed as failure:
            cell.stopped = str(failure)
            self.is_broken |= not isinstance(failure, Refused)
        self.is_broken |= bool(cell.lost) or cell.errors_last
        return cell

    def _ship_or_detour(self, change: Change) -> None:
        try:
            self._ship_releases(change.releases, change.rolls_back)
        except Refused as refusal:
            if not change.detour or not re.search(change.detour.advice, str(refusal)):
                raise
            self._traffic.cell.detour = change.detour.title
            self._ship_releases(change.detour.releases, change.rolls_back)

    def _fill_tables(self) -> None:
        for table in self._image.schema.values():
            self._traffic.entity = table.entity
            self._traffic.round()
            self._traffic.round()
        if problems := self._traffic.cell.problems:
            raise Failed(f"the first release does not work: {problems[0]}")

    def _ship_releases(self, releases: Sequence[Release], rolls_back: bool) -> None:
        traffic = self._traffic
        for release in releases:
            old = self._image
            hotfix = self._hotfix(release.hotfix) if release.hotfix else None
            self._checkout.must("git reset -q --hard; git clean -qfd")  # discards a refused branch, or the hotfix
            self._project.write(release, old.schema)
            if self._with_syzygy:
                traffic.cell.answers += self._project.prepare(release)
            self._image = self._merge(release.after(old.schema))
            traffic.round()  # so that old code has read the catalog and prepared its statements
            traffic.ledger.begin(traffic.entity, release)
            self._rollout.ship(old, self._image._replace(answer=release.deploy_answer, hotfix=hotfix), rolls_back)
            traffic.ledger.finish(traffic.entity)
            self._check_database()
            errors = traffic.cell.errors.total()
            traffic.round()
            traffic.cell.errors_last |= traffic.cell.errors.total() > errors
            traffic.audit(self._database, self._image.schema)

    def _hotfix(self, release: Release) -> Image:
        """Of the running release. It is never merged."""
        self._project.write(release, self._image.schema)
        checkout = self._project.build(self._directory / f"{self._image.checkout.root.name}.1")
        return Image(checkout, release.after(self._image.schema), release.deploy_answer)

    def _merge(self, schema: Schema) -> Image:
        self._checkout.must("git add -A; git commit -q --allow-empty -m release; git branch -f main")
        return Image(self._project.build(self._directory / f"v{next(self._numbers)}"), schema)

    def _check_database(self) -> None:
        if differences := self._database.differences(self._image.schema):
            raise Failed(f"the release is not finished: {'; '.join(differences)}")
        self._traffic.audit(self._database, self._image.schema)


def _environment(server: Postgres, database: Database) -> dict[str, str]:
    programs = (os.environ["SYZYGY"], sys.executable, Postgres.program("pg_dump"))
    return {
        **{name: value for name, value in os.environ.items() if not name.startswith("SYZYGY_")},
        **GIT_SETTINGS,
        "PATH": os.pathsep.join([*(os.path.dirname(os.path.abspath(one)) for one in programs), os.environ["PATH"]]),
        "DATABASE_URL": database.url,
        "SYZYGY_SCRATCH": server.url,
        "PYTHONDONTWRITEBYTECODE": "1",
    }
