"""migrate reports the rows of each migration, and --rehearse also its locks and rewrites. $SYZYGYD and $SYZYGY name the binaries."""

import json
import select
import signal
import socket
import unittest

from ..support.pooler import Pooler
from .observed import LOOP, ORDERS, PYTHON, UNFENCED, ObservedTest
from .staged import STAGES

MARK = "CREATE SCHEMA syzygy_rehearsal"
DELETE = "orders.filter(id__lte=10).delete()"
DELETED = {"shop_order": (0, 0, 10), "shop_item": (0, 0, 20), "tags": (0, 0, 10)}


def counts(step):
    return {table["name"]: (table["inserted"], table["updated"], table["deleted"]) for table in step["tables"]}


class CountsTest(ObservedTest):
    def steps(self, *words, **environment):
        done = self.migrate("--output", "json", *words, **environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)["steps"]

    def test_a_round_prints_the_rows_of_cascades_and_deferred_triggers(self):
        self.execute(
            "CREATE FUNCTION tag() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO tags VALUES (-NEW.id); RETURN NULL; END'; "
            "CREATE CONSTRAINT TRIGGER tag AFTER UPDATE ON shop_order INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tag()"
        )
        self.change(code=f"{DELETE}; orders.create(); orders.filter(id__in=[11, 12]).update(note='')")
        said = self.manage("migrate", "--vote", SYZYGY_KEEP_CHANGED="off")
        self.assertEqual(
            [line.partition("0002_change: ")[2] for line in said.splitlines() if "0002_change: " in line],
            [
                "deleted 20 rows of shop_item",
                "inserted 1 row, updated 2 rows and deleted 10 rows of shop_order",
                "inserted 2 rows and deleted 10 rows of tags",
            ],
        )

    def test_each_migration_has_only_its_own_rows_through_a_pooler(self):
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        self.change(f'RunSQL("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"), {PYTHON}', f"print('not JSON'); {DELETE}")
        self.shop.step("0003_more", 'migrations.RunSQL("DELETE FROM tags WHERE id = 11")', "0002_change")
        steps = self.steps(SHOP_PORT=str(pooler.port), **UNFENCED)
        self.assertEqual([(counts(step), step["caveats"]) for step in steps], [(DELETED, []), ({"tags": (0, 0, 1)}, [])])

    def test_a_resumed_loop_counts_its_own_batches(self):
        self.change(LOOP, "row.note = ''; row.save()\nif row.pk == 30 and 'KILL' in os.environ: os.kill(os.getpid(), signal.SIGKILL)")
        self.manage("migrate", code=-signal.SIGKILL, KILL="1")
        left = len(self.shop.query("SELECT 1 FROM shop_order WHERE note <> ''"))
        (step,) = self.steps()
        self.assertEqual((counts(step), step["caveats"]), ({"shop_order": (0, left, 0)}, ["resumed"]))

    def test_inexact_counts_say_so(self):
        self.change(code=f"with transaction.atomic(): {DELETE}; transaction.set_rollback(True)")
        before = "0002_change"
        for name, sql, atomic in (
            ("0003_outside", "DELETE FROM tags WHERE id = 1", False),
            ("0004_index", "CREATE INDEX CONCURRENTLY ON tags (order_id)", False),
            ("0005_commit", "DELETE FROM tags WHERE id = 2; COMMIT", True),
            ("0006_truncate", "TRUNCATE tags", True),
        ):
            self.shop.step(name, f'migrations.RunSQL("{sql}")', before, atomic)
            before = name
        steps = self.steps()
        self.assertEqual([step["caveats"] for step in steps], [["rolled_back"], ["other_sessions"], [], ["incomplete"], ["truncated"]])
        self.assertEqual(counts(steps[1]), {"tags": (0, 0, 1)})

    def test_a_failed_reading_does_not_fail_the_migration(self):
        self.postgres.administer("ALTER FUNCTION pg_stat_get_xact_tuples_deleted RENAME TO missing", self.shop.database)
        self.change(code=DELETE)
        self.assertIn("some or all of its row counts are unknown", self.manage("migrate"))
        self.assertEqual(len(self.rows()[0]), ORDERS - 10)

    def unused_daemon(self):
        """The URL of a daemon that nothing may contact."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.addCleanup(lambda: self.assertEqual(select.select([listener], [], [], 0)[0], []))
        return f"http://127.0.0.1:{listener.getsockname()[1]}"

    def test_a_rehearsal_measures_both_stages_without_a_daemon(self):
        self.shop.write("settings.py", STAGES + 'SYZYGY = {"regions": ["eu-west", "us-east"], "release": "v2"}\n')
        self.execute(MARK)
        self.shop.step("0002_size", 'migrations.AddField("Order", "size", models.IntegerField(null=True))', "0001_initial")
        post = 'stage = "post_deploy"'
        delete = 'migrations.RunPython(lambda apps, _: apps.get_model("shop", "Order").objects.filter(id__lte=10).delete())'
        self.shop.step("0003_delete", delete, "0002_size", more=post)
        widen = 'migrations.RunSQL(["ALTER TABLE tags ALTER id TYPE bigint", "SELECT pg_sleep(0.05)"])'
        self.shop.step("0004_widen", widen, "0003_delete", more=post)
        self.shop.step("0005_drop", 'migrations.RunSQL("DROP TABLE tags")', "0004_widen", atomic=False, more=post)
        size, delete, widen, drop = steps = self.steps("--rehearse", SYZYGY_URL=self.unused_daemon())
        self.assertEqual([step["stage"] for step in steps], ["pre_deploy", *3 * ["post_deploy"]])
        self.assertEqual([(table["lock"], table["rewritten"]) for table in size["tables"]], [("AccessExclusiveLock", False)])
        self.assertEqual((counts(delete), {table["lock"] for table in delete["tables"]}), (DELETED, {None}))
        (tags,) = widen["tables"]
        self.assertTrue(tags["rewritten"] and widen["wal_bytes"] and 50 <= tags["lock_ms"] <= widen["ms"], widen)
        tags = drop["tables"][-1]
        self.assertEqual((tags["dropped"], tags["estimated_rows"], tags["lock"]), (True, ORDERS - 10, "AccessExclusiveLock"))

    def test_a_rehearsal_has_the_verdict_of_the_pipeline(self):
        self.shop.write("settings.py", STAGES)
        self.execute(MARK)
        self.shop.step("0002_rename", 'migrations.RenameField("Order", "note", "remark")', "0001_initial")
        self.assertIn("is ambiguous", self.manage("migrate", "--rehearse", code=65))

    def test_a_failed_rehearsal_shows_no_value(self):
        self.execute(f'{MARK}; ALTER TABLE tags RENAME TO "a|<b>"')
        self.change(code=DELETE)
        cast = 'migrations.RunPython(lambda _, editor: editor.execute("SELECT note::int FROM shop_order"))'
        self.shop.step("0003_cast", cast, "0002_change")
        said = self.manage("migrate", "--rehearse", "--output", "markdown", code=1, **UNFENCED)
        self.assertIn(r'| "a\|\<b\>" |  | 10 deleted |', said)
        self.assertIn("shop.0003_cast failed with DataError (SQLSTATE 22P02) at shop/migrations/0003_cast.py:", said)
        self.assertNotIn("secret", said)

    def test_a_rehearsal_does_not_write_to_an_unmarked_alias(self):
        self.execute(MARK)
        self.change(code="orders.update(note='')")
        aliases = {"SHOP_DATABASE": self.template.database, "SHOP_OTHER": self.shop.database}
        said = self.manage("migrate", "--rehearse", "--database", "other", code=66, **aliases)
        self.assertIn("a write to the database default", said)
        self.assertRegex(said, r"STEP +STAGE +TIME +TABLE +BLOCKED +ROWS\nshop.0002_change .* failed\n")
        self.assertEqual(self.template.query("SELECT id FROM shop_order WHERE note = ''"), [])

    def test_the_mark_separates_a_copy_from_production(self):
        self.change(code=DELETE)
        self.assertIn(MARK, self.manage("migrate", "--rehearse", code=66))
        self.execute(MARK)
        for words in (("migrate", "--ignore-gate"), ("migrate", "--quorum", "2"), ("syzygyrebind",)):
            self.assertIn("is marked as a copy", self.manage(*words, code=66, SYZYGY_URL=self.unused_daemon()))
        self.assertEqual(self.shop.recorded(), ["0001_initial"])


if __name__ == "__main__":
    unittest.main()
