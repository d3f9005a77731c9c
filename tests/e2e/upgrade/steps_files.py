"""Steps files between this version and the first release that has them. `./dev check upgrade` runs this.

SYZYGY_RELEASED_STEPS names a directory with that release's `syzygy`, and with its Django package in `python`.
"""

import os
import unittest
from pathlib import Path

from ..django.staged import STAGES
from ..django.test_online import INDEX as ADD_INDEX
from ..django.test_online import RENAME as RENAME_FIELD
from ..django.test_online import SIZE, UNIQUE, OnlineTest
from ..support.project import Project
from ..support.site import Ended
from ..support.steps import CONVERT, INDEX, RENAME, SECOND_FORMAT, SOURCE, StepsTest

RELEASED = Path(os.environ["SYZYGY_RELEASED_STEPS"]).resolve()
LOCAL = ("migrate", "--local")
CHANGE = RENAME + CONVERT + INDEX + "ALTER TABLE users DROP COLUMN fax;\n"
SPLIT = ("split", SOURCE, "--bridge-renames", "--stage", "post_deploy")


def released(project: Project, *words: str) -> Ended:
    return project.run_program(str(RELEASED / "syzygy"), *words)


class ReleasedProgram(StepsTest):
    settings = SECOND_FORMAT  # that release knows no steps_format

    def test_what_it_has_begun_is_abandoned_or_finished(self):
        project = self.started()
        before = self.schema(project)
        (project.root / SOURCE).write_text(CHANGE)
        self.ends(0, released(project, *SPLIT))
        plan = ("plan", "--target", "shop", "--output", "json")
        self.assertIn(project.json(*plan[:3])["plan_hash"], released(project, *plan).out)
        self.ends(0, released(project, *LOCAL, "--pre-deploy"))
        self.ends(0, project.run("abandon", "0002"))
        self.assertEqual(self.schema(project), before)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.ends(0, released(project, "abandon", "0002"))
        self.assertEqual(self.schema(project), before)
        self.ends(0, released(project, *LOCAL, "--pre-deploy"))
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT full_name, age FROM users ORDER BY id"), [("Ada", 432), ("Grace", 1020)])

    def test_it_refuses_the_second_format_before_it_runs_anything(self):
        project = self.started()
        configuration = project.root / "syzygy.toml"
        configuration.write_text(self.settings + "steps_format = 2\n")
        (project.root / SOURCE).write_text("CREATE TABLE notes (id int);\n")
        (project.dir / "0003_later.sql").write_text(CHANGE)
        self.ends(0, project.run("split", "migrations/0003_later.sql", *SPLIT[2:]))
        self.ends(2, released(project, *LOCAL), "steps_format")
        configuration.write_text(self.settings)
        for begun in (False, True):
            if begun:
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
            before = self.schema(project)
            for stage in ([], ["--pre-deploy"], ["--post-deploy"]):
                with self.subTest(begun=begun, stage=stage):
                    self.ends(65, released(project, *LOCAL, *stage), "0003_later.steps")
                    self.assertEqual(self.schema(project), before)


class ReleasedPackage(OnlineTest):
    def released(self, *words: str, code: int = 0) -> str:
        return super(OnlineTest, self).manage(*words, code=code, PYTHONPATH=str(RELEASED / "python"), SYZYGY=str(RELEASED / "syzygy"))

    def test_a_rename_that_it_has_begun_is_reverted_or_finished(self) -> None:
        self.shop.step("0002_change", RENAME_FIELD, "0001_initial")
        self.released("syzygysplit", "shop.0002")
        for command, columns in ((["migrate", "shop", "0001"], ["note"]), (["migrate"], ["remark"])):
            self.released("migrate", "--pre-deploy")
            self.manage(*command)
            self.assertEqual(self.columns(), columns)
            self.assert_nothing_is_left()

    def test_steps_that_failed_are_abandoned(self) -> None:
        self.shop.step("0002_change", f"{SIZE}, {ADD_INDEX}, {UNIQUE}", "0001_initial", more='stage = "post_deploy"')
        self.released("syzygysplit", "shop.0002")
        self.execute("UPDATE shop_order SET note = '2' WHERE id = 1")
        failing = {"PYTHONPATH": str(RELEASED / "python")}
        self.assertEqual(self.shop.migrate("eu", quorum=0, before=("env",), **failing).wait(), 1)
        self.assertEqual(self.columns(), ["note", "size"])
        self.manage("syzygysplit", "shop.0002", "--abandon")
        self.assertEqual((self.columns(), self.indexes()), (["note"], {}))

    def test_it_refuses_the_second_format_before_it_runs_anything(self) -> None:
        self.shop.write("settings.py", STAGES + "SYZYGY_STEPS_FORMAT = 2\n")
        self.shop.step("0002_size", SIZE, "0001_initial")
        self.shop.step("0003_change", RENAME_FIELD, "0002_size")
        self.manage("syzygysplit", "shop.0003")
        for flags in ([], ["--pre-deploy"], ["--skip-checks"]):
            self.assertIn("written by a later version", self.released("migrate", *flags, code=65))
            self.assertEqual(self.columns(), ["note"])


if __name__ == "__main__":
    unittest.main()
