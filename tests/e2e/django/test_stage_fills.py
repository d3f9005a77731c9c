"""Which data migrations miss old code's writes, and which defaults repeat in a unique field. No database is needed."""

import runpy
import tempfile
import textwrap
import unittest
import uuid
from pathlib import Path
from unittest import mock

from django.db import migrations as m
from django.db import models as f
from django.test import override_settings

from .test_stage_losses import POST, PRE, REMOVE, SCRATCH, asked, copy, create

# isort: split
from syzygy_client.analysis.steps.step import Kind, Step
from syzygy_client.database.rows.loop import next_size
from syzygy_client.judging.missed_writes import _Migration
from syzygy_client.operations import ForEachRow

HEAD = """
import enum, json, logging, uuid
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.hashers import make_password
from django.contrib.auth.management import create_permissions
from django.contrib.auth.models import Group
from django.core.management import call_command
from django.db import connection, router, transaction
from django.utils import timezone
NAMES, LABEL, COPY = ["a", "b"], "Label", "INSERT INTO shop_label (text) SELECT grams FROM crates"
class Kind(enum.Enum):
    SMALL = "s"
class Importer:
    def run(self):
        return list(Group.objects.all())
def seed(model, **values):
    return model.objects.create(**values)
def model_of(registry):
    return registry.get_model("shop", "Crate")
def code(apps, editor):
    Crate = apps.get_model("shop", "Crate")
    Label = apps.get_model("shop.Label")
"""
LABELS = (PRE, create("Label", ["crate"], ["text"]))
TRIGGER = """CREATE FUNCTION follow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {}; RETURN NEW; END $$;
    CREATE TRIGGER follow BEFORE INSERT OR UPDATE ON crates FOR EACH ROW EXECUTE FUNCTION follow();"""


class FillTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(override_settings(SYZYGY_STAGES=True))

    def rules(self, *steps, applied=1):
        found = asked(*steps, applied=applied)
        self.assertEqual([one for one in found if one.refuses], [])
        return [one.rule for one in found if one.rule != "late-unique"]


