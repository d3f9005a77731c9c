"""Changes that would lose data silently stop, and the advice works. $SYZYGYD and $SYZYGY name the binaries."""

import json
import re
import unittest
import urllib.request
from pathlib import Path

from .shop import INITIAL
from .staged import REMOVE, STAGES
from .test_online import NOTE, RENAME, SIZE, OnlineTest

COPY = 'migrations.RunPython(lambda apps, _: apps.get_model("shop", "Order").objects.filter(size=None).update(size=models.functions.Length("note")))'
BY_SIZE = 'migrations.AddIndex("Order", models.Index(fields=["size"], name="by_size"))'
# Three releases of a model that goes from pounds to grams, as the manual advises. weigh() assigns a weight, and reads() returns it in grams.
CRATE = """from django.db.models import *
class Crate(Model):
    label = TextField(null=True)
    {fields}
    def weigh(self, pounds):
        {assignment}
    def reads(self):
        return {reading}
"""
POUNDS, GRAMS = "pounds = IntegerField(null=True)", "grams = IntegerField(null=True)"
CRATES = [
    CRATE.format(fields=POUNDS, assignment="self.pounds = pounds", reading="self.pounds * 454"),
    CRATE.format(fields=f"{POUNDS}; {GRAMS}", assignment="self.pounds, self.grams = pounds, pounds * 454", reading="self.pounds * 454"),
    CRATE.format(fields=GRAMS, assignment="self.grams = pounds * 454", reading="self.grams"),
]
TO_GRAMS = 'migrations.RunPython(lambda apps, _: apps.get_model("shop", "Crate").objects.update(grams=models.F("pounds") * 454), migrations.RunPython.noop)'
# Sets the weights it is given, then edits and saves every row.
WEIGH = """
from shop.models import Crate
for key, pounds in {weights}.items():
    crate = Crate.objects.filter(id=key).first() or Crate(id=key)
    crate.weigh(pounds)
    crate.save()
    assert Crate.objects.get(id=key).reads() == pounds * 454
for crate in Crate.objects.all():
    crate.label = "edited"
    crate.save()
"""
PRE, POST = 'stage = "pre_deploy"', 'stage = "post_deploy"'
ID = "id = BigAutoField(primary_key=True)"
LONG = "handle with care"
CUSTOM = 'type("Custom", (models.Field,), {{"db_type": lambda *_, **__: "{0}", "get_internal_type": lambda _: "{0}"}})(null=True)'
TAGGED = """from django.db.models import *
class {tag}(Model):
    class Meta:
        db_table = "shop_tag"
class Order(Model):
    note = TextField(null=True)
    tags = ManyToManyField({tag}{through})
"""
THROUGH = """class OrderTag(Model):
    order = ForeignKey(Order, CASCADE)
    tag = ForeignKey({tag}, CASCADE, db_column="tag_id")
    class Meta:
        db_table = "shop_order_tags"
"""


class DataLossTest(OnlineTest):
    def setUp(self):
        """makemigrations finds nothing to change in the primary key."""
        super().setUp()
        self.shop.step("0001_initial", INITIAL.replace("primary_key=True", "primary_key=True, serialize=False"))


