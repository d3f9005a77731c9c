"""migrate keeps what a migration overwrites or deletes, or stops, or names the gap. $SYZYGYD and $SYZYGY name the binaries."""

import re
import signal
import unittest

from ..support.pooler import Pooler
from .observed import KEEP, LOOP, PYTHON, UNFENCED, ObservedTest
from .shop import SETTINGS
from .staged import STAGES

OFF = {"SYZYGY_KEEP_CHANGED": "off"}
TRY, REQUIRE = {"SYZYGY_KEEP_CHANGED": "try"}, {"SYZYGY_KEEP_CHANGED": "require"}
UNFORESEEN = 'print("called"); orders = apps.get_model("shop", "redrO"[::-1]).objects\n'
DYNAMIC = "\"DO $$ BEGIN EXECUTE 'DELETE FROM ' || 'tags WHERE id < 5'; END $$\""
SERIALIZABLE = 'DATABASES["default"]["OPTIONS"] = {"options": "-c default_transaction_isolation=serializable"}\n'
DROP_ROLE = """from django.db import migrations

class Migration(migrations.Migration):
    stage, dependencies = "post_deploy", [("shop", "0002_change")]
    operations = [migrations.RunSQL("REVOKE ALL ON tags FROM leaving; DROP ROLE leaving")]
"""


