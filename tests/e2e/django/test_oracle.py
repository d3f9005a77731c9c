"""Installing syzygy_client never changes what a migration does.

Each test migrates two databases from the same files, one with plain Django and one with the app, and compares exit codes, schemas, rows and
calls of Python code. Run by ctest (e2e_django_oracle) through in_venv.py. $SYZYGYD names the daemon.
"""

import os
import re
import subprocess
import sys
import unittest
from collections.abc import Callable
from typing import NamedTuple

from ..support.daemon import Daemon
from ..support.postgres import Postgres, _binaries
from ..support.processes import Process, wait_until
from .shop import PARTIES, SETTINGS, Shop

CODE = """
import os
from django.db import connection, models, transaction
def log(text):
    with open(os.path.join(os.path.dirname(__file__), "calls"), "a") as file:
        print(text, file=file)
def show(name):
    with connection.cursor() as cursor:
        cursor.execute(f"SHOW {name}")
        return cursor.fetchone()[0]
def add(apps, editor):
    log("add")
    apps.get_model("shop", "Order").objects.update(weight=models.F("weight") + 100)
def gate(apps, editor):
    editor.execute("SELECT pg_advisory_xact_lock(1)")
def describe(apps, editor):
    log((editor.connection.in_atomic_block, editor.connection.savepoint_ids, show("transaction_isolation"), show("lock_timeout")))
    transaction.on_commit(lambda: log("committed"))
def serializable(apps, editor):
    log("serializable")
    editor.execute("SET LOCAL work_mem = '7MB'")
    editor.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    log(show("work_mem"))
def leave(apps, editor):
    editor.atomic.__exit__(None, None, None)
    editor.execute("CREATE INDEX CONCURRENTLY by_weight ON shop_order (weight)")
def reenter(apps, editor):
    editor.atomic.__enter__()
def fail(apps, editor):
    raise ValueError("planned")
"""
INITIAL = (
    'migrations.CreateModel("Order", [("id", models.BigAutoField(primary_key=True)), ("weight", models.IntegerField(null=True))]), '
    'migrations.RunSQL("INSERT INTO shop_order (weight) VALUES (5)", "")'
)
LABEL = 'migrations.AddField("Order", "label", models.TextField(null=True))'
INDEX = 'migrations.AddIndex("Order", models.Index(fields=["weight"], name="by_weight"))'
NOT_NULL = 'migrations.AlterField("Order", "weight", models.IntegerField())'
SECOND_ALIAS = 'DATABASES["direct"] = dict(DATABASES["default"])\n'
SERIALIZABLE = """
from django.db.backends.postgresql.psycopg_any import IsolationLevel
DATABASES["default"]["OPTIONS"] = {"isolation_level": IsolationLevel.SERIALIZABLE}
"""
ZERO_DOWNTIME = 'DATABASES["default"]["ENGINE"] = "django_zero_downtime_migrations.backends.postgres"\n'
TENANTS = """
DATABASES["default"]["ENGINE"] = "django_tenants.postgresql_backend"
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
SHARED_APPS = [*os.environ["SHOP_APPS"].split(), "django_tenants", "django.contrib.contenttypes", "customers"]
TENANT_APPS = ["shop"]
INSTALLED_APPS = SHARED_APPS + TENANT_APPS
TENANT_MODEL = TENANT_DOMAIN_MODEL = "customers.Customer"
"""
CUSTOMER = """
from django.db import models
class Customer(models.Model):
    schema_name = models.TextField()
"""
CUSTOMERS = """
from django.core.management import call_command
from django.db import migrations, models
class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel("Customer", [("id", models.BigAutoField(primary_key=True)), ("schema_name", models.TextField())]),
        migrations.RunSQL("CREATE SCHEMA a; CREATE SCHEMA b; INSERT INTO customers_customer (schema_name) VALUES ('a'), ('b')"),
        migrations.RunPython(lambda *_: call_command("migrate_schemas", schema_name="a")),  # as saving a new tenant does
    ]
"""
TRIGGER = """
import pgtrigger
from django.db import models
class Order(models.Model):
    weight = models.{field}(null=True)
    class Meta:
        triggers = [pgtrigger.Protect(name="heavy", operation=pgtrigger.Delete, condition=pgtrigger.Q(old__weight__gt=1))]
"""
OWN_COMMAND = """
from django.core.management.commands import migrate
from steps import log
class Command(migrate.Command):
    def add_arguments(self, parser):
        super().add_arguments(parser)
        parser.add_argument("--branch")
    def handle(self, *args, **options):
        log("before " + options["branch"])
        super().handle(*args, **options)
        log("after")
"""


def python(*names: str) -> str:
    return ", ".join(f'migrations.RunPython(__import__("steps").{name}, __import__("steps").{name})' for name in names)


