"""Takes two changes through an author's commands and checks, and then through production's, while the old and the new models run."""

import enum
import io
import itertools
import json
import linecache
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple
from unittest import mock

from django.conf import settings
from django.db import connection
from django.db.migrations.loader import MigrationLoader
from django.test import override_settings

from . import package
from .application import Application, Cell, nullable_columns
from .catalog import TYPES
from .ordinary import Change
from .pair_changes import GENERATED, HANDWRITTEN, KEPT, REWRITTEN, Handwritten, first_design
from .project import Project, constant_defaults

ADVICE_ROUNDS_MAX = 4
_REWIRING = re.compile(r'In (\w+)\.(\w+), replace the dependency \("(\w+)", "(\w+)"\) with (\(.*?\))\.(?: |$)')
_COMMENT = re.compile(r"add this comment to (\w+)\.(\w+): (# syzygy:ignore-file .*)")


class Pair(NamedTuple):
    first: str
    second: str
    during_hold: bool  # the second is a release of its own, deployed while the first one's post-deploy stage waits

    def __str__(self) -> str:
        return f"{self.first}, then {self.second}, {'during the hold' if self.during_hold else 'in one release'}"


class Outcome(enum.Enum):
    SHIPPED = "shipped"
    STOPPED = "stopped by the linter"
    WAITED = "waited after a warning"


def all_pairs() -> list[Pair]:
    """Those with a handwritten change or a package's upgrade. test_releases.py combines the generated ones."""
    orders = itertools.permutations([*GENERATED, *HANDWRITTEN, package.UPGRADE], 2)
    return [Pair(*names, hold) for names in orders if not GENERATED.keys() >= set(names) for hold in (False, True)]