class ChangedTest(ObservedTest):
    settings = SETTINGS

    def assert_undone(self, **environment):
        before = self.rows()
        said = self.manage("migrate", **REQUIRE, **environment)
        self.assertNotEqual(self.rows(), before)
        self.assertEqual(self.triggers(), [])
        self.assertIn("run: syzygy dropped restore shop.0002_change", said)
        self.dropped("restore", "shop.0002_change")
        self.assertEqual(self.rows(), before)
        return said

    def assert_gap(self, reason, *words, **environment):
        """Under "require" nothing changes. Under "try", both migrate and the list name it."""
        before = self.rows()
        self.assertIn(reason, self.manage("migrate", *words, code=1, **REQUIRE, **environment))
        self.assertEqual((self.rows(), self.shop.recorded(), self.triggers()), (before, ["0001_initial"], []))
        said = self.manage("migrate", *words, **TRY, **environment)
        self.assertIn(reason, said)
        self.assertIn(reason, self.dropped())
        return said

    def test_code_runs_once_although_its_tables_are_not_foreseen(self):
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        code = """
            with transaction.atomic():
                orders.update(total=0)
                transaction.set_rollback(True)
            orders.create().delete()
            orders.filter(id__lte=5).delete()
            orders.bulk_create([orders.model(id=9, note="")], update_conflicts=True, update_fields=["note"], unique_fields=["id"])
            sql("update shop_item set name = '100%' where id = 30")
        """
        self.change(code=code, start=UNFORESEEN)
        self.assertEqual(self.assert_undone(SHOP_PORT=str(pooler.port)).count("called"), 1)

    def test_a_table_that_the_migration_has_locked_is_armed_within_it(self):
        code = """
            with transaction.atomic():
                orders.update(total=0)
                transaction.set_rollback(True)
            orders.update(size=1)
            sql("ALTER TABLE shop_order DISABLE TRIGGER USER")
            orders.filter(id__lte=3).update(total=0)
        """
        self.change(f'migrations.AddField("Order", "size", models.IntegerField(null=True)), {PYTHON}', code, start=UNFORESEEN)
        self.assertIn("kept 3 changed rows of shop_order", self.assert_undone(**UNFENCED))

    def test_a_grant_on_the_copy_does_not_stop_drop_role(self):
        ((owner,),) = self.shop.query("SELECT current_user::text")
        self.postgres.administer(f"ALTER ROLE {owner} CREATEROLE", self.shop.database)
        self.addCleanup(self.postgres.administer, f"ALTER ROLE {owner} NOCREATEROLE", self.shop.database)
        self.execute("CREATE ROLE leaving; GRANT SELECT ON tags TO leaving")
        self.change('RunSQL("DELETE FROM tags WHERE id = 1")')
        self.manage("migrate")
        self.assertEqual(len(self.shop.query("SELECT FROM information_schema.table_privileges WHERE grantee = 'leaving'")), 2)
        self.shop.write("shop/migrations/0003_role.py", DROP_ROLE)
        self.manage("migrate")
        self.assertEqual(self.shop.query("SELECT to_regrole('leaving')"), [(None,)])

    def test_the_default_settings_can_restore_a_removed_field_and_a_deleted_row(self):
        before = self.rows()
        self.change('RunSQL("DELETE FROM tags WHERE id = 1"), migrations.RemoveField("Order", "total")')
        self.manage("migrate")
        self.dropped("restore", "shop.0002_change")
        self.dropped("restore", "shop_order.total")
        self.assertEqual(self.rows(), before)

    def test_a_revert_is_undone_by_the_printed_command(self):
        self.change('RunSQL("UPDATE shop_order SET total = 0", "DELETE FROM tags")')
        self.manage("migrate", **TRY)
        before = self.rows()
        command = re.search("run: syzygy dropped (.*)", self.manage("migrate", "shop", "0001", **TRY))[1]
        self.dropped(*command.replace("--database URL", "").split())
        self.assertEqual(self.rows(), before)

    def test_sql_runs_again_for_a_missed_table(self):
        self.shop.write("settings.py", self.settings + SERIALIZABLE)
        self.change(f'RunSQL("UPDATE shop_order SET total = total + 1"), RunSQL({DYNAMIC})')
        self.assertIn("updated 60 rows of shop_order", self.assert_undone())

    def test_a_batch_runs_again_for_a_missed_table(self):
        self.change(LOOP, f"row.total += 1; row.save()\nif row.pk == 30: sql({DYNAMIC})")
        self.assertIn("kept 64 changed rows", self.assert_undone())

    def test_a_marked_backfill_is_kept_and_a_generated_one_is_not(self):
        self.shop.write("settings.py", STAGES + KEEP)
        self.execute("INSERT INTO shop_order (total) SELECT generate_series(1, 1500)")
        fill = "migrations.RunSQL(\"-- syzygy:backfill\\nUPDATE shop_order SET note = 'x' WHERE note IS NULL\", '')"
        self.shop.step("0002_change", fill, "0001_initial", more='stage = "post_deploy"')
        self.manage("syzygysplit", "shop.0002")
        self.assertIn("updated 1,500 rows of shop_order", self.assert_undone())

        self.shop.step("0003_rename", 'migrations.RenameField("Item", "name", "title")', "0002_change")
        self.manage("syzygysplit", "shop.0003")
        self.execute("DROP SCHEMA syzygy_dropped CASCADE")
        said = self.manage("migrate", **REQUIRE)
        self.assertIn("updated 120 rows of shop_item", said)
        self.assertNotIn("counts", said)
        self.assertEqual(self.shop.query("SELECT to_regnamespace('syzygy_dropped')"), [(None,)])

    def test_online_steps_keep_an_old_column_that_resembles_a_new_one(self):
        self.shop.write("settings.py", STAGES + KEEP)
        self.execute("UPDATE shop_order SET note = NULL WHERE id <= 5")
        operations = """migrations.AddField("Item", "note", models.TextField(null=True)),
            migrations.RunSQL("UPDATE shop_order SET note = '' WHERE note IS NULL", ""),
            migrations.AlterField("Order", "note", models.TextField()),
            migrations.AlterField("Order", "total", models.BigIntegerField(null=True)),
            migrations.RunSQL("UPDATE shop_order SET total = 0 WHERE id > 50", "")"""
        self.shop.step("0002_change", operations, "0001_initial", more='stage = "post_deploy"')
        self.manage("syzygysplit", "shop.0002")
        self.assertIn("kept 15 changed rows of shop_order", self.manage("migrate", **REQUIRE))
        self.dropped("restore", "shop.0002_change")
        self.assertEqual(self.shop.query("SELECT id FROM shop_order WHERE total <> id"), [])

    def test_a_table_that_code_misses_is_a_gap(self):
        self.change(code=f"sql({DYNAMIC})", start=UNFORESEEN)
        self.assertEqual(self.assert_gap("the change was not foreseen").count("called"), 1)

    def assert_stops(self, reason, *words, **environment):
        """In any mode, until the printed flag discards the copy."""
        before = self.rows()
        for mode in {}, TRY, REQUIRE:
            said = self.manage("migrate", *words, code=1, **mode, **environment)
            self.assertRegex(said, f"{reason}(?s:.*)--discard-dropped shop_order")
            self.assertEqual((self.rows(), self.shop.recorded(), self.triggers()), (before, ["0001_initial"], []))
        self.manage("migrate", *words, "--discard-dropped", "shop_order", **REQUIRE, **environment)
        self.assertNotEqual(self.rows(), before)
        self.assertIn("discarded on request", self.dropped())

    def test_the_limit_stops_the_migration(self):
        self.change(LOOP, "orders.update(note=str(row.pk) * 100) if row.pk == 1 else None")
        self.assert_stops("size limit", "--keep-dropped-limit", "1kB")

    def test_a_loop_resumes_after_the_limit_without_any_setting(self):
        self.shop.write("settings.py", SETTINGS)
        before = self.rows()
        self.change(LOOP, "row.note = 'x' * 100; row.save()")
        self.assertIn("--keep-dropped-limit 1GB", self.manage("migrate", "--keep-dropped-limit", "5kB", code=1))
        self.assertNotEqual(self.rows(), before)
        self.assertIn("kept 60 changed rows", self.manage("migrate"))
        self.dropped("restore", "shop.0002_change")
        self.assertEqual(self.rows(), before)

    def test_a_busy_table_stops_the_migration(self):
        self.change(code="orders.update(note='')")
        with self.postgres.connect(self.shop.database) as writer:
            writer.execute("BEGIN; LOCK shop_order IN ROW EXCLUSIVE MODE")
            self.assert_stops("the table stayed locked", SYZYGY_LOCK_PATIENCE="100ms")

    def test_code_without_a_transaction_is_a_gap(self):
        self.change(code="orders.update(note='')", atomic=False)
        self.assert_gap("outside a transaction")

    def test_sql_without_a_transaction_is_a_gap_under_any_name(self):
        for script in 'SELECT purge(id) FROM "tags"', "CREATE VIEW labels AS TABLE tags; DELETE FROM labels":
            self.reset_database()
            self.execute("CREATE FUNCTION purge(int) RETURNS void LANGUAGE sql AS 'DELETE FROM shop_item WHERE id = $1'")
            self.change(f"RunSQL({script!r})", atomic=False)
            self.assertIn("deleted 60 rows", self.assert_gap("outside a transaction"))

    def test_a_callback_after_the_commit_is_counted_and_is_a_gap(self):
        self.change(code="transaction.on_commit(lambda: sql('delete from tags;'))")
        said = self.manage("migrate", **TRY)
        self.assertIn("deleted 60 rows of tags", said)
        self.assertIn("outside a transaction", said)

    def test_a_write_through_another_alias_is_a_gap(self):
        self.change(code="orders.using('other').update(note='')")
        self.assertIn("row counts are unknown", self.assert_gap("through the database alias other", SHOP_OTHER=self.shop.database))

    def test_a_script_that_commits_is_a_gap(self):
        self.change('RunSQL("DELETE FROM tags; COMMIT")')
        self.assert_gap("ends its transaction")

    def test_a_commit_through_the_driver_is_a_gap(self):
        self.change(code="orders.update(note=''); connection.connection.commit()")
        self.assertIn("ends its transaction", self.manage("migrate", **TRY))

    def test_nothing_is_kept_of_an_erasure(self):
        self.change(code="orders.update(note='')", no_copy=True)
        self.manage("migrate", **REQUIRE)
        self.assertEqual(self.shop.query("SELECT to_regnamespace('syzygy_dropped')"), [(None,)])

    def test_the_next_run_disarms_without_the_setting_and_without_blocking_a_reader(self):
        self.change(code="orders.update(note='')\nif 'KILL' in os.environ: os.kill(os.getpid(), signal.SIGKILL)")
        self.manage("migrate", code=-signal.SIGKILL, KILL="1", **TRY)
        self.assertEqual(self.triggers(), ["A"])
        with self.postgres.connect(self.shop.database) as reader:
            reader.execute("BEGIN; SELECT FROM shop_order")
            self.assertNotIn("kept", self.manage("migrate", **OFF))
            self.assertEqual(self.triggers(), ["D"])
        self.manage("migrate")
        self.assertEqual(self.triggers(), [])

    def test_the_linter_does_not_ask_for_a_backup(self):
        self.change('RunSQL("UPDATE shop_order SET total = 0 WHERE id = 1")')
        self.assertIn("overwritten-data", self.manage("syzygylint", "--output", "json", **OFF))
        self.assertNotIn("overwritten-data", self.manage("syzygylint", "--output", "json"))

    def test_the_linter_asks_whether_hashed_values_may_stay_in_the_copy(self):
        hashing = 'RunSQL("UPDATE shop_order SET note = md5(note) WHERE id < 10", "")'
        self.change(hashing)
        self.assertRegex(self.manage("syzygylint", code=1), r"overwritten-secret(?s:.*)no_copy\s+=\s+True")
        self.assertNotIn("overwritten-secret", self.manage("syzygylint", **OFF))
        self.change(hashing, code="# syzygy:ignore-file overwritten-secret because we may roll back")
        self.manage("syzygylint")
        self.change(hashing, no_copy=True)
        self.assertNotIn("overwritten-secret", self.manage("syzygylint"))


if __name__ == "__main__":
    unittest.main()
