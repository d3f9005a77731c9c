"""django-tenants, with the public schema as the lead. ``./dev check django-tenants`` runs this and django/test_tenants_oracle.py."""

import json
import signal
import unittest

from ..django.tenant_site import CUSTOMERS, ORDERS, TenantCase
from ..support.processes import wait_until

NAME, TITLE, FAX = (
    "name = TextField(default='', db_index=True)",
    "title = TextField(default='', db_index=True)",
    "fax = TextField(null=True)",
)
PHONE = "phone = TextField(null=True)"
ALL = {"acme", "default", "Odd %s {name}"}
HANDLERS = """
from django.db import connection
from django.db.models.signals import post_migrate
def installed(sender, **_):
    if sender.label == "shop":
        print("post_migrate in", connection.schema_name)
post_migrate.connect(installed)
"""
TYPES = """
HAS_MULTI_TYPE_TENANTS, MULTI_TYPE_DATABASE_FIELD = True, "kind"
TENANT_TYPES = {"public": {"APPS": SHARED_APPS}, "full": {"APPS": TENANT_APPS}, "lite": {"APPS": TENANT_APPS[:1]}}
"""
NOTE_TYPE = """
def note_type(apps, editor):
    Order = apps.get_model("shop", "Order")
    Order.objects.update(name=apps.get_model("contenttypes", "ContentType").objects.get_for_model(Order).pk)
"""
TEST_CASE = """
from django_tenants.test.cases import TenantTestCase
from shop.models import Order
class OrderTest(TenantTestCase):
    def test(self):
        Order.objects.create()
"""
BASE_COMMAND = """
from django.core.management.commands import migrate
from django.db import connection
class Command(migrate.Command):
    def handle(self, *args, **options):
        super().handle(*args, **options)
        print("own command in", connection.schema_name)
"""


class DeployedCase(TenantCase):
    def setUp(self):
        super().setUp()
        self.release("v1", Order=[NAME, FAX])
        self.manage("migrate", "--pre-deploy", release="v1")
        self.ends(self.sign_up("v1", "acme", "default", "Odd %s {name}"))
        self.sql(";".join(f"INSERT INTO \"{name}\".shop_order (name, fax) VALUES ('first', '{name}')" for name in ALL))

    def replace_v1(self):
        self.report("v1")
        self.report("v2")
        self.report("v1", ended=True)

    def assert_faxes(self):
        for name in ALL:
            self.assertEqual(self.site.query(f'SELECT fax FROM "{name}".shop_order'), [(name,)])


class GateTest(DeployedCase):
    def test_no_spelling_passes_the_gate(self):
        self.release("v2", answers="y\n", Order=[TITLE, FAX])
        self.report("v1")
        self.assertIn("--pre-deploy", self.manage("migrate_schemas", "--schema=acme", release="v2", code=65))
        self.manage("migrate", "--check", release="v2", code=1)
        self.manage("migrate_schemas", "--shared", "--pre-deploy", release="v2")
        self.assertIn("this release can run", self.manage("migrate", "--check", release="v2"))
        self.manage("migrate_schemas", "--check", "--post-deploy", release="v2", code=1)
        self.report("v2")
        for self.site.apps in ORDERS:
            self.assertNotIn("syzygy_client.W", self.manage("migrate", "--deployed", release="v2"))
            self.manage("migrate_schemas", "--executor=multiprocessing", release="v2")
        for words in (["migrate", "--tenant"], ["migrate", "--schema=acme"], ["tenant_command", "migrate", "--schema=acme"]):
            self.manage(*words, release="v2")
        self.manage("migrate", "--schema=acme", "shop", "0003", release="v2", code=65)
        self.manage("migrate", "--shared", "shop", "zero", release="v2", code=2)
        self.assertEqual((self.having("name"), self.having("title")), (ALL, ALL))
        self.report("v1", ended=True)
        self.manage("migrate_schemas", "--deployed", release="v2")
        self.assertEqual(self.having("name"), set())
        self.assert_all_equal()

    def test_a_failing_tenant_a_pause_and_a_revert(self):
        self.release("v2", answers="n\n", Order=[NAME, PHONE])
        self.sql("ALTER TABLE acme.shop_order ADD phone text")
        self.assertRegex(
            self.manage("migrate", "--pre-deploy", release="v2", code=1), "(?s)applied in 2 of 3 tenants.*tenant acme: .*phone"
        )
        self.assertEqual(self.site.recorded(), ["0001_initial"])
        self.assertIn("acme", self.syzygy("status"))
        self.sql("ALTER TABLE acme.shop_order DROP phone")
        self.manage("migrate", "--pre-deploy", release="v2")

        self.replace_v1()
        with self.stopped_in("acme", lambda: self.start("v2", "migrate", "--deployed")) as applier:
            self.gate("--pause")
        self.assertIn("gate is paused", self.ends(applier))
        self.manage("migrate", "--schema=default", release="v2", code=86)
        self.manage("migrate", "--pre-deploy", release="v2")
        self.assertLessEqual(ALL - {"acme"}, self.having("fax"))
        self.gate("--resume")
        self.manage("migrate", release="v2")
        self.assertEqual(self.having("fax"), set())

        revert = self.manage("migrate", "--pre-deploy", release="v1", code=65).rpartition("manage.py")[2].splitlines()[0].split()
        with self.stopped_in("default", lambda: self.start("v2", *revert)) as applier:
            applier.stop(signal.SIGKILL)
        self.follow(applier.output(), "syzygy dropped restore")
        self.assertIn("has not reached every tenant", self.manage("migrate", release="v2", code=65))
        self.follow(self.manage(*revert, release="v2"), "syzygy dropped restore")
        self.manage("migrate", "--pre-deploy", release="v1")
        self.assert_faxes()
        self.assert_all_equal()


