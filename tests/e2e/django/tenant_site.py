"""A base for tests with a django-tenants project: `customers` is shared, and `shop` belongs to the tenants."""

import os
import re
import subprocess
from contextlib import contextmanager

from ..support.daemon import post_json
from ..support.processes import BOUND, wait_until
from .developer import DeveloperCase
from .forked import ForkedProcess

SETTINGS = """
DATABASES["default"]["ENGINE"] = "django_tenants.postgresql_backend"
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
SHARED_APPS = [*os.environ["SHOP_APPS"].split(), "django.contrib.contenttypes", "customers"]
TENANT_APPS = ["django.contrib.contenttypes", "shop"]
INSTALLED_APPS = [*SHARED_APPS, "shop"]
TENANT_MODEL, TENANT_DOMAIN_MODEL = "customers.Customer", "customers.Domain"
TENANT_BASE_SCHEMA = os.environ.get("TEMPLATE", "")
TENANT_CREATION_FAKES_MIGRATIONS = bool(TENANT_BASE_SCHEMA)
SYZYGY_KEEP_DROPPED = "7d"
"""
CUSTOMERS = """
from django_tenants.models import DomainMixin, TenantMixin
class Customer(TenantMixin):
    clone_mode = "NODATA"
class Domain(DomainMixin):
    pass
"""
SIGN_UP = """
import os, signal
from contextlib import nullcontext
from django.db import transaction
from customers.models import *
for name in {names!r}:
    with transaction.atomic() if {atomic} else nullcontext():
        Domain.objects.create(domain=name, tenant=Customer.objects.create(schema_name=name))
        if "STOP_BEFORE_COMMIT" in os.environ:
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
            print("stopped")
            signal.sigwait([signal.SIGUSR1])
"""
ORDERS = ("syzygy_client django_tenants", "django_tenants syzygy_client")


class TenantCase(DeveloperCase):
    regions = ["eu"]

    def setUp(self):
        super().setUp()
        self.site.apps = ORDERS[0]
        self.site.write("customers/models.py", CUSTOMERS)
        self.site.write("customers/migrations/__init__.py", "")
        self.url = f"{self.postgres.url.rpartition('/')[0]}/{self.site.database}"

    def settings(self, text=""):
        rounds = f'SYZYGY = {{"regions": {self.regions}, "on_blocked": "terminate"}}\n' if self.regions else ""
        super().settings(SETTINGS + rounds + text)

    def release(self, name, *flags, answers="", **models):
        self.models(**models)
        self.manage("makemigrations", *flags, answers=answers)
        self.build(name)

    def add_migration(self, name, operation, head="", **attributes):
        last = max(file for file in self.files() if file.endswith(".py"))[:-3]
        attributes.update(dependencies=[("shop", last)])
        body = "".join(f"    {key} = {value!r}\n" for key, value in attributes.items())
        text = f"from django.db import migrations\n{head}\nclass Migration(migrations.Migration):\n{body}    operations = [{operation}]\n"
        self.site.write(f"shop/migrations/{int(last[:4]) + 1:04}_{name}.py", text)

    def start(self, release, *words, region="eu", **environment):
        env = {**self.site.environment(region), "SYZYGY_RELEASE": release, **environment}
        log = self.root / "images" / f"{len(self.site.processes)}.log"
        self.site.processes.append(ForkedProcess("eu-west", [str(self.root / "images" / release / "manage.py"), *words], str(log), env))
        return self.site.processes[-1]

    def ends(self, process, code=0):
        self.assertEqual(process.wait(), code, process.output())
        return process.output()

    def sign_up(self, release, *names, atomic=False, **environment):
        return self.start(release, "shell", "-v0", "-c", SIGN_UP.format(names=names, atomic=atomic), **environment)

    def report(self, release, region="eu", ended=False, instance=""):
        report = {"party": region, "release": release, "instance": instance or f"{region}-{release}", "ended": ended}
        post_json(f"{self.daemon.url}/v1/targets/{self.site.target}/presences", report)

    def syzygy(self, *words, code=0):
        env = {**os.environ, "SYZYGY_DAEMON": self.daemon.grpc, "SYZYGY_TARGET": self.site.target}
        done = subprocess.run([os.environ["SYZYGY"], *words], env=env, cwd=self.root, capture_output=True, text=True, timeout=BOUND)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def gate(self, flag):
        self.syzygy("presence", "gate", flag, "--reason", "a test")

    def sql(self, text):
        with self.postgres.connect(self.site.database) as connection:
            connection.execute(text)

    def tenants(self):
        return [name for (name,) in self.site.query("SELECT schema_name FROM customers_customer ORDER BY id")]

    def having(self, column):
        sql = f"SELECT table_schema FROM information_schema.columns WHERE table_name = 'shop_order' AND column_name = '{column}'"
        return {name for (name,) in self.site.query(sql)}

    def dump(self, *flags):
        return subprocess.run([self.postgres.program("pg_dump"), *flags, self.url], check=True, capture_output=True, text=True).stdout

    def assert_all_equal(self):
        """In their histories, columns, constraints, indexes, triggers, functions and content types."""
        with self.postgres.connect(self.site.database) as connection:
            history = set(connection.execute("SELECT app, name FROM django_migrations"))
            found = {}
            for tenant in self.tenants():
                connection.execute("SELECT set_config('search_path', quote_ident(%s), false)", [tenant])
                self.assertCountEqual(connection.execute("SELECT app, name FROM django_migrations").fetchall(), history, tenant)
                found[tenant] = sorted(re.sub(r"INDEX \S+", "INDEX", text) for (text,) in connection.execute(_OBJECTS))
        for tenant, objects in found.items():
            self.assertEqual(objects, next(iter(found.values())), tenant)
            self.assertNotRegex("\n".join(objects), "syzygy|ON DELETE")

    @contextmanager
    def stopped_in(self, tenant, start):
        """Yields the process of `start` while it is about to record a migration in that tenant."""
        with self.postgres.connect(self.site.database) as holder, self.postgres.connect(self.site.database) as observer:
            holder.execute(f'BEGIN; LOCK "{tenant}".django_migrations IN SHARE MODE')  # a query's snapshot would block index builds
            process = start()
            waits = f"SELECT 1 FROM pg_locks WHERE NOT granted AND relation = '\"{tenant}\".django_migrations'::regclass"
            wait_until(f"the applier is in {tenant}", lambda: observer.execute(waits).fetchall() or not process.running())
            self.assertTrue(process.running(), process.output())
            yield process


_OBJECTS = """
WITH tables AS (SELECT c.oid, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
                WHERE nspname = current_schema() AND relkind = 'r' AND relname <> 'syzygy_row_cursors')
SELECT concat_ws(' ', relname, attname, format_type(atttypid, atttypmod), attnotnull, atthasdef)
  FROM tables JOIN pg_attribute ON attrelid = oid AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT relname || ' ' || pg_get_constraintdef(k.oid) FROM tables t JOIN pg_constraint k ON conrelid = t.oid
UNION ALL SELECT pg_get_indexdef(indexrelid, 0, true) FROM tables JOIN pg_index ON indrelid = oid
UNION ALL SELECT tgname FROM tables t JOIN pg_trigger ON tgrelid = t.oid AND NOT tgisinternal
UNION ALL SELECT proname FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname = current_schema()
UNION ALL SELECT app_label || '.' || model FROM django_content_type
"""
