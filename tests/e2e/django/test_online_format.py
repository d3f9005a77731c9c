"""A steps file has the grammar of the program's, and the same steps as with SYZYGY_STEPS_FORMAT = 1."""

import unittest

from . import in_process  # noqa: F401

# isort: split
from syzygy_client.online.steps_file import parse

from .staged import STAGES
from .test_online import INDEX, RENAME, SIZE, OnlineTest

FIRST_FORMAT = STAGES + "SYZYGY_STEPS_FORMAT = 1\n"


def what_runs(text: str) -> list[tuple[object, ...]]:
    return [(step.kind, step.title, step.sql, step.down, step.deferred, step.hint) for step in parse(text).steps]


class SecondFormatTest(OnlineTest):
    def text(self) -> str:
        return (self.directory / "0002_change.steps.sql").read_text()

    def test_a_rename_is_shown_first_and_runs_as_in_the_first_format(self) -> None:
        self.shop.write("settings.py", FIRST_FORMAT)
        self.converted(f"{RENAME}, {SIZE}, {INDEX.replace('note', 'size')}")
        first = self.text()
        self.assertNotIn("syzygy:steps", first)
        self.shop.write("settings.py", STAGES)
        self.manage("syzygysplit", "shop.0002")
        self.assertEqual(what_runs(self.text()), what_runs(first))
        self.assertGreater(self.text().index("pg_trigger"), self.text().index("RENAME COLUMN"))
        self.assertEqual(self.text().count("NEW.remark := NEW.note;"), first.count("NEW.remark := NEW.note;") // 2)

        self.manage("check")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("SELECT count(*) FROM shop_order WHERE note = remark"), [(3000,)])
        self.manage("migrate", "shop", "0001")
        self.assertEqual((self.columns(), self.indexes()), (["note"], {}))
        self.manage("migrate")
        self.assertEqual((self.columns(), self.indexes()), (["remark", "size"], {"by_size": True}))
        self.assert_nothing_is_left()

    def test_the_setting_is_checked(self) -> None:
        self.shop.write("settings.py", STAGES + "SYZYGY_STEPS_FORMAT = True\n")
        self.shop.step("0002_change", INDEX, "0001_initial")
        self.assertIn("SYZYGY_STEPS_FORMAT must be 1 or 2", self.manage("syzygysplit", "shop.0002", code=2))
        self.assertEqual(self.files(), ["0002_change.py"])


if __name__ == "__main__":
    unittest.main()
