"""ForEachRow changes each row once and loses no write, and syzygylint stops the loops that would. $SYZYGYD and $SYZYGY name the binaries."""

import random
import re
import signal
import sqlite3
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import django

from ..support.pooler import Pooler
from ..support.processes import wait_until
from .staged import STAGES
from .test_online import SIZE, OnlineTest

ROWS = 120
MIGRATION = """
import os, signal
from django.db import connection, migrations, models
from django.db.migrations.recorder import MigrationRecorder
from django.db.models import Q
from syzygy_client.operations import ForEachRow
from syzygy_client.database.rows import loop, report

loop.WINDOW_ROWS, report.REPORT_SECONDS = 50, 0

def kill(*_):
    os.kill(os.getpid(), signal.SIGKILL)

if "KILL_BEFORE_RECORD" in os.environ:
    MigrationRecorder.record_applied = kill

def save(row, note):
    row.note = note
    row.save()
    if row.pk == 70:
        exec(os.environ.get("AT_ROW_70", ""))

def mark(apps, row):
    save(row, row.note + "!")

def unmark(apps, row):
    save(row, row.note[:-1])

def mark_all(apps, schema_editor):
    for row in apps.get_model("shop", "Order").objects.all():
        mark(apps, row)

class Migration(migrations.Migration):
    stage, atomic = "{stage}", {atomic}
    dependencies = [("shop", "{after}")]
    operations = [
        {operations}
    ]
"""
MARK = 'ForEachRow("Order", mark, unmark)'
ALL_ONCE = {"!": ROWS}


class LoopCase(OnlineTest):
    def setUp(self):
        super().setUp()
        self.execute(f"DELETE FROM shop_order WHERE id > {ROWS}; UPDATE shop_order SET note = ''; ANALYZE shop_order")
        self.write()

    def write(self, operations=MARK, atomic=False, after="0001_initial", stage="post_deploy"):
        self.shop.write("shop/migrations/0005_loop.py", MIGRATION.format(operations=operations, atomic=atomic, after=after, stage=stage))

    def notes(self, table="shop_order"):
        return dict(self.shop.query(f"SELECT note, count(*) FROM {table} GROUP BY note"))

    def interrupt(self, *words, **environment):
        self.manage("migrate", *words, code=-signal.SIGKILL, AT_ROW_70="kill()", **environment)

    def transaction(self, sql):
        """Stays open until its commit()."""
        connection = self.enterContext(closing(self.postgres.connect(self.shop.database)))
        connection.execute(f"BEGIN; {sql}")
        return connection

    def start_and_block(self, **environment):
        process = self.shop.migrate("eu", quorum=0, **environment)
        self.shop.waits(process, "waiting for a lock that another transaction holds")
        return process


class WritersTest(LoopCase):
    def test_no_write_is_lost(self):
        self.execute("INSERT INTO shop_order SELECT n, '' FROM generate_series(121, 600) n")
        process = self.shop.migrate("eu", quorum=0)

        def append(seed):
            rows, count = random.Random(seed), 0
            with self.postgres.connect(self.shop.database) as connection:
                while not has_ended:
                    count += connection.execute("UPDATE shop_order SET note = note || 'w' WHERE id = %s", [rows.randint(1, 600)]).rowcount
            return count

        has_ended = False
        with ThreadPoolExecutor() as pool:
            counts = pool.map(append, range(2))
            try:
                self.assertEqual(process.wait(), 0, process.output())
            finally:
                has_ended = True
        notes = [note for (note,) in self.shop.query("SELECT note FROM shop_order")]
        self.assertEqual(({note.count("!") for note in notes}, "".join(notes).count("w")), ({1}, sum(counts)))

    def test_it_waits_for_a_row_without_locking_others_and_then_reads_it_again(self):
        self.write('ForEachRow("shop.Order", mark, unmark, where=~Q(note="keep"))')
        writer = self.transaction(
            "UPDATE shop_order SET note = 'new' WHERE id = 70; UPDATE shop_order SET note = 'keep' WHERE id = 71; "
            "DELETE FROM shop_order WHERE id = 72"
        )
        process = self.start_and_block(SYZYGY_KEEP_CHANGED="off")  # the keeping trigger would wait for this writer first
        self.assertIn("shop.0005_loop: 69 rows of shop_order done (about ", process.output())
        writer.execute("SELECT FROM shop_order FOR UPDATE NOWAIT; INSERT INTO shop_order (note) VALUES ('later')")
        writer.commit()
        self.assertEqual(process.wait(), 0, process.output())
        self.assertEqual(self.notes(), {"!": ROWS - 3, "new!": 1, "keep": 1, "later": 1})

    def test_a_batch_gives_way_when_its_code_needs_a_lock_of_the_application(self):
        writer = self.transaction("SELECT pg_advisory_xact_lock(1)")
        process = self.start_and_block(AT_ROW_70="connection.cursor().execute('SELECT pg_advisory_xact_lock(1)')")
        writer.execute("UPDATE shop_order SET note = 'new' WHERE id = 70")
        writer.commit()
        self.assertEqual(process.wait(), 0, process.output())
        self.assertEqual(self.notes(), {"!": ROWS - 1, "new!": 1})

    def test_two_unfenced_processes_change_no_row_twice(self):
        pooler = self.enterContext(closing(Pooler(self.postgres)))
        writer = self.transaction("SELECT FROM shop_order WHERE id = 70 FOR UPDATE")
        processes = [self.start_and_block(SHOP_PORT=str(pooler.port)) for _ in range(2)]
        writer.commit()
        self.assertEqual(sorted(process.wait() for process in processes), [0, 1], self.shop.said())
        self.assertIn("another process has run batches of shop.0005_loop", self.shop.said())
        self.assertEqual(self.notes(), ALL_ONCE)


