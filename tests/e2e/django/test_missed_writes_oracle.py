"""Data migrations that would miss old code's writes, shipped by the printed advice while the old and the new release write.

Each write also stores what it expects in the table shop_expected, in the same transaction. In the end, the new release must find exactly that.
"""

import re
import shlex
import textwrap
import unittest

from ..support.processes import wait_until
from .developer import DeveloperCase
from .forked import ForkedProcess

ROWS = 300  # more than one batch
WRITES = 15  # of each running release, in each phase
WRITER = """
import itertools, os, random, sys, time
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
import django
django.setup()
from django.db import transaction
from shop.models import Expected, delete, store
name, stop = sys.argv[1:]
choose = random.Random(name)
for turn in itertools.count():
    if os.path.exists(stop):
        break
    with transaction.atomic():
        key, value = f"k{choose.randrange(ROWS)}" if turn % 3 else f"{name}-{turn}", f"{name.title()}-{turn}"
        expected = Expected.objects.select_for_update().filter(key=key)
        if expected and turn % 3 == 2:
            delete(key)
            expected.delete()
        elif expected or turn % 3 == 0:
            store(key, value)
            Expected.objects.update_or_create(key=key, defaults={"value": value})
    print("wrote")
    time.sleep(0.02)
"""
MODELS = """
import uuid
from django.db.models import *
class Expected(Model):
    key, value = TextField(primary_key=True), TextField()
class Item(Model):
    key, value = TextField(unique=True), TextField()
    {field}
{more}
def store(key, value):
    {store}
def delete(key):
    {delete}
"""
STORE, DELETE = "Item.objects.update_or_create(key=key, defaults=dict(value=value{}))", "Item.objects.filter(key=key).delete()"
FILL = """
    from django.db.models import Q
    from syzygy_client.operations import ForEachRow
    def change(apps, item):
        {}
    stage = "pre_deploy"
    atomic = False
    operations = [ForEachRow("Item", change, migrations.RunPython.noop, where={})]
"""


def advised(said, number):
    """The blocks of code in one answer to missed-writes."""
    lines = textwrap.dedent(re.search(r"(?ms)^ *1\. If it computes.*?because REASON$", said)[0])
    answer = re.split(r"(?m)^\d\. ", lines)[number]
    return [textwrap.dedent(block).rstrip("\n") + "\n" for block in re.findall(r"(?m)(?:^ {5}.*\n?)+", answer)]


class ReleaseCase(DeveloperCase):
    def application(self, field="", more="", store=None, delete=DELETE):
        self.site.write("shop/models.py", MODELS.format(field=field, more=more, store=store or STORE.format(""), delete=delete))

    def begin(self, field=""):
        self.application(field)
        self.site.write("writer.py", f"ROWS = {ROWS}{WRITER}")
        self.manage("makemigrations", "shop")
        self.manage("migrate")
        for table in ("item", "expected"):
            self.site.query(
                f"INSERT INTO shop_{table} (key, value) SELECT 'k' || n, 'V' || n FROM generate_series(0, {ROWS}) n RETURNING 1"
            )
        self.build("old")

    def path(self, number):
        (path,) = self.root.glob(f"shop/migrations/{number:04}*.py")
        return path

    def lint(self, code=0):
        return self.manage("syzygylint", "--no-cache", "--unapplied", code=code)

    def asked(self, body, where="None"):
        """Writes a pre-deploy loop, and returns the question about it."""
        self.manage("makemigrations", "shop", "--empty", "--name", "fill")
        (self.fill,) = self.root.glob("shop/migrations/*[0-9]_fill.py")
        self.fill.write_text(self.fill.read_text() + FILL.format(body, where))
        return self.lint(code=1)

    def writer(self, release):
        image, stop = self.root / "images" / release, self.root / f"{release}.stop"
        process = ForkedProcess("eu-west", [str(image / "writer.py"), release, str(stop)], f"{stop}.log", self.site.environment("eu"))
        self.site.processes.append(process)
        return process, stop

    def let_write(self, *writers):
        for process, wanted in [(process, process.output().count("wrote") + WRITES) for process, _ in writers]:
            wait_until("the release writes", lambda: process.output().count("wrote") >= wanted or not process.running())
            self.assertTrue(process.running(), process.output())

    def stop(self, writer):
        process, stop = writer
        stop.touch()
        self.assertEqual(process.wait(), 0, process.output())

    def ship(self, between=lambda: None):
        self.lint()
        self.build("new")
        old = self.writer("old")
        self.let_write(old)
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        self.let_write(old)
        new = self.writer("new")
        self.let_write(old, new)
        self.stop(old)
        between()
        self.manage("migrate")
        self.let_write(new)
        self.stop(new)

    def assert_finds(self, rows, value="value"):
        """One query sees one moment."""
        expected = f"SELECT key, {value} FROM shop_expected"
        self.assertEqual(
            self.site.query(
                f"SELECT 'lost', * FROM ({expected} EXCEPT {rows}) a UNION ALL SELECT 'extra', * FROM ({rows} EXCEPT {expected}) b"
            ),
            [],
        )


