"""On a long history, split resumes its replays from checkpoints, which must not change what it writes."""

import re
import shlex
import unittest

from ..steps.test_golden import COMMAND, GOLDEN, SETTINGS
from ..support.steps import StepsTest, commit

LENGTH = 20  # more than Checkpoints::kInterval
CHANGES = (
    "CREATE TABLE notes{0} (id int PRIMARY KEY, body text);",
    "ALTER TABLE notes{0} RENAME body TO memo;",
    "CREATE UNIQUE INDEX by_memo{0} ON notes{0} (memo);",
    "CREATE INDEX by_size{0} ON table{0} (size);",
    "ALTER TABLE table{0} ALTER size TYPE bigint;",
    "DROP TABLE table1{0};",
)


def without_history(steps):
    return re.sub(r" (after|sum) [0-9a-f]{12,}", "", steps)


class LongHistory(StepsTest):
    settings = SETTINGS
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.shop = self.started(base=(GOLDEN / "_schema.sql").read_text())
        self.directory = self.shop.root / "migrations"
        for n in range(LENGTH):
            (self.directory / f"01{n:02}_table.sql").write_text(f"CREATE TABLE table{n} (id int PRIMARY KEY, size int);")
        commit(self.shop)

    def take_steps(self):
        files = {path: path.read_text() for path in self.directory.glob("*.steps")}
        for path in files:
            path.unlink()
        return files

    def test_every_recipe_writes_the_steps_of_a_short_history(self):
        for source in sorted(GOLDEN.glob("[a-z]*.sql")):
            with self.subTest(source.name):
                text = source.read_text()
                flags, change = text.removeprefix(COMMAND).split("\n", 1) if text.startswith(COMMAND) else ("", text)
                (self.directory / "0200_change.sql").write_text(change)
                self.ends(0, self.shop.run("split", "migrations/0200_change.sql", *shlex.split(flags), DATABASE_URL=""))
                (steps,) = self.take_steps().values()
                self.assertEqual(without_history(steps), without_history(source.with_suffix(".steps").read_text()))

    def test_a_branch_gets_the_steps_that_its_files_get_one_by_one(self):
        files = [f"migrations/02{n:02}_change.sql" for n in range(LENGTH)]
        for n, name in enumerate(files):
            table, kind = divmod(n, len(CHANGES))
            (self.shop.root / name).write_text(
                CHANGES[kind].format(table).replace("DROP", "-- syzygy:ignore dropped-data because it is empty\nDROP")
            )
        self.ends(0, self.shop.run("split", "--since", "main", DATABASE_URL=""))
        together = self.take_steps()
        self.assertGreater(len(together), LENGTH / 2)
        for name in files:
            self.ends(0, self.shop.run("split", name, DATABASE_URL=""))
        self.assertEqual(self.take_steps(), together)


if __name__ == "__main__":
    unittest.main()