class SignUpTest(DeployedCase):
    def test_the_wait_for_another_migration_ends(self):
        with self.postgres.connect(self.site.database) as holder:
            holder.execute("BEGIN; SELECT FROM syzygy.fence FOR UPDATE")
            clone = self.sign_up("v1", "clone", TEMPLATE="acme", SYZYGY_LOCK_PATIENCE="1s")
            self.assertIn("another process runs in tenant acme", self.ends(clone, code=85))
            self.assertEqual(set(self.tenants()), ALL)
            self.sql("DROP TABLE syzygy.tenant_notes")
            first = self.start("v1", "migrate", "--pre-deploy", SYZYGY_LOCK_PATIENCE="1s")
            self.assertIn("another process runs in the public schema", self.ends(first, code=85))
        self.ends(self.sign_up("v1", "clone", TEMPLATE="acme"))

    def test_a_new_tenant_serves_both_releases(self):
        self.release("v2", answers="y\n", Order=[TITLE, FAX], Line=["order = ForeignKey(Order, CASCADE)"])
        uncommitted = self.sign_up("v1", "late", atomic=True, STOP_BEFORE_COMMIT="1")
        self.site.waits(uncommitted, "stopped")
        applier = self.start("v2", "migrate", "--pre-deploy")
        self.site.waits(applier, "waiting for the transaction that creates a new tenant")
        self.assertEqual(self.site.recorded(), ["0001_initial"])
        uncommitted.popen.send_signal(signal.SIGUSR1)
        self.ends(uncommitted)
        self.ends(applier)

        self.assertIn("lacks the applied migration shop.0002", self.ends(self.sign_up("v1", "refused"), code=65))
        self.assertEqual(self.site.query("SELECT to_regnamespace('refused')"), [(None,)])
        self.ends(self.sign_up("v2", "plain"))
        self.ends(self.sign_up("v2", "atomic", atomic=True))
        self.ends(self.sign_up("v2", "clone", TEMPLATE="acme"))
        self.ends(self.sign_up("v1", "old_clone", atomic=True, TEMPLATE="acme"))
        new = ["late", "plain", "atomic", "clone", "old_clone"]
        self.assertEqual(self.tenants()[3:], new)
        each = f"from django.db import connection\nfor name in {new}:\n    connection.set_schema(name)\n    "
        self.code(each + "Line.objects.create(order=Order.objects.create(title=name))", release="v2")
        self.code(each + "Order.objects.get(name=name).delete()", release="v1")
        self.replace_v1()
        self.manage("migrate", "--deployed", release="v2")
        self.assert_all_equal()


