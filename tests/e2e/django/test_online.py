"""Online steps: what makemigrations and syzygysplit write, and how migrate applies, resumes and reverts them."""

import codecs
import re
import shlex
import signal
import unittest
from pathlib import Path

import django

from ..support.processes import wait_until
from .forked import ForkedProcess
from .shop import INITIAL
from .staged import REMOVE, STAGES, StagedTest

MODELS = "from django.db.models import *\nclass Order(Model):\n"
NOTE = "note = TextField(null=True)"
INDEX = 'migrations.AddIndex("Order", models.Index(fields=["note"], name="by_note"))'
RENAME = 'migrations.RenameField("Order", "note", "remark")'
SIZE = 'migrations.AddField("Order", "size", models.IntegerField(null=True))'
UNIQUE = 'migrations.AddConstraint("Order", models.UniqueConstraint(fields=["note"], name="one_note"))'
WITHOUT_PROGRAM = {"SYZYGY": "/nonexistent/syzygy"}


def printed_command(said: str, ending: str) -> list[str]:
    """The arguments of the first fix that ends with this."""
    found = re.search(rf"(?m)manage\.py (syzygysplit .*{ending})$", said)
    assert found, said
    return shlex.split(found[1])


class OnlineTest(StagedTest):
    def setUp(self) -> None:
        super().setUp()
        self.directory = Path(self.shop.scratch.path, "shop", "migrations")
        self.execute("INSERT INTO shop_order (note) SELECT n FROM generate_series(1, 3000) n")

    def manage(self, *words: str, code: int = 0, answers: str = "", **environment: str) -> str:
        """Unless there is a prompt to answer, it runs outside the project's directory, and keeps output and errors in order."""
        if answers:
            return super().manage(*words, code=code, answers=answers, **environment)
        root = Path(self.shop.scratch.path)
        process = ForkedProcess(
            "eu-west", [str(root / "manage.py"), *words], str(root / "log"), {**self.shop.environment("eu"), **environment}
        )
        self.assertEqual(process.wait(), code, process.output())
        return process.output()

    def models(self, *lines: str) -> None:
        lines = ("id = BigAutoField(primary_key=True)", *lines)
        self.shop.write("shop/models.py", MODELS + "".join(f"    {line}\n" for line in lines))

    def converted(self, operations: str, *flags: str) -> str:
        self.shop.step("0002_change", operations, "0001_initial")
        return self.manage("syzygysplit", "shop.0002", *flags)

    def files(self) -> list[str]:
        return sorted(path.name for path in self.directory.glob("000[2-9]*"))

    def execute(self, sql: str) -> None:
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute(sql)

    def columns(self) -> list[str]:
        sql = "SELECT column_name FROM information_schema.columns WHERE table_name = 'shop_order' AND column_name <> 'id' ORDER BY 1"
        return [name for (name,) in self.shop.query(sql)]

    def indexes(self) -> dict[str, bool]:
        sql = "SELECT indexrelid::regclass::text, indisvalid FROM pg_index WHERE indrelid = 'shop_order'::regclass AND NOT indisprimary"
        return dict(self.shop.query(sql))

    def assert_nothing_is_left(self) -> None:
        left = "SELECT relname::text FROM pg_class UNION ALL SELECT proname FROM pg_proc UNION ALL SELECT conname FROM pg_constraint"
        self.assertEqual(self.shop.query(f"SELECT * FROM ({left}) AS names WHERE relname ~ '^syzygy_'"), [])


