"""The corpus check itself, on a small repository that stands in for GitHub: it must notice what it promises to."""

import os
import re
import sys
import unittest
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from unittest import mock

from ..corpus import projects, refusals
from ..corpus.__main__ import judge_refusals
from ..corpus.projects import Project, git
from ..corpus.releases import Outcome
from ..corpus.trial import Options, Report, examine
from .support.cli import help_of
from .support.processes import ScratchDirectory

FILES = {
    "1_users.up.sql": "CREATE TABLE users (id int, name text NOT NULL); CREATE TYPE mood AS ENUM ('good'); INSERT INTO users VALUES (1, 'a');",
    "2_notes.up.sql": "CREATE TABLE notes (id int);",
    "3_drop_name.up.sql": "ALTER TABLE users DROP COLUMN name;",
    "4_change_rows.up.sql": "UPDATE users SET id = id + 1;",
    "10_rename_type.up.sql": "ALTER TYPE mood RENAME TO temper;",
}
# Runs the real program, and then the code of a test.
WRAPPER = """#!{python}
import os, subprocess, sys
import psycopg
done = subprocess.run([{syzygy!r}, *sys.argv[1:]], stdout=subprocess.PIPE, text=True)
out = done.stdout
if sys.argv[1] == {command!r}:
    {code}
print(out)
sys.exit(done.returncode)
"""


class ListTest(unittest.TestCase):
    def test_it_pins_projects_of_every_format(self) -> None:
        listed = projects.load()
        described = " ".join(help_of(os.environ["SYZYGY"], "init").split()).split("Migration format: ")[1].split(" [")[0]
        self.assertLessEqual(set(re.split(", | or ", described)), {project.format for project in listed})
        self.assertGreaterEqual(len({project.repository for project in listed}), 25)
        for project in listed:
            self.assertRegex(project.commit, r"^[0-9a-f]{40}$")
            self.assertEqual(bool(project.setup_sql), bool(project.setup))
        self.assertLessEqual(set(refusals.load()), {project.name for project in listed})

    def test_only_a_new_refusal_fails(self) -> None:
        known = {"shop": {"same": "why", "fixed": "why", "untried": "why"}}
        report = Report("shop", refusals={"same": "reworded", "new": "No. Try this"}, tried={"same", "fixed", "new"})
        judge_refusals(report, known, rewrite=False)
        self.assertRegex(*report.faults, "^newly refused: new: ")
        self.assertRegex(*report.notes, "^no longer refused: fixed;")
        self.assertEqual(known, {"shop": {"same": "why", "untried": "why", "new": "No"}})


class TrialTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(closing(ScratchDirectory("corpus-test"))).path)
        self.origin = self.root / "clones/acme/shop.git"
        (self.origin / "db").mkdir(parents=True)
        for name, text in {**FILES, "../README": "not needed"}.items():
            (self.origin / "db" / name).write_text(text)
        for command in (
            "init",
            "add .",
            "commit -m one",
            "config uploadpack.allowFilter true",
            "config uploadpack.allowAnySHA1InWant true",
        ):
            git(self.origin, *command.split())
        self.origin.with_suffix("").symlink_to(self.origin)
        self.project = Project("shop", "acme/shop", git(self.origin, "rev-parse", "HEAD").decode().strip(), "golang-migrate", ["db"])
        self.options = Options(Path(os.environ["SYZYGY"]), clones=self.root / "clones")

    def wrapped(self, command: str, code: str) -> Path:
        path = self.root / "wrapper"
        path.write_text(WRAPPER.format(python=sys.executable, syzygy=os.environ["SYZYGY"], command=command, code=code))
        path.chmod(0o755)
        return path

    def faults(self, **options: object) -> str:
        return "\n".join(examine(self.project, replace(self.options, releases=0, **options)).faults)

    def test_each_outcome(self) -> None:
        report = examine(self.project, replace(self.options, released=self.options.syzygy))
        self.assertEqual(report.faults, [])
        self.assertEqual(report.outcomes, dict.fromkeys(Outcome, 1))
        self.assertEqual(list(report.refusals), ["10_rename_type.up.sql"])

    def test_a_signal_and_an_internal_error(self) -> None:
        self.assertIn("died from SIGKILL", self.faults(syzygy=self.wrapped("init", "os.kill(os.getpid(), 9)")))
        self.assertIn("internal error", self.faults(syzygy=self.wrapped("init", "print('internal error', file=sys.stderr)")))

    def test_other_rows(self) -> None:
        code = "psycopg.connect(sys.argv[4], autocommit=True).execute('UPDATE users SET id = 7')"
        self.assertIn('-users: {"id": 2}\n+users: {"id": 7}', self.faults(syzygy=self.wrapped("migrate", code)))

    def test_another_stage_than_the_released_program(self) -> None:
        released = self.wrapped("plan", "out = out.replace('pre_deploy', 'post_deploy')")
        self.assertIn("2_notes.up.sql: stage was post_deploy, and is pre_deploy", self.faults(released=released, plans_only=True))

    def test_a_download_has_only_the_migrations_and_is_kept(self) -> None:
        redirect = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.file://{self.root}/clones/.insteadOf"}
        with mock.patch.dict(os.environ, redirect, GIT_CONFIG_VALUE_0="https://github.com/", GIT_ALLOW_PROTOCOL="file"):
            clone = projects.download(self.project, self.root / "cache")
            self.origin.rename(self.root / "gone")
            self.assertEqual(projects.download(self.project, self.root / "cache"), clone)
            self.assertEqual(projects.read_files(self.project, self.root / "cache"), {name: text.encode() for name, text in FILES.items()})
        self.assertEqual(git(clone, "cat-file", "--batch-all-objects", "--batch-check").count(b" blob "), len(FILES))


if __name__ == "__main__":
    unittest.main()