class ProjectTest(DeployedCase):
    regions = []

    def test_an_app_in_both_lists_with_an_extension_a_shared_key_and_a_squash(self):
        self.manage("migrate", "shop", "zero", "--shared", "--fake")
        self.settings('SHARED_APPS.append("shop")')
        self.sql("DELETE FROM syzygy.history")  # as before this package was installed
        self.follow(self.manage("migrate", "--pre-deploy", code=65), "python manage.py migrate")
        self.add_migration("trigrams", "TrigramExtension()", "from django.contrib.postgres.operations import *", stage="pre_deploy")
        self.site.write("customers/models.py", CUSTOMERS + "from django.db import models\nclass Plan(models.Model): pass\n")
        self.release("v2", Order=[NAME, "plan = ForeignKey('customers.Plan', CASCADE, null=True)"])
        self.manage("migrate", "--pre-deploy", "--check", code=1)
        self.manage("migrate", "--pre-deploy")
        self.manage("migrate", "--pre-deploy", "--check")
        self.manage("migrate", "--pre-deploy", "--wait")
        self.assertIn("add --pre-deploy", self.manage("migrate", "--check", code=1))
        self.assertEqual(
            self.site.query("SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'pg_trgm'"), [("public",)]
        )

        self.manage("squashmigrations", "shop", "0004", "--noinput")
        self.build("squashed")
        self.ends(self.sign_up("squashed", "between"))
        self.assertEqual(self.having("fax"), {*ALL, "public", "between"})
        self.manage("migrate", "--post-deploy")
        self.ends(self.sign_up("squashed", "after"))
        self.ends(self.sign_up("v2", "unsquashed"))
        self.manage("migrate")
        self.assert_all_equal()

    def test_changed_rows_and_a_rehearsal(self):
        self.settings('SYZYGY_KEEP_CHANGED = "require"')
        self.add_migration("wrong", "migrations.RunSQL(\"UPDATE shop_order SET fax = 'wrong'\")", stage="post_deploy")
        self.follow(self.manage("migrate"), "syzygy dropped restore")
        self.assert_faxes()
        self.add_migration("rename", 'migrations.RenameModel("Order", "Sale")', stage="post_deploy")
        self.add_migration("purge", 'migrations.RunSQL("DELETE FROM shop_sale")', stage="post_deploy")
        self.sql("CREATE SCHEMA syzygy_rehearsal")
        self.assertRegex(self.manage("migrate", "--rehearse"), "shop.0004_purge in acme .* acme.shop_sale +1 deleted")
        self.assertEqual(self.site.query("SELECT model FROM acme.django_content_type WHERE app_label = 'shop'"), [("sale",)])
        self.assert_all_equal()

    def test_a_lost_connection_is_no_failure_of_a_tenant(self):
        self.release("v2", answers="y\n", Order=[TITLE, FAX])
        with self.stopped_in("acme", lambda: self.start("v2", "migrate", "--pre-deploy")) as applier:
            applier.popen.send_signal(signal.SIGSTOP)
        terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE state = 'idle in transaction'"
        wait_until("its session has ended", lambda: self.site.query(terminate))
        applier.popen.send_signal(signal.SIGCONT)
        self.ends(applier)
        self.assertEqual(self.having("title"), ALL)

    def test_nothing_passes_from_one_tenant_to_the_next(self):
        self.sql("UPDATE acme.django_content_type SET id = id + 100")
        sql = "CREATE TEMP TABLE IF NOT EXISTS seen AS TABLE shop_order; UPDATE shop_order SET fax = seen.fax FROM seen"
        self.add_migration("temporary", f"migrations.RunSQL({sql!r})")
        self.add_migration("cached", "migrations.RunPython(note_type)", NOTE_TYPE)
        self.manage("migrate", "--schema=acme", "shop", "0002", "--pre-deploy", code=65)
        self.manage("migrate")
        self.assert_faxes()
        for name in ALL:
            noted = f'SELECT model FROM "{name}".shop_order JOIN "{name}".django_content_type known ON known.id::text = name'
            self.assertEqual(self.site.query(noted), [("order",)], name)

    def test_a_test_case_of_django_tenants(self):
        self.site.write("shop/tests.py", TEST_CASE)
        self.assertIn("Ran 1 test", self.manage("test", "shop"))

    def test_types_of_tenants(self):
        self.site.write(
            "customers/models.py",
            CUSTOMERS.replace("clone_mode", "from django.db import models\n    kind = models.TextField(default='full')\n    clone_mode"),
        )
        self.manage("makemigrations")
        self.manage("migrate")
        self.settings(TYPES)
        self.code("from customers.models import *; Customer.objects.create(schema_name='lite', kind='lite')")
        self.release("v2", Order=[NAME, FAX, PHONE])
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.having("phone"), ALL)


