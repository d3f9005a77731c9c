"""Each kind of removal is taken back on a database where it is pending, on one where it has run, and on a new one."""

import re
import unittest

from ..support.processes import free_port
from .developer import DeveloperCase

NOTE, SIZE = "note = TextField(null=True)", "size = IntegerField(null=True)"
REMOVE = 'migrations.RemoveField("Order", "note")'
ONE_NOTE = 'Order.objects.create(note="fragile")'
DUMP = """
from django.apps import apps
from django.db import connection
about, cursor = connection.introspection, connection.cursor()
for table in sorted(name for name in about.table_names() if name.startswith("shop_")):
    print(table, sorted((one.name, one.type_code, one.null_ok, one.default) for one in about.get_table_description(cursor, table)))
    print(sorted(str([one[key] for key in ("columns", "unique", "foreign_key", "check")]) for one in about.get_constraints(cursor, table).values()))
print("ROWS", [list(model.objects.order_by("pk").values()) for model in apps.get_models(include_auto_created=True)])
"""


class TakeBackTest(DeveloperCase):
    def begin(self, rows, **models):
        self.settings('SYZYGY_KEEP_DROPPED = "7d"\n')
        self.change(**models)
        self.manage("migrate")
        self.code(rows)

    def change(self, **models):
        self.models(**models)
        return self.manage("makemigrations", "--noinput")

    def take_back(self, **models):
        """Returns the rows, which must be the same whether the drop had run or not. So must the schema, also in a new database."""
        dropped, pending, new = (self.site.database + suffix for suffix in ("", "_pending", "_new"))
        local, new_local = (str(self.root / name) for name in ("dropped.sqlite", "new.sqlite"))
        self.manage("migrate", "--pre-deploy")
        self.postgres.create_database(new)
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"CREATE DATABASE {pending} TEMPLATE {dropped}")
        self.manage("migrate")
        self.manage("migrate", SHOP_DATABASE=local, SYZYGY_TARGET="")
        self.models(**models)
        said = self.manage("makemigrations", "--take-back", "--noinput")
        if "online steps again" in said:
            self.follow(said, "python manage.py syzygysplit")
        self.manage("makemigrations", "--check")
        self.manage("check", SHOP_DATABASE=pending)
        self.assertNotIn("had been dropped", self.manage("migrate", "--pre-deploy", SHOP_DATABASE=pending, SYZYGY_TARGET=""))
        self.follow(self.manage("migrate", "--pre-deploy", code=65), "syzygy dropped restore")
        script = f"from django.core.management import call_command\ncall_command('migrate')\nprint('ROWS')\n{DUMP}"
        names = (dropped, pending, new, local, new_local)
        found = {name: self.code(script, SHOP_DATABASE=name, SYZYGY_TARGET="").split("ROWS")[1:] for name in names}
        self.maxDiff = None
        self.assertEqual(found[dropped], found[pending])
        self.assertEqual(found[dropped][0], found[new][0])
        self.assertEqual(found[local][0], found[new_local][0])
        return found[pending][1]

    def test_fields_of_every_kind_beside_a_removal_that_stays(self):
        fields = [
            NOTE,
            "count = PositiveIntegerField(default=1)",
            "token = UUIDField(default=uuid.uuid4)",
            "secret = UUIDField(default=uuid.uuid4, unique=True)",
            "seen = DateTimeField(null=True, auto_now=True)",
            "rank = IntegerField(null=True, default=5)",
            "tag = ForeignKey(Tag, CASCADE, null=True, related_name='+')",
            "tags = ManyToManyField(Tag)",
            "class Meta: indexes = [Index(fields=['note', 'count'], name='by_note')]; unique_together = [('note', 'tag')]",
        ]
        rows = "tag = Tag.objects.create(); Order.objects.create(note='fragile', count=7, rank=None, tag=tag).tags.add(tag); tag.order_set.create()"
        self.begin(rows, Tag=[], Order=[SIZE, *fields])
        self.change(Tag=[], Order=[])
        self.assertRegex(self.take_back(Tag=[], Order=fields), "'order_id': 1.*'fragile', 'count': 7.*'rank': None, 'tag_id': 1")

    def test_an_unrestored_copy_outlives_its_expiry_and_a_deployment_without_it(self):
        self.begin("Order.objects.create(note='fragile', size=3)", Order=[NOTE, SIZE])
        self.change(Order=[])
        self.manage("migrate")
        self.build("earlier")
        copies = "SELECT oid::regclass::text, obj_description(oid) FROM pg_class WHERE obj_description(oid) LIKE 'syzygy:copy%'"
        with self.postgres.connect(self.site.database) as connection:
            for name, description in self.site.query(copies):
                expired = re.sub(r'"expires_at": \d+', '"expires_at": 1', description)
                connection.execute(f"COMMENT ON TABLE {name} IS $${expired}$$")
        self.models(Order=[NOTE])
        self.manage("makemigrations", "--take-back", "--noinput")
        refused = self.manage("migrate", "--pre-deploy", "--without-values", "shop_order.size", code=65)
        self.assertNotIn("shop_order.size", refused)
        self.assertIn("removed the expired copy", self.manage("migrate", release="earlier"))
        self.assertIn("warning: this release takes back shop_order.note", self.manage("migrate"))
        self.follow(refused, "python manage.py migrate")
        self.manage("migrate", "--pre-deploy", region="us")
        self.follow(refused, "syzygy dropped restore")
        self.manage("migrate")
        self.assertEqual((self.site.query("SELECT note FROM shop_order"), self.site.query(copies)), ([("fragile",)], []))

    def prepare_take_back(self):
        self.begin(ONE_NOTE, Order=[NOTE])
        self.change(Order=[])
        self.manage("migrate")
        self.models(Order=[NOTE])
        self.manage("makemigrations", "--take-back", "--noinput")

    def test_a_release_that_an_earlier_client_deployed_without_values_can_restart(self):
        self.prepare_take_back()
        self.manage("migrate", SHOP_APPS="")  # like 0.5.0, Django's own command leaves the copy as it is
        for _ in range(2):
            self.assertIn("warning: this release takes back", self.manage("migrate", "--pre-deploy", "--wait"))
            self.manage("migrate", "--pre-deploy", code=65)

    def test_a_release_from_before_a_drop_restarts_without_the_daemon(self):
        self.change(Order=[NOTE])
        self.build("earlier")
        self.change(Order=[])
        self.manage("migrate")
        said = self.manage("migrate", "--pre-deploy", "--wait", release="earlier", SYZYGY_URL=f"http://127.0.0.1:{free_port()}")
        self.assertIn("could not check that this release can run", said)

    def migrate_until_killed(self):
        kill = "post_migrate.connect(lambda **_: os._exit(9), weak=False); call_command('migrate')"
        imports = "import os; from django.core.management import call_command; from django.db.models.signals import post_migrate"
        self.code(f"exec({f'{imports}; {kill}'!r}, {{}})", code=9)

    def test_no_instance_starts_after_a_pipeline_was_killed_before_its_refusal(self):
        self.prepare_take_back()
        self.migrate_until_killed()
        for stage in ([], ["--pre-deploy"]):
            refused = self.manage("migrate", *stage, "--wait", code=65)
        self.follow(refused, "syzygy dropped restore")
        self.manage("migrate", "--pre-deploy", "--wait")

    def test_the_copies_of_a_field_and_a_model_stop_expiring_before_a_kill(self):
        self.begin("Order.objects.create(note='fragile', size=3); Tag.objects.create()", Order=[NOTE, SIZE], Tag=[])
        self.change(Order=[])
        self.manage("migrate")
        self.models(Order=[NOTE], Tag=[])
        self.manage("makemigrations", "--take-back", "--noinput")
        self.migrate_until_killed()
        listed = self.follow("run: syzygy dropped --database URL", "syzygy dropped")
        self.assertEqual(sorted(re.findall(r"(shop_[\w.]+).*9999-", listed)), ["shop_order.note", "shop_tag"], listed)

    def test_the_copy_stops_expiring_although_a_later_migration_fails(self):
        self.prepare_take_back()
        self.site.step("0009_fail", 'migrations.RunSQL("SELECT 1 / 0")', max(self.files())[:-3], more='stage = "pre_deploy"')
        self.code("from django.core.management import call_command\ntry: call_command('migrate')\nexcept Exception: pass")
        self.assertNotIn("0009_fail", self.site.recorded())
        self.assertIn("9999-", self.follow("run: syzygy dropped --database URL", "syzygy dropped"))

    def test_related_models(self):
        models = {
            "Tag": [],
            "Order": [NOTE, "tags = ManyToManyField(Tag)"],
            "Line": ["order = ForeignKey(Order, CASCADE)", SIZE, "class Meta: unique_together = [('order', 'size')]"],
        }
        self.begin(f"order = {ONE_NOTE}; order.tags.create(); order.line_set.create(size=3)", **models)
        self.change(Tag=[])
        self.assertRegex(self.take_back(**models), "'tag_id': 1.*fragile.*'order_id': 1, 'size': 3")
        self.code(ONE_NOTE)

    def test_a_model_and_the_key_of_another_app_that_refers_to_it(self):
        self.site.apps += " billing"
        invoice = "from django.db.models import *\nclass Invoice(Model):\n    "
        key = "order = ForeignKey('shop.Order', PROTECT, null=True)"
        for name, text in (("__init__", ""), ("migrations/__init__", ""), ("models", invoice + key)):
            self.site.write(f"billing/{name}.py", text)
        self.begin(f"{ONE_NOTE}.invoice_set.create()", Order=[NOTE])
        self.site.write("billing/models.py", invoice + "pass")
        self.change()
        self.site.write("billing/models.py", invoice + key)
        self.models(Order=[NOTE])
        self.assertRegex(self.take_back(Order=[NOTE]), "'order_id': 1.*fragile")

    def test_the_other_operations_get_their_online_steps_again(self):
        required = "size = IntegerField(default=0)"
        self.begin(ONE_NOTE, Order=[NOTE, SIZE])
        self.change(Order=[required])
        self.assertIn("'note': 'fragile', 'size': 0", self.take_back(Order=[NOTE, required]))
        self.assertEqual([name for name in self.files() if name.endswith(".sql")], ["0003_rest_of_0002.steps.sql"])

    def test_a_removal_between_other_migrations_that_wait(self):
        earlier, later = "paid = BooleanField(default=False)", "count = IntegerField(default=1)"
        self.begin(ONE_NOTE, Order=[NOTE])
        for fields in ([NOTE, earlier], [earlier], [earlier, later]):
            self.change(Order=fields)
        self.assertIn("fragile", self.take_back(Order=[NOTE, earlier, later]))

    def test_code_beside_the_removal_of_a_required_field_runs_once(self):
        fields = ["note = TextField()", SIZE]
        self.begin("Order.objects.create(note='fragile', size=3)", Order=fields)
        double = 'migrations.RunSQL("UPDATE shop_order SET size = size * 2")'
        self.site.step("0002_less", f"{double},  # é, ]\n        {REMOVE}", "0001_initial", more='stage = "post_deploy"')
        self.assertIn("'note': 'fragile', 'size': 6}", self.take_back(Order=fields))
        self.assertIn(f"{double},  # é, ]\n", self.files()["0003_rest_of_0002.py"])

    def test_a_state_only_removal_and_its_drop(self):
        self.begin(ONE_NOTE, Order=[NOTE])
        self.site.step("0002_untrack", f"migrations.SeparateDatabaseAndState(state_operations=[{REMOVE}])", "0001_initial")
        self.site.step("0003_drop", 'migrations.RunSQL("ALTER TABLE shop_order DROP COLUMN note")', "0002_untrack")
        self.assertIn("fragile", self.take_back(Order=[NOTE]))

    def test_a_second_field_returns_later(self):
        self.begin("Order.objects.create(note='fragile', size=3)", Order=[NOTE, SIZE, "color = TextField(null=True)"])
        self.change(Order=[])
        self.models(Order=[NOTE])
        self.manage("makemigrations", "--take-back")
        self.assertIn("'note': 'fragile', 'size': 3}", self.take_back(Order=[NOTE, SIZE]))

    def test_operations_stay_before_a_migration_that_needs_them(self):
        self.begin(ONE_NOTE, Order=[NOTE, SIZE])
        self.change(Order=[])
        self.models(Order=[SIZE])
        self.manage("makemigrations", answers="2\n")
        self.models(Order=[NOTE, SIZE])
        self.assertIn("it keeps its other operations", self.manage("makemigrations", "--take-back"))
        self.manage("migrate")
        self.assertEqual(self.site.query("SELECT note, size FROM shop_order"), [("fragile", None)])

    def test_code_that_prepared_the_removal_is_pointed_out(self):
        self.change(Order=[NOTE])
        erase = 'migrations.RunPython(lambda apps, _: apps.get_model("shop", "Order").objects.update(note=None))'
        self.site.step("0002_less", f"{erase}, {REMOVE}", "0001_initial", more='stage = "post_deploy"')
        self.assertIn("shop.0003_rest_of_0002 has code that uses order.note", self.manage("makemigrations", "--take-back"))

    def test_a_refusal_changes_no_file(self):
        self.change(Tag=[], Order=[NOTE, SIZE, "tag = ForeignKey(Tag, PROTECT, null=True)"])
        both = f'[{REMOVE}, migrations.RemoveField("Order", "size")]'
        for operations, field, why in (
            (f"*{both}", NOTE, "not a plain list"),
            (f"migrations.SeparateDatabaseAndState({both}, {both})", NOTE, "also does something else"),
            (
                'migrations.RemoveField("Order", "tag"), migrations.DeleteModel("Tag")',
                "tag = ForeignKey('self', PROTECT)",
                "would not work",
            ),
        ):
            self.site.step("0002_less", operations, "0001_initial")
            self.models(Order=[field])
            before = self.files()
            self.assertIn(why, self.manage("makemigrations", "--take-back", code=1))
            self.assertEqual(self.files(), before)
        self.models(Tag=[], Order=[])
        for flags, code in (([], 3), (["--take-back", "--dry-run"], 0), (["--take-back", "--check"], 1), (["--update"], 1)):
            self.assertIn("--take-back", self.manage("makemigrations", *flags, code=code))
            self.assertEqual(self.files(), before)


if __name__ == "__main__":
    unittest.main()
