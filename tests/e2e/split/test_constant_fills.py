"""Which ignore comments keep a constant fill as one statement."""

import tempfile
import unittest
from pathlib import Path

from ..support.repository import Repository

BASE = "CREATE TABLE users (id int PRIMARY KEY);\nCREATE TABLE plans (id int PRIMARY KEY);\n"
CHANGE = (
    "ALTER TABLE users ADD COLUMN verified boolean;\n",
    "UPDATE users SET verified = true;\n",
    "ALTER TABLE plans ADD COLUMN active boolean;\n",
)
FILL = 1  # its place in CHANGE
RULES = ("update-everything", "unbatched-update")


class IgnoreCommentTest(unittest.TestCase):
    def is_batched(self, directive: str, above: int) -> bool:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        repository, directory = Repository(root), root / "migrations"
        directory.mkdir()
        (directory / "0001_base.sql").write_text(BASE)
        repository.must("syzygy init --dir migrations")
        repository.commit(".")
        comment = f"-- syzygy:{directive} because the table is small\n"
        (directory / "0002_fill.sql").write_text("".join((*CHANGE[:above], comment, *CHANGE[above:])))
        repository.must("syzygy split migrations/0002_fill.sql")
        return any("@backfill last-pass" in steps.read_text() for steps in directory.glob("*.steps"))

    def test_a_comment_excuses_only_the_statement_below_it(self) -> None:
        for rule in RULES:
            for place, statement in enumerate(CHANGE):
                with self.subTest(rule=rule, above=statement):
                    self.assertEqual(self.is_batched(f"ignore {rule}", above=place), place != FILL)

    def test_a_comment_for_the_file_excuses_the_fill(self) -> None:
        for rule in RULES:
            with self.subTest(rule):
                self.assertFalse(self.is_batched(f"ignore-file {rule}", above=0))

    def test_a_comment_for_another_rule_excuses_nothing(self) -> None:
        self.assertTrue(self.is_batched("ignore overwritten-data", above=FILL))