class WritingTest(OnlineTest):
    def test_a_renamed_column_serves_both_releases_and_every_command(self) -> None:
        self.models("remark = TextField(null=True)", "size = IntegerField(null=True, db_index=True)")
        self.assertIn("set its db_column", self.manage("makemigrations", "-n", "change", answers="y\n1\n", code=3))
        self.assertEqual(self.files(), [])
        self.manage("makemigrations", "-n", "change", answers="y\n2\n")
        self.assertEqual(self.files(), ["0002_change.py", "0002_change.steps.sql", "0003_change.py"])
        self.assertIn("migrations.RenameField(", (self.directory / "0002_change.py").read_text())
        self.manage("check")
        self.manage("syzygylint", "--no-cache")
        self.assertIn("CREATE INDEX CONCURRENTLY", self.manage("sqlmigrate", "shop", "0002"))
        self.assertIn("RENAME COLUMN", self.manage("sqlmigrate", "shop", "0003"))

        self.manage("migrate", "--pre-deploy", **WITHOUT_PROGRAM)
        self.execute("UPDATE shop_order SET note = 'old' WHERE id = 1; UPDATE shop_order SET remark = 'new' WHERE id = 2")
        self.assertEqual(self.shop.query("SELECT count(*) FROM shop_order WHERE note = remark"), [(3000,)])
        self.manage("migrate", "shop", "0001")
        self.assertEqual((self.columns(), self.indexes()), (["note"], {}))
        self.assert_nothing_is_left()

        self.manage("migrate", **WITHOUT_PROGRAM)
        self.assertEqual(self.shop.query("SELECT remark FROM shop_order WHERE id <= 3 ORDER BY id"), [("old",), ("new",), ("3",)])
        self.assertEqual(self.columns(), ["remark", "size"])
        self.assert_nothing_is_left()
        self.manage("migrate", "shop", "0002")
        self.assertEqual(self.columns(), ["note", "remark", "size"])
        self.manage("migrate")
        self.manage("migrate", "shop", "zero")
        self.assert_nothing_is_left()

        sqlite = {"SHOP_DATABASE": str(self.directory / "db.sqlite")}
        self.manage("migrate", **sqlite)
        self.manage("migrate", "shop", "zero", **sqlite)
        self.manage("squashmigrations", "--noinput", "shop", "0003")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark", "size"])
        self.manage("makemigrations", "--check")

    @unittest.skipIf(django.VERSION < (5, 0), "db_default is new in Django 5.0")
    def test_a_renamed_column_has_its_database_default(self) -> None:
        self.shop.step("0002_size", SIZE.replace("null=True", "db_default=7"), "0001_initial")
        self.shop.step("0003_rename", 'migrations.RenameField("Order", "size", "bulk")', "0002_size")
        self.manage("syzygysplit", "shop.0003")
        self.manage("migrate", "--pre-deploy")
        self.execute("UPDATE shop_order SET size = 1 WHERE id = 1; UPDATE shop_order SET bulk = DEFAULT WHERE id = 1")
        self.assertEqual(self.shop.query("SELECT size, bulk FROM shop_order WHERE id = 1"), [(7, 7)])
        self.manage("migrate")
        self.assert_nothing_is_left()

    def test_a_later_change_of_a_renamed_column_waits_for_its_post_deploy_steps(self) -> None:
        self.models("remark = TextField(null=True)")
        self.manage("makemigrations", "-n", "rename", answers="y\n")
        self.models("remark = TextField(null=True, db_index=True)")
        self.manage("makemigrations", "-n", "index")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_rename"])
        self.manage("migrate")
        self.assertEqual(list(self.indexes().values()), [True, True])

    def test_without_the_program_one_command_converts_the_migrations_later(self) -> None:
        self.models("note = TextField(null=True, unique=True)", "size = IntegerField(null=True, db_index=True)")
        said = self.manage("makemigrations", "-n", "change", **WITHOUT_PROGRAM)
        self.assertEqual(self.files(), ["0002_change.py", "0003_change.py"])
        self.assertIn("Run manage.py syzygysplit shop.0002_change", self.manage("syzygylint", "--no-cache", code=1))
        self.manage(*said.partition("installed: manage.py ")[2].splitlines()[0].split())
        self.assertEqual(len(self.files()), 4)
        self.manage("syzygylint", "--no-cache")

    def test_another_type_is_a_question_that_the_printed_command_answers(self) -> None:
        self.models("note = IntegerField(null=True)")
        said = self.manage("makemigrations", "-n", "change")
        self.manage(*said.partition("run: manage.py ")[2].splitlines()[0].replace("STAGE", "post_deploy").split())
        self.manage("check")
        file = self.shop.query("SELECT pg_relation_filenode('shop_order')")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT sum(note), pg_relation_filenode('shop_order') FROM shop_order"), [(4501500, *file[0])])

    def test_an_index_is_replaced_under_its_own_name(self) -> None:
        def definitions() -> list[str]:
            sql = "SELECT substring(indexdef from 'INDEX (.*)') FROM pg_indexes WHERE tablename = 'shop_order' AND indexname !~ 'pkey'"
            return sorted(text.replace("ON public.shop_order USING btree ", "") for (text,) in self.shop.query(sql))

        self.models(NOTE, "code = SlugField(null=True)", 'class Meta: indexes = [Index(fields=["note"], name="i")]')
        self.manage("makemigrations")
        self.manage("migrate")
        code = "code = TextField(null=True, db_index=True)"
        self.models(NOTE, code, 'class Meta: indexes = [Index(fields=["note", "id"], name="i")]')
        self.manage("makemigrations")
        self.manage("migrate")
        self.models("remark = TextField(null=True)", code, 'class Meta: indexes = [Index(fields=["remark", "id"], name="i")]')
        said = self.manage("makemigrations", answers="y\n")
        self.manage(*said.partition("run: manage.py ")[2].splitlines()[0].split())
        self.manage("syzygylint", "--no-cache")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.columns(), ["code", "note", "remark"])
        self.manage("migrate")
        like = ["shop_order_code_15db80c4_like (code text_pattern_ops)"] * (django.VERSION >= (5, 0))  # Django 4.2 only drops it
        self.assertEqual(definitions(), ["i (remark, id)", "shop_order_code_15db80c4 (code)", *like])
        self.manage("migrate", "shop", self.shop.recorded()[-2])
        self.assertIn("i (note, id)", definitions())
        self.manage("migrate")
        self.models("remark = TextField(null=True)", "code = SlugField(null=True)")
        self.assertNotIn("still", self.manage("makemigrations"))
        self.manage("migrate")
        self.assertEqual(definitions(), ["shop_order_code_15db80c4 (code)", *(one.replace("text_", "varchar_") for one in like)])
        self.manage("migrate", "shop", "0001")
        self.assert_nothing_is_left()

    def test_a_callable_default_is_called_when_the_migration_is_applied(self) -> None:
        self.shop.write("secret.py", "import os\ndef token():\n    return os.environ['TOKEN']\n")
        self.models(NOTE, "token = TextField(default=__import__('secret').token, db_index=True)")
        self.manage("makemigrations")
        self.manage("migrate", TOKEN="100% 'production'")
        self.assertEqual(self.shop.query("SELECT DISTINCT token FROM shop_order"), [("100% 'production'",)])

    def test_update_writes_the_steps_again(self) -> None:
        self.models(NOTE, "a = IntegerField(null=True, db_index=True)")
        self.manage("makemigrations")
        self.models(NOTE, "a = IntegerField(null=True, db_index=True)", "b = IntegerField(null=True, db_index=True)")
        self.manage("makemigrations", "--update")
        self.assertEqual(len(self.files()), 2)
        self.manage("migrate")
        self.assertEqual(len(self.indexes()), 2)

    def test_steps_are_bound_to_their_migration(self) -> None:
        self.converted(INDEX)
        source, steps = self.directory / "0002_change.py", self.directory / "0002_change.steps.sql"
        source.write_text(source.read_text().replace('"by_note"', "'by_note',  # reformatted\n"))
        self.manage("check")
        for damage, message in (
            (lambda: source.write_text(source.read_text().replace("by_note", "by_text")), "has changed since its steps were written"),
            (lambda: steps.write_text(steps.read_text().replace("CONCURRENTLY", "")), "was edited"),
            (lambda: steps.write_text(""), "is empty"),
            (lambda: steps.write_text(steps.read_text()[:-20]), "was edited"),
            (steps.unlink, "cannot be read"),
        ):
            damage()
            self.assertIn("syzygy_client.E105", self.manage("check", code=1))
            self.assertIn(message, self.manage("migrate", code=65))
            self.manage("syzygysplit", "shop.0002_change")
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"by_text": True})

    def test_a_byte_order_mark_is_accepted_and_kept_and_utf16_is_named(self) -> None:
        self.shop.step("0002_change", INDEX, "0001_initial")
        source, steps = self.directory / "0002_change.py", self.directory / "0002_change.steps.sql"
        source.write_text(source.read_text(), encoding="utf-8-sig")
        self.manage("syzygysplit", "shop.0002")
        self.assertTrue(source.read_bytes().startswith(codecs.BOM_UTF8))
        text = steps.read_text()
        steps.write_text(text, encoding="utf-16")
        self.assertIn("it is not UTF-8 text; save it as UTF-8", self.manage("migrate", code=65))
        steps.write_text(text, encoding="utf-8-sig", newline="\r\n")
        self.manage("check")
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"by_note": True})

    def test_conversion_changes_three_lines_and_can_be_taken_back(self) -> None:
        self.converted(INDEX, "--remove")
        original = (self.directory / "0002_change.py").read_text()
        self.manage("syzygysplit", "shop.0002")
        self.assertEqual(len(set((self.directory / "0002_change.py").read_text().splitlines()) - set(original.splitlines())), 3)
        self.manage("syzygysplit", "shop.0002", "--remove")
        self.assertEqual(((self.directory / "0002_change.py").read_text(), self.files()), (original, ["0002_change.py"]))

    def test_where_the_original_was_applied_all_parts_count_as_applied(self) -> None:
        self.shop.step("0002_change", RENAME, "0001_initial")
        self.shop.step("0003_size", SIZE, "0002_change")
        self.manage("migrate")
        self.manage("syzygysplit", "shop.0002")
        self.manage("migrate", "--check")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual((self.shop.recorded()[-1], self.columns()), ("0004_finish_change", ["remark", "size"]))

    def test_a_handwritten_migration_is_divided_between_the_stages(self) -> None:
        said = self.converted(f'migrations.AddField("Order", "size", models.IntegerField(default=3)), {REMOVE}')
        self.assertIn("add this comment to shop.0002_change: # syzygy:ignore-file dropped-data", said)
        self.manage("syzygylint", "--no-cache")
        self.manage("migrate", "--pre-deploy")
        self.execute("INSERT INTO shop_order (note) VALUES ('old code')")
        self.manage("migrate")
        self.assertEqual((self.columns(), self.shop.query("SELECT DISTINCT size FROM shop_order")), (["size"], [(3,)]))

    def test_the_stage_of_a_migration_answers_every_question(self) -> None:
        self.execute("UPDATE shop_order SET note = '2' WHERE id = 1")
        operations = f'migrations.RunSQL("DELETE FROM shop_order WHERE id = 1", ""), {UNIQUE}'
        self.shop.step("0002_change", operations, "0001_initial", more='stage = "post_deploy"')
        self.assertNotIn("warning", self.manage("syzygysplit", "shop.0002"))
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"one_note": True})

    def test_a_further_question_is_answered_with_the_printed_flag(self) -> None:
        self.shop.step("0002_change", f'{SIZE}, migrations.RunSQL("DELETE FROM shop_order WHERE id = 1", ""), {UNIQUE}', "0001_initial")
        said = self.manage("syzygysplit", "shop.0002", "--stage", "post_deploy", code=65)
        self.manage(*printed_command(said, "=post_deploy"))
        self.manage("migrate", "--pre-deploy")
        self.assertEqual((self.columns(), self.indexes()), (["note", "size"], {}))

    def test_several_questions_are_answered_one_by_one_with_the_printed_commands(self) -> None:
        operations = f'{SIZE}, migrations.RunSQL("DELETE FROM shop_order WHERE id = 1", ""), {UNIQUE}'
        self.shop.step("0002_change", operations, "0001_initial")
        command = ["syzygysplit", "shop.0002"]
        for _ in range(2):
            said = self.manage(*command, code=65)
            self.assertNotRegex(said, r"(?m)\.sql|error: |\d \| |syzygy split|^(?!  ).*this statement")
            command = printed_command(said, "post_deploy")
        self.manage(*command)
        self.manage("migrate", "--pre-deploy")
        self.assertEqual((self.columns(), self.indexes()), (["note", "size"], {}))

    def test_the_printed_answer_for_a_table_renamed_in_sql_keeps_both_names(self) -> None:
        self.shop.step("0002_change", f'{SIZE}, migrations.RunSQL("ALTER TABLE shop_order RENAME TO sale")', "0001_initial")
        self.manage(*printed_command(self.manage("syzygysplit", "shop.0002", code=65), "pre_deploy"))
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.shop.query("SELECT count(*) FROM shop_order JOIN sale USING (id)"), [(3000,)])

    def test_reverting_only_the_post_deploy_steps_keeps_computed_values(self) -> None:
        self.converted(f'{SIZE}, migrations.RunSQL("UPDATE shop_order SET size = length(note)", ""), {REMOVE}')
        for target in ((), ("shop", "0002"), ()):
            self.manage("migrate", *target)
            self.assertEqual(self.shop.query("SELECT sum(size) FROM shop_order"), [(10893,)])

    def test_each_release_reads_what_the_other_writes_to_a_replaced_field(self) -> None:
        operations = f'{SIZE}, migrations.RunSQL("UPDATE shop_order SET size = note::int % 10000 * 2", ""), {REMOVE}'
        self.converted(operations)
        self.assertIn("syzygysplit with --reverse", self.manage("migrate", "--pre-deploy", code=65))
        self.assertIn("can lose detail", self.manage("syzygysplit", "shop.0002", "--reverse", "note = size / 2"))
        self.manage("check")
        self.manage("syzygylint", "--no-cache")
        self.manage("migrate", "--pre-deploy", **WITHOUT_PROGRAM)
        self.execute("UPDATE shop_order SET size = 14 WHERE id <= 2; UPDATE shop_order SET note = '2' WHERE id = 2")
        first = "FROM shop_order WHERE id <= 3 ORDER BY id"
        self.assertEqual(self.shop.query(f"SELECT note, size {first}"), [("7", 14), ("2", 4), ("3", 6)])
        self.manage("migrate")
        self.assert_nothing_is_left()
        self.manage("migrate", "shop", "0002")
        self.assertEqual(self.shop.query(f"SELECT note, size {first}"), [("7", 14), ("2", 4), ("3", 6)])

    def test_notes_and_steps_offer_only_flags_that_the_command_accepts(self):
        said = self.converted('migrations.AlterField("Order", "note", models.TextField(default="none", db_index=True))')
        steps = (self.directory / "0002_change.steps.sql").read_text()
        self.assertNotRegex(said + steps, r"[^=]--(stage|allow-)")
        self.assertNotIn("replaces the NULLs", self.manage("syzygysplit", "shop.0002", re.search(r"pass (--flag=\S+)", said)[1]))

    def test_a_post_deploy_migration_is_promised_no_earlier_fill(self):
        required = 'migrations.AlterField("Order", "note", models.TextField(default="none"))'
        said = self.converted(f'{required}, migrations.AlterUniqueTogether("Order", {{("id", "note")}})')
        self.assertIn("new code can read None", said)
        self.assertNotIn("before the deployment", said + (self.directory / "0002_change.steps.sql").read_text())

    def test_a_correction_in_sql_is_asked_about_in_spite_of_its_stage(self):
        self.shop.step("0002_change", 'migrations.RunSQL("UPDATE shop_order SET note = lower(note)", "")', "0001_initial")
        said = self.manage("syzygysplit", "shop.0002", code=65)
        self.assertNotRegex(said, "both stages|--stage both")
        self.assertIn("which Django lacks", self.manage("syzygysplit", "shop.0002", "--flag=--stage=both", code=65))
        self.assertIn("ignore-file missed-writes", self.manage("syzygysplit", "shop.0002", "--stage", "pre_deploy"))
        self.assertRegex(self.manage("syzygylint", "--no-cache", "--unapplied", code=1), r"error: .*\[missed-writes\]")
        self.assertRegex(self.manage("syzygylint", "--no-cache"), r"warning: .*\[missed-writes\]")
        for command in (["check"], ["migrate", "--pre-deploy"]):
            self.assertIn("misses old code's later inserts", self.manage(*command))
        self.assertNotIn("misses", self.manage("check"))

    def test_the_findings_of_one_operation_share_their_advice(self):
        self.shop.step("0002_change", 'migrations.AlterField("Order", "note", models.TextField(unique=True))', "0001_initial")
        said = self.manage("syzygylint", "--no-cache", "--unapplied", code=1)
        self.assertEqual([said.count(text) for text in ("[late-unique]", "instead:", "syzygysplit", "[unique-scan]")], [1, 1, 1, 1])

    def test_a_new_required_field_is_told_to_be_written_again(self):
        self.shop.step("0002_change", 'migrations.AddField("Order", "size", models.IntegerField(default=1))', "0001_initial")
        for said in (self.manage("syzygylint", "--no-cache", code=1), self.manage("check", code=1)):
            self.assertIn("write it again", said)
            self.assertNotRegex(said, r"(?m)why: $")

    def test_the_default_of_a_foreign_key_may_return_an_instance(self):
        first = "default=lambda: __import__('shop.models').models.Order.objects.get(id=2)"
        self.models("note = TextField(null=True, unique=True)")
        self.shop.step("0001_initial", INITIAL.replace("null=True", "null=True, unique=True"))
        self.execute("ALTER TABLE shop_order ADD UNIQUE (note)")
        add = 'migrations.AddField("Order", "{}", models.ForeignKey("Order", models.CASCADE, related_name="+", null=True, {}))'
        self.converted(add.format("by_note", f"{first}, to_field='note'"))
        self.shop.step("0003_plain", add.format("by_id", first), "0002_change")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT DISTINCT by_note_id, by_id_id FROM shop_order"), [("2", 2)])

    def test_steps_of_an_earlier_version_give_each_row_its_own_value(self):
        optional = 'migrations.AddField("Order", "code", models.UUIDField(null=True, unique=True))'
        required = 'migrations.AlterField("Order", "code", models.UUIDField(default=__import__("uuid").uuid4, unique=True))'
        self.shop.step("0002_optional", optional, "0001_initial")
        self.shop.step("0003_required", required, "0002_optional")
        earlier = "import syzygy_client.online.django_sql as sql\nsql.unique_default_sql = sql._repeats_value = lambda field: False\n"
        self.shop.write("shop/models.py", earlier)
        self.manage("syzygysplit", "shop.0003")
        self.assertIn("syzygy_default_", (self.directory / "0003_required.steps.sql").read_text())
        self.shop.write("shop/models.py", "")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT count(DISTINCT code) FROM shop_order"), [(3000,)])

    def test_a_move_to_another_model_is_told_to_take_three_releases(self):
        fields = '[("order", models.OneToOneField("Order", models.CASCADE, primary_key=True)), ("text", models.TextField(null=True))]'
        copy = 'migrations.RunSQL("INSERT INTO shop_memo (order_id, text) SELECT id, note FROM shop_order")'
        remove = 'migrations.RemoveField("Order", "note")'
        self.shop.step("0002_change", f'migrations.CreateModel("Memo", {fields}), {copy}, {remove}', "0001_initial")
        self.assertIn("take three releases", self.manage("syzygysplit", "shop.0002", code=65))

    def test_what_cannot_be_converted_is_left_unchanged(self) -> None:
        self.shop.step("0003_later", 'migrations.RemoveField("Order", "remark")', "0002_change")
        for operations, message in (
            (f"{RENAME}, migrations.RunPython(fill)", "RunPython runs its own code"),
            (RENAME, "would run before its post-deploy steps"),
        ):
            self.shop.step("0002_change", operations, "0001_initial")
            self.assertIn(message, self.manage("syzygysplit", "shop.0002", code=65))
            self.assertEqual(self.files(), ["0002_change.py", "0003_later.py"])


