"""A Django project whose migrations run through django-pg-zero-downtime-migrations, with the settings that its README advises,
or through syzygy_client.

Installed once into build/peers, from Python's index.
"""

import fcntl
import shutil
import subprocess
import venv
from pathlib import Path

PACKAGES = ("Django==5.2.20", "psycopg[binary]==3.3.10", "django-pg-zero-downtime-migrations==0.20", "django-tenants==4.0.1")

SETTINGS = """
import os
SECRET_KEY = "bench"
INSTALLED_APPS = ["shop"]
DATABASES = {{"default": {{"ENGINE": "django_zero_downtime_migrations.backends.postgres", "NAME": {name!r}, "HOST": {host!r},
                         "PORT": {port!r}, "USER": {user!r}}}}}
ZERO_DOWNTIME_MIGRATIONS_LOCK_TIMEOUT = "2s"
ZERO_DOWNTIME_MIGRATIONS_STATEMENT_TIMEOUT = "2s"
ZERO_DOWNTIME_MIGRATIONS_FLEXIBLE_STATEMENT_TIMEOUT = True
ZERO_DOWNTIME_MIGRATIONS_RAISE_FOR_UNSAFE = True
"""

CLIENT_SETTINGS = """
import sys
sys.dont_write_bytecode = True
sys.path.append({client!r})
SECRET_KEY = "bench"
INSTALLED_APPS = ["syzygy_client", "shop"]
DATABASES = {{"default": {{"ENGINE": "django.db.backends.postgresql", "NAME": {name!r}, "HOST": {host!r}, "PORT": {port!r}, "USER": {user!r}}}}}
SYZYGY = {{"target": {name!r}}}
"""

# The tables as the benchmark has made them.
TABLES = """
from django.db import migrations, models

class Migration(migrations.Migration):
    operations = [migrations.SeparateDatabaseAndState(state_operations=[
        migrations.CreateModel("Customer", [("id", models.BigIntegerField(primary_key=True)), ("name", models.TextField(null=True))],
                               options={"db_table": "customers"}),
        migrations.CreateModel("Order", [("id", models.BigIntegerField(primary_key=True)),
                                         ("customer", models.ForeignKey("shop.Customer", models.DO_NOTHING, null=True, db_constraint=False, db_index=False)),
                                         ("amount", models.DecimalField(null=True, max_digits=20, decimal_places=2))],
                               options={"db_table": "orders"})])]
"""
CHANGE = """
from django.db import migrations, models

class Migration(migrations.Migration):
    atomic = {atomic}
    dependencies = [("shop", "0001_tables")]
    operations = [{operation}]
"""


def installed(build: Path) -> Path:
    """The Python that has it."""
    root = build / "peers"
    python = root / "bin" / "python"
    build.mkdir(parents=True, exist_ok=True)
    with open(build / "peers.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = root / "made-from"
        if not stamp.exists() or stamp.read_text() != repr(PACKAGES):
            shutil.rmtree(root, ignore_errors=True)
            venv.create(root, with_pip=True)
            subprocess.run([python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *PACKAGES], check=True)
            stamp.write_text(repr(PACKAGES))
    return python


def project(root: Path, operation: str, client: Path | None, **database: str) -> "list[str]":
    """Writes it into that directory; the words behind Python's that migrate. `client` contains syzygy_client, if that is to be used."""
    (root / "shop" / "migrations").mkdir(parents=True)
    for package in ("shop", "shop/migrations"):
        (root / package / "__init__.py").touch()
    (root / "settings.py").write_text((CLIENT_SETTINGS if client else SETTINGS).format(client=str(client), **database))
    (root / "shop/migrations/0001_tables.py").write_text(TABLES)
    (root / "shop/migrations/0002_change.py").write_text(CHANGE.format(operation=operation, atomic=client is not None))
    return ["-m", "django", "migrate", "shop", "--settings", "settings", "--pythonpath", str(root)]
