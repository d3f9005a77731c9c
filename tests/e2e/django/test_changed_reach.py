"""SYZYGY_KEEP_CHANGED follows ordinary code, waits for a bounded time, and refuses before it starts. $SYZYGYD and $SYZYGY name the binaries."""

import json
import re
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from ..support.processes import wait_until
from ..support.replication import Image, Server, Standby
from .observed import KEEP, PYTHON, UNFENCED, ObservedTest
from .shop import SETTINGS

TRY, REQUIRE = {"SYZYGY_KEEP_CHANGED": "try"}, {"SYZYGY_KEEP_CHANGED": "require"}
UNFORESEEN = 'orders = apps.get_model("shop", "redrO"[::-1]).objects\n'
ADD_SIZE = 'migrations.AddField("Order", "size", models.IntegerField(null=True))'
PAUSE = "sql('SET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(7)')"
HELPERS = """
def blank(post): post.comment_set.update(text="")
class Cleaner:
    @staticmethod
    def run(post): post.tags.clear()
"""
# Each line of code, with the tables that it must have armed.
FORECASTS = {
    "post.comment_set.update(text='')": "comment post",
    "post.comment_set.clear()": "comment",
    "post.tags.set([])": "post_tags",
    "apps.get_model('shop', 'Tag').objects.get().posts.remove(post)": "post_tags",
    "post.tags.through.objects.update()": "post post_tags tag",
    "post.writer.details.save()": "author post profile",
    "getattr(post, 'comment_set').update()": "comment post",
    "post.writer and post.delete()": "author comment post post_tags",
    "post.bulk_create([], update_conflicts=True)": "post",
    "editor.execute('UPDATE shop_tag SET id = 1')": "tag",
    "blank(post)": "comment post",
    "shop.helpers.blank(post)": "comment post",
    "Cleaner.run(post)": "post_tags",
    "set().add(post.writer)": "",
}
FORECASTING = """
import json, shop.helpers
from django.db import connection, migrations as m, models as f
from django.db.migrations.state import ProjectState
from shop.helpers import Cleaner, blank
from syzygy_client.database.changed.code_writes import writes_of
state = ProjectState()
for name, fields in dict(Author={{}}, Tag={{}}, Profile=dict(author=f.OneToOneField("Author", f.CASCADE, related_name="details")),
        Post=dict(writer=f.ForeignKey("Author", f.CASCADE), tags=f.ManyToManyField("Tag", related_name="posts")),
        Comment=dict(post=f.ForeignKey("Post", f.CASCADE, null=True))).items():
    m.CreateModel(name, [("id", f.AutoField(primary_key=True)), *fields.items()]).state_forwards("shop", state)
found, around = {{}}, dict(shop=shop, blank=blank, Cleaner=Cleaner, APP="shop", __name__="script")
for line in {lines!r}:
    exec(f"def change(apps, editor):\\n post = apps.get_model(APP, 'Post')\\n {{line}}", around)
    found[line] = " ".join(sorted({{write.table.strip('"')[5:] for write in writes_of(around["change"], [], state, connection)}}))
print(json.dumps(found))
"""