class ApplyingTest(OnlineTest):
    def stalled_in_index(self, **regions: int) -> dict:
        """Starts migrate in these regions, with these quorums, and returns once the index build waits for a snapshot."""
        self.reader = self.postgres.connect(self.shop.database)
        self.addCleanup(self.reader.close)
        self.reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        processes = {region: self.shop.migrate(region, quorum=quorum) for region, quorum in regions.items()}
        wait_until("the index is begun", lambda: self.indexes() == {"by_note": False})
        return processes

    def test_another_region_resumes_after_the_applier_is_stopped(self) -> None:
        self.converted(f"{SIZE}, {INDEX}")
        processes = self.stalled_in_index(eu=2, us=2)
        processes.pop(self.shop.applier(processes, "CONCURRENTLY")).stop(signal.SIGTERM)
        self.reader.execute("COMMIT")
        (other,) = processes.values()
        self.assertEqual(other.wait(), 0, self.shop.said())
        self.assertEqual((self.indexes(), self.shop.recorded()), ({"by_note": True}, ["0001_initial", "0002_change"]))
        self.assert_nothing_is_left()

    def test_a_waiting_process_resumes_after_a_kill(self) -> None:
        self.converted(f"{SIZE}, {INDEX}")
        first = self.stalled_in_index(eu=0)["eu"]
        second = self.shop.migrate("us", quorum=0)
        self.shop.waits(second, "waiting for another process")
        first.stop(signal.SIGKILL)
        self.reader.execute("COMMIT")
        self.assertEqual(second.wait(), 0, self.shop.said())
        self.assertEqual((self.indexes(), self.shop.recorded()), ({"by_note": True}, ["0001_initial", "0002_change"]))

    def test_the_applier_resumes_after_a_lost_connection(self) -> None:
        self.converted(f"{SIZE}, {INDEX}")
        process = self.stalled_in_index(eu=0)["eu"]
        self.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'CREATE INDEX%'")
        self.reader.execute("COMMIT")
        self.assertEqual(process.wait(), 0, self.shop.said())
        self.assertEqual(self.indexes(), {"by_note": True})

    def test_a_failed_step_rejects_no_write_and_is_resumed_or_abandoned(self) -> None:
        required = 'migrations.AlterField("Order", "note", models.TextField())'
        self.shop.step("0002_change", f"{SIZE}, {UNIQUE}, {required}", "0001_initial", more='stage = "post_deploy"')
        self.manage("syzygysplit", "shop.0002")
        self.execute("UPDATE shop_order SET note = CASE id WHEN 1 THEN '2' END WHERE id IN (1, 3)")
        process = self.shop.migrate("eu", quorum=0)
        self.assertEqual(process.wait(), 1, process.output())
        self.assertIn("run: manage.py syzygysplit shop.0002_change --abandon", process.output())
        self.assertEqual((self.columns(), self.indexes()), (["note", "size"], {}))
        self.manage("syzygysplit", "shop.0002_change", "--abandon")
        self.assertEqual(self.columns(), ["note"])
        self.assert_nothing_is_left()

        self.execute("DELETE FROM shop_order WHERE id = 1")
        self.assertEqual(self.shop.migrate("eu", quorum=0).wait(), 1)
        self.execute("INSERT INTO shop_order (note) VALUES (NULL); DELETE FROM shop_order WHERE note IS NULL")
        self.manage("migrate")
        self.assertEqual(self.indexes(), {"one_note": True})
        self.assert_nothing_is_left()

    def test_a_foreign_key_that_fails_its_validation_rejects_no_insert(self) -> None:
        self.converted('migrations.AddField("Order", "parent", models.ForeignKey("Order", models.PROTECT, default=9999))')
        self.assertIn("the application can still write", self.manage("migrate", code=1))
        self.execute("INSERT INTO shop_order (note) VALUES ('old code'); INSERT INTO shop_order (id) VALUES (9999)")
        self.manage("migrate")
        keys = "SELECT convalidated FROM pg_constraint WHERE contype = 'f' AND conname ~ '^shop_order_parent_id'"
        self.assertEqual(self.shop.query(keys), [(True,)])
        self.assert_nothing_is_left()

    def test_a_new_foreign_key_waits_for_no_reader_and_spares_one_of_its_name(self) -> None:
        self.execute("ALTER TABLE shop_order ADD parent bigint")
        key = "ALTER TABLE shop_order ADD CONSTRAINT its_parent FOREIGN KEY (parent) REFERENCES shop_order"
        self.converted(f'migrations.RunSQL("{key}")', "--stage=post_deploy")
        keys = "SELECT conname::text, convalidated FROM pg_constraint WHERE contype = 'f'"
        self.execute(f"{key} NOT VALID")
        self.assertIn("already exists", self.manage("migrate", code=1))
        self.assertEqual(self.shop.query(keys), [("its_parent", False)])
        self.execute("ALTER TABLE shop_order DROP CONSTRAINT its_parent")
        with self.postgres.connect(self.shop.database) as report:
            report.execute("BEGIN; SELECT FROM shop_order")
            self.manage("migrate")
        self.assertEqual(self.shop.query(keys), [("its_parent", True)])

    def test_a_killed_foreign_key_is_abandoned_or_resumed(self) -> None:
        self.execute("ALTER TABLE shop_order ADD parent bigint")
        key = "ALTER TABLE shop_order ADD CONSTRAINT its_parent FOREIGN KEY (parent) REFERENCES shop_order"
        self.converted(f'migrations.RunSQL("{key}")', "--stage=post_deploy")
        dying = "import os, syzygy_client.online.runner as runner\nrunner.Runner._transaction = lambda *_: os._exit(9)\n"
        for command, left in ((("syzygysplit", "shop.0002", "--abandon"), []), (("migrate",), [(True,)])):
            self.shop.write("shop/models.py", dying)
            self.manage("migrate", code=9)
            self.shop.write("shop/models.py", "")
            self.assertEqual(self.shop.query("SELECT convalidated FROM pg_constraint WHERE contype = 'f'"), [(False,)])
            self.manage(*command)
            self.assertEqual(self.shop.query("SELECT convalidated FROM pg_constraint WHERE contype = 'f'"), left)

    def test_a_key_that_stays_is_removed_and_added_again_as_the_error_advises(self) -> None:
        key = "ADD parent bigint DEFAULT 9999, ADD CONSTRAINT its_parent FOREIGN KEY (parent) REFERENCES shop_order NOT VALID"
        self.execute(f"ALTER TABLE shop_order {key}")
        self.converted(f'{INDEX}, migrations.RunSQL("ALTER TABLE shop_order VALIDATE CONSTRAINT its_parent", "")', "--stage=pre_deploy")
        failure = self.manage("migrate", code=1)
        self.assertIn("writes can be failing now", failure)
        drop, add = re.findall(r"(?m): (ALTER TABLE shop_order (?:DROP|ADD) .*;)$", failure)[-2:]
        self.execute(f"{drop} INSERT INTO shop_order (note) VALUES ('old code')")
        self.execute(f"INSERT INTO shop_order (id) VALUES (9999); {add}")
        self.manage("migrate")

    def test_a_generated_block_waits_outside_the_lock_queue(self) -> None:
        self.converted(RENAME)
        with self.postgres.connect(self.shop.database) as report:
            report.execute("BEGIN; SELECT FROM shop_order")
            process = self.shop.migrate("eu", quorum=0)
            self.shop.waits(process, "waiting for a lock on shop_order, held by session")
            report.execute("COMMIT")
        self.assertEqual(process.wait(), 0, process.output())

    def test_a_key_is_widened_under_the_names_that_the_database_has(self) -> None:
        line = '[("id", models.AutoField(primary_key=True)), ("parent", models.ForeignKey("Item", models.CASCADE, null=True))]'
        self.shop.step("0002_line", f'migrations.CreateModel("Item", {line})', "0001_initial")
        self.shop.step("0003_rename", 'migrations.RenameModel("Item", "Line")', "0002_line")
        self.manage("migrate")
        self.execute(  # as Django created it before version 4.1
            "ALTER TABLE shop_line ALTER id DROP IDENTITY; CREATE SEQUENCE numbers AS integer OWNED BY shop_line.id; "
            "ALTER TABLE shop_line ALTER id SET DEFAULT nextval('numbers'); INSERT INTO shop_line (parent_id) VALUES (NULL), (1)"
        )
        self.shop.step("0004_wide", 'migrations.AlterField("Line", "id", models.BigAutoField(primary_key=True))', "0003_rename")
        self.manage("syzygysplit", "shop.0004")
        self.manage("migrate")
        self.execute("SELECT setval('numbers', 4000000000); INSERT INTO shop_line (parent_id) VALUES (2)")
        self.assertEqual(self.shop.query("SELECT * FROM shop_line ORDER BY id"), [(1, None), (2, 1), (4000000001, 2)])
        constraints = (
            "SELECT contype::text, convalidated FROM pg_constraint WHERE conrelid = 'shop_line'::regclass AND contype <> 'n' ORDER BY 1"
        )
        self.assertEqual(self.shop.query(constraints), [("f", True), ("p", True)])
        self.assert_nothing_is_left()

    def test_the_steps_can_be_told_of_undeclared_triggers_and_indexes(self) -> None:
        self.execute(
            "CREATE INDEX by_hand ON shop_order (note, id); CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';"
            "CREATE TRIGGER audit AFTER UPDATE ON shop_order FOR EACH ROW EXECUTE FUNCTION pass()"
        )
        self.converted('migrations.AlterField("Order", "note", models.IntegerField(null=True))', "--stage", "post_deploy")
        self.assertIn("run: manage.py syzygysplit shop.0002_change --inspect", self.manage("migrate", code=1))
        self.manage("syzygysplit", "shop.0002_change", "--inspect", "--flag=--allow-triggers")
        self.manage("syzygylint", "--no-cache")
        self.manage("migrate")
        self.assertEqual((self.shop.query("SELECT sum(note) FROM shop_order"), self.indexes()), ([(4501500,)], {"by_hand": True}))

    def test_allowed_triggers_include_one_that_no_migration_creates(self) -> None:
        self.execute(
            "CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';"
            "CREATE TRIGGER audit AFTER UPDATE ON shop_order FOR EACH ROW EXECUTE FUNCTION pass()"
        )
        self.converted(RENAME)
        self.assertIn("--inspect --flag=--allow-triggers", self.manage("migrate", code=1))
        self.manage("syzygysplit", "shop.0002_change", "--flag=--allow-triggers")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark"])

    def test_a_foreign_key_is_altered_and_renamed_without_being_validated_again(self) -> None:
        self.models(NOTE, 'parent = ForeignKey("self", CASCADE, null=True)')
        self.manage("makemigrations")
        self.manage("migrate")
        key = "SELECT oid FROM pg_constraint WHERE confrelid = 'shop_order'::regclass"
        before = self.shop.query(key)
        self.models(NOTE, 'parent = ForeignKey("self", CASCADE, null=True, default=1)')
        self.manage("makemigrations")
        self.manage("migrate")
        self.models(NOTE, 'origin = ForeignKey("self", CASCADE, null=True, default=1)')
        self.manage("makemigrations", answers="y\n")
        self.manage("migrate", "--pre-deploy")
        self.execute("UPDATE shop_order SET origin_id = 1 WHERE id = 2")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT origin_id FROM shop_order WHERE id = 2"), [(1,)])
        self.assertEqual(self.shop.query(key), before)
        self.assert_nothing_is_left()

    def test_a_database_that_the_router_excludes_runs_no_step(self) -> None:
        self.converted(f"{RENAME}, {SIZE}")
        router = "class Router:\n    def allow_migrate(self, db, app, **hints):\n        return False\nDATABASE_ROUTERS = [Router()]\n"
        self.shop.write("settings.py", STAGES + router)
        self.manage("migrate", "--pre-deploy")
        self.manage("migrate")
        self.manage("migrate", "shop", "0001")
        self.assertEqual(self.columns(), ["note"])
        self.assert_nothing_is_left()


