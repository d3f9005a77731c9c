"""Steps files between this version and the last release."""

import unittest

from ..django.test_online import INDEX as ADD_INDEX
from ..django.test_online import RENAME as RENAME_FIELD
from ..django.test_online import SIZE, UNIQUE, OnlineTest
from ..support.project import Project
from ..support.site import Ended
from ..support.steps import CONVERT, INDEX, RENAME, SECOND_FORMAT, SOURCE, StepsTest
from . import fleet

LOCAL = ("migrate", "--local")
CHANGE = RENAME + CONVERT + INDEX + "ALTER TABLE users DROP COLUMN fax;\n"
SPLIT = ("split", SOURCE, "--bridge-renames", "--stage", "post_deploy")


def released(project: Project, *words: str) -> Ended:
    return project.run_program(fleet.released("syzygy"), *words)


class ReleasedProgram(StepsTest):
    settings = SECOND_FORMAT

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


class ReleasedPackage(OnlineTest):
    def released(self, *words: str, code: int = 0) -> str:
        return super(OnlineTest, self).manage(*words, code=code, PYTHONPATH=fleet.released("python"), SYZYGY=fleet.released("syzygy"))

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
        failing = {"PYTHONPATH": fleet.released("python")}
        self.assertEqual(self.shop.migrate("eu", quorum=0, before=("env",), **failing).wait(), 1)
        self.assertEqual(self.columns(), ["note", "size"])
        self.manage("syzygysplit", "shop.0002", "--abandon")
        self.assertEqual((self.columns(), self.indexes()), (["note"], {}))


if __name__ == "__main__":
    unittest.main()
