"""What makemigrations, check, migrate and the linter say about a release that needs a decision or breaks. $SYZYGYD and $SYZYGY name the binaries."""

import os
import unittest
from pathlib import Path
from unittest import mock

from .shop import SETTINGS
from .staged import REMOVE, STAGES, StagedTest

RENAME = 'migrations.RenameField("Order", "note", "text")'
SQLITE = 'DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}\n'
MODELS = "from django.db.models import *\nclass Order(Model):\n    note = TextField(null=True)\n"


class VerdictTest(StagedTest):
    def develop(self, fields: str, *words: str, answers: str = "") -> str:
        self.shop.write("shop/models.py", MODELS + "".join(f"    {field}\n" for field in fields.split("; ") if field))
        return self.manage("makemigrations", *words, answers=answers)

    def newest(self) -> Path:
        return max(Path(self.shop.scratch.path).glob("shop/migrations/0*.py"))

    def edit(self, old: str, new: str) -> None:
        self.assertIn(old, self.newest().read_text())
        self.newest().write_text(self.newest().read_text().replace(old, new))

    def test_a_question_fails_check_until_it_is_answered(self) -> None:
        self.develop("code = IntegerField(null=True, unique=True)")
        self.manage("migrate")
        question = "needs a decision: it drops the uniqueness of order (code)"
        self.assertIn(question, self.develop("code = IntegerField(null=True)"))
        self.assertIn(question, self.manage("check", "--tag", "migrations", code=1))
        self.assertIn(question, self.manage("migrate", "--pre-deploy"))
        self.assertEqual(len(self.shop.recorded()), 2)
        self.edit("    dependencies", '    stage = "pre_deploy"\n    dependencies')
        self.manage("check")
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        self.assertEqual(len(self.shop.recorded()), 3)

    def test_more_decimal_places_are_a_question_only_on_sqlite(self) -> None:
        self.develop("price = DecimalField(null=True, max_digits=8, decimal_places=2)")
        self.assertNotIn("needs a decision", self.develop("price = DecimalField(null=True, max_digits=9, decimal_places=3)"))
        self.shop.write("settings.py", SETTINGS + STAGES + SQLITE)
        asked = self.develop("price = DecimalField(null=True, max_digits=14, decimal_places=6)")
        self.assertIn("needs a decision: it adds decimal places to order.price", asked)

    def test_a_generated_stage_waives_nothing(self) -> None:
        self.develop("a = IntegerField(null=True)")
        self.develop("a = IntegerField(null=True); size = IntegerField(null=True)")
        self.edit("operations = [", f"operations = [{REMOVE},")
        breaks = "breaks a release: it removes field order.note before the deployment"
        self.assertIn(breaks, self.manage("check", code=1))
        self.assertIn(breaks, self.manage("migrate", "--pre-deploy", code=65))
        self.edit('    generated_stage = "pre_deploy"\n', "")
        self.assertIn("# syzygy:ignore-file drop-column because", self.manage("check", code=1))
        self.assertIn(f"warning: shop.0003_order_size {breaks}", self.manage("migrate", "--pre-deploy"))
        self.edit("class Migration", "# syzygy:ignore-file drop-column because no code reads it\nclass Migration")
        self.manage("check")

    def test_an_older_file_passes_check_and_is_judged_while_it_is_pending(self) -> None:
        self.shop.step("0002_size", 'migrations.AlterField("Order", "note", models.TextField(default=""))', "0001_initial")
        self.manage("migrate")
        self.shop.step("0003_remove", REMOVE, "0002_size")
        self.manage("check")
        self.assertIn("new code cannot insert until then", self.manage("migrate", "--pre-deploy", code=65))
        self.manage("migrate")

    def test_plain_migrate_applies_an_ambiguous_migration(self) -> None:
        self.shop.step("0002_rename", RENAME, "0001_initial")
        self.assertIn("syzygy_client.E100", self.manage("check", code=1))
        self.manage("migrate", "--pre-deploy", code=65)
        self.manage("migrate")

    def test_a_change_that_must_wait_for_a_post_deploy_migration_is_reported(self) -> None:
        self.develop("size = SmallIntegerField(default=1)", "-n", "size")
        said = self.develop("size = IntegerField(default=1)", "-n", "wider")
        self.assertIn("shop.0004_wider must run after shop.0003_size", said)
        self.assertIn("syzygy_client.E103", self.manage("check", code=1))
        self.assertIn("syzygy_client.W103", self.manage("check", SHOP_DATABASE="absent"))
        self.manage("migrate", "shop", "0003")
        self.assertIn("no issues", self.manage("check"))

    def test_changes_of_two_branches_ship_together_and_plain_django_accepts_the_history(self) -> None:
        self.develop("a = IntegerField(default=1)")
        branch = {path: path.read_text() for path in Path(self.shop.scratch.path).glob("shop/migrations/000[23]*.py")}
        for path in branch:
            path.unlink()
        self.develop("b = IntegerField(default=2)")
        for path, text in branch.items():
            path.write_text(text)
        self.manage("makemigrations", "--merge", "--noinput")
        self.develop("a = IntegerField(default=1); b = IntegerField(default=2); c = IntegerField(null=True)")
        self.manage("check")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING a, b, c"), [(1, 2, None)])
        self.manage("migrate", SHOP_APPS="")
        self.manage("makemigrations", "--check", SHOP_APPS="")

    def test_the_prompt_for_a_temporary_default(self) -> None:
        self.develop("size = IntegerField()", answers="1\n1\n")
        self.manage("migrate")
        self.assertIn("order.size is removed after the deployment", self.develop("", answers="1\n42\n"))
        self.manage("check")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING size"), [(42,)])

    def test_reverting_a_removal_restores_the_default(self) -> None:
        self.develop("import uuid; key = UUIDField(default=uuid.uuid4)")
        self.manage("migrate")
        self.develop("")
        self.manage("migrate")
        self.manage("migrate", "shop", "0003", "--pre-deploy")
        self.assertEqual(self.shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING key IS NOT NULL"), [(True,)])

    def test_without_online_steps_a_rename_is_advised_to_keep_its_column(self) -> None:
        self.develop("weight = IntegerField(null=True)")
        self.manage("migrate")
        advice = "set the field's db_column to the old column name"
        with mock.patch.dict(os.environ, SYZYGY="/nonexistent/syzygy"):
            self.assertIn(advice, self.develop("mass = IntegerField(null=True)", answers="y\n"))
        self.assertIn(advice, self.manage("check", code=1))
        self.newest().unlink()
        self.assertNotIn("warning", self.develop("mass = IntegerField(null=True, db_column='weight')", answers="y\n"))
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("SELECT weight FROM shop_order"), [])

    def test_a_squash_of_both_stages_passes_check_and_is_not_deployed_as_one(self) -> None:
        self.shop.step("0002_size", 'migrations.AddField("Order", "size", models.IntegerField(null=True))', "0001_initial")
        self.shop.step("0003_remove", REMOVE, "0002_size")
        self.manage("squashmigrations", "--noinput", "shop", "0002", "0003")
        self.assertIn("no issues", self.manage("check"))
        self.assertIn("Deploy the migrations that it replaces first", self.manage("migrate", "--pre-deploy", code=65))

    def test_a_backfill_marker_is_refused_unless_the_app_is_new(self) -> None:
        update = "UPDATE shop_order SET note = 'a' WHERE note IS NULL"
        self.shop.step("0002_fill", f'migrations.RunSQL("{update}", "")', "0001_initial", more='stage = "post_deploy"')
        said = self.manage("syzygylint", "--no-cache", "shop.0002")
        self.assertIn("use ForEachRow", said)
        self.assertNotIn("syzygy:backfill", said)
        self.shop.step("0002_fill", f'migrations.RunSQL(["-- syzygy:backfill\\n{update}"])', "0001_initial", more='stage = "post_deploy"')
        self.assertIn("[backfill-marker]", self.manage("syzygylint", "--no-cache", "shop.0002", code=1))
        for words, target in ((["--pre-deploy"], self.shop.target), ([], self.shop.target), ([], "")):
            self.assertIn("no step that runs it in batches", self.manage("migrate", *words, code=65, SYZYGY_TARGET=target))
        self.manage("migrate", "shop", "zero")
        self.manage("migrate")

    def test_the_linter_reads_the_sql_of_a_backend_without_transactions(self) -> None:
        self.shop.write("settings.py", STAGES + 'DATABASES["default"]["ENGINE"] = "django_zero_downtime_migrations.backends.postgres"\n')
        self.develop("a = IntegerField(null=True); b = IntegerField(null=True)")
        self.manage("migrate")
        self.develop(
            "a = IntegerField(null=True, db_index=True); b = IntegerField(); c = ForeignKey('self', CASCADE, null=True)", "--noinput"
        )
        said = self.manage("syzygylint", "--no-cache")
        self.assertNotIn("sql-unknown", said)

    def test_no_split(self) -> None:
        self.develop("size = IntegerField(default=1)", "--no-split", "-n", "size")
        self.assertEqual(self.newest().name, "0002_size.py")
        self.assertNotIn("stage", self.newest().read_text())

    def test_an_unused_quorum_backend_is_named(self) -> None:
        self.shop.write("settings.py", STAGES + 'MIGRATION_QUORUM_BACKEND = "syzygy.quorum.backends.cache.CacheQuorum"\n')
        self.assertRegex(
            self.manage("migrate", "--quorum", "2", code=2), "MIGRATION_QUORUM_BACKEND is used only .* replace it with SYZYGY ="
        )

    def test_the_linter_judges_the_operations_on_mysql(self) -> None:
        self.shop.write("settings.py", SETTINGS + 'from django.db.backends.postgresql import base\nbase.DatabaseWrapper.vendor = "mysql"\n')
        self.shop.step("0002_safe", 'migrations.AddField("Order", "a", models.IntegerField(null=True))', "0001_initial")
        self.assertIn("locks and table rewrites cannot be judged", self.manage("lintmigrations", SHOP_DATABASE="absent"))
        self.shop.step("0003_unsafe", f'migrations.AddField("Order", "b", models.IntegerField(default=1)), {REMOVE}', "0002_safe")
        said = self.manage("lintmigrations", code=1, SHOP_DATABASE="absent")
        self.assertRegex(said, r"(?s)\[add-not-null-column\].*\[drop-column\]")


if __name__ == "__main__":
    unittest.main()
