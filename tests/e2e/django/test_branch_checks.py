"""What an author learns on a branch, before production meets the release."""

import json
import re
import subprocess
import unittest

from .developer import DeveloperCase

NOTE, MEMO, SIZE = "note = TextField(null=True)", "memo = TextField(null=True)", "size = IntegerField(null=True)"
CHANGES_DJANGO = """
from django.core.management.commands.makemigrations import Command
print("makemigrations was imported")
"""
WITHOUT_DJANGOS_IMPORT = """
from django.core import checks
checks.registry.registry.registered_checks -= {one for one in checks.registry.registry.registered_checks if "autodetector" in one.__name__}
"""


class BranchTest(DeveloperCase):
    def setUp(self):
        super().setUp()
        self.models(Order=[NOTE, SIZE], Site=[MEMO])
        self.manage("makemigrations")
        self.manage("migrate")
        self.git("init", "-q")
        self.commit()

    def git(self, *words):
        subprocess.run(["git", "-C", self.root, "-c", "user.name=a", "-c", "user.email=a@example.org", *words], check=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-q", "-m", "release")

    def lint(self, code=0):
        words = ("--since", "HEAD", "--project-root-path", str(self.root), "--no-cache", "--output", "json")
        return json.loads(self.manage("syzygylint", *words, code=code))["findings"]

    def about_order(self):
        return [f"{one['severity']}: {one['message']} {one['safe']}" for one in self.lint() if one["rule"] == "stage-order"]

    def sql(self, name, statement, after, stage):
        comment = "# syzygy:ignore-file missed-writes, update-everything because the table is small"
        self.site.step(name, f'migrations.RunSQL("{statement}", "")', after, more=f'stage = "{stage}"\n{comment}')

    def remove_memo(self):
        self.models(Order=[NOTE, SIZE], Site=[])
        self.manage("makemigrations", "--name", "less")
        self.commit()

    def fill_empty(self, statement):
        self.manage("makemigrations", "shop", "--empty", "--name", "fill")
        path = self.root / "shop/migrations/0003_fill.py"
        lines = f'    stage = "pre_deploy"\n    operations = [migrations.RunSQL("{statement}", "")]\n'
        path.write_text(f"{path.read_text()}{lines}# syzygy:ignore-file missed-writes because it is a test\n")

    def test_an_empty_migration_does_not_wait_for_a_removal(self):
        self.remove_memo()
        self.fill_empty("UPDATE shop_order SET size = 1 WHERE id = 1")
        self.assertEqual(self.about_order(), [])
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.site.recorded(), ["0001_initial", "0003_fill"])

    def test_a_migration_that_uses_what_it_has_overtaken_is_reported(self):
        self.remove_memo()
        self.fill_empty("ALTER TABLE shop_site ADD COLUMN IF NOT EXISTS memo text")
        (said,) = self.about_order()
        self.assertIn('add ("shop", "0002_less") to its dependencies', said)

    def test_code_that_deletes_stays_behind_the_removal_of_a_cascade(self):
        self.models(Order=[NOTE, SIZE], Site=[MEMO, "origin = ForeignKey(Order, CASCADE, null=True)"])
        self.manage("makemigrations")
        self.manage("migrate")
        self.code("Site.objects.create(origin=Order.objects.create())")
        self.commit()
        self.models(Order=[NOTE, SIZE], Site=[MEMO])
        self.manage("makemigrations", "--name", "less")
        self.manage("makemigrations", "shop", "--empty", "--name", "purge")
        path = self.root / "shop/migrations/0005_purge.py"
        empty = path.read_text()

        def write(call, stage):
            code = f'migrations.RunPython(lambda apps, _: apps.get_model("shop", "Order").objects.all().{call})'
            path.write_text(f'{empty}    stage = "{stage}"\n    operations = [{code}]\n')

        write("delete()", "post_deploy")
        self.manage("migrate")
        self.assertEqual(self.code("print(Order.objects.count(), Site.objects.count())"), "0 1")
        for call, passes in (("delete()", False), ("update(size=1)", True)):
            write(call, "pre_deploy")
            (advice,) = (one["safe"] for one in self.lint(code=1) if one["rule"] == "stage-order")
            self.assertEqual("replace the dependency" in advice, passes, call)

    def test_code_passes_waiting_code_only_if_they_name_different_models(self):
        self.sql("0002_late", "UPDATE shop_site SET memo = 'a' WHERE id = 1", "0001_initial", "post_deploy")
        self.commit()
        self.sql("0003_early", "UPDATE shop_order SET size = 1 WHERE id = 1", "0002_late", "pre_deploy")
        (said,) = self.about_order()
        self.assertRegex(said, r'^warning: .*replace the dependency \("shop", "0002_late"\) with \("shop", "0001_initial"\)')
        self.sql("0003_early", "DELETE FROM shop_site WHERE id = 1", "0002_late", "pre_deploy")
        (said,) = self.about_order()
        self.assertRegex(said, r'^warning: .*only when production has applied shop.0002_late.*stage = "post_deploy"')
        self.settings('SYZYGY_STAGES_AFTER = {"shop": "0002"}')
        self.assertEqual(self.about_order(), [])

    def test_an_upsert_stays_behind_its_key(self):
        self.site.step("0002_key", 'migrations.AlterUniqueTogether("Order", {("note", "size")})', "0001_initial")
        self.commit()
        self.sql("0003_early", "INSERT INTO shop_order (note, size) VALUES ('a', 1) ON CONFLICT DO NOTHING", "0002_key", "pre_deploy")
        (said,) = self.about_order()
        self.assertNotIn("replace the dependency", said)

    def test_a_constraint_stays_behind_the_code_that_may_repair_its_rows(self):
        key = 'migrations.AddConstraint("Order", models.UniqueConstraint(fields=["size"], name="one_size"))'
        for table, stays in (("shop_order", True), ("shop_site", False)):
            self.sql("0002_late", f"DELETE FROM {table} WHERE id = 2", "0001_initial", "post_deploy")
            self.site.step("0003_key", key, "0002_late", more='stage = "pre_deploy"')
            self.manage("syzygysplit", "shop.0003_key")
            self.assertEqual("0002_late" in self.files()["0003_key.py"], stays, table)

    def test_no_advice_asks_to_ship_what_may_have_shipped(self):
        for field in ("SmallIntegerField", "IntegerField"):
            self.manage("migrate")
            self.models(Order=[NOTE, SIZE, f"rank = {field}(default=1)"], Site=[MEMO])
            said = self.manage("makemigrations")
        self.assertIn("only when production has applied", said)
        self.assertNotIn("earlier release", said)

    def test_only_the_edited_operations_of_an_older_migration_are_judged(self):
        index = 'migrations.AddIndex("Order", models.Index(fields=["{0}"], name="by_{0}"))'
        self.site.step("0002_index", index.format("note"), "0001_initial")
        self.assertEqual([one["rule"] for one in self.lint(code=1)], ["create-index"])
        self.commit()
        self.site.step("0002_index", f"\n{index.format('note')},  # reformatted\n", "0001_initial")
        self.assertEqual(self.lint(), [])
        self.site.step("0002_index", index.format("note"), "0001_initial", more="initial = False")
        self.assertEqual(self.lint(), [])
        self.site.step("0002_index", f"{index.format('note')},\n{index.format('size')}", "0001_initial")
        self.assertEqual([re.search(r"by_\w+", one["sql"])[0] for one in self.lint(code=1) if one["rule"] == "create-index"], ["by_size"])

    def test_the_linter_finds_steps_that_nothing_would_finish(self):
        self.models(Order=[NOTE.replace("note", "remark"), SIZE], Site=[MEMO])
        self.manage("makemigrations", "--name", "rename", answers="y\n2\n")
        self.lint()
        path = self.root / "shop/migrations/0003_rename.py"
        path.write_text(re.sub(r".*finishes = .*\n", "", path.read_text()))
        self.assertIn("lacks finishes", "".join(one["message"] for one in self.lint(code=1)))

    def test_the_linter_accepts_a_generated_temporary_default(self):
        self.models(Order=[NOTE, SIZE, "touched = DateTimeField(auto_now=True, null=True)"], Site=[MEMO])
        self.manage("makemigrations")
        self.assertEqual(self.lint(), [])

    def test_migrate_imports_no_other_makemigrations(self):
        self.site.write("shop/management/commands/makemigrations.py", CHANGES_DJANGO)
        self.settings(WITHOUT_DJANGOS_IMPORT)
        self.assertNotIn("was imported", self.manage("migrate"))
        self.assertIn("was imported", self.manage("makemigrations"))


if __name__ == "__main__":
    unittest.main()
