"""A Django project of a test's own, and the clusters that migrate it: each `manage.py migrate` is a process."""

import itertools
import os
import re
import signal
import sys
from typing import Any, Dict, List, Optional, Tuple

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import Process, ScratchDirectory, wait_until
from .forked import ForkedProcess

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "client", "python")
PARTIES = ("eu-west", "us-east", "ap-south")
_numbers = itertools.count(1)

SETTINGS = """
import os
SECRET_KEY = "not a secret: this project serves nothing"
INSTALLED_APPS = [*os.environ["SHOP_APPS"].split(), "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
USE_TZ = True
def database(name):
    if name.endswith(".sqlite"):
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": name}
    return {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": os.environ["SHOP_PORT"], "NAME": name, "USER": "postgres"}
DATABASES = {"default": database(os.environ["SHOP_DATABASE"])}
if "SHOP_OTHER" in os.environ:
    DATABASES["other"] = database(os.environ["SHOP_OTHER"])
if "SHOP_CACHE" in os.environ:  # ./dev compare: django-syzygy's own backend, with a prefix for each project
    CACHES = {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": os.environ["SHOP_CACHE"], "KEY_PREFIX": os.environ["SYZYGY_TARGET"]}}
    MIGRATION_QUORUM_BACKEND = {"backend": "syzygy.quorum.backends.cache.CacheQuorum"}
"""
MANAGE = """
import os, sys
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
from django.core.management import execute_from_command_line
execute_from_command_line(sys.argv)
"""
ANOTHER_VENDOR = """
from django.db.backends.sqlite3.base import DatabaseWrapper
DatabaseWrapper.vendor = "another"
"""
HEAD = """
import os
from django.db import migrations, models
def fill(apps, editor):
    apps.get_model("shop", "Order").objects.using(editor.connection.alias).create(note=os.environ["SYZYGY_PARTY"])
    if "SHOP_SQL" in os.environ:
        editor.execute(os.environ["SHOP_SQL"])
"""
INITIAL = 'migrations.CreateModel("Order", [("id", models.BigAutoField(primary_key=True)), ("note", models.TextField(null=True))])'
FILL = "migrations.RunPython(fill, migrations.RunPython.noop)"  # leaves a row for every time that it runs, with the party that ran it
# As SHOP_SQL, it keeps the applier in 0002_fill until Shop.release(), however slowly the test runs.
HOLD = "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_class WHERE relname = 'released') LOOP PERFORM pg_sleep(0.05); END LOOP; END $$"
STEPS = {
    "0001_initial": INITIAL,
    "0002_fill": FILL,
    "0003_size": 'migrations.AddField("Order", "size", models.IntegerField(null=True))',
    "0004_less": 'migrations.RemoveField("Order", "size")',
}


class Shop:
    """`steps`: the operation of each migration, behind the one before; one whose name ends with "!" is not atomic."""

    waiting, elected = " here: ", "elected: this process applies"  # what a process says then

    def __init__(
        self, daemon: Daemon, postgres: Postgres, steps: Optional[Dict[str, str]] = None, database: str = "", target: str = ""
    ) -> None:
        number = next(_numbers)
        self.daemon, self.postgres = daemon, postgres
        self.scratch = ScratchDirectory("shop")
        self.database = database or f"shop_{number}"
        self.target = target or f"shop-{number}"
        if not database:
            postgres.create_database(self.database)
        self.apps = "syzygy_client syzygy"
        self.processes: List[Process] = []
        self.write("settings.py", SETTINGS)
        self.write("manage.py", MANAGE)
        for name in ("shop/__init__.py", "shop/models.py", "shop/migrations/__init__.py"):
            self.write(name, "")
        before = ""
        for name, operation in (steps or STEPS).items():
            self.step(name.rstrip("!"), operation, before, atomic=not name.endswith("!"))
            before = name.rstrip("!")

    def step(self, name: str, operation: str, after: str = "", atomic: bool = True, more: str = "") -> None:
        needs = f'("shop", "{after}")' if after else ""
        body = f"class Migration(migrations.Migration):\n    atomic = {atomic}\n    dependencies = [{needs}]\n    operations = [{operation}]\n    {more}\n"
        self.write(f"shop/migrations/{name}.py", HEAD + body)

    def write(self, name: str, text: str) -> None:
        path = os.path.join(self.scratch.path, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)

    def environment(self, party: str) -> Dict[str, str]:
        return {
            **os.environ,
            "PYTHONPATH": CLIENT,
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONUNBUFFERED": "1",  # what it says is read while it waits
            "SHOP_APPS": self.apps,
            "SHOP_DATABASE": self.database,
            "SHOP_PORT": str(self.postgres.port),
            "SYZYGY_URL": self.daemon.url,
            "SYZYGY_TARGET": self.target,
            "SYZYGY_PARTY": party,
        }

    def migrate(self, party: str, *arguments: str, quorum: int = 3, before: Tuple[str, ...] = (), **environment: str) -> Process:
        """Starts one cluster's pipeline. `before`: what the command is run by."""
        command = [os.path.join(self.scratch.path, "manage.py"), "migrate", *arguments]
        if quorum:
            command += ["--quorum", str(quorum)]
        log = os.path.join(self.scratch.path, f"{party}-{len(self.processes)}.log")
        env = {**self.environment(party), **environment}
        process = Process([*before, sys.executable, *command], log, env=env) if before else ForkedProcess(party, command, log, env)
        self.processes.append(process)
        return process

    def together(self, *arguments: str, parties: Tuple[str, ...] = PARTIES, quorum: int = 3, **environment: str) -> Dict[str, Process]:
        return {party: self.migrate(party, *arguments, quorum=quorum, **environment) for party in parties}

    def waits(self, process: Process, text: str = "") -> None:
        text = text or self.waiting
        wait_until(f"it says {text!r}, or ends", lambda: text in process.output() or not process.running())
        assert text in process.output(), process.output()

    def applier(self, processes: Dict[str, Process], statement: str = "pg_sleep") -> str:
        """Once one of them is in the middle of a migration."""

        def at_work() -> str:
            busy = self.query(
                f"SELECT 1 FROM pg_stat_activity WHERE datname = '{self.database}' AND state = 'active' AND query LIKE '%{statement}%' AND pid <> pg_backend_pid()"
            )
            elected = [party for party, process in processes.items() if self.elected in process.output() and process.running()]
            return elected[0] if busy and elected else ""

        party: str = wait_until("somebody applies", at_work)
        return party

    def release(self) -> None:
        """Ends HOLD, for the current applier and every later one."""
        with self.postgres.connect(self.database) as connection:
            connection.execute("CREATE TABLE released ()")

    def query(self, sql: str, database: str = "") -> List[Any]:
        with self.postgres.connect(database or self.database) as connection:
            return connection.execute(sql).fetchall()

    def recorded(self, database: str = "") -> List[str]:
        return [name for (name,) in self.query("SELECT name FROM django_migrations WHERE app = 'shop' ORDER BY id", database)]

    def fills(self, database: str = "") -> int:
        """How often 0002_fill has taken effect."""
        return len(self.query("SELECT note FROM shop_order", database))

    def said(self) -> str:
        return "".join(f"\n--- {process.popen.args!r}\n{process.output()}" for process in self.processes)

    def without_addresses(self, process: Process) -> str:
        return re.sub(r"\d+\.\d+\.\d+\.\d+:\d+", "", process.output())

    def close(self) -> None:
        for process in self.processes:
            process.stop(signal.SIGKILL)
        self.scratch.close()