class StaleCopyTest(DataLossTest):
    def setUp(self):
        super().setUp()
        self.shop.step("0002_size", SIZE, "0001_initial")
        self.shop.step("0003_copy", COPY, "0002_size", more=PRE)

    def test_every_command_asks(self):
        question = "removes field order.note, which shop.0003_copy may copy before the deployment. What old code writes"
        self.models("size = IntegerField(null=True)")
        self.assertIn(question, self.manage("makemigrations", "-n", "remove"))
        self.assertRegex(self.manage("check", code=1), f"E106.*{question}")
        self.assertRegex(self.manage("check", SHOP_DATABASE="absent"), f"W106.*{question}")
        self.assertIn(f"error: {question}", self.manage("syzygylint", "--no-cache", "--unapplied", code=1))
        self.assertIn(question, self.manage("migrate", "--pre-deploy", code=65))
        self.assertEqual(self.shop.recorded(), ["0001_initial"])

    def test_a_post_deploy_copy_of_the_same_release_is_a_warning_in_every_region(self):
        self.shop.step("0003_copy", COPY, "0002_size", more=POST)
        self.shop.step("0004_remove", REMOVE, "0003_copy")
        question = "which shop.0003_copy may copy after the deployment"
        self.assertRegex(self.manage("check"), f"W107.*{question}")
        self.assertRegex(self.manage("syzygylint", "--no-cache", "--unapplied", code=1), f"error: .*{question}")
        for _region in range(2):
            self.assertRegex(self.manage("migrate", "--pre-deploy"), f"warning: .*{question}")
        self.manage("migrate")
        self.shop.step("0005_index", BY_SIZE, "0004_remove")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("SELECT to_regclass('syzygy_begun_removals')"), [(None,)])

    def test_a_comment_with_a_reason_or_the_setting_accepts_the_loss(self):
        self.shop.step("0004_remove", REMOVE, "0003_copy", more="# syzygy:ignore-file stale-copy")
        self.manage("migrate", "--pre-deploy", code=65)
        self.shop.write("settings.py", STAGES + 'SYZYGY_ACCEPTED_LOSSES = ["shop.0004_remove"]\n')
        self.assertIn("no issues", self.manage("check"))
        self.shop.write("settings.py", STAGES)
        self.shop.step("0004_remove", REMOVE, "0003_copy", more="# syzygy:ignore-file stale-copy because no code writes it")
        self.assertNotIn("unused-ignore", self.manage("syzygylint", "--no-cache", "--unapplied"))
        self.manage("migrate", "--pre-deploy")

    def test_a_release_that_has_begun_and_a_first_deployment_are_not_refused(self):
        self.shop.step("0004_remove", REMOVE, "0003_copy")
        self.manage("migrate", "shop", "0003")
        self.assertIn("W107", self.manage("check"))
        self.assertIn("warning: shop.0004_remove needs a decision", self.manage("migrate", "--pre-deploy"))
        self.manage("migrate", "--pre-deploy", SHOP_DATABASE=str(self.directory / "new.sqlite"), SYZYGY_TARGET="")


class ReplacementTest(DataLossTest):
    QUESTION = "removes field order.note, and the same release adds field order.remark, which may take its place"

    def setUp(self):
        super().setUp()
        self.models("remark = TextField(null=True, help_text='For the carrier')")

    def test_without_input_the_migrations_are_written_and_only_the_linter_objects(self):
        said = self.manage("makemigrations", "--noinput", "-n", "change")
        self.assertRegex(said, f"warning: .*{self.QUESTION}")
        self.assertRegex(self.manage("check"), f"W107.*{self.QUESTION}")
        self.assertRegex(self.manage("check", SHOP_DATABASE="absent"), f"W106.*{self.QUESTION}")
        self.assertRegex(self.manage("migrate", "--pre-deploy"), f"warning: .*{self.QUESTION}")
        self.assertIn(f"error: {self.QUESTION}", self.manage("lintmigrations", "--no-cache", code=1))
        path = self.directory / "0003_change.py"
        path.write_text(path.read_text() + re.search(r"# syzygy:ignore-file .*", said)[0] + "\n")
        self.assertNotIn("unused-ignore", self.manage("lintmigrations", "--no-cache"))

    def test_the_prompt_quits_or_records_the_reason(self):
        self.assertIn(self.QUESTION, self.manage("makemigrations", answers="3\n", code=3))
        self.assertEqual(self.files(), [])
        self.assertNotIn("warning", self.manage("makemigrations", "-n", "change", answers="2\nthe notes are unused\n"))
        self.assertIn("# syzygy:ignore-file dropped-data because the notes are unused\n", (self.directory / "0003_change.py").read_text())
        self.manage("lintmigrations", "--no-cache", "--unapplied")
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))

    def test_separate_runs_and_an_update_belong_to_the_release(self):
        self.shop.step("0002_size", SIZE, "0001_initial")
        self.shop.step("0003_nothing", "", "0002_size", more=POST)
        self.models("size = IntegerField(null=True)")
        self.assertIn("adds field order.size", self.manage("makemigrations", "--noinput", "--update"))
        self.manage("lintmigrations", "--no-cache", code=1)