class Team:
    """Has a git repository, a development database and a production database."""

    def __init__(self, directory: Path, daemon_url: str) -> None:
        self._directory, self._daemon_url, self._trials = directory, daemon_url, 0
        self._use("postgres")
        _execute("CREATE DATABASE first")
        self._use("first")
        self.project, design = Project(directory), first_design(list(TYPES))
        self.project.make_migrations(design, [], {})
        package.install(directory, is_upgraded=False)
        self.project.manage("migrate")
        Application(design, itertools.count(1), {}).create()
        self._first_files, self._last_order = self.project.files(), _execute("SELECT max(id) FROM fleet_m2")[0][0]
        self._last_customer = _execute("SELECT max(id) FROM depot_m1")[0][0]
        self._git("init", "-q")

    def ship(self, pair: Pair) -> Outcome:
        """Raises if the checks pass and production fails, refuses without a warning, or ends with another schema or other rows."""
        self._begin()
        outcome = Outcome.SHIPPED
        for release, names in enumerate([[pair.first], [pair.second]] if pair.during_hold else [[pair.first, pair.second]], 2):
            began = self.project.log.tell()
            if not self._develop(names):
                assert len(names) > 1, "the linter stops a release with one change"
                return Outcome.STOPPED
            if not self._deploy(f"v{release}", may_wait=release > 2 and "must run after" in self.project.log.getvalue()[began:]):
                outcome = Outcome.WAITED
        with self._production():
            self._manage("migrate", "--release", self._release)
            self._running.create()
            self._running.read(set())
            self._verify(pair)
        return outcome

    def _begin(self) -> None:
        self._trials += 1
        self.project.log = io.StringIO()
        self.project.keep_only(self._first_files)
        self._commit()
        self._use("postgres")
        for name in ("development", "production"):
            _execute(f"DROP DATABASE IF EXISTS {name}")
            _execute(f"CREATE DATABASE {name} TEMPLATE first")
        self._use("development")
        self._design, self._numbers, self._release = first_design(list(TYPES)), itertools.count(1000), "v1"
        package.install(self._directory, is_upgraded=False)
        self.project.install(self._design)
        settings.MIGRATION_STAGES_OVERRIDE, settings.SYZYGY_ACCEPTED_LOSSES, self._awaits_settings = {}, [], False
        self._cells = _Cells()
        self._running, self._nullable = self._application(), nullable_columns()

    def _application(self) -> Application:
        return Application(self._design, self._numbers, self._cells)

    # ---- the author

    def _develop(self, names: list[str]) -> bool:
        """False if the linter says that the changes need two releases."""
        for name in names:
            if name in GENERATED:
                self._generate(GENERATED[name])
            elif name == package.UPGRADE:
                package.install(self._directory, is_upgraded=True)
                self._awaits_settings = True
            else:
                self._write(HANDWRITTEN[name])
            self._nullable |= nullable_columns()
        if errors := self._follow_linter():
            assert errors == {"stage-order"}, f"the linter rejects what the manual describes: {errors}"
            return False
        self._manage("migrate", "--ignore-gate")
        self._manage("check")
        self._manage("makemigrations", "--check")
        self._require_schema_of_models()
        self._commit()
        return True

    def _generate(self, change: Change) -> None:
        defaults = constant_defaults(self._design)
        self._forget_modules()
        self.project.make_migrations(self._design, change(self._design) or [], defaults)
        for path in self.project.files():
            if path.suffix == ".py" and "stage_question" in path.read_text():
                path.write_text(re.sub(r"(?m)^    stage_question = .*", '    stage = "post_deploy"', path.read_text()))

    def _write(self, change: Handwritten) -> None:
        name = f"by_hand_{len(self.project.files())}"
        if change.change and change.operations:
            self._generate(change.change)
        elif change.change:
            change.change(self._design)
            self.project.install(self._design)
        self._manage("makemigrations", change.app, "--noinput", "--name", name, "--empty" if change.operations else "--no-split")
        path = min(self._directory.glob(f"{change.app}/migrations/*_{name}.py"))  # a merge may follow it
        if change.operations:
            text = path.read_text().replace("class Migration", f"{change.code}\nclass Migration")
            path.write_text(f"{text}    {change.attributes}\n    operations = [{change.operations}]\n")
        else:
            head, _, listed = path.read_text().partition("    operations = [\n")
            addition, *removal = sorted(re.findall(r"(?ms)^        migrations\..*?^        \),\n", listed))
            fill = f"        migrations.RunSQL({change.sql!r}, {KEPT}),\n"
            path.write_text(f"{head}    operations = [\n{addition}{fill}{''.join(removal)}    ]\n")
        if change.split is not None:
            self._manage("syzygysplit", f"{change.app}.{path.stem}", *change.split)

    def _follow_linter(self) -> set[str]:
        """Types its advice about dependencies and its comments. Returns the rules of the errors that remain."""
        for _ in range(ADVICE_ROUNDS_MAX):
            began = self.project.log.tell()
            with suppress(SystemExit):
                self._manage("syzygylint", "--since", "HEAD", "--project-root-path", str(self._directory), "--no-cache", "--output", "json")
            said = self.project.log.getvalue()[began:]
            findings = [one for one in json.loads(said[said.index("{") :])["findings"] if not one.get("ignoredBecause")]
            advice = "\n".join(one["safe"] for one in findings)
            rewirings, comments = set(_REWIRING.findall(advice)), set(_COMMENT.findall(advice))
            if not (rewirings or comments):
                return {one["rule"] for one in findings if one["severity"] == "error"}
            for app, name, comment in comments:
                path = self._directory / app / "migrations" / f"{name}.py"
                path.write_text(f"{path.read_text()}{comment}\n")
            for app, name, *old, new in rewirings:
                path = self._directory / app / "migrations" / f"{name}.py"
                path.write_text(re.sub(r"""\(["']{}["'], ["']{}["']\)""".format(*old), new, path.read_text()))
            if rewirings:
                with mock.patch("builtins.input", lambda: "y"):
                    self._manage("makemigrations", "--merge")
        raise AssertionError("the linter's advice does not settle its findings")

    # ---- production

    def _deploy(self, release: str, may_wait: bool) -> bool:
        """False if the previous release had to finish first."""
        from syzygy_client.applying.pre_deploy import AmbiguousPlan  # the test puts the client on the path

        if self._awaits_settings:
            self._take_printed_settings(release, AmbiguousPlan)
        is_accepted = True
        with self._production():
            try:
                self._manage("migrate", "--pre-deploy", "--release", release)
            except AmbiguousPlan as refusal:
                assert may_wait, f"production refuses the release without an earlier warning: {refusal}"
                is_accepted = False
                for app, name in self._deployed_leaves:
                    self._manage("migrate", app, name, "--ignore-gate")
                self._manage("migrate", "--pre-deploy", "--release", release)
            old, new = self._running, self._application()
            for application in (old, new):
                application.create()
                application.read(self._nullable)
            package.use(old.registry, new.registry)
        self._running, self._release = new, release
        self._deployed_leaves = MigrationLoader(None).graph.leaf_nodes()
        return is_accepted

    def _take_printed_settings(self, release: str, refusal: type[Exception]) -> None:
        self._awaits_settings, printed = False, {}
        with self._production():
            try:
                self._manage("migrate", "--pre-deploy", "--release", release)
            except refusal as refused:
                exec(str(refused)[str(refused).index("\nMIGRATION_STAGES_OVERRIDE = {") :], {}, printed)
        assert printed, "the package's upgrade raises no question"
        for name, value in printed.items():
            setattr(settings, name, value)

    def _verify(self, pair: Pair) -> None:
        self._require_schema_of_models()
        for name in HANDWRITTEN.keys() & set(pair[:2]):
            wrong = HANDWRITTEN[name].wrong
            last = self._last_order if wrong.startswith("fleet") else self._last_customer
            assert _execute(f"SELECT count(*) FROM {wrong} AND id <= {last}") == [(0,)], f"rows lack the result of {name}"

    def _require_schema_of_models(self) -> None:
        migrated, plain = self.project.schemas()
        assert migrated == plain, f"the schema differs from plain Django's in {set(migrated) ^ set(plain)}"
        triggers = _execute("SELECT tgname FROM pg_trigger WHERE NOT tgisinternal")
        assert not triggers, f"triggers are left: {triggers}"

    @contextmanager
    def _production(self) -> Iterator[None]:
        self._use("production")
        with override_settings(SYZYGY={"url": self._daemon_url, "target": f"pair-{self._trials}", "party": "eu"}):
            yield
        self._use("development")

    # ---- tools

    def _manage(self, *words: str) -> None:
        self._forget_modules()
        self.project.manage(*words)

    def _forget_modules(self) -> None:
        """A new process would read the edited files."""
        linecache.clearcache()
        for name in [name for name in sys.modules if re.match(r"(depot|fleet)\.migrations\.0(?!001)", name)]:
            del sys.modules[name]

    def _use(self, database: str) -> None:
        connection.close()
        connection.settings_dict["NAME"] = database

    def _commit(self) -> None:
        self._git("add", "-A")
        self._git("-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-q", "--allow-empty", "-m", "release")

    def _git(self, *words: str) -> None:
        subprocess.run(["git", "-C", self._directory, *words], check=True)


class _Cells(dict):
    """What the releases have written, except to the columns that a data migration changes."""

    def __setitem__(self, cell: Cell, value: object) -> None:
        if cell[2] not in REWRITTEN:
            super().__setitem__(cell, value)


def _execute(sql: str) -> list[tuple]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else []