class MarkedBackfillTest(OnlineTest):
    def marked(self, sql: str) -> None:
        operation = f'migrations.RunSQL({"-- syzygy:backfill" + chr(10) + sql!r}, "")'
        self.shop.step("0002_fill", operation, "0001_initial", more='stage = "post_deploy"')

    def test_the_printed_command_makes_it_run_in_batches(self) -> None:
        self.execute("INSERT INTO shop_order (note) SELECT NULL FROM generate_series(1, 9000)")
        self.marked("UPDATE shop_order\nSET note = concat('a;', shop_order.id % 2, ' from') WHERE note IS NULL;")
        (command,) = re.findall(r"Run manage.py (.*?),", self.manage("migrate", code=65))
        self.assertIn(command, self.manage("syzygylint", "--no-cache", "shop.0002", code=1))
        self.manage(*command.split())
        self.assertIn("0 errors, 0 warnings", self.manage("syzygylint", "--no-cache", "shop.0002"))
        self.manage("migrate")
        ((filled, transactions),) = self.shop.query("SELECT count(*), count(DISTINCT xmin::text) FROM shop_order WHERE note ~ '^a;. from$'")
        self.assertEqual(filled, 9000)
        self.assertGreater(transactions, 1)
        self.manage("migrate", "shop", "0001")
        self.assert_nothing_is_left()

    def test_a_row_that_moves_to_an_earlier_page_is_filled(self) -> None:
        self.execute("INSERT INTO shop_order (note) SELECT NULL FROM generate_series(1, 9000); DELETE FROM shop_order WHERE id <= 3000")
        self.execute("VACUUM shop_order")
        # After the first batch, a row leaves its full page for the free space that the batch has passed.
        self.execute(
            "CREATE TABLE moved (place tid); CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
            " IF pg_trigger_depth() = 1 AND NOT EXISTS (SELECT FROM moved) THEN"
            "   WITH one AS (UPDATE shop_order SET id = -id WHERE id = 8000 RETURNING ctid) INSERT INTO moved SELECT * FROM one;"
            " END IF; RETURN NULL; END $$;"
            "CREATE TRIGGER move AFTER UPDATE ON shop_order FOR EACH STATEMENT EXECUTE FUNCTION move()"
        )
        self.marked("UPDATE shop_order SET note = 'filled' WHERE note IS NULL;")
        self.manage("syzygysplit", "shop.0002")
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT place < '(4,0)' FROM moved"), [(True,)])
        self.assertEqual(self.shop.query("SELECT id FROM shop_order WHERE note IS NULL"), [])

    def test_the_linter_asks_for_no_key_but_still_sees_a_dependency(self) -> None:
        self.shop.step("0002_log", 'migrations.RunSQL("CREATE TABLE log (n int)", "")', "0001_initial", more='stage = "pre_deploy"')
        for value, warns in (("0", False), ("count_log()", True)):
            with self.subTest(value):
                function = "CREATE FUNCTION count_log() RETURNS bigint LANGUAGE sql AS 'SELECT count(n) FROM log'"
                self.shop.step("0003_count", f'migrations.RunSQL({function!r}, "")', "0002_log", more='stage = "pre_deploy"')
                sql = f"-- syzygy:backfill\nUPDATE log SET n = {value} WHERE n IS NULL"
                self.shop.step("0004_fill", f'migrations.RunSQL({sql!r}, "")', "0003_count", more='stage = "post_deploy"')
                self.manage("syzygysplit", "shop.0004")
                said = self.manage("syzygylint", "--no-cache")
                self.assertNotIn("usable key", said)
                self.assertEqual("may give another result in batches: it also uses log" in said, warns, said)

    def test_the_linter_reports_a_value_that_earlier_batches_would_change(self) -> None:
        counting = (
            "CREATE TABLE counter (n int); CREATE TABLE fixed (n int);"
            "CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE counter SET n = n + 1; RETURN NULL; END';"
            "CREATE TRIGGER bump AFTER UPDATE ON shop_order FOR EACH ROW EXECUTE FUNCTION bump()"
        )
        self.shop.step("0002_count", f'migrations.RunSQL([{counting!r}], "")', "0001_initial", more='stage = "pre_deploy"')
        ignore = "# syzygy:ignore backfill-obstacle because any count will do\n"
        for comment, value, warns in (
            ("", "(SELECT n FROM counter)", True),
            (ignore, "(SELECT n FROM counter)", False),
            ("", "(SELECT n FROM fixed)", False),
            ("", "gen_random_uuid()", False),
            ("", "now()", False),
        ):
            with self.subTest(comment + value):
                sql = f"-- syzygy:backfill\nUPDATE shop_order SET note = {value} WHERE note IS NULL"
                operation = f'\n        {comment}        migrations.RunSQL({sql!r}, "")'
                self.shop.step("0003_fill", operation, "0002_count", more='stage = "post_deploy"')
                self.manage("syzygysplit", "shop.0003")
                said = self.manage("syzygylint", "--no-cache", "shop.0003")
                self.assertEqual("may give another result in batches" in said, warns, said)

    def test_what_a_resumed_run_could_repeat_is_refused(self) -> None:
        for sql in (
            "UPDATE shop_order SET note = note || 'a'",
            "UPDATE shop_order SET note = 'a', id = -id WHERE note IS NULL",
            "UPDATE shop_order SET note = 'a' WHERE id > 0 OR note IS NULL",
            "UPDATE shop_order SET note = (SELECT max(note) FROM shop_order) WHERE note IS NULL",
            "UPDATE shop_order SET note = 'a'; UPDATE other SET note = 'b' WHERE note IS NULL",
            'UPDATE shop_order SET "note" = 1 WHERE "NOTE" IS NULL',
            "DELETE FROM shop_order WHERE note IS NULL",
        ):
            with self.subTest(sql):
                self.marked(sql)
                self.assertIn("use ForEachRow", self.manage("syzygysplit", "shop.0002", code=65))


if __name__ == "__main__":
    unittest.main()
