"""migrate stops before it creates a table of its own that logical replication would publish."""

import re
import unittest

from ..support.postgres import administer
from .developer import DeveloperCase

NOTE = "note = TextField(null=True{})"
LOOP = '__import__("syzygy_client.operations").operations.ForEachRow("Order", lambda apps, row: row.save())'
COLUMNS = """
SELECT attname, atttypid, attnotnull FROM pg_attribute WHERE attrelid = '{}.syzygy_row_cursors'::regclass AND attnum > 0 ORDER BY attnum
"""


class SubscriberTest(DeveloperCase):
    def setUp(self):
        super().setUp()
        self.models(Order=[NOTE.format("")])
        self.manage("makemigrations")
        self.manage("migrate")
        self.site.query("INSERT INTO shop_order DEFAULT VALUES RETURNING id")
        self.site.step("0002_plain", 'migrations.AlterModelOptions("Order", {})', "0001_initial")

    def administer(self, statement):
        administer(f"{self.postgres.url.rpartition('/')[0]}/{self.site.database}", statement)

    def test_steps_stop_the_release_before_its_first_migration(self):
        self.administer("CREATE PUBLICATION feed FOR ALL TABLES")
        self.models(Order=[NOTE.format(", db_index=True")])
        self.manage("makemigrations")
        self.manage("migrate", "--pre-deploy", "--plan")
        self.assertIn("public.syzygy_steps for its progress, and the publication feed", self.manage("migrate", "--pre-deploy", code=65))
        self.assertEqual(self.site.recorded(), ["0001_initial"])
        self.manage("migrate", "--pre-deploy", SYZYGY_SUBSCRIBERS_READY="true")
        self.assertEqual(len(self.site.recorded()), 3)

    def test_a_post_deploy_loop_stops_it_too_and_the_printed_statements_create_its_table(self):
        self.administer("CREATE PUBLICATION feed FOR ALL TABLES")
        self.site.step("0003_loop", LOOP, "0002_plain", atomic=False, more='stage = "post_deploy"')
        said = self.manage("migrate", "--pre-deploy", code=65)
        self.assertEqual(self.site.recorded(), ["0001_initial"])
        self.administer(
            "CREATE SCHEMA subscriber AUTHORIZATION postgres;"
            + "".join(re.findall(r"(?m)^CREATE TABLE.*", said)).replace("public.", "subscriber.")
        )
        self.settings("SYZYGY_SUBSCRIBERS_READY = True")
        self.manage("migrate")
        self.assertEqual(self.site.query(COLUMNS.format("subscriber")), self.site.query(COLUMNS.format("public")))
        self.settings()
        self.site.step("0004_loop", LOOP, "0003_loop", atomic=False, more='stage = "post_deploy"')
        self.manage("migrate")  # the table exists, so the subscribers have it

    def test_a_publication_of_other_tables_stops_nothing(self):
        self.administer("CREATE PUBLICATION feed FOR TABLE shop_order")
        self.site.step("0003_loop", LOOP, "0002_plain", atomic=False, more='stage = "post_deploy"')
        self.manage("migrate")


if __name__ == "__main__":
    unittest.main()
