"""Migrations of an installed package, which the user cannot edit. $SYZYGYD and $SYZYGY name the binaries."""

import json
import re
import sqlite3
import unittest
import urllib.request
from contextlib import closing
from pathlib import Path

from ..support.daemon import get_json
from .shop import FILL, INITIAL
from .staged import REMOVE, STAGES, StagedTest

# The test's app counts as installed, because its path has this component.
INSTALLED = STAGES + "import sys\nsys.path.insert(0, os.path.join(os.path.dirname(__file__), 'site-packages'))\n"
SEALED = 'migrations.AddField("Order", "sealed", models.BooleanField(default=True))'
FALLBACK = 'MIGRATION_THIRD_PARTY_STAGES_FALLBACK = "pre_deploy"\n'
INSERT = "INSERT INTO shop_order DEFAULT VALUES RETURNING sealed"
DEFAULTS = "SELECT column_name FROM information_schema.columns WHERE table_name = 'shop_order' AND column_default IS NOT NULL ORDER BY 1"

_ID, _ORDER = '("id", models.BigAutoField(primary_key=True))', '("order", models.ForeignKey("Order", models.CASCADE, related_name="+"))'
_ORDERS = '("orders", models.ManyToManyField("Order"))'
_PARENT = '("order_ptr", models.OneToOneField("Order", models.CASCADE, parent_link=True, primary_key=True))'
RELATED = (
    f'migrations.CreateModel("Draft", [{_ID}, {_ORDER}, {_ORDERS}], {{"db_table_comment": "Not sent"}}), '
    f'migrations.CreateModel("Crate", [{_ID}, {_ORDER}, {_ORDERS}]), migrations.CreateModel("Rush", [{_PARENT}])'
)
RELATED_ROWS = """
INSERT INTO shop_order (id) VALUES (1); INSERT INTO shop_draft VALUES (1, 1); INSERT INTO shop_crate (order_id) VALUES (1);
INSERT INTO shop_draft_orders VALUES (1, 1, 1); INSERT INTO shop_crate_orders VALUES (1, 1, 1); INSERT INTO shop_rush VALUES (1)
"""
RELATED_REMOVALS = (
    'migrations.DeleteModel("Draft"), migrations.RemoveField("Crate", "order"), migrations.RemoveField("Crate", "orders"), '
    'migrations.RemoveField("Rush", "order_ptr"), migrations.DeleteModel("Rush")'
)


