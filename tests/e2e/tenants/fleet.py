"""A project with the setting `tenants`: a lead, tenants in its database or in others, and a checkout per release."""

import json
import os
import shlex
import shutil
import subprocess
import unittest
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import psycopg
from psycopg.sql import SQL, Identifier

from ..support.diagnostics import unwrapped
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, wait_until
from ..support.site import CliTest, Ended, Site

LEAD = "template"
LISTING = "SELECT name, shard FROM public.tenants ORDER BY id"
USERS = "CREATE TABLE users (id int PRIMARY KEY, email text, fax text);"
ADD_PHONE = "ALTER TABLE users ADD COLUMN phone text;"
DROP_FAX = "ALTER TABLE users DROP COLUMN fax;"


class Database(NamedTuple):
    server: Postgres
    name: str

    @property
    def url(self) -> str:
        return f"postgresql://postgres@127.0.0.1:{self.server.port}/{self.name}"


class Fleet:
    """The lead is the schema `lead` of the site's database, which `server` holds. A method that takes a tenant also takes the lead.

    Commands get syzygy.toml, `env`, SYZYGY_RELEASE, and SYZYGY_REGION, which is the first region unless they name another.
    Closing the site ends them.
    """

    def __init__(self, site: Site, server: Postgres, regions: Sequence[str] = ("eu",), lead: str = LEAD) -> None:
        self.site = site
        self.regions = regions
        self.lead = lead
        self.home = Database(server, site.database.rsplit("/", 1)[1])
        self.databases = {lead: self.home}  # of the lead and each tenant, in the order of the listing
        self.env = {"SYZYGY_DATABASE": self.home.url + ("" if lead == "public" else f"?search_path={lead}")}
        self.sql(lead, f"CREATE SCHEMA IF NOT EXISTS {lead}")
        self.sql(lead, "CREATE TABLE public.tenants (id serial PRIMARY KEY, name text NOT NULL, shard text)")

    @property
    def tenants(self) -> list[str]:
        return [name for name in self.databases if name != self.lead]

    def add_shard(self, name: str, server: Postgres | None = None) -> Database:
        """Creates a database on the lead's server, or on another, for which it sets SYZYGY_SHARD_<NAME>."""
        shard = Database(server or self.home.server, f"{self.home.name}_{name}")
        shard.server.create_database(shard.name)
        if server:
            self.env[f"SYZYGY_SHARD_{shard.name.upper()}"] = shard.url
        return shard

    def add_tenant(self, name: str, shard: Database | None = None) -> None:
        """Creates an empty schema, and lists it."""
        self.databases[name] = shard or self.home
        with self.connect(name) as connection:
            connection.execute(SQL("CREATE SCHEMA {}").format(Identifier(name)))
        self.sql(self.lead, "INSERT INTO public.tenants (name, shard) VALUES (%s, %s)", name, shard.name if shard else None)

    def delete_tenant(self, name: str) -> None:
        """In the manual's order: first its row, then its schema."""
        self.sql(self.lead, "DELETE FROM public.tenants WHERE name = %s", name)
        with self.connect(name) as connection:
            connection.execute(SQL("DROP SCHEMA {} CASCADE").format(Identifier(name)))
        del self.databases[name]

    def application_of(self, tenant: str) -> str:
        return "default" if tenant == self.lead else tenant

    def administer(self, tenant: str, statement: str) -> list[tuple[Any, ...]]:
        """Runs SQL as the superuser, in the tenant's database."""
        database = self.databases[tenant]
        return database.server.administer(statement, database.name)

    def connect(self, tenant: str) -> psycopg.Connection[Any]:
        """In autocommit mode, with only the tenant's schema on its search path."""
        database = self.databases[tenant]
        connection = database.server.connect(database.name)
        connection.execute(SQL("SET search_path = {}").format(Identifier(tenant)))
        return connection

    def sql(self, tenant: str, statement: str, *parameters: object) -> list[tuple[Any, ...]]:
        with self.connect(tenant) as connection:
            cursor = connection.execute(statement.encode(), parameters or None)
            return cursor.fetchall() if cursor.description else []

    def having(self, column: str, table: str = "users") -> list[str]:
        """The schemas that have this column: the lead first, then the tenants as they are listed."""
        query = "SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass(%s) AND attname = %s"
        return [name for name in self.databases if self.sql(name, query, table, column)]

    def applied(self, tenant: str) -> list[str]:
        """The steps that are applied and not reverted, in the order in which they ran."""
        query = "SELECT step FROM syzygy.history WHERE application = %s AND direction = 'up' AND reverted_by IS NULL ORDER BY seq"
        try:
            return [step for (step,) in self.sql(tenant, query, self.application_of(tenant))]
        except psycopg.errors.UndefinedTable:
            return []

    def checkout(self, release: str) -> Path:
        return Path(self.site.path(release))

    def release(self, name: str, base: str = "", **migrations: str) -> None:
        """Copies the checkout of `base` with its settings, and adds migrations: m0001_users becomes 0001_users.sql."""
        if base:
            shutil.copytree(self.checkout(base), self.checkout(name))
        else:
            (self.checkout(name) / "migrations").mkdir(parents=True)
            self.configure(name)
        self.site.write(str(self.checkout(name) / "migrations"), **migrations)

    def configure(self, release: str, **keys: object) -> None:
        """Rewrites the release's syzygy.toml with these keys beside the usual ones. A key that is None is left out."""
        usual = {"target": self.site.target, "daemon": self.site.daemon.grpc, "regions": self.regions, "tenants": LISTING}
        lines = [f"{key} = {json.dumps(value)}\n" for key, value in {"dir": "migrations", **usual, **keys}.items() if value is not None]
        (self.checkout(release) / "syzygy.toml").write_text("".join(lines))

    def _environment(self, release: str, region: str, more: dict[str, str]) -> dict[str, str]:
        return {**os.environ, **self.env, "SYZYGY_REGION": region or self.regions[0], "SYZYGY_RELEASE": release, **more}

    def run(self, release: str, *arguments: str, region: str = "", **env: str) -> Ended:
        """Runs syzygy in the release's checkout. SYZYGY=PATH chooses another program."""
        environment = self._environment(release, region, env)
        done = subprocess.run(
            [environment["SYZYGY"], *arguments],
            cwd=self.checkout(release),
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=2 * BOUND,
        )
        return Ended(done.returncode, done.stdout, done.stderr)

    def follow(self, release: str, printed: str) -> Ended:
        """Runs a command that a message suggests."""
        return self.run(release, *shlex.split(printed)[1:])

    def start(self, release: str, *arguments: str, region: str = "", **env: str) -> Process:
        environment = self._environment(release, region, env)
        name = f"{release}-{len(self.site.runs)}"
        command = ["env", "-C", str(self.checkout(release)), environment["SYZYGY"], *arguments]
        self.site.runs[name] = Process(command, self.site.path(f"{name}.log"), env=environment)
        return self.site.runs[name]

    def instance(self, release: str, region: str = "") -> Process:
        """Returns once an idle application runs under `syzygy run`. SIGTERM stops it."""
        instance = self.start(release, "run", "--", "sh", "-c", "echo serving; exec sleep 1000", region=region)
        wait_until(f"{release} runs", lambda: "serving" in instance.output() or not instance.running())
        assert instance.running(), instance.output()
        return instance


class FleetTest(CliTest):
    _second_server: Postgres

    def fleet(self, *tenants: str, regions: Sequence[str] = ("eu",), lead: str = LEAD) -> Fleet:
        """These tenants share the lead's database. There is no release yet."""
        fleet = Fleet(self.site(postgres=True), self.postgres, regions, lead)
        for tenant in tenants:
            fleet.add_tenant(tenant)
        return fleet

    def second_server(self) -> Postgres:
        """Starts at its first use, and serves the rest of the module."""
        if "_second_server" not in vars(FleetTest):
            FleetTest._second_server = Postgres()
            unittest.addModuleCleanup(FleetTest._stop, "_second_server")
        return FleetTest._second_server

    def ends(self, code: int, run: Ended, *said: str) -> Ended:
        output = run.out + run.err
        self.assertEqual(run.code, code, output)
        for text in said:
            if text not in unwrapped(output):
                self.assertIn(text, output)
        return run
