"""split writes the steps files in tests/golden, so that every change to its SQL shows in a diff. SYZYGY_REWRITE=1 updates them.

Each NAME.sql follows _schema.sql. Its first line may give the command, as in `-- syzygy split --fill once`.
"""

import os
import shlex
import unittest
from pathlib import Path

from ..support.project import ProjectTest
from ..support.steps import SECOND_FORMAT, SOURCE, STEPS

ROOT = Path(__file__).resolve().parents[3]
GOLDEN = ROOT / "tests/golden"
COMMAND = "-- syzygy split "
SETTINGS = SECOND_FORMAT + 'dialect = "postgresql"\n[lint.severity]\nprepared-result-type = "off"\n'


class GoldenSteps(ProjectTest):
    maxDiff = None

    def steps_of(self, change):
        flags = ""
        if change.startswith(COMMAND):
            flags, change = change.removeprefix(COMMAND).split("\n", 1)
        project = self.project(True, m0001_schema=(GOLDEN / "_schema.sql").read_text(), m0002_change=change)
        (project.root / "syzygy.toml").write_text(SETTINGS)
        self.ends(0, project.run("split", SOURCE, *shlex.split(flags), DATABASE_URL=""))
        self.ends(0, project.run("migrate", "--local", "--to", "0001"))
        self.ends(0, project.run("migrate", "--local"))
        return (project.root / STEPS).read_text()

    def test_the_files_are_current_and_run(self):
        for source in sorted(GOLDEN.glob("[a-z]*.sql")):
            with self.subTest(source.name):
                steps, golden = self.steps_of(source.read_text()), source.with_suffix(".steps")
                if os.environ.get("SYZYGY_REWRITE"):
                    golden.write_text(steps)
                self.assertEqual(golden.read_text(), steps, "if the change is intended, rerun with SYZYGY_REWRITE=1")

    def test_a_move_from_before_its_question_keeps_its_steps(self):
        change = (GOLDEN / "late_definitions.sql").read_text().partition("\n")[2]
        released = (ROOT / "tests/e2e/fixtures/unasked_move.steps").read_text()  # as 0.4.0 wrote them
        project = self.project(True, m0001_schema=(GOLDEN / "_schema.sql").read_text(), m0002_change=change)
        (project.root / "syzygy.toml").write_text(SETTINGS)
        (project.root / STEPS).write_text(released)
        self.ends(0, project.run("migrate", "--local", "--to", "0001"))
        self.ends(0, project.run("split", SOURCE), "up to date")
        self.assertEqual((project.root / STEPS).read_text(), released)

    def test_every_recipe_and_pattern_has_one(self):
        sources = [path for kind in ("recipes", "patterns") for path in (ROOT / "src/migration/rewrite" / kind).glob("*.cpp")]
        names = {path.stem for path in sources if not path.stem.startswith("sqlite_")}  # SQLite has no steps files
        self.assertIn("add_column", names)
        self.assertEqual(names - {path.stem for path in GOLDEN.glob("*.steps")}, set())


if __name__ == "__main__":
    unittest.main()