class RecipeTest(DataLossTest):
    def test_two_releases_lose_no_write_and_need_no_comment(self):
        ledger = {}

        def write(release, *keys):
            weights = {key: sum(ledger.values()) + key for key in keys}
            self.shop.write("shop/models.py", CRATES[release])
            self.manage("shell", "-c", WEIGH.format(weights=weights))
            ledger.update(weights)

        def develop(release, name):
            self.shop.write("shop/models.py", CRATES[release] + f"class Order(Model):\n    {ID}\n    {NOTE}\n")
            self.assertNotIn("warning", self.manage("makemigrations", "--noinput", "-n", name))

        def start():
            self.assertIn("no issues", self.manage("check"))
            self.manage("lintmigrations", "--no-cache", "--unapplied")
            self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))

        develop(0, "crate")
        self.manage("migrate")
        write(0, 1, 2, 3, 4, 5)
        develop(1, "grams")
        self.shop.step("0004_copy", TO_GRAMS, "0003_grams", more=POST)
        start()
        write(1, 2, 3, 6)
        write(0, 3, 7)

        self.shop.step("0005_remove", 'migrations.RemoveField("Crate", "pounds")', "0004_copy")
        self.assertIn("which shop.0004_copy may copy after the deployment", self.manage("migrate", "--pre-deploy", code=65))
        (self.directory / "0005_remove.py").unlink()
        self.manage("migrate")

        develop(2, "remove")
        start()
        write(2, 4, 5, 8)
        write(1, 5, 9)
        self.manage("migrate")
        self.assertEqual(dict(self.shop.query("SELECT id, grams FROM shop_crate")), {key: pounds * 454 for key, pounds in ledger.items()})

    def test_a_copy_that_triggers_carry_needs_no_comment(self):
        remark = 'migrations.AddField("Order", "remark", models.TextField(null=True))'
        self.converted(f'{remark}, migrations.RunSQL("UPDATE shop_order SET remark = note", ""), {REMOVE}')
        self.assertIn("no issues", self.manage("check"))
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))


class UniqueKeyTest(DataLossTest):
    UPSERT = "from shop.models import *; Order.objects.bulk_create([Order(note='1')], ignore_conflicts=True)"

    def setUp(self):
        super().setUp()
        self.models(NOTE, "class Meta: constraints = [UniqueConstraint(fields=['note'], name='one_note')]")

    def test_the_key_can_come_before_the_deployment(self):
        self.assertNotIn("warning", self.manage("makemigrations", answers="3\n"))
        self.assertIn("no issues", self.manage("check"))
        self.manage("lintmigrations", "--no-cache", "--unapplied")
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        self.manage("shell", "-c", self.UPSERT)
        self.assertEqual(self.shop.query("SELECT count(*) FROM shop_order WHERE note = '1'"), [(1,)])

    def test_otherwise_it_comes_after_it(self):
        self.assertIn("makes order (note) unique only after the deployment", self.manage("makemigrations", "--noinput"))
        self.manage("lintmigrations", "--no-cache", "--unapplied", code=1)
        for name in self.files():
            (self.directory / name).unlink()
        self.assertNotIn("warning", self.manage("makemigrations", answers="2\n"))
        self.manage("lintmigrations", "--no-cache", "--unapplied")
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        self.assertEqual(self.indexes(), {})


