"""The four tools for a schema per tenant. All list the tenants in public.customers_customer, and the lead is `public`."""

import json
import os
import signal
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

from ..django.shop import CLIENT, SETTINGS, Shop
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, ScratchDirectory
from ..support.site import Site
from .changes import Change
from .tools import Options, Place

LISTING = "SELECT schema_name FROM public.customers_customer ORDER BY id"
CUSTOMERS = "CREATE TABLE IF NOT EXISTS public.customers_customer (id bigserial PRIMARY KEY, schema_name varchar(63) NOT NULL UNIQUE)"
ORDERS = "CREATE TABLE orders (id bigint PRIMARY KEY, note text);"

_SETTINGS = """
DATABASES["default"]["ENGINE"] = "django_tenants.postgresql_backend"
DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
SHARED_APPS, TENANT_APPS = [*os.environ["SHOP_APPS"].split(), "django.contrib.contenttypes", "customers"], ["shop"]
INSTALLED_APPS = SHARED_APPS + TENANT_APPS
TENANT_MODEL, TENANT_DOMAIN_MODEL = "customers.Customer", "customers.Domain"
SYZYGY_KEEP_DROPPED = "7d"
"""
_MODELS = "from django_tenants.models import *\nclass Customer(TenantMixin): pass\nclass Domain(DomainMixin): pass\n"
_CREATE_CUSTOMERS = (
    f"from django.db import migrations\nclass Migration(migrations.Migration): operations = [migrations.RunSQL({CUSTOMERS!r})]\n"
)
_JUDGE = """
import json, sys
from syzygy_client.analysis.sql.schema_choice import fixed_path_of_routine, searches_all_schemas
from syzygy_client.analysis.sql.statements import statement_texts
def verdict(statement):
    return "path" * bool(fixed_path_of_routine(statement)) + "search" * searches_all_schemas(statement, {"public"})
print(json.dumps({sql: "".join(map(verdict, statement_texts(sql))) for sql in sys.argv[1:]}))
"""


def verdicts_of_django(scripts: list[str]) -> dict[str, str]:
    judged = subprocess.check_output(
        [sys.executable, "-B", "-c", _JUDGE, *scripts], env={**os.environ, "PYTHONPATH": CLIENT}, timeout=BOUND
    )
    return dict(json.loads(judged))


class Cli:
    is_syzygy = True

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        self._url = place.server.url_of(place.database, place.role)
        self._site = cleanup.enter_context(closing(Site(place.daemon, target=place.database)))
        self._site.write(m0001_base=ORDERS)
        with place.server.connect(place.database, place.role) as connection:
            connection.execute(CUSTOMERS)

    def write(self, change: Change) -> None:
        self._site.write(m0002_change=change.sql + "\n")

    def start(self, options: Options) -> Process:
        return self._site.start(
            "migrate", *self._site.common("eu-west", quorum=1), "--database", self._url, "--dir", self._site.dir, "--tenants", LISTING,
            "--keep-dropped", "7d", "--lock-patience", f"{options.patience:.0f}s", name="migrate",
        )  # fmt: skip


class Psql:
    """A shell loop, which stops at the first failure. Each schema records the files that it has run."""

    is_syzygy = False
    _LOOP = """
    set -e
    for tenant in $("$1" -XAtc "$3" "$2"); do
      export PGOPTIONS="-c search_path=$tenant"
      "$1" -Xqc "CREATE TABLE IF NOT EXISTS applied (file text)" "$2"
      for file in "$4"/*.sql; do
        [ -n "$("$1" -XAtc "SELECT 1 FROM applied WHERE file = '$file'" "$2")" ] ||
          "$1" -Xq1 -v ON_ERROR_STOP=1 -f "$file" -c "INSERT INTO applied VALUES ('$file')" "$2"
      done
    done"""

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        self._url, self._cleanup = place.server.url_of(place.database, place.role), cleanup
        self._directory = Path(cleanup.enter_context(closing(ScratchDirectory("psql"))).path)
        self._runs = 0
        (self._directory / "1.sql").write_text(ORDERS)
        with place.server.connect(place.database, place.role) as connection:
            connection.execute(CUSTOMERS)

    def write(self, change: Change) -> None:
        (self._directory / "2.sql").write_text(change.sql)

    def start(self, options: Options) -> Process:
        self._runs += 1
        command = ["sh", "-c", self._LOOP, "loop", Postgres.program("psql"), self._url, LISTING, str(self._directory)]
        process = Process(command, str(self._directory / f"{self._runs}.log"))
        self._cleanup.callback(process.stop, signal.SIGKILL)
        return process


class Django:
    """With a quorum of one, so that the daemon knows of the run."""

    is_syzygy = True

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        steps = {"0001_base": f"migrations.RunSQL({ORDERS!r})"}
        self._shop = cleanup.enter_context(closing(Shop(place.daemon, place.server, steps, place.database, place.database)))
        self._shop.apps = "syzygy_client django_tenants" if self.is_syzygy else "django_tenants"
        self._shop.write("settings.py", f'{SETTINGS}{_SETTINGS}DATABASES["default"]["USER"] = "{place.role}"\n')
        for name, text in {"models": _MODELS, "migrations/__init__": "", "migrations/0001_initial": _CREATE_CUSTOMERS}.items():
            self._shop.write(f"customers/{name}.py", text)

    def write(self, change: Change) -> None:
        self._shop.step("0002_change", change.operations, "0001_base")

    def start(self, options: Options) -> Process:
        return self._shop.migrate("eu-west", quorum=int(self.is_syzygy), SYZYGY_LOCK_PATIENCE=str(options.patience))


class PlainDjango(Django):
    is_syzygy = False
