"""A migration stops where row-level security would filter its rows. $SYZYGYD and $SYZYGY name the binaries."""

import unittest

import psycopg

from ..support.pooler import Pooler
from .staged import STAGES
from .test_online import OnlineTest

FORCE = "ALTER TABLE {0} ENABLE ROW LEVEL SECURITY; ALTER TABLE {0} FORCE ROW LEVEL SECURITY"
READ = 'migrations.RunPython(lambda apps, _: print("rows:", len(list(apps.get_model("shop", "Order").objects.iterator()))))'
COPY = 'migrations.RunSQL("INSERT INTO copies SELECT note FROM shop_order")'


class RowSecurityTest(OnlineTest):
    def setUp(self):
        super().setUp()
        self.execute(f"CREATE TABLE copies (note text); {FORCE.format('shop_order')}; CREATE POLICY first ON shop_order USING (id = 1)")

    def assert_stops(self, operations, atomic=True, **environment):
        self.shop.step("0002_data", operations, "0001_initial", atomic=atomic)
        said = self.manage("migrate", code=1, **environment)
        self.assertIn('row-level security policy for table "shop_order"', said)
        self.assertIn('allow_filtered_rows = True in its class, or SYZYGY_ALLOW_FILTERED_ROWS = ["shop.0002_data"]', said)
        self.assertEqual((self.shop.recorded(), self.shop.query("SELECT * FROM copies")), (["0001_initial"], []))

    def test_reads_and_writes_stop_until_they_are_accepted(self):
        self.assert_stops(COPY)
        self.assert_stops("migrations.RunSQL(\"UPDATE shop_order SET note = ''\")", atomic=False)
        self.assert_stops(READ, SYZYGY_TARGET="")
        self.shop.step("0002_data", READ, "0001_initial", more="allow_filtered_rows = True")
        self.shop.step("0003_data", READ, "0002_data")
        self.assertIn("rows: 1", self.manage("migrate", code=1))
        self.shop.write("settings.py", STAGES + 'SYZYGY_ALLOW_FILTERED_ROWS = ["shop.0003_data"]\n')
        self.assertIn("rows: 1", self.manage("migrate"))

    def test_a_policy_that_the_migration_itself_enables(self):
        self.execute("ALTER TABLE shop_order DISABLE ROW LEVEL SECURITY")
        self.assert_stops(f'migrations.RunSQL("{FORCE.format("shop_order")}"), {COPY}')
        self.assert_stops(f'migrations.RunSQL("{FORCE.format("shop_order")}; INSERT INTO copies SELECT note FROM shop_order")')

    def test_plainly_true_policies_exempt_the_role(self):
        self.execute("CREATE POLICY everything ON shop_order TO CURRENT_USER USING (true)")
        self.execute("CREATE POLICY but ON shop_order AS RESTRICTIVE USING (id > 1)")
        self.assert_stops(READ)
        self.execute("DROP POLICY but ON shop_order")
        self.assertIn("rows: 3000", self.manage("migrate"))

    def test_a_plainly_true_table_is_usable_beside_a_filtered_one(self):
        self.execute(f"{FORCE.format('copies')}; CREATE POLICY everything ON copies USING (true)")
        self.execute("CREATE VIEW notes WITH (security_invoker) AS SELECT note FROM shop_order")
        for atomic in (True, False):
            self.assert_stops(COPY.replace("shop_order", "notes"), atomic)
        self.shop.step("0002_data", "migrations.RunSQL(\"INSERT INTO copies VALUES ('a'); UPDATE copies SET note = 'b'\")", "0001_initial")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT * FROM copies"), [("b",)])

    def test_schema_changes_pass_and_the_session_gets_its_setting_back(self):
        line = '[("id", models.AutoField(primary_key=True)), ("order", models.ForeignKey("Order", models.CASCADE))]'
        size = 'migrations.AddField("Order", "size", models.IntegerField(default=1, db_index=True))'
        self.shop.step("0002_line", f'migrations.CreateModel("Line", {line}), {size}', "0001_initial")
        self.shop.step("0003_data", READ, "0002_line", more="allow_filtered_rows = True")
        self.assertIn("rows: 1", self.manage("migrate"))

    def test_a_first_deployment_is_exempt(self):
        self.postgres.create_database("first")
        self.shop.step("0002_data", f'migrations.RunSQL("{FORCE.format("shop_order")}"), {READ}', "0001_initial")
        self.assertIn("rows: 0", self.manage("migrate", SHOP_DATABASE="first", SYZYGY_TARGET=""))

    def test_a_pooler_does_not_pass_the_setting_on(self):
        pooler = Pooler(self.postgres, default_pool_size="1")
        self.addCleanup(pooler.close)
        through = {"SHOP_PORT": str(pooler.port), "SYZYGY_TARGET": ""}
        with psycopg.connect(pooler.of(f"/{self.shop.database}"), autocommit=True) as application:
            for atomic in (True, False):
                self.assert_stops(COPY, atomic, **through)
            self.shop.step(
                "0002_data", 'migrations.RunSQL("SELECT 1"), migrations.RunPython(lambda *_: os._exit(9))', "0001_initial", False
            )
            self.manage("migrate", code=9, **through)
            self.assertEqual(application.execute("SHOW row_security").fetchall(), [("on",)])


if __name__ == "__main__":
    unittest.main()