class TruncationTest(DataLossTest):
    def setUp(self):
        super().setUp()
        self.execute(f"UPDATE shop_order SET note = '{LONG}' WHERE id = 1")

    def assert_stops(self, *words, **environment):
        self.assertIn("value too long", self.manage("migrate", *words, code=1, **environment))
        self.assertIn(LONG, self.shop.query("SELECT note::text FROM shop_order WHERE id = 1")[0][0])

    def test_steps_stop_at_a_long_value_and_resume(self):
        self.models("note = CharField(max_length=10, null=True)")
        self.manage("makemigrations", "-n", "change")
        self.assertNotIn('"note"::varchar(10)', (self.directory / "0002_change.steps.sql").read_text())
        self.assert_stops()
        self.execute("UPDATE shop_order SET note = 'short' WHERE id = 1")
        self.manage("migrate")
        self.assertEqual(
            self.shop.query("SELECT note, pg_typeof(note)::text FROM shop_order WHERE id = 1"), [("short", "character varying")]
        )

    def test_stored_steps_with_the_truncating_cast_stop_too(self):
        self.models("note = CharField(max_length=10, null=True)")
        self.shop.write(
            "settings.py",
            STAGES + "import syzygy_client.database.casts\nsyzygy_client.database.casts.cast_target = lambda written, *_: written\n",
        )
        self.manage("makemigrations", "-n", "change")
        self.assertIn('"note"::varchar(10)', (self.directory / "0002_change.steps.sql").read_text())
        self.shop.write("settings.py", STAGES)
        self.assert_stops()
        self.execute("UPDATE shop_order SET note = 'short' WHERE id = 1")
        self.manage("migrate")

    def test_operations_without_steps_stop_for_every_type_with_a_limit(self):
        self.execute("CREATE DOMAIN code AS varchar(5)")
        for field in ("models.SlugField(max_length=10, null=True)", CUSTOM.format("char(4)"), CUSTOM.format("code")):
            self.shop.step("0002_change", f'migrations.AlterField("Order", "note", {field})', "0001_initial")
            self.assert_stops(SYZYGY_TARGET="")

    def test_arrays_stop(self):
        array = '__import__("django.contrib.postgres.fields", fromlist="_").ArrayField({}, null=True)'
        self.execute("UPDATE shop_order SET note = ARRAY[note]::text")
        self.shop.step("0002_array", f'migrations.AlterField("Order", "note", {array.format("models.TextField()")})', "0001_initial")
        self.shop.step(
            "0003_short", f'migrations.AlterField("Order", "note", {array.format("models.CharField(max_length=9)")})', "0002_array"
        )
        self.assert_stops()
        self.manage("syzygysplit", "shop.0003", "--stage", "post_deploy")
        self.assertIn("0003_short.steps.sql", self.files())
        self.assert_stops()

    def test_a_revert_stops(self):
        self.shop.step("0002_short", 'migrations.AlterField("Order", "note", models.CharField(max_length=20, null=True))', "0001_initial")
        self.shop.step("0003_long", 'migrations.AlterField("Order", "note", models.TextField(null=True))', "0002_short")
        self.manage("migrate")
        self.execute("UPDATE shop_order SET note = note || note WHERE id = 1")
        self.assert_stops("shop", "0002")


