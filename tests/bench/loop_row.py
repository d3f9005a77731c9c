"""A Django migration changes every row under load: with ForEachRow, and with the plain loop that it replaces."""

import os
from dataclasses import asdict
from pathlib import Path
from typing import NamedTuple

import django_peer
from drop_row import DropFigures, Users
from figures import MS, Bench, Failed, ms
from servers import Postgres, run

ROWS = 100_000  # SYZYGY_BENCH_ROWS overrides it
# The goals.
TIME_RATIO = 1.5
LONGEST_WAIT = 50 * MS
MEMORY_RATIO = 1.1  # to a tenth of the rows

TABLE = """
from django.db import migrations, models

class Migration(migrations.Migration):
    operations = [migrations.SeparateDatabaseAndState(state_operations=[migrations.CreateModel("User", [
        ("id", models.AutoField(primary_key=True)), ("name", models.TextField()), ("visits", models.IntegerField()),
        ("fax", models.TextField(null=True))], options={"db_table": "users"})])]
"""
LOOP = """
import atexit, resource
from django.db import migrations
from syzygy_client.operations import ForEachRow

atexit.register(lambda: print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss))

def change(apps, user):
    user.name += "!"
    user.save()

def change_all(apps, schema_editor):
    for user in apps.get_model("shop", "User").objects.all():
        change(apps, user)

class Migration(migrations.Migration):
    atomic = {is_plain}
    dependencies = [("shop", "0001_tables")]
    operations = [migrations.RunPython(change_all) if atomic else ForEachRow("User", change)]
"""


class LoopFigures(NamedTuple):
    load: DropFigures
    kilobytes: int


def measure(bench: Bench, postgres: Postgres, name: str, rows: int, is_plain: bool) -> LoopFigures:
    python, users = django_peer.installed(Path(__file__).resolve().parents[2] / "build"), Users(bench, postgres, name, rows)
    host, port, user = users.psql("SELECT host(inet_server_addr()), inet_server_port(), current_user").split("|")
    migrate = django_peer.project(users.root, "", True, name=name, host=host, port=port, user=user)
    (users.root / "shop/migrations/0001_tables.py").write_text(TABLE)
    (users.root / "shop/migrations/0002_change.py").write_text(LOOP.format(is_plain=is_plain))
    output: list[str] = []
    load = users.measure(lambda: output.extend(run(python, *migrate).splitlines()))
    if wrong := int(users.psql(f"SELECT count(*) FROM users WHERE id <= {rows} AND name <> 'user ' || id || '!'")):
        raise Failed(f"{wrong} rows were not changed exactly once")
    figures = LoopFigures(load, int(output[-1]))
    bench.raw.setdefault("django loop", {})[name] = {**asdict(load), "kilobytes": figures.kilobytes}
    return figures


def django_loop(bench: Bench) -> None:
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    with Postgres(bench) as postgres:
        small = measure(bench, postgres, "small_loop", rows // 10, is_plain=False)
        plain = measure(bench, postgres, "plain_loop", rows, is_plain=True)
        locked = measure(bench, postgres, "locked_loop", rows, is_plain=False)
    title, ratio, wait = f"ForEachRow, {rows:,} rows", locked.load.took / plain.load.took, max(locked.load.waits)
    bench.line(
        f"{title}: time",
        f"{locked.load.took / 1e9:.1f} s ({ratio:.2f} times)",
        f"plain loop {plain.load.took / 1e9:.1f} s",
        f"≤ {TIME_RATIO} times",
        ratio <= TIME_RATIO,
    )
    bench.line(f"{title}: longest wait", ms(wait), f"plain loop {ms(max(plain.load.waits))}", f"≤ {ms(LONGEST_WAIT)}", wait <= LONGEST_WAIT)
    bench.line(
        f"{title}: memory",
        f"{locked.kilobytes // 1024} MB",
        f"plain loop {plain.kilobytes // 1024} MB",
        f"as with {rows // 10:,} rows, {small.kilobytes // 1024} MB",
        locked.kilobytes <= small.kilobytes * MEMORY_RATIO,
    )
