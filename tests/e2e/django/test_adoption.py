"""An existing project installs the client, and ships a new field with its fill."""

import re
import unittest

from .developer import DeveloperCase
from .shop import FILL

NOTE, KEY = "note = TextField(null=True)", 'key = TextField(default="")'
FILLS_KEY = """
    stage = "pre_deploy"
    def fill(apps, schema_editor):
        from django.db.models import F
        apps.get_model("shop", "Order").objects.update(key=F("note"))
    operations = [migrations.RunPython(fill, migrations.RunPython.noop)]
"""
OWN_COMMAND = """
from django.core.management.commands import makemigrations
class Command(makemigrations.Command):
    def add_arguments(self, parser):
        super().add_arguments(parser)
        parser.add_argument("--ticket")
    def handle(self, *args, **options):
        super().handle(*args, **{**options, "name": options["ticket"]})
"""


class AdoptionTest(DeveloperCase):
    def setUp(self):
        super().setUp()
        self.models(Order=[NOTE])
        self.manage("makemigrations")
        self.manage("migrate")
        self.site.query("INSERT INTO shop_order (note) VALUES ('tea') RETURNING id")

    def add_fill(self, *flags):
        for fields in ([KEY], [KEY, "token = UUIDField(default=uuid.uuid4)"]):
            self.models(Order=[NOTE, *fields])
            self.manage("makemigrations")
        said = self.manage("makemigrations", "shop", "--empty", "--name", "fill", *flags)
        (self.fill,) = self.root.glob("shop/migrations/????_fill.py")
        self.fill.write_text(self.fill.read_text() + FILLS_KEY)
        return said

    def assert_fill_ships(self):
        self.assertIn("misses old code's later inserts", self.manage("check"))
        self.fill.write_text(self.fill.read_text() + "# syzygy:ignore-file missed-writes because later orders need no key\n")
        self.assertIn("no issues", self.manage("check"))
        self.manage("syzygylint", "--unapplied", "--no-cache")
        self.manage("migrate", "--pre-deploy")
        self.site.query("INSERT INTO shop_order (note) VALUES ('rice') RETURNING id")
        self.assertEqual(self.site.query("SELECT key FROM shop_order ORDER BY id"), [("tea",), ("",)])
        self.manage("migrate")
        self.manage("makemigrations", "--check")

    def test_a_new_field_ships_with_its_fill(self):
        self.assertIn("misses the rows that old code writes", self.add_fill())
        self.assertIn('stage = "post_deploy"', self.files()["0007_merge_fill.py"])
        self.assert_fill_ships()

    def test_an_existing_fill_is_told_its_dependency(self):
        self.add_fill("--no-split")
        self.assertIn("stage-order", self.manage("syzygylint", "--unapplied", "--no-cache", code=1))
        self.assertNotIn("stage-order", self.manage("syzygylint", "--no-cache"))
        self.assertIn("replace the dependency", self.manage("check", code=1))
        said = self.manage("migrate", "--pre-deploy", code=65)
        old, new = re.search(r"In shop.0006_fill, replace the dependency (\(.*?\)) with (\(.*?\))\.", said).groups()
        self.fill.write_text(self.fill.read_text().replace("'", '"').replace(old, new))
        self.follow(said, "python manage.py makemigrations", answers="y\n")
        self.assert_fill_ships()

    def test_an_empty_migration_stays_behind_other_post_deploy_work(self):
        self.site.step("0002_copy", FILL, "0001_initial", more='stage = "post_deploy"')
        self.add_fill()
        self.assertIn("0002_copy", self.fill.read_text())

    def test_history_gets_one_message_with_the_setting(self):
        initial = self.root / "shop/migrations/0001_initial.py"
        initial.write_text(re.sub(r".*stage = .*\n", "", initial.read_text()))
        for name, before in (("0002_a", "0001_initial"), ("0003_b", "0002_a"), ("0004_new", "0003_b")):
            self.site.step(name, FILL, before)
        said = self.manage("check", code=1, SHOP_DATABASE=str(self.root / "empty.sqlite"))
        self.assertRegex(said, r"(?s)3 existing migrations.*only migrations that production has applied.*identified 1 issue")
        self.manage("migrate", "shop", "0003")
        self.assertRegex(self.manage("check", code=1), r'(?s)\nSYZYGY_STAGES_AFTER = {"shop": "0003"}\n.*shop.0004_new: ')
        self.settings(re.search(r"(?m)^SYZYGY_STAGES_AFTER = .*", said)[0])
        self.assertIn("no issues", self.manage("check"))

    def test_a_pending_removal_under_the_setting_is_warned_of(self):
        self.site.step("0002_less", 'migrations.RemoveField("Order", "note")', "0001_initial")
        self.settings('SYZYGY_STAGES_AFTER = {"shop": "0002"}')
        self.assertIn("removes field order.note before the deployment", self.manage("migrate", "--pre-deploy", "--plan"))
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy", "--plan", SHOP_DATABASE=str(self.root / "empty.sqlite")))

    def test_the_projects_makemigrations_is_chained(self):
        self.site.write("shop/management/commands/makemigrations.py", OWN_COMMAND)
        self.models(Order=[NOTE, KEY])
        self.assertNotIn("W004", self.manage("makemigrations", "--ticket", "t7"))
        self.assertEqual(list(self.files()), ["0001_initial.py", "0002_t7.py", "0003_t7.py"])
        self.site.write("shop/management/commands/makemigrations.py", OWN_COMMAND.replace("ticket", "database"))
        self.assertIn("W004", self.manage("makemigrations", "--check"))


if __name__ == "__main__":
    unittest.main()