class ResumingTest(LoopCase):
    def test_after_a_kill_in_a_batch_and_before_the_record(self):
        self.write(f'ForEachRow("Order", mark, unmark, where=Q(pk__lte=10)), {MARK}')
        for way in ({}, {"SYZYGY_TARGET": ""}, {"SHOP_APPS": ""}):  # with the fence, without it, and with Django's own command
            with self.subTest(**way):
                self.interrupt(**way)
                self.assertEqual(set(self.notes()), {"", "!", "!!"})
                self.manage("migrate", code=-signal.SIGKILL, KILL_BEFORE_RECORD="1", **way)
                self.manage("migrate", **way)
                self.assertEqual(self.notes(), {"!!": 10, "!": ROWS - 10})
                self.assertEqual(self.shop.query("TABLE syzygy_row_cursors"), [])
                self.execute("UPDATE shop_order SET note = ''; DELETE FROM django_migrations WHERE name = '0005_loop'")

    def test_another_region_takes_over_and_survives_a_lost_connection(self):
        writer = self.transaction("SELECT FROM shop_order WHERE id = 70 FOR UPDATE")
        regions = list(self.shop.together(parties=("eu", "us"), quorum=2).values())
        (first,) = wait_until("a region waits", lambda: [region for region in regions if "done; waiting" in region.output()])
        (second,) = (region for region in regions if region is not first)
        first.stop(signal.SIGTERM)
        self.shop.waits(second, "resuming after 69 rows of shop_order")
        terminate = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'transactionid'"
        wait_until("its session is ended", lambda: self.shop.query(terminate))
        writer.commit()
        self.assertEqual(second.wait(), 0, self.shop.said())
        self.assertEqual(self.notes(), ALL_ONCE)

    def test_a_revert_ignores_the_condition_and_resumes(self):
        self.execute("UPDATE shop_order SET note = 'a'")
        self.write('ForEachRow("Order", mark, unmark, where=Q(note="a"))')
        self.manage("migrate")
        self.interrupt("shop", "0001")
        refusal = self.manage("migrate", code=65)
        self.assertIn("the revert of shop.0005_loop was interrupted", refusal)
        self.manage(*refusal.split("manage.py ")[1].split())
        self.assertEqual(self.notes(), {"a": ROWS})

    def test_the_hint_for_an_interrupted_revert_spares_another_branch(self):
        self.shop.step("0006_size", SIZE, "0001_initial")
        self.shop.step("0007_merge", "", "0005_loop", more='dependencies += [("shop", "0006_size")]')
        self.manage("migrate")
        self.execute("UPDATE shop_order SET size = 7")
        self.interrupt("shop", "0001")
        refusal = self.manage("migrate", code=65)
        self.assertIn('Add ("shop", "0006_size") to the dependencies of shop.0005_loop', refusal)
        self.write(after='0001_initial"), ("shop", "0006_size')
        command = refusal.split("manage.py ")[1].split()
        self.execute(re.search(r"UPDATE .*", self.manage(*command, code=65))[0])
        self.manage(*command)
        self.write()
        self.manage("migrate")
        self.assertEqual((self.notes(), self.shop.query("SELECT DISTINCT size FROM shop_order")), (ALL_ONCE, [(7,)]))

    def test_faking_discards_the_cursor(self):
        self.assertIn("whose changes are committed; the next run resumes there", self.manage("migrate", code=1, AT_ROW_70="1 / 0"))
        self.manage("migrate", "--fake")
        self.assertEqual(self.shop.query("TABLE syzygy_row_cursors"), [])

    def test_it_asks_if_the_earlier_work_may_be_gone_or_was_that_of_another_function(self):
        self.shop.step("0002_size", SIZE, "0001_initial")
        self.write(after="0002_size")
        self.interrupt()
        self.manage("migrate", "shop", "0001")
        self.execute("UPDATE shop_order SET note = ''")
        self.execute(re.search(r"DELETE FROM .*", self.manage("migrate", code=65))[0])
        self.interrupt()
        self.write('ForEachRow("Order", lambda apps, row: mark(apps, row))', after="0002_size")
        self.execute(re.search(r"UPDATE .*", self.manage("migrate", code=65))[0])
        self.manage("migrate")
        self.assertEqual(self.notes(), ALL_ONCE)

    def test_a_loop_does_not_inherit_the_cursor_of_a_removed_one(self):
        self.write(f'ForEachRow("Order", mark, where=Q(pk__lte=10)), {MARK}')
        self.interrupt()
        self.write(MARK)
        self.assertIn("RunPython.noop", self.manage("migrate", code=65))
        self.write(f'ForEachRow("Order", migrations.RunPython.noop), {MARK}')
        self.manage("migrate")
        self.assertEqual(self.notes(), {"!!": 10, "!": ROWS - 10})

    def test_a_squashed_migration_does_not_repeat_a_begun_loop(self):
        self.interrupt()
        squashed = MIGRATION.format(operations=MARK, atomic=True, after="0001_initial", stage="post_deploy")
        self.shop.write("shop/migrations/0005_squashed.py", squashed + '    replaces = [("shop", "0005_loop")]\n')
        self.assertIn("has changed only some of its rows", self.manage("migrate", code=65))
        self.execute("DELETE FROM syzygy_row_cursors; UPDATE shop_order SET note = ''")
        self.manage("migrate")
        self.assertEqual(self.notes(), ALL_ONCE)

    def test_on_sqlite(self):
        path = f"{self.shop.scratch.path}/shop.sqlite"
        self.manage("migrate", "shop", "0001", SHOP_DATABASE=path)
        database = self.enterContext(closing(sqlite3.connect(path)))
        with database:
            database.executemany("INSERT INTO shop_order (note) VALUES (?)", [("",)] * ROWS)
        self.interrupt(SHOP_DATABASE=path)
        self.assertIn("resuming after", self.manage("migrate", SHOP_DATABASE=path))
        self.assertEqual(dict(database.execute("SELECT note, count(*) FROM shop_order GROUP BY note")), ALL_ONCE)