class WithoutDaemonTest(DeployedCase):
    regions = []

    def shop(self):
        site = super().shop()
        site.target = ""
        return site

    def test_the_hooks_of_a_project_reach_every_tenant(self):
        self.site.write("shop/management/__init__.py", HANDLERS)
        self.site.write("base.py", BASE_COMMAND)
        self.release("v2", Order=[NAME])
        self.assertEqual(self.manage("migrate", "--pre-deploy").count("post_migrate in"), 4)
        self.settings('TENANT_BASE_MIGRATE_COMMAND = "base.Command"')
        self.assertEqual(self.manage("migrate", "--pre-deploy").count("own command in"), 4)
        self.assertEqual(self.having("fax"), ALL)

        self.settings()
        said = self.manage("migrate", "--output=json", "-v0")
        self.assertEqual(json.loads(said[said.index("{\n") :])["tenants"], {"total": 3, "behind": 0, "failed": 0})
        self.release("v3", "--take-back", Order=[NAME, FAX])
        self.follow(self.manage("migrate", "--pre-deploy", code=65), "syzygy dropped restore")
        self.manage("migrate", "--pre-deploy")
        self.assert_faxes()

    def test_the_linter_finds_the_sql_that_migrate_would_refuse(self):
        function = "CREATE FUNCTION one() RETURNS int LANGUAGE sql SET search_path = public AS 'SELECT 1'"
        self.add_migration("path", f'migrations.RunSQL("{function}", "")', stage="pre_deploy")
        self.assertRegex(self.manage("syzygylint", "--unapplied", code=1), r"(?s)error: .*\[leaves-tenant\].*FROM CURRENT")
        self.assertNotIn("leaves-tenant", self.manage("syzygylint"))
        path = self.root / "shop/migrations/0002_path.py"
        path.write_text(path.read_text().replace("CREATE", r"-- syzygy:allow-shared\nCREATE"))
        self.manage("syzygylint", "--unapplied")
        self.manage("migrate")

    def test_sql_that_would_leave_a_tenant_stops_the_release_before_its_first_migration(self):
        self.add_migration("phone", 'migrations.RunSQL("ALTER TABLE shop_order ADD phone text")', stage="pre_deploy")
        function = "CREATE FUNCTION one() RETURNS int LANGUAGE sql SET search_path = public AS 'SELECT 1'"
        self.add_migration("path", f'migrations.RunSQL("{function}", "")', stage="post_deploy")
        self.assertIn("shop.0003_path was not applied", self.manage("migrate", "--pre-deploy", code=65))
        self.assertEqual(self.having("phone"), set())

    def test_the_other_commands_see_the_tenants(self):
        self.add_migration("index", 'migrations.RunSQL("CREATE INDEX by_fax ON shop_order (fax)")', atomic=False, stage="pre_deploy")
        self.assertIn("create-index", self.manage("syzygylint", "shop.0002", "--warnings-as-errors", code=1))
        self.assertIn("--schema", self.manage("syzygysplit", "shop.0002", "--inspect", code=2))
        self.build("v2")
        with self.stopped_in("acme", lambda: self.start("v2", "migrate")) as applier:
            applier.stop(signal.SIGKILL)
            self.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_locks WHERE NOT granted")
        self.assertIn("tenant acme: shop.0002_index was begun", self.manage("migrate", code=84))
        said = self.manage("syzygyresolve", code=2).replace("complete:    ", "complete: ")
        self.follow(said, "python manage.py syzygyresolve shop.0002_index --as succeeded")
        self.manage("migrate")

        self.release("v3", answers="y\n", Order=[TITLE, FAX])
        with self.stopped_in("default", lambda: self.start("v3", "migrate", "--pre-deploy")) as applier:
            applier.stop(signal.SIGKILL)
        self.follow(self.manage("syzygysplit", "shop.0003", "--abandon", code=65), "python manage.py migrate")
        self.assertEqual(self.having("title"), set())
        self.assert_all_equal()


if __name__ == "__main__":
    unittest.main()
