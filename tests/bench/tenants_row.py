"""A new column in 100 and in 1,000 schemas of ten tables, beside django-tenants' `migrate_schemas` on the same schemas.

The cost of a tenant is the processor time of the client and the server, less that of the same command without tenants.
`migrate_schemas` takes minutes for 1,000 schemas, so --page runs it only for 100. With --quick there are 10 and 100 schemas.
"""

import itertools
import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import django_peer
from figures import Bench, Failed, ms, times_of
from history_row import processor_seconds
from servers import Daemon, Postgres, run, until

SIZES = (100, 1_000)
TABLES = 10
GROWTH_MAX = 1.5

DJANGO_SETTINGS = """
SECRET_KEY = "bench"
SHARED_APPS, TENANT_APPS = ["django_tenants", "customers"], ["shop"]
INSTALLED_APPS = SHARED_APPS + TENANT_APPS + ["django.contrib.contenttypes"]
MIGRATION_MODULES = {{"contenttypes": None}}
TENANT_MODEL, TENANT_DOMAIN_MODEL = "customers.Customer", "customers.Domain"
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
DATABASES = {{"default": {{"ENGINE": "django_tenants.postgresql_backend", "NAME": "postgres", "USER": "bench",
                         "HOST": "127.0.0.1", "PORT": {port}}}}}
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
"""
DJANGO_CUSTOMERS = """
from django_tenants.models import DomainMixin, TenantMixin

class Customer(TenantMixin):
    class Meta:
        db_table = "customers"

class Domain(DomainMixin):
    pass
"""
DJANGO_MIGRATION = """
from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = {dependencies}
    operations = [{operations}]
"""
DJANGO_TABLES = (
    'migrations.CreateModel(f"T{n}", [("id", models.IntegerField(primary_key=True)), ("amount", models.IntegerField(null=True))]) '
    f"for n in range({TABLES})"
)
DJANGO_HISTORY = """
CREATE TABLE {0}.django_migrations (id serial, app varchar(255), name varchar(255), applied timestamptz);
INSERT INTO {0}.django_migrations (app, name, applied) VALUES ('shop', '0001', now());
"""


@dataclass(frozen=True)
class Cost:
    """In nanoseconds per tenant."""

    change: float
    idle: float


class Schemas:
    """The tenants of one server, and a project for each tool."""

    def __init__(self, root: Path, postgres: Postgres, count: int) -> None:
        self.root, self.postgres = root, postgres
        self.names = [f"tenant{number}" for number in range(count)]
        self.sql("CREATE TABLE customers (id serial, schema_name text);")
        self.sql("".join(f"CREATE SCHEMA {name};" for name in ("template", *self.names)))
        self.list_tenants()

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def sql(self, script: str) -> None:
        self.write("script.sql", script)
        run(self.postgres.bin / "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", self.root / "script.sql", self.postgres.url)

    def list_tenants(self) -> None:
        self.sql("INSERT INTO customers (schema_name) SELECT nspname FROM pg_namespace WHERE nspname LIKE 'tenant%'")

    def server_seconds(self) -> float:
        """The time of the sessions and autovacuum workers that have ended. The postmaster gets it when it collects a process."""
        pid = (self.postgres.root / "postmaster.pid").read_text().split()[0]
        until(
            lambda: not any("bench" in line or "defunct" in line for line in run("ps", "-o", "args=", "--ppid", pid).splitlines()),
            "the sessions end",
        )
        fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def seconds(self, command: list[str | Path]) -> float:
        before = self.server_seconds()
        return processor_seconds(command, self.root) + self.server_seconds() - before

    def measurement(self, command: list[str | Path], add_column: Callable[[int], None]) -> Callable[[], Cost]:
        """`add_column` writes the migration with the given number."""
        self.sql("VACUUM ANALYZE; DELETE FROM customers")
        start = min(self.seconds(command) for _ in range(2))
        self.list_tenants()
        columns = "SELECT sum(relnatts) FROM pg_class WHERE relname = 'shop_t0' AND relnamespace <> 'template'::regnamespace"
        numbers = itertools.count(2)

        def once() -> Cost:
            expected = self.postgres.figure(columns) + len(self.names)
            add_column(next(numbers))
            change = self.seconds(command)
            if self.postgres.figure(columns) != expected:
                raise Failed(f"{command[0]} did not change every tenant")
            return Cost(*(max(total - start, 0) / len(self.names) * 1e9 for total in (change, self.seconds(command))))

        return once

    def connections(self, command: list[str | Path]) -> int:
        sessions = "SELECT sum(sessions) FROM pg_stat_database"
        before = self.postgres.figure(sessions)
        self.seconds(command)
        return self.postgres.figure(sessions) - before - 1