class ReachTest(ObservedTest):
    settings = SETTINGS + KEEP

    def restore_returns(self, rows):
        self.assertNotEqual(self.rows(), rows)
        self.dropped("restore", "shop.0002_change")
        self.assertEqual(self.rows(), rows)

    def migrate_and_pause(self, during_pause, **environment):
        waiting = "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted"
        with self.postgres.connect(self.shop.database) as holder, ThreadPoolExecutor() as pool:
            with holder.transaction():
                holder.execute("SELECT pg_advisory_xact_lock(7)")
                run = pool.submit(self.manage, "migrate", **environment)
                wait_until("the migration pauses", lambda: self.shop.query(waiting) or run.done())
                during_pause(pool)
            return run.result()

    def test_the_forecast_follows_relations_and_helpers(self):
        self.shop.write("shop/helpers.py", HELPERS)
        said = self.manage("shell", "-c", FORECASTING.format(lines=list(FORECASTS)))
        self.assertEqual(json.loads(said[said.index("{") :]), FORECASTS)

    def test_a_related_manager_is_kept_beside_a_request_that_waits_for_the_migration(self):
        requests = []

        def insert_item(pool):
            sql = "INSERT INTO shop_item (name, order_id) VALUES ('new', 60); DELETE FROM shop_item WHERE name = ''"
            requests.append(pool.submit(self.execute, sql))
            wait_until(
                "the request waits", lambda: self.shop.query("SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted")
            )

        self.change(code=f"for order in list(orders.select_for_update()): {PAUSE}; order.item_set.update(name='-')")
        self.assertIn("kept 120 changed rows of shop_item", self.migrate_and_pause(insert_item, **REQUIRE))
        requests[0].result()
        self.assertEqual(self.shop.query("SELECT order_id FROM shop_item WHERE name = 'new'"), [(60,)])

    def test_an_iterator_reads_a_table_that_the_migration_has_altered(self):
        before = self.rows()
        self.change(f"{ADD_SIZE}, {PYTHON}", "for order in orders.iterator(10): order.note = ''; order.save()", start=UNFORESEEN)
        self.manage("migrate", **REQUIRE)
        self.restore_returns(before)

    def test_the_rename_of_a_content_type_is_not_kept_but_other_changes_to_that_table_are(self):
        self.shop.apps += " django.contrib.contenttypes"
        self.manage("migrate")
        self.execute("INSERT INTO django_content_type (app_label, model) VALUES ('old', 'stale')")
        purge = "sql(\"DELETE FROM django_content_type WHERE app_label = 'old'\")"
        self.change(f'migrations.RenameModel("Item", "Line"), {PYTHON}', purge)
        self.assertIn("kept 1 changed row of", self.manage("migrate", **REQUIRE, **UNFENCED))
        self.dropped("restore", "shop.0002_change")
        types = self.shop.query("SELECT model FROM django_content_type WHERE app_label IN ('shop', 'old') AND model <> 'order' ORDER BY 1")
        self.assertEqual(types, [("line",), ("stale",)])

    def assert_refused_before_the_start(self, reason, **environment):
        self.assertIn(reason, self.manage("migrate", code=1, **REQUIRE, **environment))
        self.assertEqual(self.shop.query("SELECT 1 FROM pg_attribute WHERE attrelid = 'shop_order'::regclass AND attname = 'size'"), [])

    def test_require_refuses_before_the_first_commit(self):
        fill = f"{ADD_SIZE}, RunPython(change, atomic=True)"
        function = "CREATE FUNCTION purge() RETURNS void LANGUAGE sql AS 'DELETE FROM tags'"
        for operations, reason in (
            (f"{ADD_SIZE}, RunSQL('BEGIN; INSERT INTO tags VALUES (0); COMMIT')", "ends its transaction"),
            (f"{ADD_SIZE}, RunSQL({function!r}), RunSQL('SELECT purge()')", "outside a transaction"),
            (f'{fill}, migrations.AlterField("Order", "size", models.IntegerField(default=0))', "AlterField replaces NULLs"),
        ):
            self.change(operations, "orders.update(size=1)", atomic=False)
            self.assert_refused_before_the_start(reason)

        self.change(fill, "for order in orders.all(): order.item_set.update(name='')", atomic=False)
        with self.postgres.connect(self.shop.database) as writer:
            writer.execute("BEGIN; LOCK shop_item IN ROW EXCLUSIVE MODE")
            self.assert_refused_before_the_start("shop_item: the table stayed locked", SYZYGY_LOCK_PATIENCE="100ms", **UNFENCED)
        self.assertIn("kept 120 changed rows", self.manage("migrate", **REQUIRE))

    def test_busy_tables_share_one_deadline_for_arming_and_one_for_removal(self):
        def long_waits(said):
            return set(re.findall(r"waiting for a lock on (\w+)", said))

        busy = "BEGIN; LOCK shop_order, shop_item IN ROW EXCLUSIVE MODE"
        times = {"SYZYGY_LOCK_TIMEOUT": "600ms", "SYZYGY_LOCK_PATIENCE": "3s"}
        self.change(code=f"orders.filter(id=0).delete(); sql('UPDATE tags SET order_id = NULL'); {PAUSE}")
        with self.postgres.connect(self.shop.database) as writer:
            writer.execute(busy)
            said = self.manage("migrate", **TRY, **times)
        self.assertIn("kept 60 changed rows of tags", said)
        self.assertEqual(len(long_waits(said)), 1, said)

        self.reset_database()
        with self.postgres.connect(self.shop.database) as writer:
            said = self.migrate_and_pause(lambda _: writer.execute(busy), **TRY, **times)
        self.assertEqual((len(long_waits(said)), self.triggers()), (1, ["A", "A"]), said)

    def test_expiry_leaves_a_copy_that_another_alias_reads_on_a_standby(self):
        primary = self.enterContext(closing(Server(self.enterContext(closing(Image())).data)))
        standby = self.enterContext(closing(Standby(primary, "max_standby_streaming_delay = -1")))
        self.shop.write("settings.py", self.settings + f'DATABASES["replica"] = {{**DATABASES["default"], "PORT": {standby.port}}}\n')
        there = {"SHOP_PORT": str(primary.port), "SHOP_DATABASE": "postgres", "SYZYGY_PARTY": "", **UNFENCED, **TRY}
        self.manage("migrate", **there)
        self.change(code="orders.create(); orders.update(note='')")
        self.manage("migrate", **there)
        expire = """UPDATE pg_description SET description = regexp_replace(description, '"expires_at": [0-9]+', '"expires_at": 1')"""
        ((log,),) = primary.administer(expire + " WHERE description ~ '^syzygy:copy' RETURNING objoid::regclass::text")
        standby.catch_up()
        with standby.connect("postgres") as dump, dump.transaction():
            dump.execute(f"SELECT FROM {log}")
            self.assertNotIn("expired", self.manage("migrate", **there))
        self.assertIn("removed the expired copy", self.manage("migrate", **there))


if __name__ == "__main__":
    unittest.main()