class DerivedFieldTest(ReleaseCase):
    def setUp(self):
        super().setUp()
        self.begin()
        self.application('lookup = TextField(default="")', store=STORE.format(", lookup=value.lower()"))
        self.manage("makemigrations")
        self.said = self.asked("item.lookup = item.value.lower(); item.save()", 'Q(lookup="")')

    def assert_current(self):
        self.assert_finds("SELECT key, lookup FROM shop_item", "lower(value)")

    def test_a_trigger_keeps_it_current_throughout(self):
        operation, command = advised(self.said, 1)[0].splitlines()
        for path in self.root.glob("shop/migrations/000[2-9]*"):
            path.unlink()
        self.manage("makemigrations", "--no-split")
        self.path(2).write_text(f"{self.path(2).read_text()}    operations += [{operation.replace('EXPRESSION', 'lower(value)')}]\n")
        self.assertNotIn("warning", self.manage(*shlex.split(command)[2:]))
        self.ship(between=self.assert_current)
        self.assert_current()

    def test_a_second_run_covers_the_rows_that_the_first_has_filled(self):
        self.site.write("shop/migrations/0009_again.py", advised(self.said, 1)[1])
        self.assertIn("[missed-writes]", self.lint(code=1))
        self.fill.write_text(self.fill.read_text() + advised(self.said, 4)[0])
        self.ship()
        self.assert_current()


class CopiedRowsTest(ReleaseCase):
    def test_the_copy_gains_every_write_and_loses_every_deleted_row(self):
        self.begin()
        self.application(
            more="class Copy(Model):\n    code, text = TextField(unique=True), TextField()",
            store=f"{STORE.format('')}; Copy.objects.update_or_create(code=key, defaults=dict(text=value))",
            delete=f"{DELETE}; Copy.objects.filter(code=key).delete()",
        )
        self.manage("makemigrations")
        (migration,) = advised(self.asked('apps.get_model("shop", "Copy").objects.create(code=item.key, text=item.value)'), 2)
        for placeholder, name in {"SOURCE_KEY": "key", "COPY_KEY": "code", "SOURCE_FIELD": "value", "COPY_FIELD": "text"}.items():
            migration = migration.replace(placeholder, name)
        self.fill.write_text(migration)

        def old_code_deletes_what_new_code_has_copied():
            self.code("store('late', 'Late')", release="new")
            self.code("delete('late')", release="old")

        self.ship(between=old_code_deletes_what_new_code_has_copied)
        self.assert_finds("SELECT code, text FROM shop_copy")


class CorrectionTest(ReleaseCase):
    def test_the_values_of_both_releases_are_corrected(self):
        self.begin()
        self.application(store=STORE.format(".lower()"))
        (stage,) = advised(self.asked("item.value = item.value.lower(); item.save()"), 3)
        self.fill.write_text(self.fill.read_text().replace('stage = "pre_deploy"\n', stage))
        self.ship()
        self.assert_finds("SELECT key, value FROM shop_item", "lower(value)")


class RequiredFieldTest(ReleaseCase):
    def fill_nulls_with(self, value):
        self.begin("note = TextField(null=True)")
        self.application("note = TextField()", store=STORE.format(", note='none'"))
        self.manage("makemigrations", "shop", "--empty")
        self.path(2).write_text(f"""{self.path(2).read_text()}
    from django.db import models
    operations = [
        migrations.RunSQL("UPDATE shop_item SET note = {value} WHERE note IS NULL", migrations.RunSQL.noop),
        migrations.AlterField("item", "note", models.TextField()),
    ]
""")
        return self.manage("syzygysplit", "shop.0002")

    def test_a_constant_in_both_stages_needs_no_answer(self):
        self.assertNotIn("cannot ship", self.fill_nulls_with("'none'"))
        self.ship()
        self.assert_finds("SELECT key, note FROM shop_item", "'none'")

    def test_a_copy_in_both_stages_misses_the_updates_of_its_source(self):
        self.fill_nulls_with("lower(value)")
        self.assertIn("[missed-writes]", self.lint(code=1))


class UniqueFieldTest(ReleaseCase):
    def test_each_row_of_old_code_gets_its_own_value(self):
        self.begin("code = UUIDField(null=True, unique=True)")
        self.application("code = UUIDField(default=uuid.uuid4, unique=True)")
        self.assertIn("new code can read None", self.manage("makemigrations", "--noinput"))
        self.assertRegex(self.files()["0002_alter_item_code.steps.sql"], r"(?s)backfill.*gen_random_uuid")
        self.ship()
        self.assert_finds("SELECT key, value FROM shop_item WHERE code IS NOT NULL")

    def test_another_default_needs_a_loop_first(self):
        self.begin("code = UUIDField(null=True, unique=True)")
        self.application("code = UUIDField(default=uuid.uuid1, unique=True)")
        for said in (self.manage("makemigrations", "--noinput"), self.lint(code=1), self.manage("syzygysplit", "shop.0002", code=65)):
            self.assertIn("the same default in the unique field item.code", said)
        for path in self.root.glob("shop/migrations/0002*"):
            path.unlink()
        self.asked("import uuid; item.code = uuid.uuid1(); item.save()", "Q(code=None)")
        self.fill.write_text(self.fill.read_text().replace("pre_deploy", "post_deploy"))
        self.assertNotIn("warning", self.manage("makemigrations", "--noinput"))
        self.ship()
        self.assert_finds("SELECT key, value FROM shop_item WHERE code IS NOT NULL")


if __name__ == "__main__":
    unittest.main()
