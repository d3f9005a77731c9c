"""A developer's project: a working directory with its own syzygy.toml and migrations, and a database in DATABASE_URL."""

import json
import os
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any, List, Tuple

import psycopg

from .diagnostics import unwrapped
from .postgres import administer
from .processes import BOUND
from .site import CliTest, Ended, Site


class Project:
    """The site's directory and database. Its daemon is used only by commands that are given `coordination()`."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.root = Path(site.scratch.path)
        self.dir = Path(site.dir)
        self.env = {"DATABASE_URL": site.database, "SYZYGY_DAEMON": site.daemon.grpc}

    def run(self, *arguments: str, **env: str) -> Ended:
        return self._run([os.environ["SYZYGY"], *arguments], **env)

    def run_program(self, program: str, *arguments: str) -> Ended:
        return self._run([program, *arguments])

    def shell(self, command: str) -> Ended:
        """Runs a command line that a message suggests, with a reason in place of the placeholder."""
        return self._run(["sh", "-c", '"$SYZYGY"' + command.removeprefix("syzygy").replace('"..."', "test")])

    def _run(self, command: List[str], **env: str) -> Ended:
        environment = {**os.environ, **self.env, **env}
        done = subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=BOUND, cwd=self.root, env=environment)
        return Ended(done.returncode, done.stdout, done.stderr)

    def json(self, *arguments: str) -> Any:
        return json.loads(self.run(*arguments, "--output", "json").out)

    def states(self) -> List[Tuple[str, str]]:
        return [(one["id"], one["state"]) for one in self.json("list")["migrations"]]

    def coordination(self) -> List[str]:
        return [*self.site.common("eu-west", 1), "--database", self.env["DATABASE_URL"]]

    def sql(self, statement: str) -> List[Tuple[Any, ...]]:
        url = self.env["DATABASE_URL"].split("?")[0]
        if url.startswith("sqlite"):
            with closing(sqlite3.connect(url.removeprefix("sqlite://"), isolation_level=None)) as file:
                return file.execute(statement).fetchall()
        with psycopg.connect(url, autocommit=True) as server:
            cursor = server.execute(statement.encode())
            return cursor.fetchall() if cursor.description else []

    def administer(self, statement: str) -> List[Tuple[Any, ...]]:
        """Like sql(), as the superuser."""
        return administer(self.env["DATABASE_URL"].split("?")[0], statement)


class ProjectTest(CliTest):
    def project(self, postgres: bool = False, **files: str) -> Project:
        project = Project(self.site(postgres, **files))
        (project.root / "syzygy.toml").write_text('dir = "migrations"\n')
        return project

    def ends(self, code: int, run: Ended, *said: str) -> Ended:
        self.assertEqual(run.code, code, run.err)
        for text in said:
            if text not in unwrapped(run.out + run.err):
                self.assertIn(text, run.out + run.err)
        return run

    def suggestion(self, run: Ended, command: str) -> str:
        """The suggested command that begins with these words, to the end of its line."""
        self.assertIn(f"syzygy {command}", run.err)
        return run.err[run.err.index(f"syzygy {command}") :].splitlines()[0]