class PythonTest(FillTest):
    def check(self, expected, *bodies):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        for number, body in enumerate(bodies):
            with self.subTest(body):
                path = Path(directory, f"{number}.py")
                path.write_text(HEAD + textwrap.indent(body, "    "))
                self.assertEqual(self.rules(LABELS, (PRE, m.RunPython(runpy.run_path(str(path))["code"]))), expected)

    def test_code_that_reads_an_existing_model(self):
        self.check(
            ["missed-writes"],
            "for crate in Crate.objects.all(): Label.objects.create(text=crate.grams)",
            "Crate.objects.update(grams=1)",
            "Crate.objects.using(editor.connection.alias).filter(grams=0).delete()",
            "Label.objects.bulk_create(Label(crate=one) for one in Crate._base_manager.iterator())",
            "crate, _ = Crate.objects.get_or_create(grams=1)",
            "for model in (Label, Crate): model.objects.update()",
            "rows = model_of(apps).objects\nrows.count()",
            "def inner(model): return model.objects.first()\ninner(model=Crate)",
            "Group.objects.count()",
            "get_user_model().objects.count()",
            "apps.get_model(settings.AUTH_USER_MODEL).objects.count()",
            "apps.get_model('other', 'Label').objects.count()",
            "from django.contrib.auth.models import User\nUser.objects.count()",
            "for label in Label.objects.all(): label.text = label.crate.grams",
            "Label.objects.filter(crate__grams=1).update(text='')",
            "editor.execute(COPY)",
            "with connection.cursor() as cursor: cursor.execute('SELECT grams FROM crates')",
        )

    def test_code_that_cannot_be_followed(self):
        self.check(
            ["missed-writes"],
            "call_command('reindex')",
            "for model in apps.get_models(): print(model)",
            "for name in NAMES: apps.get_model('shop', name).objects.update()",
            "editor.execute(f'UPDATE {NAMES[0]} SET a = 1')",
            "json.convert(apps)",
            "json.convert(editor)",
            "create_permissions(None)",
            "Importer().run()",
            "from shop_not_loaded import convert\nconvert()",
            "getattr(Crate, 'objects').count()",
        )
        self.assertEqual(self.rules((PRE, m.RunPython(eval("lambda apps, _: apps.convert()")))), ["missed-writes"])

    def test_code_that_reads_nothing_or_only_new_models(self):
        self.check(
            [],
            "print('done')",
            "Crate.objects.create(grams=1)",
            "Crate(grams=1).save(using=editor.connection.alias)",
            "Crate.objects.db_manager('default').bulk_create([Crate(grams=n) for n in range(3)])",
            "for name in sorted(NAMES): Crate.objects.get_or_create(grams=len(name))",
            "manager = Crate.objects.using('default')\nmanager.update_or_create(id=1)",
            "Label.objects.create(crate=seed(Crate, grams=1), text=Kind.SMALL.value)",
            "with transaction.atomic(): seed(Label, text=make_password(str(uuid.uuid4())) + str(timezone.now()))",
            "if not apps.get_model('shop', LABEL).objects.exists(): logging.getLogger().info(settings.DEBUG)",
            "for label in Label.objects.filter(text=''):\n  label.text = json.dumps(NAMES)\n  label.save()",
            "if router.allow_migrate_model(editor.connection.alias, Crate): print(Crate._meta.db_table)",
            "if editor.connection.vendor == 'postgresql': editor.execute('CREATE INDEX i ON crates (grams)')",
            "editor.add_index(Crate, None)",
            "from decimal import Decimal\nimport wave\nCrate.objects.create(grams=Decimal(1))",
        )

    def test_a_loop_reads_its_model(self):
        def change(apps, row):
            row.save()

        self.assertEqual(self.rules((PRE, ForEachRow("Crate", change))), ["missed-writes"])
        self.assertEqual(self.rules(LABELS, (PRE, ForEachRow("Label", change))), [])
        self.assertEqual(self.rules(LABELS, (PRE, ForEachRow("Label", change)), applied=2), ["missed-writes"])
        self.assertEqual(self.rules((PRE, ForEachRow("Crate", m.RunPython.noop, change))), [])

    def test_the_question_about_a_removal_covers_a_copy_of_nothing_else(self):
        removal = (POST, REMOVE, "# syzygy:ignore-file stale-copy because nothing writes it\n")
        for sql, expected in (("scratch = pounds", []), ("scratch = pounds + grams", ["missed-writes"])):
            self.assertEqual(self.rules((PRE, SCRATCH), (PRE, m.RunSQL(f"UPDATE crates SET {sql}")), removal), expected)

    def test_only_a_comment_or_the_other_stage_answers(self):
        fill = m.RunPython(copy)
        self.assertEqual(self.rules((PRE, fill), (POST, fill)), ["missed-writes"])
        self.assertEqual(self.rules((PRE, m.SeparateDatabaseAndState([fill]))), ["missed-writes"])
        self.assertEqual(self.rules((PRE, fill, "# syzygy:ignore-file missed-writes\n")), ["missed-writes"])
        self.assertEqual(self.rules((PRE, fill, "# syzygy:ignore-file missed-writes because nothing writes\n")), [])
        self.assertEqual(self.rules((POST, fill)) + self.rules((PRE, fill), applied=0) + self.rules((PRE, fill), applied=2), [])