class PackageTest(StagedTest):
    def setUp(self) -> None:
        super().setUp()
        root = Path(self.shop.scratch.path)
        (root / "site-packages").mkdir()
        (root / "site-packages" / "shop").symlink_to(root / "shop")
        self.shop.write("settings.py", INSTALLED)

    def report(self, release: str, party: str = "eu-west", ended: bool = False) -> None:
        body = json.dumps({"party": party, "release": release, "instance": f"{party}-{release}", "ended": ended}).encode()
        url = f"{self.daemon.url}/v1/targets/{self.shop.target}/presences"
        urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})).close()

    def test_the_default_of_a_new_column_is_kept_until_the_post_deploy_stage(self) -> None:
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.assertIn("MIGRATION_THIRD_PARTY_STAGES_FALLBACK: shop.0002_sealed", self.manage("migrate", "--pre-deploy"))
        self.assertEqual(self.shop.query(INSERT), [(True,)])
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute("ALTER TABLE shop_order ALTER note SET DEFAULT 'set by an operator'")
        self.manage("migrate")
        self.assertEqual(self.shop.query(DEFAULTS), [("note",)])
        self.assertEqual(self.shop.query("SELECT to_regclass('syzygy_kept_defaults')"), [(None,)])

    def test_ignore_gate_keeps_no_default_and_no_column_even_for_one_app(self) -> None:
        self.shop.step("0002_sealed", f"{REMOVE}, {SEALED}", "0001_initial")
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop": "pre_deploy"}\n')
        self.assertNotIn("warning", self.manage("migrate", "shop", "--ignore-gate"))
        columns = "SELECT column_name, column_default FROM information_schema.columns WHERE table_name = 'shop_order' ORDER BY 1"
        self.assertEqual(self.shop.query(columns), [("id", None), ("sealed", None)])
        self.assertEqual(self.shop.query("SELECT to_regclass('syzygy_kept_defaults')"), [(None,)])

    def test_ignore_gate_only_warns_if_pending_checks_prevent_keeping_a_default(self) -> None:
        parent = 'migrations.AddField("Order", "parent", models.ForeignKey("shop.Order", models.CASCADE, null=True))'
        self.shop.step("0002_sealed", f"{parent}, {SEALED}", "0001_initial")
        row = 'migrations.RunSQL("INSERT INTO shop_order (id, parent_id, sealed) VALUES (7, 7, true)")'
        self.shop.step("0003_row", f"{row}, {SEALED.replace('Add', 'Alter')}", "0002_sealed")
        self.assertRegex(self.manage("migrate", "--ignore-gate"), "migrate would fail .* pending trigger events")
        self.assertEqual(self.shop.query("SELECT parent_id FROM shop_order WHERE id = 7"), [(7,)])

    def test_a_column_that_is_filled_and_then_made_not_null(self) -> None:
        nullable = 'migrations.AddField("Order", "sealed", models.IntegerField(null=True))'
        self.shop.step("0002_sealed", f"{nullable}, {FILL}, {SEALED.replace('Add', 'Alter')}", "0001_initial")
        self.shop.write("settings.py", INSTALLED + FALLBACK)
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query(INSERT), [(True,)])

    def test_sqlite_keeps_the_default_when_it_rebuilds_the_table(self) -> None:
        self.shop.database = str(Path(self.shop.scratch.path) / "shop.sqlite")
        self.manage("migrate")
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.shop.step("0003_label", 'migrations.AddField("Order", "label", models.TextField(default="5%"))', "0002_sealed")
        self.manage("migrate", "--pre-deploy")
        with closing(sqlite3.connect(self.shop.database, isolation_level=None)) as connection:
            self.assertEqual(connection.execute(f"{INSERT}, label").fetchall(), [(1, "5%")])
            self.manage("migrate")
            self.assertRaises(sqlite3.IntegrityError, connection.execute, INSERT)

    def test_the_default_stays_while_old_code_may_run(self) -> None:
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.report("v1")
        self.assertIn("release v1 is running", self.manage("migrate", "--release", "v2"))
        self.report("v1", ended=True)
        self.report("v2")
        self.assertIn("other regions may still run old code", self.manage("migrate", "--release", "v2", "--quorum", "2"))
        self.assertEqual(self.shop.query(INSERT), [(True,)])
        self.report("v2", "us-east")
        self.manage("migrate", "--release", "v2", "--quorum", "2")
        self.assertEqual(self.shop.query(DEFAULTS), [])

    def test_a_known_danger_is_refused_until_it_has_a_stage(self) -> None:
        for operations, danger in (
            ('migrations.RenameField("Order", "note", "text")', "renames field order.note"),
            ('migrations.AddField("Order", "size", models.IntegerField())', "adds NOT NULL field order.size"),
            ("migrations.RunSQL(\"UPDATE shop_order SET note = ''; ALTER TABLE shop_order DROP COLUMN note\")", "drops or renames"),
            (f"{FILL}, {REMOVE}", "removes field order.note before the deployment"),
        ):
            self.shop.step("0002_upgrade", operations, "0001_initial")
            said = self.manage("migrate", "--pre-deploy", code=65)
            self.assertIn(danger, said)
            self.assertIn('Add "shop.0002_upgrade" to MIGRATION_STAGES_OVERRIDE', said)
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0002_upgrade": "post_deploy"}\n')
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.recorded(), ["0001_initial"])

    def test_a_fill_that_would_miss_the_rows_of_old_code_is_refused(self) -> None:
        self.shop.step("0002_size", 'migrations.AddField("Order", "size", models.IntegerField(null=True))', "0001_initial")
        self.shop.step("0003_fill", 'migrations.RunSQL("UPDATE shop_order SET size = id")', "0002_size")
        self.shop.step("0004_required", 'migrations.AlterField("Order", "size", models.IntegerField())', "0003_fill")
        self.assertIn('Add "shop.0003_fill": "post_deploy"', self.manage("migrate", "--pre-deploy", code=65))
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0003_fill": "post_deploy"}\n')
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        self.shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING id")
        self.manage("migrate")

    def test_a_drop_does_not_pass_the_gate(self) -> None:
        self.shop.step("0002_upgrade", f"{FILL}, {REMOVE}", "0001_initial")
        self.report("v1")
        self.manage("migrate", "--release", "v2", "--quorum-timeout", "1", code=86)
        self.assertEqual(self.shop.recorded(), ["0001_initial"])

    def test_the_package_may_drop_what_it_adds_in_the_same_upgrade(self) -> None:
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.shop.step("0003_less", f'{FILL.replace("(fill", "(print")}, migrations.RemoveField("Order", "sealed")', "0002_sealed")
        self.shop.write("settings.py", INSTALLED + FALLBACK)
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(len(self.shop.recorded()), 3)

    def test_code_with_an_unknown_effect_is_refused_until_it_has_a_stage(self) -> None:
        for operation, why in (
            (f"migrations.SeparateDatabaseAndState([{FILL}])", "runs Python code"),
            ('type("Convert", (migrations.operations.base.Operation,), {"state_forwards": print})()', "contains Convert"),
            ('migrations.RunSQL("UPDATE shop_order SET note = upper(note)")', "runs SQL whose stage cannot be inferred"),
            (FILL, "runs Python code"),
        ):
            self.shop.step("0002_convert", operation, "0001_initial")
            said = self.manage("migrate", "--pre-deploy", code=65)
            self.assertIn(f"shop.0002_convert belongs to an installed package and has no stage: it {why}", said)
        self.assertRegex(said, r'(?s)"shop.0002_convert": STAGE to MIGRATION_STAGES_OVERRIDE.*"pre_deploy" .*"post_deploy" ')
        self.assertIn("no issues", self.manage("check"))
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0002_convert": "post_deploy"}\n')
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.fills(), 0)
        self.manage("migrate")
        self.assertEqual(self.shop.fills(), 1)

    def test_a_removed_required_column_ships_as_advised(self) -> None:
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.manage("migrate")
        self.shop.step("0003_less", 'migrations.RemoveField("Order", "sealed")', "0002_sealed")
        lines = [line for line in self.manage("migrate", "--pre-deploy", code=65).splitlines() if line.startswith("    ")]
        self.shop.write("own/migrations/__init__.py", "")
        self.shop.write(
            "own/migrations/0001_a.py", "\n".join(["from django.db import migrations", "class Migration(migrations.Migration):", *lines])
        )
        self.shop.apps += " own"
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0003_less": "post_deploy"}\n')
        self.assertNotIn("cannot insert", self.manage("migrate", "--pre-deploy"))
        self.assertEqual(self.shop.query(INSERT), [(None,)])
        self.manage("migrate")

    def test_a_removed_column_is_kept_if_an_addition_must_follow(self) -> None:
        self.shop.step("0002_sealed", SEALED, "0001_initial")
        self.manage("migrate")
        self.shop.query("INSERT INTO shop_order (sealed) VALUES (false) RETURNING id")
        self.shop.step("0003_less", 'migrations.RemoveField("Order", "sealed")', "0002_sealed")
        self.shop.step("0004_size", 'migrations.AddField("Order", "size", models.IntegerField(null=True))', "0003_less")
        self.assertIn('shop.0003_less without downtime, give it "pre_deploy"', self.manage("migrate", "--pre-deploy", code=65))
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0003_less": "pre_deploy"}\n')
        self.assertNotIn("breaks a release", self.manage("migrate", "--pre-deploy"))
        self.assertEqual(self.shop.query(INSERT), [(None,)])
        self.manage("migrate", "shop", "0002")
        self.assertEqual(self.shop.query("SELECT sealed FROM shop_order ORDER BY id"), [(False,), (True,)])
        self.manage("migrate", "--pre-deploy")

        files = Path(self.shop.scratch.path) / "shop/migrations"
        newer = {path: path.read_text() for path in files.glob("000[34]*.py")}
        for path in newer:
            path.unlink()
        self.manage("migrate")  # the old release, after a rollback
        self.assertEqual(self.shop.query(INSERT), [(None,)])
        for path, text in newer.items():
            path.write_text(text)
        self.manage("migrate")
        self.assertEqual(
            self.shop.query("SELECT 1 FROM information_schema.columns WHERE table_name = 'shop_order' AND column_name = 'sealed'"), []
        )

    def execute(self, sql: str) -> None:
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute(sql)

    def relations(self) -> list[str]:
        """The package's tables, columns and constraints, with their comments."""
        return self.shop.query(
            "SELECT relname, attname, attnotnull, obj_description(c.oid, 'pg_class'), col_description(c.oid, attnum), "
            "(SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND conname !~ '^syzygy') FROM pg_class c JOIN pg_attribute ON attrelid = c.oid "
            "WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace AND relname ~ '^shop' AND attnum > 0 AND NOT attisdropped ORDER BY 1, 2"
        )

    def take_printed_settings(self, said: str) -> str:
        self.shop.write("settings.py", INSTALLED + said[said.index("\nMIGRATION_STAGES_OVERRIDE = {") :])
        return self.manage("migrate", "--pre-deploy")

    def upgrade_with_removed_relations(self) -> None:
        """Each removal refers to order 1. The upgrade's last migration adds a field."""
        self.shop.step("0002_related", RELATED, "0001_initial")
        self.manage("migrate")
        self.execute(RELATED_ROWS)
        self.before = self.relations()
        self.shop.step("0003_less", RELATED_REMOVALS, "0002_related")
        self.shop.step("0004_sealed", SEALED, "0003_less")
        said = self.manage("migrate", "--pre-deploy", code=65)
        self.assertIn("These settings answer all questions", said)
        self.assertNotRegex(self.take_printed_settings(said), "breaks a release|needs a decision|hint:")

    def test_deleted_models_and_removed_relations_are_kept_if_an_addition_must_follow(self) -> None:
        self.upgrade_with_removed_relations()
        self.execute("INSERT INTO shop_crate DEFAULT VALUES; DELETE FROM shop_order")  # as new code does
        counts = "(SELECT count(*) FROM shop_draft), (SELECT count(*) FROM shop_draft_orders), (SELECT count(*) FROM shop_crate_orders)"
        self.assertEqual(self.shop.query(f"SELECT {counts}, count(*), count(order_id) FROM shop_crate"), [(0, 0, 0, 2, 0)])
        self.assertEqual(self.shop.query("SELECT order_ptr_id FROM shop_rush"), [])
        self.manage("migrate")
        self.assertEqual(
            [row[:2] for row in self.relations()], [("shop_crate", "id"), *(("shop_order", one) for one in ("id", "note", "sealed"))]
        )
        self.assertEqual(self.shop.query("SELECT conname FROM pg_constraint WHERE conname LIKE 'syzygy_on_delete%'"), [])

    def test_a_revert_reuses_the_kept_tables_with_their_rows(self) -> None:
        self.upgrade_with_removed_relations()
        self.manage("migrate", "shop", "0002")
        self.assertEqual(self.relations(), self.before)
        self.assertEqual(self.shop.query("SELECT order_id FROM shop_draft NATURAL JOIN shop_draft_orders"), [(1,)])

    def test_the_old_release_leaves_the_kept_tables_after_a_rollback(self) -> None:
        self.upgrade_with_removed_relations()
        for path in Path(self.shop.scratch.path).glob("shop/migrations/000[34]*.py"):
            path.unlink()
        self.manage("migrate")
        self.assertLessEqual({row[:2] for row in self.before}, {row[:2] for row in self.relations()})

    def test_a_table_whose_name_is_taken_again_is_not_promised_to_stay(self) -> None:
        self.shop.step("0002_less", 'migrations.DeleteModel("Order")', "0001_initial")
        self.shop.step("0003_other", INITIAL.replace('"Order"', '"Other"')[:-1] + ', {"db_table": "shop_order"})', "0002_less")
        self.assertNotIn("These settings answer", self.manage("migrate", "--pre-deploy", code=65))
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0002_less": "pre_deploy"}\n')
        said = self.manage("migrate", "--pre-deploy")
        self.assertIn("shop.0002_less breaks a release", said)
        self.assertNotIn("MIGRATION_STAGES_OVERRIDE", said)

    def test_the_first_refusal_prints_all_settings_and_keeps_those_that_exist(self) -> None:
        self.shop.write("settings.py", INSTALLED + 'MIGRATION_STAGES_OVERRIDE = {"shop.0001_initial": "pre_deploy"}\n')
        self.shop.step("0002_less", REMOVE, "0001_initial")
        self.shop.step("0003_key", 'migrations.AlterUniqueTogether("Order", {("id",)})', "0002_less")
        self.shop.step("0004_sealed", SEALED, "0003_key")
        self.shop.step("0005_convert", "migrations.RunPython(lambda *_: print())", "0004_sealed")
        self.shop.step("0006_index", 'migrations.AddIndex("Order", models.Index(fields=["sealed"], name="i"))', "0005_convert")
        said = self.manage("migrate", "--pre-deploy", code=65)
        self.assertEqual(re.findall(r'(?m)^  "shop.\w+": "(\w+)_deploy"', said), ["pre"] * 4 + ["post"] * 2, said)
        self.assertNotRegex(self.take_printed_settings(said), "breaks a release|needs a decision|hint:")
        self.assertEqual(self.shop.recorded()[-1], "0004_sealed")

    def test_a_lock_on_a_large_table_is_named(self) -> None:
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute("INSERT INTO shop_order SELECT generate_series(1, 110000); ANALYZE shop_order")
        self.shop.step("0002_size", 'migrations.AddField("Order", "size", models.IntegerField(null=True))', "0001_initial")
        self.shop.step("0003_index", 'migrations.AddIndex("Order", models.Index(fields=["size"], name="i"))', "0002_size")
        self.shop.step("0004_key", 'migrations.AddField("Order", "key", models.IntegerField(null=True, db_index=True))', "0003_index")
        filled = 'migrations.AddField("Order", "a", models.IntegerField(null=True)), migrations.RunSQL("UPDATE shop_order SET a = 1 WHERE id = 1")'
        self.shop.step("0005_filled", filled, "0004_key", more='stage = "pre_deploy"')
        warned = re.findall(r'warning: (\S+) may scan .* "shop_order" .* in (.*) mode', self.manage("migrate", "--pre-deploy"))
        self.assertEqual(
            warned, [("shop.0003_index", "SHARE"), ("shop.0004_key", "ACCESS EXCLUSIVE"), ("shop.0005_filled", "ACCESS EXCLUSIVE")]
        )

    def test_code_that_does_nothing_is_not_refused(self) -> None:
        self.shop.step(
            "0002_retired", "migrations.RunPython(migrations.RunPython.noop, fill), migrations.RunPython(lambda *_: None)", "0001_initial"
        )
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(len(self.shop.recorded()), 2)

    def test_an_app_is_not_new_if_it_may_have_changed_its_label(self) -> None:
        self.shop.apps += " django.contrib.contenttypes django.contrib.auth"
        self.shop.query("INSERT INTO django_migrations (app, name, applied) VALUES ('accounts', '0001_initial', now()) RETURNING id")
        said = self.manage("migrate", "--pre-deploy", code=65)
        self.assertRegex(said, r"(?s)auth.0011_update_proxy_permissions belongs to .* no longer installed: accounts")
        self.shop.step("0002_adopted", "", "0001_initial", more='replaces = [("accounts", "0001_initial")]')
        self.assertIn("Applying auth.0011", self.manage("migrate", "--pre-deploy"))

    def test_python_code_does_not_pass_the_gate_and_a_round_keeps_its_released_stage(self) -> None:
        self.shop.step("0002_convert", FILL, "0001_initial")
        self.report("v1")
        self.manage("migrate", "--release", "v2", "--quorum-timeout", "1", code=86)
        for way in ("--quorum=2", "--vote"):
            said = self.manage("migrate", "--release", "v2", way, code=65)
            self.assertRegex(said, r'(?s)release v1 is running.*"shop.0002_convert": STAGE')
        self.report("v1", ended=True)
        self.assertIn("the hold allows a rollback", self.manage("migrate", "--release", "v2", "--hold=1h", code=65))
        self.assertEqual(self.shop.fills(), 0)
        self.manage("migrate", "--release", "v2")
        self.shop.step("0003_convert", FILL, "0002_convert")
        self.shop.waits(self.shop.migrate("eu-west"))
        rounds = get_json(f"{self.daemon.url}/v1/targets/{self.shop.target}")["target"]["rounds"]
        stages = {step["id"]: step["stage"] for one in rounds for step in one["plan"]["steps"]}
        self.assertEqual(stages["shop.0003_convert"], "STAGE_PRE_DEPLOY")

    def test_a_migration_that_cannot_be_judged_stops_only_the_pre_deploy_stage(self) -> None:
        self.shop.step("0002_code", 'migrations.AddField("Order", "code", models.CharField(max_length="30", null=True))', "0001_initial")
        self.manage("migrate")
        self.shop.step("0003_longer", 'migrations.AlterField("Order", "code", models.CharField(max_length=40, null=True))', "0002_code")
        self.assertIn("no issues", self.manage("check"))
        self.assertIn("contains AlterField, which could not be analysed (TypeError", self.manage("migrate", "--pre-deploy", code=65))
        self.shop.write("settings.py", STAGES)  # the project's own
        self.assertIn("syzygy_client.W104", self.manage("check"))
        self.manage("migrate", "--pre-deploy", code=65)
        self.manage("migrate")
        self.manage("migrate", "shop", "0002")
        (Path(self.shop.scratch.path) / "shop/migrations/0003_longer.py").unlink()
        fields = "note = TextField(null=True); code = CharField(max_length=40, null=True)"
        self.shop.write("shop/models.py", f"from django.db.models import *\nclass Order(Model): {fields}\n")
        self.assertIn("needs a decision: it contains AlterField", self.manage("makemigrations"))


if __name__ == "__main__":
    unittest.main()
