"""The team's Git repository. The application reads the columns that have a file in uses/, so merges and reverts never conflict."""

import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from ..support.manual import GIT_SETTINGS
from ..support.processes import BOUND
from ..support.site import Ended
from .recipes import DEPLOY_SCRIPT

REGIONS = ("eu", "us", "ap")
SERVING = "query answered"
# It repeats its query, and exits when that fails.
SERVER_SCRIPT = f"""#!/bin/sh
cd uses && set -- * && IFS=, && exec psql -XAtq -v ON_ERROR_STOP=1 "$DATABASE_URL" <<END
SELECT '{SERVING}' FROM (SELECT $* FROM parcels) AS rows LIMIT 1 \\watch 0.2
END
"""


class Migration(NamedTuple):
    id: str
    name: str
    blob: str

    @property
    def is_post_deploy(self) -> bool:
        return self.name.startswith(("drop_", "forbid_"))


class Release(NamedTuple):
    commit: str
    columns: frozenset[str]
    migrations: frozenset[Migration]

    @property
    def ids(self) -> set[str]:
        return {migration.id for migration in self.migrations}

    def __str__(self) -> str:
        return self.commit[:8]


class Repository:
    def __init__(self, root: Path, env: dict[str, str], hold: str) -> None:
        self.path, self._checkouts = root / "repository", root / "checkouts"
        self._env = {**env, **GIT_SETTINGS}
        for directory in (self.path / "migrations", self.path / "uses", self._checkouts):
            directory.mkdir(parents=True)
        self.git("init", "-qb", "main")
        regions = ", ".join(f'"{region}"' for region in REGIONS)
        (self.path / "syzygy.toml").write_text(f'regions = [{regions}]\nhold = "{hold}"\n')
        for name, text in (("deploy", DEPLOY_SCRIPT), ("server", SERVER_SCRIPT)):
            (self.path / name).write_text(text)
            (self.path / name).chmod(0o755)
        self.create_parcels()
        self.use("id")
        self.commit("Create parcels")

    def create_parcels(self) -> None:
        (self.path / "migrations/0001_parcels.sql").write_text("CREATE TABLE parcels (id int);\nINSERT INTO parcels VALUES (1);\n")

    def shell(self, command: str, **variables: str) -> Ended:
        env = {**self._env, **variables}
        done = subprocess.run(["bash", "-ec", command], cwd=self.path, env=env, capture_output=True, text=True, timeout=BOUND)
        return Ended(done.returncode, done.stdout, done.stderr)

    def git(self, *arguments: str) -> str:
        done = subprocess.run(["git", *arguments], cwd=self.path, env=self._env, capture_output=True, text=True, timeout=BOUND)
        assert done.returncode == 0, f"git {' '.join(arguments)}:\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def use(self, column: str) -> None:
        (self.path / "uses" / column).write_text(column)

    def stop_using(self, column: str) -> None:
        (self.path / "uses" / column).unlink()

    def new_migration(self, name: str, statement: str) -> Path:
        before = set((self.path / "migrations").iterdir())
        created = self.shell(f"syzygy new {name}")
        assert created.code == 0, created.err
        (file,) = set((self.path / "migrations").iterdir()) - before
        file.write_text(f"{statement}\n")
        return file

    def commit(self, subject: str) -> None:
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", subject)

    def merge(self, branch: str) -> None:
        self.git("switch", "-q", "main")
        self.git("merge", "-q", "--no-ff", "--no-edit", branch)
        self.git("branch", "-qd", branch)

    def release(self, revision: str = "main") -> Release:
        tree = self.git("ls-tree", "-r", revision)
        migrations = self.migrations_in(tree)
        return Release(self.git("rev-parse", revision), frozenset(re.findall(r"\tuses/(\w+)", tree)), frozenset(migrations))

    def migrations_in(self, tree: str) -> list[Migration]:
        return [Migration(id, name, blob) for blob, id, name in re.findall(r"(\w+)\tmigrations/(\d+)_(\w+)\.sql", tree)]

    def checkout(self, release: Release) -> Path:
        path = self._checkouts / release.commit
        if not path.exists():
            self.git("worktree", "add", "-qf", "--detach", str(path), release.commit)
        return path

    def remove_checkouts(self, but: set[Release]) -> None:
        for path in set(self._checkouts.iterdir()) - {self._checkouts / release.commit for release in but}:
            shutil.rmtree(path)
        self.git("worktree", "prune")
