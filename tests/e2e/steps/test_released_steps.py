"""The steps files that earlier releases wrote still pass `check` once they are merged, and still run.

fixtures/released_steps/VERSION has the files of that release's tests/golden that no earlier release had, without their `-- syzygy split`
line. Each follows _schema.sql. Never edit or regenerate them.
"""

import re
import shutil
import unittest
from pathlib import Path

from ..support.project import ProjectTest
from ..support.steps import SOURCE, STEPS, commit, git
from .test_golden import SETTINGS

FIXTURES = Path(__file__).parents[1] / "fixtures" / "released_steps"
NEXT_MIGRATION = "migrations/0003_next.sql"


class ReleasedSteps(ProjectTest):
    def setUp(self):
        super().setUp()
        self.shop = self.project(True, m0001_schema=(FIXTURES / "_schema.sql").read_text())
        (self.shop.root / "syzygy.toml").write_text(SETTINGS)
        git(self.shop, "init", "--initial-branch", "main")

    def each_fixture(self):
        paths = sorted(FIXTURES.glob("*/*.steps"))
        self.assertLessEqual({"0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"}, {path.parent.name for path in paths})
        for path in paths:
            shutil.copy(path, self.shop.root / STEPS)
            shutil.copy(path.with_suffix(".sql"), self.shop.root / SOURCE)
            yield path

    def test_check_accepts_each_beside_a_new_migration(self):
        for path in self.each_fixture():
            with self.subTest(release=path.parent.name, file=path.name):
                (self.shop.root / NEXT_MIGRATION).unlink(missing_ok=True)
                commit(self.shop)
                (self.shop.root / NEXT_MIGRATION).write_text("CREATE TABLE next_release (id bigint PRIMARY KEY);\n")
                self.ends(0, self.shop.run("check", "--base", "HEAD", DATABASE_URL=""), "0003")

    def test_migrate_runs_every_step_of_each(self):
        self.ends(0, self.shop.run("migrate", "--local"))
        template, url = self.shop.env["DATABASE_URL"].rsplit("/", 1)[1], self.postgres.url_of("released")
        for path in self.each_fixture():
            with self.subTest(release=path.parent.name, file=path.name):
                self.postgres.drop_database("released")
                with self.postgres.connect("postgres") as server:
                    server.execute(f'CREATE DATABASE released TEMPLATE "{template}" STRATEGY FILE_COPY')
                self.ends(0, self.shop.run("migrate", "--local", DATABASE_URL=url))
                applied = self.postgres.administer("SELECT step FROM syzygy.history WHERE step LIKE '0002%'", "released")
                self.assertEqual(len(applied), len(re.findall(r"^-- syzygy:step ", path.read_text(), re.MULTILINE)))


if __name__ == "__main__":
    unittest.main()
