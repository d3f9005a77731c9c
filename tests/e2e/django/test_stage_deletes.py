"""Deletes between the stages, along relations that only one release knows. $SYZYGYD and $SYZYGY name the binaries."""

import shutil
import unittest
from pathlib import Path

from .staged import STAGES, StagedTest

ORDER = "from django.db.models import *\nclass Order(Model): note = TextField(null=True)\n"
KEPT = "SELECT conrelid::regclass::text FROM pg_constraint WHERE conname LIKE 'syzygy_on_delete%' ORDER BY 1"
WARNING = "warning: old code cannot delete a row of shop_order that "
LOGS_STATEMENTS = """
LOGGING = {"version": 1, "handlers": {"all": {"class": "logging.StreamHandler"}}}
LOGGING["loggers"] = {"django.db.backends.schema": {"handlers": ["all"], "level": "DEBUG"}}
"""


class DeleteTest(StagedTest):
    def develop(self, *models: str) -> str:
        self.shop.write("shop/models.py", ORDER + "".join(f"class {model}\n" for model in models))
        return self.manage("makemigrations", "--noinput")

    def run_code(self, code: str) -> str:
        return self.manage("shell", "-v0", "-c", f"from shop.models import *\n{code}")

    def can_delete(self, table: str, key: int) -> bool:
        """As a release that knows no relation to the table."""
        with self.postgres.connect(self.shop.database) as connection:
            try:
                connection.execute(f"DELETE FROM {table} WHERE id = {key}")
            except connection.IntegrityError:
                return False
        return True

    def test_the_database_does_what_on_delete_says_until_the_post_deploy_stage(self) -> None:
        said = self.develop(
            "Line(Model): order = ForeignKey(Order, CASCADE); parent = ForeignKey('self', CASCADE, null=True)",
            "Tag(Model): lines = ManyToManyField(Line); order = ForeignKey(Order, SET_NULL, null=True)",
            "Invoice(Model): order = ForeignKey(Order, PROTECT, null=True); line = ForeignKey(Line, RESTRICT, null=True)",
        )
        self.assertNotIn("warning", said + self.manage("migrate", "--pre-deploy"))
        self.run_code(
            "a, b, c = (Order.objects.create() for _ in range(3))\n"
            "Tag.objects.create(order=a).lines.add(Line.objects.create(order=c, parent=Line.objects.create(order=a)))\n"
            "Invoice.objects.create(order=b); Invoice.objects.create(line=Line.objects.create(order=c))"
        )
        self.assertEqual([self.can_delete("shop_order", key) for key in (1, 2, 3)], [True, False, False])
        self.assertEqual(self.shop.query("SELECT (SELECT array_agg(id) FROM shop_line), order_id FROM shop_tag"), [([3], None)])
        self.manage("migrate")
        self.assertEqual(self.shop.query(KEPT), [])

    def test_a_protecting_relation_counts_until_its_removal_has_run(self) -> None:
        self.develop("Line(Model): guard = ForeignKey(Order, PROTECT, null=True, related_name='+')")
        self.manage("migrate")
        self.develop("Line(Model): pass")
        self.assertIn(f"{WARNING}shop_line.order_id", self.develop("Line(Model): order = ForeignKey(Order, CASCADE, null=True)"))

    def test_ignore_gate_tries_the_keys_and_keeps_none(self) -> None:
        self.develop("Line(Model): order = ForeignKey(Order, CASCADE)")
        first = max(path.stem for path in Path(self.shop.scratch.path).glob("shop/migrations/0*.py"))
        # With a kept key, the delete would cascade, and the line would be lost.
        swap = "INSERT INTO shop_order VALUES (1); INSERT INTO shop_line VALUES (1, 1); DELETE FROM shop_order; INSERT INTO shop_order VALUES (1)"
        self.shop.step("0009_swap", f'migrations.RunSQL("{swap}")', first, more='stage = "post_deploy"')
        self.shop.write("settings.py", STAGES + LOGS_STATEMENTS)
        self.assertIn("ADD CONSTRAINT syzygy_on_delete_", self.manage("migrate", "shop", first, "--ignore-gate"))
        self.assertEqual(self.shop.query(KEPT), [])
        self.manage("migrate", "shop", "--ignore-gate")
        self.assertEqual(self.shop.query("SELECT id FROM shop_line"), [(1,)])
        self.assertEqual(self.shop.query("SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND conname LIKE 'shop_line%'"), [(1,)])
        self.assertEqual(self.shop.query(KEPT), [])

    def test_ignore_gate_does_not_wait_for_a_table_that_only_the_trial_locks(self) -> None:
        self.develop("Line(Model): order = ForeignKey(Order, CASCADE)")
        self.manage("migrate")
        latest = max(path.stem for path in Path(self.shop.scratch.path).glob("shop/migrations/0*.py"))
        self.shop.step("0008_other", 'migrations.RunSQL("CREATE TABLE other ()")', latest, atomic=False, more='stage = "pre_deploy"')
        self.shop.step("0009_less", 'migrations.DeleteModel("Line")', "0008_other")
        with self.postgres.connect(self.shop.database) as writer, writer.transaction():
            writer.execute("INSERT INTO shop_order DEFAULT VALUES")
            self.manage("migrate", "shop", "0008_other", "--ignore-gate")
        self.assertIn("0008_other", self.shop.recorded())

    def test_a_cascade_continues_along_older_relations_and_outlasts_a_rollback(self) -> None:
        older = "Crate(Model): pass", "Label(Model): crate = ForeignKey(Crate, CASCADE)"
        self.develop(*older)
        self.manage("migrate")
        root = Path(self.shop.scratch.path)
        shutil.copytree(root / "shop", root / "old")
        self.develop("Crate(Model): order = ForeignKey(Order, CASCADE, null=True)", older[1])
        self.manage("migrate", "--pre-deploy")
        self.run_code("Label.objects.create(crate=Crate.objects.create(order=Order.objects.create()))")
        shutil.rmtree(root / "shop")
        (root / "old").rename(root / "shop")
        self.manage("migrate")
        self.run_code("Order.objects.all().delete(); assert not Label.objects.exists()")

    def test_a_later_migration_keeps_the_action_current(self) -> None:
        self.develop("Line(Model): order = ForeignKey(Order, CASCADE)")
        self.manage("migrate", "--pre-deploy")
        self.develop("Line(Model): order = ForeignKey(Order, CASCADE, null=True)")  # Django drops the column's foreign keys
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query(KEPT), [("shop_line",)])
        self.develop("Line(Model): order = ForeignKey(Order, PROTECT, null=True)")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query(KEPT), [])

    def test_a_relation_without_a_recipe_is_reported_and_deletes_nothing(self) -> None:
        self.develop("Base(Model): pass")
        self.manage("migrate")
        made = self.develop(
            "Base(Model): pass",
            "Child(Base): order = ForeignKey(Order, CASCADE)",
            "Fixed(Model): order = ForeignKey(Order, SET(1))",
            "Mixed(Model): order = ForeignKey(Order, CASCADE); first = ForeignKey(Order, PROTECT, related_name='+')",
        )
        for said in (made, self.manage("migrate", "--pre-deploy")):
            self.assertRegex(said, f"{WARNING}shop_child.order_id .* inherited part")
            self.assertRegex(said, f"{WARNING}shop_fixed.order_id .* needs Python code")
            self.assertRegex(said, f"{WARNING}shop_mixed.order_id .* that first_id protects")
        self.assertEqual(
            self.shop.query("SELECT pg_get_constraintdef(oid) ~ 'base_ptr_id' FROM pg_constraint WHERE confdeltype = 'c'"), [(True,)]
        )

    def test_an_app_with_relations_gets_its_first_migration(self) -> None:
        self.shop.apps += " depot"
        self.shop.write("depot/__init__.py", "")
        self.shop.write("depot/models.py", "from django.db.models import *\nclass Shelf(Model): above = ForeignKey('self', SET(1))\n")
        self.assertNotIn("warning", self.manage("makemigrations", "depot", "--dry-run"))
        self.develop("Line(Model): shelf = ForeignKey('depot.Shelf', CASCADE)")
        self.assertIn("depot/migrations/0001_initial.py", self.manage("makemigrations", "depot"))

    def test_other_databases_get_a_warning(self) -> None:
        self.shop.database = str(Path(self.shop.scratch.path) / "shop.sqlite")
        self.assertRegex(self.develop("Line(Model): order = ForeignKey(Order, CASCADE)"), f"{WARNING}shop_line.order_id .* only PostgreSQL")

    def test_a_removed_relation_leaves_no_orphans_and_still_protects(self) -> None:
        self.develop(
            "Line(Model): order = ForeignKey(Order, CASCADE)",
            "Invoice(Model): order = ForeignKey(Order, PROTECT)",
            "Crate(Model): order = ForeignKey(Order, CASCADE, null=True)",
        )
        self.manage("migrate")
        self.run_code(
            "a, b = Order.objects.create(), Order.objects.create(); a.line_set.create(); a.crate_set.create(); b.invoice_set.create()"
        )
        self.develop("Crate(Model): pass")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual([self.can_delete("shop_order", key) for key in (1, 2)], [True, False])
        self.assertEqual(self.shop.query("SELECT (SELECT count(*) FROM shop_line), order_id FROM shop_crate"), [(0, None)])
        self.manage("migrate")
        self.assertTrue(self.can_delete("shop_order", 2))

    def test_a_column_that_only_stops_being_a_relation_keeps_its_values(self) -> None:
        self.develop("Line(Model): order = ForeignKey(Order, SET_NULL, null=True)")
        self.manage("migrate")
        plain = 'migrations.AlterField("Line", "order", models.BigIntegerField(null=True, db_column="order_id"))'
        self.shop.step("0003_plain", f"migrations.SeparateDatabaseAndState([], [{plain}])", self.shop.recorded()[-1])
        self.manage("migrate", "--pre-deploy")
        self.assertEqual((len(self.shop.recorded()), self.shop.query(KEPT)), (3, []))

    def test_a_new_package_on_a_backend_without_transactions(self) -> None:
        self.shop.write("settings.py", STAGES + 'DATABASES["default"]["ENGINE"] = "django_zero_downtime_migrations.backends.postgres"\n')
        self.shop.apps += " django.contrib.contenttypes"
        self.manage("migrate")
        self.shop.apps += " django.contrib.auth"
        self.manage("migrate", "--pre-deploy")
        self.assertTrue(self.shop.query("SELECT 1 FROM auth_permission WHERE content_type_id = 1"))
        self.assertTrue(self.can_delete("django_content_type", 1))
        self.manage("migrate")
        self.assertEqual(self.shop.query(KEPT), [])


if __name__ == "__main__":
    unittest.main()