class Result(NamedTuple):
    code: int
    calls: list[str]
    recorded: list[str]
    dump: str


class OracleTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def compare(self, steps: dict[str, str], run: Callable[[Shop], int] | None = None, settings: str = "", code: int = 0) -> Result:
        results = []
        for apps in ("", "syzygy_client"):
            shop = Shop(self.daemon, self.postgres, {"0001_initial": INITIAL, **steps})
            self.addCleanup(shop.close)
            shop.apps = apps
            shop.write("settings.py", SETTINGS + settings)
            shop.write("steps.py", CODE)
            shop.write("calls", "")
            self.assertEqual(run(shop) if run else self.migrate(shop).wait(), code, shop.said())
            results.append(self.result(shop, code))
        self.assertEqual(results[1]._asdict(), results[0]._asdict(), shop.said())
        return results[1]

    def result(self, shop: Shop, code: int) -> Result:
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"
        command = [os.path.join(_binaries(), "pg_dump"), "--exclude-schema=syzygy*", "--exclude-table-data=*.django_migrations*", url]
        dump = subprocess.run(command, check=True, capture_output=True, text=True, timeout=120).stdout
        with open(os.path.join(shop.scratch.path, "calls")) as file:
            calls = file.read().splitlines()
        return Result(code, calls, shop.recorded(), re.sub(r"(?m)^\\(un)?restrict .*", "", dump))

    def migrate(self, shop: Shop, *arguments: str) -> Process:
        return shop.migrate(PARTIES[0], *arguments, quorum=0, SYZYGY_LOCK_TIMEOUT="50ms")

    def in_a_round(self, shop: Shop) -> int:
        if not shop.apps:
            return self.migrate(shop).wait()
        return max(process.wait() for process in shop.together(parties=PARTIES[:2], quorum=2).values())

    def contended(self, *arguments: str, start: str = "0001", holds: str = "SELECT FROM shop_order") -> Callable[[Shop], int]:
        """A transaction takes its locks while the migration is at `gate`, and keeps them for ten lock timeouts after it is in the way."""

        def run(shop: Shop) -> int:
            self.assertEqual(self.migrate(shop, "shop", start).wait(), 0, shop.said())
            waiting = "SELECT FROM pg_locks WHERE NOT granted AND (locktype = 'advisory') = "
            with self.postgres.connect(shop.database) as other:
                other.execute("SELECT pg_advisory_lock(1)")
                process = self.migrate(shop, *arguments)
                wait_until("it is at the gate", lambda: shop.query(waiting + "true") or not process.running())
                other.execute(f"BEGIN; {holds}; SELECT pg_advisory_unlock(1)".encode())
                wait_until("it waits", lambda: shop.query(waiting + "false") or "lock" in process.output() or not process.running())
                other.execute("SELECT pg_sleep(0.5); COMMIT")
            return process.wait()

        return run

    def test_python_before_a_contended_table_runs_once(self) -> None:
        steps = {"0002_add": f"{python('add', 'gate')}, {LABEL}"}
        result = self.compare(steps, self.contended("--database", "direct"), SECOND_ALIAS)
        self.assertEqual(result.calls, ["add"])
        self.assertIn("1\t105\t", result.dump)

    def test_python_that_waits_for_a_row_runs_once(self) -> None:
        result = self.compare({"0002_add": python("gate", "add")}, self.contended(holds="SELECT FROM shop_order FOR UPDATE"))
        self.assertEqual(result.calls, ["add"])

    def test_a_contended_revert_runs_its_python_once(self) -> None:
        steps = {"0002_add": f"{LABEL}, {python('gate')}, {python('describe')}"}
        self.compare(steps, self.contended("shop", "0001", start="0002"))

    def test_a_contended_migration_without_a_transaction(self) -> None:
        self.compare({"0002_add!": f"{python('add', 'describe', 'gate')}, {LABEL}, {python('describe')}"}, self.contended())

    def test_the_configured_isolation_level_is_kept(self) -> None:
        result = self.compare({"0002_look": f"{LABEL}, {python('describe')}"}, self.in_a_round, SERIALIZABLE)
        self.assertEqual(result.calls, ["(True, [], 'serializable', '0')", "committed"])

    def test_a_lock_before_the_first_query_sees_the_writes_that_it_waited_for(self) -> None:
        def run(shop: Shop) -> int:
            self.assertEqual(self.migrate(shop, "shop", "0001").wait(), 0, shop.said())
            with self.postgres.connect(shop.database) as writer:
                writer.execute("BEGIN; INSERT INTO shop_order (weight) VALUES (7)")
                # The keeping trigger would wait for this writer first.
                process = shop.migrate(PARTIES[0], quorum=0, SYZYGY_LOCK_TIMEOUT="50ms", SYZYGY_KEEP_CHANGED="off")
                wait_until("it waits", lambda: shop.query("SELECT FROM pg_locks WHERE NOT granted") or not process.running())
                writer.execute("COMMIT")
            return process.wait()

        lock = 'migrations.RunPython(lambda _, editor: editor.execute("LOCK shop_order"))'
        self.assertIn("2\t107\n", self.compare({"0002_add": f"{lock}, {python('add')}"}, run, SERIALIZABLE).dump)

    def test_a_migration_sets_its_isolation_level(self) -> None:
        sql = 'migrations.RunSQL("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; UPDATE shop_order SET weight = weight + 1")'
        self.compare({"0002_sql": f"{sql}, {python('describe')}", "0003_python": python("serializable", "describe")})

    def test_migrations_that_leave_their_transaction(self) -> None:
        drop = 'migrations.RunSQL("DROP INDEX by_weight")'
        self.compare(
            {
                "0002_leave": python("add", "leave", "describe"),
                "0003_reenter": f"{drop}, {python('leave', 'reenter', 'describe')}",
                "0004_commit": f'{python("add")}, migrations.RunSQL("COMMIT"), {LABEL}',
                "0005_rollback": f'{python("add")}, migrations.RunSQL("ROLLBACK"), {NOT_NULL}',
                "0006_begin!": f'migrations.RunSQL("BEGIN"), {drop}, migrations.RunSQL("ROLLBACK")',
            },
            self.in_a_round,
        )

    def test_a_failure_keeps_only_what_was_committed(self) -> None:
        result = self.compare({"0002_fail": f"{python('add', 'leave', 'reenter', 'add')}, {LABEL}, {python('fail')}"}, code=1)
        self.assertIn("1\t105\n", result.dump)

    def test_django_pg_zero_downtime_migrations(self) -> None:
        steps = {"0002_index": f"{INDEX}, {python('describe')}", "0003_not_null": NOT_NULL}
        self.assertIn("by_weight", self.compare(steps, self.in_a_round, ZERO_DOWNTIME).dump)

    def test_django_pg_zero_downtime_migrations_beside_a_reader(self) -> None:
        self.compare({"0002_label": f"{python('add', 'gate')}, {LABEL}, {NOT_NULL}"}, self.contended(), ZERO_DOWNTIME)

    def test_django_tenants(self) -> None:
        def run(shop: Shop) -> int:
            shop.write("customers/models.py", CUSTOMER)
            shop.write("customers/migrations/__init__.py", "")
            shop.write("customers/migrations/0001_initial.py", CUSTOMERS)
            return self.in_a_round(shop)

        fenced = 'if os.environ["SHOP_APPS"]:\n    TENANT_BASE_MIGRATE_COMMAND = "syzygy_client.management.commands.migrate.Command"\n'
        for settings in (TENANTS, TENANTS + fenced):
            with self.subTest(fenced=settings != TENANTS):
                result = self.compare({"0002_add": f"{python('add')}, {LABEL}"}, run, settings)
                self.assertEqual((result.calls, result.dump.count("1\t105\t")), (["add", "add"], 2))

    def test_django_pgtrigger(self) -> None:
        """Its schema editor catches the error of a type change, drops the trigger and repeats the statement."""

        def run(shop: Shop) -> int:
            for field in ("IntegerField", "BigIntegerField"):
                shop.write("shop/models.py", TRIGGER.format(field=field))
                command = [sys.executable, "manage.py", "makemigrations", "--name", field.lower()]
                subprocess.run(
                    command, cwd=shop.scratch.path, env=shop.environment(PARTIES[0]), check=True, stdout=subprocess.DEVNULL, timeout=120
                )
            return self.in_a_round(shop)

        result = self.compare({}, run, 'INSTALLED_APPS.append("pgtrigger")\n')
        self.assertIn("CREATE TRIGGER pgtrigger_heavy", result.dump)
        self.assertIn("weight bigint", result.dump)

    def test_the_migrate_command_of_another_app_runs(self) -> None:
        def run(shop: Shop) -> int:
            shop.write("shop/management/commands/migrate.py", OWN_COMMAND)
            shop.write("shop/management/commands/makemigrations.py", OWN_COMMAND.replace("migrate", "makemigrations"))
            code = shop.migrate(PARTIES[0], "--branch", "north", *(["--vote"] if shop.apps else []), quorum=0).wait()
            self.assertEqual("elected" in shop.said(), bool(shop.apps))
            self.assertEqual(re.findall(r'W004\) The (\w+) command of "shop"', shop.said()), [])
            return code

        self.assertEqual(self.compare({"0002_add": python("add")}, run).calls, ["before north", "add", "after"])


if __name__ == "__main__":
    unittest.main()