class ModelsTest(LoopCase):
    def test_kinds_of_keys(self):
        keys = {
            "uuid": ('("id", models.UUIDField(primary_key=True))', "md5(id::text)::uuid"),
            "text": ('("id", models.TextField(primary_key=True))', "repeat('é''', id::int - 1)"),
            "time": ('("id", models.DateTimeField(primary_key=True))', "now() + id * interval '1 microsecond'"),
            "link": ('("order", models.OneToOneField("Order", models.CASCADE, primary_key=True))', "id"),
        }
        if django.VERSION >= (5, 2):
            pair = '("pk", models.CompositePrimaryKey("a", "b")), ("a", models.IntegerField()), ("b", models.TextField())'
            keys["pair"] = (pair, "id % 7, id")
        tables = (f'migrations.CreateModel("{name}", [("note", models.TextField()), {key}])' for name, (key, _) in keys.items())
        rows = (
            f"migrations.RunSQL({f'INSERT INTO shop_{name} SELECT note, {value} FROM shop_order'!r})" for name, (_, value) in keys.items()
        )
        ordering = 'migrations.AlterModelOptions("Order", {"ordering": ["-id"]})'
        self.shop.step("0002_tables", ", ".join([ordering, *tables, *rows]), "0001_initial")
        self.write(", ".join(f'ForEachRow("{name}", mark, where=~Q(note="x"))' for name in keys), after="0002_tables")
        self.manage("migrate")
        self.assertEqual({name: self.notes(f"shop_{name}") for name in keys}, dict.fromkeys(keys, ALL_ONCE))

    def test_a_condition_with_a_join_and_code_that_deletes_and_inserts(self):
        fields = '("id", models.AutoField(primary_key=True)), ("order", models.ForeignKey("Order", models.CASCADE))'
        lines = 'migrations.RunSQL("INSERT INTO shop_line (order_id) VALUES (1), (1), (110), (110)")'
        self.shop.step("0002_lines", f'migrations.CreateModel("Line", [{fields}]), {lines}', "0001_initial")
        self.write(
            'ForEachRow("Order", mark, where=Q(line__isnull=False)), '
            'ForEachRow("Order", lambda apps, row: row.delete(), where=Q(line=None)), '
            'ForEachRow("Order", lambda apps, row: type(row).objects.create(note="copy"))',
            after="0002_lines",
        )
        self.manage("migrate")
        self.assertEqual(self.notes(), {"!": 2, "copy": 2})

    def test_in_the_test_runner(self):
        self.shop.step(
            "0002_seed", "migrations.RunSQL(\"INSERT INTO shop_order (note) VALUES ('')\")", "0001_initial", more='stage = "pre_deploy"'
        )
        self.write(after="0002_seed")
        self.models("note = TextField(null=True)")
        test = "class Seed(TestCase):\n    def test_seed(self): self.assertEqual(Order.objects.get().note, '!')\n"
        self.shop.write("shop/tests.py", f"from django.test import TestCase\nfrom shop.models import Order\n{test}")
        self.assertIn("Ran 1 test", self.manage("test", "shop", SHOP_DATABASE=f"{self.shop.scratch.path}/shop.sqlite"))

    def test_a_router_excludes_the_model(self):
        router = "class Router:\n    def allow_migrate(self, db, app, model_name=None, **hints): return model_name != 'order'\n"
        self.shop.write("settings.py", f"{STAGES}{router}DATABASE_ROUTERS = [Router()]\n")
        self.manage("migrate")
        self.assertEqual(self.notes(), {"": ROWS})

    def test_a_router_does_not_send_the_row_to_another_connection(self):
        router = "class Router:\n    def db_for_write(self, model, **hints): return 'default'\n"
        self.shop.write("settings.py", f"{STAGES}{router}DATABASE_ROUTERS = [Router()]\n")
        self.manage("migrate", "--database", "other", SHOP_OTHER=self.shop.database, SYZYGY_TARGET="", PGOPTIONS="-c lock_timeout=2s")
        self.assertEqual(self.notes(), ALL_ONCE)

    def test_a_function_for_run_python_does_not_run_once_per_row(self):
        self.execute("DELETE FROM shop_order WHERE id > 2")
        self.write('ForEachRow("Order", mark_all)')
        self.assertIn("must take (apps, row)", self.manage("migrate", code=1))
        self.assertEqual(self.notes(), {"": 2})


class LintTest(LoopCase):
    def lint(self, *words, code=0):
        return " ".join(self.manage("syzygylint", "--no-cache", *words, code=code).split())

    def test_an_unlocked_loop_stops_only_its_own_release(self):
        loop = "migrations.RunPython(mark_all, migrations.RunPython.noop)"
        self.write(loop, atomic=True)
        self.assertRegex(self.lint("--unapplied", code=1), r"\[unlocked-save\].*row\.save\(\).*RunSQL.*ForEachRow.*select_for_update")
        self.assertNotIn("unlocked-save", self.lint())
        self.write(f"# syzygy:ignore unlocked-save because nothing writes orders yet\n        {loop}", atomic=True)
        self.assertNotIn("unused-ignore", self.lint("--unapplied") + self.lint())
        self.write()
        self.assertNotRegex(self.lint("--unapplied"), r"\[[a-z-]+\]")

    def test_the_form_of_the_migration(self):
        for operations, atomic, why in ((MARK, True, "without atomic = False"), (f"{MARK}, {SIZE}", False, "ForEachRow and AddField")):
            self.write(operations, atomic)
            for said in (self.lint(code=1), self.manage("check", code=1), self.manage("migrate", code=65)):
                self.assertIn(why, said)
        self.assertEqual(self.notes(), {"": ROWS})

    def test_a_removal_after_a_pre_deploy_loop_is_refused(self):
        self.write(stage="pre_deploy")
        self.shop.step("0006_remove", 'migrations.RemoveField("Order", "note")', "0005_loop")
        self.assertIn("stale-copy", self.lint("--unapplied", code=1))


if __name__ == "__main__":
    unittest.main()
