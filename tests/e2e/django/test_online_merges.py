"""Online steps are bound to the fields that they were written for, and a test database runs them."""

import re
import unittest

from .staged import STAGES
from .test_online import INDEX, RENAME, SIZE, OnlineTest

WIDEN = 'migrations.AlterField("Order", "size", models.BigIntegerField(null=True))'
BY_SIZE = 'migrations.AddIndex("Order", models.Index(fields=["size"], name="by_size"))'
SEES_STEPS = """
from django.db import connection
from django.test import TestCase
class Columns(TestCase):
    def test(self):
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM pg_attribute WHERE attrelid = 'shop_order'::regclass AND attisdropped")
            print("replaced columns:", cursor.fetchone()[0])
"""


class BranchTest(OnlineTest):
    def setUp(self) -> None:
        super().setUp()
        self.shop.step("0002_size", SIZE, "0001_initial")
        self.manage("migrate")
        self.shop.step("0003_wide", WIDEN, "0002_size")
        self.manage("syzygysplit", "shop.0003")
        self.steps = self.directory / "0003_wide.steps.sql"

    def without_binding(self) -> None:
        """As in a stored steps file from before 0.3.0."""
        self.steps.write_text(re.sub(r"-- Tables: .*\n", "", self.steps.read_text()))
        script = f"from syzygy_client.online.steps_file import checksum; print(checksum(open({str(self.steps)!r}).read()))"
        checksum = self.manage("shell", "-v0", "-c", script).strip()
        source = self.directory / "0003_wide.py"
        source.write_text(re.sub(r'steps = "\w+"', f'steps = "{checksum}"', source.read_text()))


class MergeTest(BranchTest):
    def merge(self, operation: str) -> str:
        self.shop.step("0003_other", operation, "0002_size")
        return self.manage("makemigrations", "--merge", "--noinput", "--name", "merge")

    def test_steps_are_written_again_for_a_branch_that_has_changed_their_field(self) -> None:
        self.assertIn("syzygysplit shop.0003_wide", self.merge(BY_SIZE))
        self.manage("migrate", "shop", "0003_other")
        self.assertIn("shop.0003_other, from another branch", self.manage("check", code=1))
        self.assertIn("stale-steps", self.manage("syzygylint", "shop.0003_wide", "--no-cache", code=1))
        self.shop.write("shop/tests.py", SEES_STEPS)
        self.assertIn("syzygy_client.E105", self.manage("test", "shop", "--noinput", code=1))
        self.assertIn("now depends on shop.0003_other", self.manage("syzygysplit", "shop.0003_wide"))
        self.manage("check")
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"by_size": True})
        self.assert_nothing_is_left()
        self.assertIn("replaced columns: 1", self.manage("test", "shop", "--noinput"))

    def test_steps_that_are_deployed_stay(self) -> None:
        self.manage("migrate")
        self.merge(BY_SIZE)
        self.manage("check")
        self.assertIn("has applied it before shop.0003_other", self.manage("syzygysplit", "shop.0003_wide", code=65))
        elsewhere = {"SHOP_DATABASE": str(self.directory / "db.sqlite")}
        self.assertIn('add ("shop", "0003_wide") to the dependencies of shop.0003_other', self.manage("check", code=1, **elsewhere))
        self.shop.step("0003_other", BY_SIZE, "0003_wide")
        self.manage("check", **elsewhere)
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"by_size": True})

    def test_a_rebase_or_an_edit_of_an_earlier_migration_is_noticed(self) -> None:
        self.manage("migrate", "shop", "0001")
        for earlier in (SIZE.replace("null=True", "default=0"), SIZE.replace("null=True", "null=True, unique=True"), f"{SIZE}, {BY_SIZE}"):
            self.shop.step("0002_size", earlier, "0001_initial")
            self.assertIn("an earlier migration has changed", self.manage("check", code=1))
        self.manage("syzygysplit", "shop.0003_wide")
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"by_size": True})

    def test_other_fields_later_migrations_and_earlier_versions_make_nothing_stale(self) -> None:
        self.assertEqual(re.findall("-- Tables: (.*)", self.steps.read_text()), ["82ab166d354c"], "committed files have this digest")
        self.assertNotIn("syzygysplit", self.merge(INDEX))
        self.shop.step("0005_later", BY_SIZE, "0004_merge")
        self.manage("check")
        self.without_binding()
        self.manage("check")


class TestDatabaseTest(BranchTest):
    def test_it_runs_the_steps_unless_a_setting_or_their_age_says_otherwise(self) -> None:
        self.shop.write("shop/tests.py", SEES_STEPS)
        self.assertIn("replaced columns: 1", self.manage("test", "shop", "--noinput"))
        self.shop.write("settings.py", STAGES + "SYZYGY_TEST_STEPS = False\n")
        self.assertIn("replaced columns: 0", self.manage("test", "shop", "--noinput"))
        self.without_binding()
        for setting, count in (("", 0), ("SYZYGY_TEST_STEPS = True\n", 1)):
            self.shop.write("settings.py", STAGES + setting)
            self.assertIn(f"replaced columns: {count}", self.manage("test", "shop", "--noinput"))


class SharedIndexTest(OnlineTest):
    def test_two_renamed_columns_share_the_copy_of_their_index(self) -> None:
        both = 'migrations.AddIndex("Order", models.Index(fields=["note", "size"], name="by_both"))'
        self.shop.step("0002_size", f"{SIZE}, {both}", "0001_initial")
        self.manage("migrate")
        self.shop.step("0003_names", f'{RENAME}, migrations.RenameField("Order", "size", "bulk")', "0002_size")
        self.manage("syzygysplit", "shop.0003")
        self.manage("migrate", "--pre-deploy")
        copies = self.shop.query("SELECT indexdef FROM pg_indexes WHERE indexname = 'syzygy_by_both_copy'")
        self.assertEqual([definition.partition("btree ")[2] for (definition,) in copies], ["(remark, bulk)"])
        self.manage("migrate")
        self.assertEqual((self.columns(), self.indexes()), (["bulk", "remark"], {"by_both": True}))


if __name__ == "__main__":
    unittest.main()