class ModelRenameTest(DataLossTest):
    def test_the_content_type_is_asked_about(self):
        self.shop.apps += " django.contrib.contenttypes django.contrib.auth"
        self.manage("migrate")
        self.shop.write(
            "shop/models.py",
            f"from django.db.models import *\nclass Sale(Model):\n    {ID}\n    {NOTE}\n    class Meta: db_table = 'shop_order'\n",
        )
        question = "renames model order and its content type"
        self.assertIn(question, self.manage("makemigrations", "-n", "sale", answers="y\n"))
        self.assertIn(question, self.manage("check", code=1))
        path = self.directory / "0002_sale.py"
        path.write_text(f"{path.read_text()}    {PRE}\n")
        said = self.manage("migrate", "--pre-deploy", code=65)
        self.assertIn(question, said)
        old = json.dumps({"party": "eu", "release": "v1", "instance": "old"}).encode()
        url = f"{self.daemon.url}/v1/targets/{self.shop.target}/presences"
        urllib.request.urlopen(urllib.request.Request(url, old, {"Content-Type": "application/json"})).close()
        self.manage("migrate", "--release", "v2", "--quorum-timeout", "1", code=86)
        self.assertIn(question, self.manage("migrate", "--release", "v2", "--quorum", "2", code=65))
        path.write_text(path.read_text() + re.search(r"# syzygy:ignore-file .*", said)[0] + "\n")
        self.manage("migrate", "--pre-deploy")

    def test_a_many_to_many_relation_is_named_and_the_advice_works(self):
        self.shop.write("shop/models.py", TAGGED.format(tag="Tag", through=""))
        self.manage("makemigrations", "-n", "tags")
        self.manage("migrate")
        self.shop.write("shop/models.py", TAGGED.format(tag="Badge", through=""))
        obstacle = "column tag_id of the join table shop_order_tags (field order.tags)"
        for said in (
            self.manage("makemigrations", "-n", "badge", answers="y\n"),
            self.manage("migrate", "--pre-deploy", code=65),
            self.manage("syzygysplit", "shop.0003", code=65),
        ):
            self.assertIn(obstacle, said)
            self.assertNotIn("set db_table", said)

        for path in self.directory.glob("000[3-9]*"):
            path.unlink()
        explicit = TAGGED + THROUGH
        self.shop.write("shop/models.py", explicit.format(tag="Tag", through=', through="OrderTag"'))
        self.manage("makemigrations", "--no-split", "-n", "through")
        path = Path(self.directory, "0003_through.py")
        path.write_text(path.read_text() + "    operations = [migrations.SeparateDatabaseAndState(state_operations=operations)]\n")
        self.shop.write("shop/models.py", explicit.format(tag="Badge", through=', through="OrderTag"'))
        self.assertNotIn("warning", self.manage("makemigrations", answers="y\n"))
        self.manage("check")
        self.manage("migrate", "--pre-deploy")
        self.manage("migrate", "--check")
        self.manage("shell", "-c", "from shop.models import Order; Order.objects.get(id=1).tags.create()")
        self.assertEqual(self.shop.query("SELECT order_id, tag_id FROM shop_order_tags"), [(1, 1)])


class AdviceTest(DataLossTest):
    def test_a_data_migration_is_not_to_be_deleted(self):
        self.shop.step("0002_rename", RENAME, "0001_initial")
        self.shop.step("0003_data", 'migrations.RunPython(lambda apps, _: print("remark"))', "0002_rename", more=POST)
        said = self.manage("syzygysplit", "shop.0002", code=65)
        self.assertIn("move the migrations that depend on this one", said)
        self.assertNotIn("delete", said)
        (self.directory / "0003_data.py").unlink()
        self.assertNotIn("warning", self.manage("syzygysplit", "shop.0002"))
        self.shop.step("0003_data", 'migrations.RunPython(lambda apps, _: print("remark"))', "0003_finish_rename", more=POST)
        self.manage("check")
        self.manage("migrate", "--pre-deploy")

    def test_a_migration_that_needs_a_later_release_is_reported(self):
        self.shop.step("0002_remove", REMOVE, "0001_initial")
        self.shop.step("0003_size", SIZE, "0002_remove")
        self.assertIn("shop.0003_size no longer waits for shop.0002_remove", self.manage("syzygysplit", "shop.0003"))
        self.shop.step("0005_note", 'migrations.RunSQL("SELECT 1 AS note")', "0004_merge_size", more='stage = "pre_deploy"')
        self.assertIn("only when production has applied shop.0002_remove", self.manage("syzygysplit", "shop.0005"))

    def test_a_migration_that_cannot_ship_is_not_said_to_need_no_steps(self):
        self.shop.step("0002_required", 'migrations.AlterField("Order", "note", models.TextField())', "0001_initial")
        self.shop.step("0003_remove", REMOVE, "0002_required")
        said = self.manage("syzygysplit", "shop.0003")
        self.assertIn("new code cannot insert until then", said)
        self.assertNotIn("needs no steps", said)


if __name__ == "__main__":
    unittest.main()
