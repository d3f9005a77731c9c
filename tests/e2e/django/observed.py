"""A project whose orders have items, with Django's cascade, and tags, with the database's. Its test writes the migration 0002_change."""

import os
import subprocess
import textwrap

from .forked import run_forked
from .shop import INITIAL, SETTINGS, Shop
from .staged import StagedTest

KEEP = 'SYZYGY_KEEP_DROPPED = "7d"\n'
UNFENCED = {"SYZYGY_TARGET": ""}
ORDERS = 60
_FIRST = f"""{INITIAL}, migrations.AddField("Order", "total", models.IntegerField(null=True)),
    migrations.CreateModel("Item", [("id", models.BigAutoField(primary_key=True)), ("name", models.TextField()),
        ("order", models.ForeignKey("Order", models.CASCADE))])"""
_ROWS = f"""
CREATE TABLE tags (id int PRIMARY KEY, order_id bigint REFERENCES shop_order ON DELETE CASCADE);
INSERT INTO shop_order (note, total) SELECT 'secret ' || n, n FROM generate_series(1, {ORDERS}) n;
INSERT INTO shop_item (name, order_id) SELECT 'item', id FROM shop_order, generate_series(1, 2) ORDER BY id;
INSERT INTO tags SELECT id, id FROM shop_order;
ANALYZE shop_order, tags
"""
_MIGRATION = """
import os, signal
from django.db import connection, migrations, models, transaction
from django.db.migrations import RunPython, RunSQL
from syzygy_client.operations import ForEachRow
from syzygy_client.database.rows import loop

loop.BATCH_ROWS_MAX = 10

def sql(text):
    with connection.cursor() as cursor:
        cursor.execute(text)

def change(apps, row):
{code}

class Migration(migrations.Migration):
    stage, atomic, no_copy = "post_deploy", {atomic}, {no_copy}
    dependencies = [("shop", "0001_initial")]
    operations = [{operations}]
"""
PYTHON = "RunPython(change, RunPython.noop)"
LOOP = 'ForEachRow("Order", change)'
ORDERS_OF_APPS = 'orders = apps.get_model("shop", "Order").objects\n'


class ObservedTest(StagedTest):
    settings = SETTINGS

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.template = Shop(cls.daemon, cls.postgres, {"0001_initial": _FIRST})
        cls.addClassCleanup(cls.template.close)
        cls.template.apps = "syzygy_client"
        run_forked(["manage.py", "migrate"], cls.template.scratch.path, cls.template.environment("")).check_returncode()
        with cls.postgres.connect(cls.template.database) as connection:
            connection.execute(_ROWS)

    def setUp(self):
        self.shop = Shop(self.daemon, self.postgres, {"0001_initial": _FIRST}, database="observed")
        self.addCleanup(self.shop.close)
        self.shop.apps = "syzygy_client"
        self.shop.write("settings.py", self.settings)
        self.reset_database()

    def reset_database(self):
        with self.postgres.connect("postgres") as connection:
            self.postgres.drop_database("observed")
            connection.execute(f"CREATE DATABASE observed TEMPLATE {self.template.database}")

    def change(self, operations=PYTHON, code="pass", atomic=True, no_copy=False, start=ORDERS_OF_APPS):
        body = textwrap.indent(start + textwrap.dedent(code), "    ")
        text = _MIGRATION.format(code=body, operations=operations, atomic=atomic and operations != LOOP, no_copy=no_copy)
        self.shop.write("shop/migrations/0002_change.py", text)

    def migrate(self, *words, **environment):
        return run_forked(["manage.py", "migrate", *words], self.shop.scratch.path, {**self.shop.environment("eu-west"), **environment})

    def execute(self, sql):
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute(sql)

    def rows(self, connection=None):
        if connection is None:
            with self.postgres.connect(self.shop.database) as connection:
                return self.rows(connection)
        sources = ("id, note, total FROM shop_order", "* FROM shop_item", "* FROM tags")
        return [connection.execute(f"SELECT {source} ORDER BY id").fetchall() for source in sources]

    def triggers(self):
        """The state of each keeping trigger, as in pg_trigger.tgenabled."""
        return [state for (state,) in self.shop.query("SELECT tgenabled FROM pg_trigger WHERE tgname ~ '^~syzygy_keep_'")]

    def dropped(self, *words):
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{self.shop.database}"
        command = [os.environ["SYZYGY"], "dropped", *words, "--database", url]
        done = subprocess.run(
            command, capture_output=True, text=True, cwd=self.shop.scratch.path, env={**os.environ, "SYZYGY_DAEMON": self.daemon.grpc}
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr
