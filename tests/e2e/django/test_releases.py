"""Generated releases through makemigrations, check and both stages, while the old and the new models create, read, update and delete.

On PostgreSQL, each release must also pass the linter, and scan no table while it blocks writes.

SYZYGY_RELEASES is the number of releases on PostgreSQL, and SYZYGY_SEED the seed of the first project. SQLite gets a fifth as many.
"""

import copy
import itertools
import os
import random
import unittest
from collections import Counter
from pathlib import Path

import django
from django import db

from .releases.application import Application, nullable_columns
from .releases.case import ProjectCase
from .releases.catalog import PORTABLE, TYPES
from .releases.deletes import check_deletes
from .releases.design import Design, Developer
from .releases.ordinary import CHANGES, Change, first_design
from .releases.project import Project, constant_defaults

RELEASES = int(os.environ.get("SYZYGY_RELEASES", "10"))
SEED = int(os.environ.get("SYZYGY_SEED", "1"))
RELEASES_PER_PROJECT = 5
DECISIONS_MAX = 0.2  # of the releases. A short run may exceed it by three standard deviations


class History:
    """The releases of one project."""

    def __init__(self, directory: Path, seed: int) -> None:
        self.project, self._rng = Project(directory), random.Random(seed)
        self._design = Design(list(TYPES if db.connection.vendor == "postgresql" else PORTABLE))
        self._numbers, self._cells = itertools.count(1), {}
        self._nullable: set[tuple[str, str]] = set()  # in any version of the models since the last post-deploy stage
        self._waits = False  # the previous release's post-deploy stage

    def begin(self, design: Design | None = None) -> None:
        self._design = design or self._design
        developer = Developer(self._design, self._rng)
        for _ in range(0 if design else 3):
            developer.create_model()
        self.project.make_migrations(self._design, [], {})
        self.project.manage("migrate", "--pre-deploy")
        self._running = Application(self._design, self._numbers, self._cells)
        self._running.create()

    def release(self) -> str:
        """Returns "shipped" or "decision". A release that needs a decision is discarded."""
        files, design = self.project.files(), copy.deepcopy(self._design)
        self._nullable = nullable_columns() | (self._nullable if self._waits else set())
        began = self.project.log.tell()
        runs = self._rng.choice((1, 1, 2, 3))
        may_ask = any([self._develop(design) for _ in range(runs)])
        if not self.project.passes_check():
            assert may_ask or runs > 1 or self._waits, "check asks about changes that have an automatic solution"
            self.project.keep_only(files)
            self.project.install(self._design)
            return "decision"
        self._design = design
        if db.connection.vendor == "postgresql":
            self.project.lint(self.project.files() - files)
        was_warned = "old code cannot delete" in self.project.log.getvalue()[began:]
        self._deploy(self._running, Application(design, self._numbers, self._cells), was_warned)
        return "shipped"

    def ship(self, change: Change) -> None:
        """A release that needs no decision, and is finished before the next."""
        files, self._nullable = self.project.files(), nullable_columns()
        defaults = constant_defaults(self._design)
        self.project.make_migrations(self._design, change(self._design) or [], defaults)
        self._nullable |= nullable_columns()
        self.project.manage("check")
        self.project.lint(self.project.files() - files)
        self._deploy(self._running, Application(self._design, self._numbers, self._cells), False)
        if self._waits:
            self.finish()

    def _develop(self, design: Design) -> bool:
        """One run of makemigrations. Returns whether it may ask."""
        removable = constant_defaults(design) if self._rng.random() < 0.8 else {}
        developer = Developer(design, self._rng)
        self.project.log.write(f"# {[developer.change() for _ in range(self._rng.choice((1, 1, 2, 3)))]}\n")
        self.project.make_migrations(design, developer.renames, {**removable, **constant_defaults(design)})
        self._nullable |= nullable_columns()
        return developer.may_ask

    def _deploy(self, old: Application, new: Application, was_warned: bool) -> None:
        self.project.migrate("--pre-deploy", after_each=old.create)
        old.create()
        new.create()
        old.read(self._nullable)
        check_deletes(old.registry, new.registry, was_warned)
        old.create()
        new.read(self._nullable)
        check_deletes(new.registry, new.registry, False)
        self._running, self._waits = new, self._rng.random() < 0.25
        if not self._waits:
            self.finish()

    def finish(self) -> None:
        self.project.migrate(after_each=self._running.create)
        self._running.read(set())
        check_deletes(self._running.registry, self._running.registry, False)


class ReleasesTest(ProjectCase):
    def test_postgresql(self) -> None:
        self.use_postgresql()
        self.deploy(RELEASES)

    def test_fifteen_ordinary_changes_ship_as_generated(self) -> None:
        self.use_postgresql()
        history = History(self.directory, SEED)
        history.begin(first_design(list(TYPES)))
        for name, change in CHANGES.items():
            try:
                history.ship(change)
            except BaseException as error:
                error.add_note(f"{name}\n{history.project.log.getvalue()}")
                raise
        self.assertEqual(*history.project.schemas())
        names = [path.name for path in history.project.files() if path.suffix == ".py" and not path.name.startswith("0001")]
        self.assertEqual(len([name for name in names if "_merge_" not in name]), 21, f"six changes need both stages: {names}")
        history.project.manage("flush", "--noinput")  # the rows no longer fit the first schema
        history.project.manage("migrate", "depot", "zero")
        history.project.manage("migrate")
        self.assertEqual(*history.project.schemas())

    def test_a_scan_under_a_lock_is_noticed(self) -> None:
        self.use_postgresql()
        history = History(self.directory, SEED)
        history.begin(first_design(list(TYPES)))
        design = first_design(list(TYPES))
        CHANGES["an index"](design)
        history.project.install(design)
        history.project.manage("makemigrations", "--no-split")
        with self.assertRaisesRegex(AssertionError, r"writes to fleet_m2 \(ShareLock\) are blocked"):
            history.project.migrate(after_each=lambda: None)

    def test_sqlite(self) -> None:
        self.use(ENGINE="django.db.backends.sqlite3", NAME=str(self.directory / "db.sqlite"))
        self.deploy(RELEASES // 5)

    def deploy(self, releases: int) -> None:
        outcomes: Counter[str] = Counter()
        for seed in range(SEED, SEED + max(releases // RELEASES_PER_PROJECT, 1)):
            with self.subTest(f"SYZYGY_SEED={seed} SYZYGY_RELEASES={RELEASES_PER_PROJECT}"):
                history = History(self.directory, seed)
                try:
                    history.begin()
                    outcomes.update(history.release() for _ in range(RELEASES_PER_PROJECT))
                    history.finish()
                    history.project.manage("makemigrations", "--check")
                    if db.connection.vendor == "postgresql":
                        self.assertEqual(*history.project.schemas())
                except Exception as error:
                    error.add_note(history.project.log.getvalue())
                    raise
        total = outcomes.total()
        print(f"{db.connection.vendor}, Django {django.get_version()}: {outcomes['decision']} of {total} releases needed a decision")
        self.assertLessEqual(outcomes["decision"], DECISIONS_MAX * total + 3 * (DECISIONS_MAX * (1 - DECISIONS_MAX) * total) ** 0.5)


if __name__ == "__main__":
    unittest.main()
