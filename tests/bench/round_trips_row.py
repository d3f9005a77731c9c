"""Django's round trips for ten new fields, against plain Django. Each field has a migration of its own, and a relay counts."""

import sys
from contextlib import closing
from functools import partial
from pathlib import Path

import django_peer
from figures import Bench, Failed
from servers import OWNER, Daemon, Postgres, run

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT))  # for the relay of the end-to-end tests

FIELDS = 10
RATIO_MAX = 2.5
SYZYGY, PLAIN = "**Syzygy**", "plain Django"

SETTINGS = """
import sys
sys.dont_write_bytecode = True
sys.path.append({client!r})
SECRET_KEY = "bench"
INSTALLED_APPS = {apps!r}
DATABASES = {{"default": {{"ENGINE": "django.db.backends.postgresql", "NAME": {name!r}, "HOST": "127.0.0.1", "PORT": {port}, "USER": {user!r},
                         "OPTIONS": {{"sslmode": "disable"}}}}}}
SYZYGY = {{"url": {url!r}, "target": {name!r}}}
"""
MIGRATION = """
from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = {dependencies!r}
    operations = [migrations.{operation}]
"""


class Project:
    """Has its own database, in which the first migration is applied."""

    def __init__(self, bench: Bench, daemon: Daemon, postgres: Postgres, port: int, name: str, apps: list[str]) -> None:
        self._python, self._root, self._migrations = django_peer.installed(ROOT / "build"), daemon.root / name, 0
        self._psql = postgres.bin / "psql", "-X", "-A", "-t", f"postgresql://{OWNER}@127.0.0.1:{postgres.port}/{name}", "-c"
        run(postgres.bin / "psql", "-X", "-c", f"create database {name}", postgres.url)
        (self._root / "shop/migrations").mkdir(parents=True)
        for package in ("shop", "shop/migrations"):
            (self._root / package / "__init__.py").touch()
        client, url = str(bench.programs.links.python), f"http://{daemon.http}"
        (self._root / "settings.py").write_text(SETTINGS.format(client=client, apps=apps, name=name, port=port, user=OWNER, url=url))
        self._add('CreateModel("Order", [("id", models.BigAutoField(primary_key=True))])')
        self._migrate()

    def add_fields(self) -> None:
        for _ in range(FIELDS):
            self._add(f'AddField("Order", "field_{self._migrations}", models.IntegerField(null=True))')
        self._migrate()
        columns = int(run(*self._psql, "select count(*) from information_schema.columns where table_name = 'shop_order'"))
        if columns != self._migrations:
            raise Failed(f"{self._root.name} has {columns} of {self._migrations} columns")

    def _add(self, operation: str) -> None:
        dependencies = [("shop", f"{self._migrations:04}")] if self._migrations else []
        self._migrations += 1
        text = MIGRATION.format(dependencies=dependencies, operation=operation)
        (self._root / f"shop/migrations/{self._migrations:04}.py").write_text(text)

    def _migrate(self) -> None:
        run(self._python, "-m", "django", "migrate", "--settings", "settings", "--pythonpath", self._root)


def django_round_trips(bench: Bench) -> None:
    from tests.e2e.support.relay import Relay

    with Daemon(bench, "round_trips") as daemon, Postgres(bench, fsync=False) as postgres, closing(Relay(postgres.port)) as relay:

        def count(project: Project) -> int:
            before = relay.round_trips
            project.add_fields()
            return relay.round_trips - before

        projects = {
            SYZYGY: Project(bench, daemon, postgres, relay.port, "with_client", ["syzygy_client", "shop"]),
            PLAIN: Project(bench, daemon, postgres, relay.port, "plain", ["shop"]),
        }
        medians = bench.medians("django round trips", {tool: partial(count, project) for tool, project in projects.items()}, ours=[SYZYGY])
    for tool, round_trips in medians.items():
        bench.line(f"Django's round trips for ten new fields: {tool}", f"{round_trips:g}")
    bench.ratio("Django's round trips for ten new fields, against plain Django", medians[SYZYGY], medians[PLAIN], RATIO_MAX)