def create_tables(bench: Bench, daemon: Daemon, schemas: Schemas) -> list[str | Path]:
    """Returns Syzygy's command."""
    settings = f'target = "shop"\ndaemon = "{daemon.grpc}"\ndir = "sql"\nregions = ["eu"]\n'
    schemas.write("syzygy.toml", settings + 'tenants = "SELECT schema_name FROM public.customers ORDER BY id"\n')
    schemas.write("sql/0001_tables.sql", "".join(f"CREATE TABLE shop_t{n} (id int PRIMARY KEY, amount int);\n" for n in range(TABLES)))
    migrate: list[str | Path] = [bench.syzygy, "migrate", "--pre-deploy", "--region", "eu", "--timeout", "1h"]
    migrate += ["--database", f"{schemas.postgres.url}?search_path=template"]
    schemas.seconds(migrate)
    schemas.sql("".join(DJANGO_HISTORY.format(name) for name in schemas.names))
    return migrate


def with_syzygy(schemas: Schemas, migrate: list[str | Path]) -> Callable[[], Cost]:
    def add_column(number: int) -> None:
        schemas.write(f"sql/{number:04}_column.sql", f"ALTER TABLE shop_t0 ADD COLUMN sql{number} int;\n")

    return schemas.measurement(migrate, add_column)


def with_django(schemas: Schemas) -> Callable[[], Cost]:
    def add_column(number: int) -> None:
        addition = f'migrations.AddField("T0", "django{number}", models.IntegerField(null=True))'
        text = DJANGO_MIGRATION.format(dependencies=[("shop", f"{number - 1:04}")], operations=addition)
        schemas.write(f"shop/migrations/{number:04}.py", text)

    schemas.write("settings.py", DJANGO_SETTINGS.format(port=schemas.postgres.port))
    schemas.write("customers/models.py", DJANGO_CUSTOMERS)
    for package in ("customers", "shop", "shop/migrations"):
        schemas.write(f"{package}/__init__.py", "")
    schemas.write("shop/migrations/0001.py", DJANGO_MIGRATION.format(dependencies=[], operations=DJANGO_TABLES))
    python = django_peer.installed(Path(__file__).resolve().parents[2] / "build")
    return schemas.measurement([python, "-m", "django", "migrate_schemas", "--tenant", "--settings", "settings"], add_column)


def report(bench: Bench, count: int, syzygy: Cost, django: Cost | None) -> None:
    change, idle = (f"{what}, per tenant of {count:,}" for what in ("a new column", "nothing pending"))
    if django is None:
        bench.line(change, ms(syzygy.change))
        bench.line(idle, ms(syzygy.idle))
        return
    bench.line(
        f"{change}; `migrate_schemas` takes {ms(django.change)}",
        f"{ms(syzygy.change)} ({times_of(syzygy.change, django.change)})",
        goal="< `migrate_schemas`",
        met=syzygy.change < django.change,
    )
    bench.line(f"{idle}; `migrate_schemas` takes {ms(django.idle)}", f"{ms(syzygy.idle)} ({times_of(syzygy.idle, django.idle)})")


def tenants(bench: Bench) -> None:
    few, many = map(bench.times, SIZES)
    change, connections = {}, {}
    for count in (few, many):
        with Postgres(bench, fsync=False) as postgres, Daemon(bench, "tenants-daemon") as daemon:
            schemas = Schemas(bench.directory / f"tenants-{count}", postgres, count)
            migrate = create_tables(bench, daemon, schemas)
            tools = {"syzygy": with_syzygy(schemas, migrate)}
            if count == few or not bench.page:
                tools["django"] = with_django(schemas)
            costs = bench.medians(f"tenants {count}", tools, ours=["syzygy"])
            change[count], connections[count] = costs["syzygy"].change, schemas.connections(migrate)
        report(bench, count, costs["syzygy"], costs.get("django"))
    bench.ratio(f"a tenant among {many:,}, compared with one among {few}", change[many], change[few], GROWTH_MAX)
    fewest, most = connections[few], connections[many]
    bench.line(f"connections of an idle run with {many:,} tenants", str(most), goal=f"≤ {fewest}, as with {few}", met=most <= fewest)
