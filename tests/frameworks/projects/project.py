"""What the driver needs from a framework, and the manual's routine for projects with SQL files and with captured migrations."""

import atexit
import functools
import hashlib
import shutil
from pathlib import Path

from tests.e2e.support.daemon import Daemon
from tests.e2e.support.processes import ScratchDirectory

from .. import questions
from ..checkout import Checkout
from ..release import Detour, Migration, Release
from ..schema import Schema, changed

APPS = Path(__file__).parents[1] / "apps"


class Project:
    name: str  # also of its directory in APPS
    title: str
    migrate: str  # the framework's own command
    validate = ""  # its command that fails unless its history matches the files, for projects with views
    pre_deploy = "syzygy migrate --pre-deploy"
    deployed = "syzygy migrate --post-deploy --deployed"
    wrapper: tuple[str, ...] = ("syzygy", "run", "--")
    inspects_schema = False  # whether a process reads the catalog or the history once, so that the time of its start matters
    read_as_strings: tuple[str, ...] = ("numeric",)  # the types of number that the application's replies have as strings

    def __init__(self, checkout: Checkout) -> None:
        shutil.copytree(APPS / self.name, checkout.root)
        self.checkout = checkout.with_variables(**self.install(checkout.root))
        self.number = 0  # of the latest migration

    def install(self, root: Path) -> dict[str, str]:
        """Installs the framework, and returns the environment variables that it needs."""
        raise NotImplementedError

    def server(self) -> list[str]:
        raise NotImplementedError

    def write_models(self, schema: Schema) -> None:
        raise NotImplementedError

    def write_migration(self, migration: Migration, schema: Schema) -> None:
        """The models have already been changed to `schema`."""
        raise NotImplementedError

    def write(self, release: Release, schema: Schema) -> None:
        if release.edit:
            self.checkout.must(release.edit)
        for migration in release.migrations:
            self.number += 1
            schema = changed(schema, migration.operations)
            self.write_models(schema)
            self.write_migration(migration, schema)

    def adopt(self, daemon: Daemon) -> None:
        """Introduces Syzygy to a project whose database the framework has migrated so far."""
        self.checkout.must("syzygy init")
        self.checkout.insert("syzygy.toml", f'target = "shop"\ndaemon = "{daemon.grpc}"\nregions = ["eu", "us"]\nhold = "0s"')
        self.adopt_history()

    def adopt_history(self) -> None:
        self.checkout.must("syzygy history adopt")

    def prepare(self, release: Release) -> list[str]:
        """Makes the branch pass its checks, and returns the answers that this took. Raises Refused."""
        answers = questions.split(self.checkout, release.answers)
        self.checkout.must("syzygy check")
        return answers

    def detour(self, release: Release) -> Detour | None:
        """What this framework's users may be advised to do instead of any release."""
        return None

    def create_schema(self, image: Checkout) -> None:
        """Without Syzygy, in a database that has no rows, but may have an earlier release's schema."""
        image.must(self.migrate)

    def build(self, directory: Path) -> Checkout:
        """The release as it is deployed."""
        return self.checkout.copy(directory)


def compile_models(image: Checkout, sources: str, command: str, output: str) -> None:
    """Reuses the output directory of a release whose sources, a glob pattern, were the same."""
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in sorted(image.root.glob(sources)))).hexdigest()
    kept = build_directory() / digest
    if kept.exists():
        shutil.copytree(kept, image.root / output)
    else:
        image.must(command)
        shutil.copytree(image.root / output, kept)


@functools.cache
def build_directory() -> Path:
    """Lasts as long as this process."""
    scratch = ScratchDirectory("build")
    atexit.register(scratch.close)
    return Path(scratch.path)


class CapturedProject(Project):
    history_tables: str  # a pattern for pg_dump

    def adopt_history(self) -> None:
        self.checkout.must(f"""
            pg_dump --schema-only --no-owner --exclude-schema='syzygy*' "$DATABASE_URL" > ../dump.sql
            pg_dump --data-only -t '{self.history_tables}' "$DATABASE_URL" >> ../dump.sql
            syzygy capture --baseline ../dump.sql""")
        super().adopt_history()

    def prepare(self, release: Release) -> list[str]:
        if any(migration.marker for migration in release.migrations):
            self.checkout.must("syzygy capture")
            files = self.checkout.must("git ls-files --others 'sql-migrations/*.sql'").split()
            for file, migration in zip(files, release.migrations, strict=True):
                if migration.marker:
                    self.checkout.insert(file, f"-- syzygy:{migration.marker}")
        return super().prepare(release)