class SqlTest(FillTest):
    def check(self, expected, *scripts):
        for sql in scripts:
            with self.subTest(sql):
                self.assertEqual(self.rules(LABELS, (PRE, SCRATCH), (PRE, m.RunSQL(sql))), expected)

    def test_a_copy_or_a_correction(self):
        self.check(
            ["missed-writes"],
            "UPDATE crates SET scratch = grams",
            "UPDATE crates SET scratch = 1 WHERE grams > 5",
            'update only public."crates" c set grams = abs(c.grams)',
            "UPDATE legacy SET a = 1",
            "DELETE FROM crates WHERE grams < 0",
            "INSERT INTO shop_label (text) SELECT grams FROM crates",
            "INSERT INTO shop_label (text) SELECT grams FROM generate_series(1, 2), crates",
            "UPDATE shop_label SET text = grams FROM crates WHERE crates.id = crate_id",
            "WITH heavy AS (SELECT * FROM crates) INSERT INTO shop_label (crate_id) SELECT id FROM heavy",
            "MERGE INTO shop_label USING crates ON false WHEN NOT MATCHED THEN INSERT (text) VALUES (grams)",
            "CREATE TABLE kept AS TABLE crates",
            "DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM crates LOOP INSERT INTO shop_label VALUES (r.id); END LOOP; END $$",
            "CALL convert()",
            "SELECT convert_all()",
            TRIGGER.format("NEW.scratch := NEW.grams") + "UPDATE crates SET grams = abs(grams)",
        )

    def test_a_whole_row_is_no_constant(self):
        self.check(
            ["missed-writes"],
            "UPDATE crates SET scratch = hashtext(crates::text)",
            'UPDATE public."crates" SET scratch = weigh("crates".*)',
            "UPDATE crates AS c SET scratch = weigh(c)",
        )
        self.check(
            [], "UPDATE crates SET scratch = 1 WHERE crates.scratch IS NULL", 'UPDATE crates c SET scratch = 1 WHERE "c"."scratch" = 0'
        )

    def check_with_repeat(self, expected, fill, *repeats):
        """Each of `repeats` is the only post-deploy step of the fill's migration."""
        for sql in repeats:
            with (
                self.subTest(sql),
                mock.patch.object(_Migration, "_steps_of", return_value=[Step(Kind.TRANSACTION, "", sql, deferred=True)]),
            ):
                self.check(expected, fill)

    def test_only_a_constant_for_the_same_nulls_is_repeated_safely(self):
        fill = "UPDATE crates SET grams = 0 WHERE grams IS NULL"
        self.check_with_repeat([], fill, fill, 'UPDATE "crates" SET "grams" = 0 WHERE ("grams" IS NULL);')
        self.check_with_repeat(["missed-writes"], fill, fill.replace("crates", "crates_archive"), "UPDATE crates SET grams = abs(grams)")
        of_row = fill.replace("0", "weigh(crates)")
        self.check_with_repeat(["missed-writes"], of_row, of_row)

    def test_other_sql(self):
        self.check(
            [],
            "INSERT INTO crates (grams) VALUES (1) ON CONFLICT (id) DO UPDATE SET grams = crates.grams + 1",
            "INSERT INTO crates (grams) SELECT extract(year FROM current_date) FROM generate_series(1, 3)",
            "WITH sizes (n) AS (VALUES (1)) INSERT INTO shop_label (text) SELECT n FROM sizes",
            "UPDATE shop_label SET text = 'FROM crates' WHERE text IS DISTINCT FROM id",
            "UPDATE crates SET scratch = 1 WHERE scratch IS NULL",
            "CREATE VIEW heavy AS SELECT * FROM crates; CREATE INDEX i ON crates USING btree (grams)",
            "SELECT setval('s', (SELECT max(id) FROM crates))",
            "DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_class) THEN ALTER TABLE crates ADD a int; END IF; END $$",
            "-- syzygy:ignore stale-fill because nothing writes\nUPDATE crates SET scratch = grams",
            TRIGGER.format("NEW.scratch := NEW.grams") + "UPDATE crates SET scratch = grams",
            TRIGGER.format("INSERT INTO shop_label (text) VALUES ('')") + "INSERT INTO shop_label (text) SELECT grams FROM crates",
        )


def fill_codes(apps, row):
    row.code = uuid.uuid4().hex
    row.save()


class SharedDefaultTest(FillTest):
    OPTIONAL = (PRE, m.AddField("Crate", "code", f.TextField(null=True, unique=True)))
    REQUIRED = (POST, m.AlterField("Crate", "code", f.TextField(default=uuid.uuid1, unique=True)))
    FILL = ForEachRow("Crate", fill_codes)

    def test_a_field_that_becomes_required_needs_a_fill_after_old_code(self):
        answered = (PRE, self.FILL, "# syzygy:ignore-file missed-writes because it is repeated\n")
        self.assertEqual(self.rules(self.OPTIONAL, self.REQUIRED, applied=2), ["shared-default"])
        self.assertEqual(self.rules(self.OPTIONAL, answered, self.REQUIRED), ["shared-default"])
        self.assertEqual(self.rules(self.OPTIONAL, (POST, self.FILL), self.REQUIRED), [])
        self.assertEqual(self.rules(self.OPTIONAL, (POST, m.AlterField("Crate", "code", f.TextField(unique=True)))), [])
        self.assertEqual(self.rules((POST, m.AlterField("Crate", "grams", f.IntegerField(default=1)))), [])

    def test_a_new_field(self):
        key = (POST, m.AddConstraint("Crate", f.UniqueConstraint(fields=["code"], name="u")))
        plain = (PRE, m.AddField("Crate", "code", f.UUIDField(default=uuid.uuid4, null=True)))
        for field in (f.TextField(null=True, unique=True, default="a"), f.TextField(unique=True, blank=True)):
            self.assertEqual(self.rules((PRE, m.AddField("Crate", "code", field))), ["shared-default"])
            self.assertEqual(self.rules(LABELS, (PRE, m.AddField("Label", "code", field))), [])
        self.assertEqual(self.rules(plain, key), ["shared-default"])
        self.assertEqual(self.rules(plain, (POST, self.FILL), key) + self.rules(plain) + self.rules(self.OPTIONAL), [])


class BatchTest(unittest.TestCase):
    def test_slow_rows_share_a_transaction_of_limited_length(self):
        self.assertEqual([next_size(100, 10, 10 * seconds) for seconds in (0.001, 0.02, 0.05, 1)], [20, 5, 2, 1])


if __name__ == "__main__":
    unittest.main()
