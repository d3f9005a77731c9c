"""A Django migration changes every row under load: with ForEachRow, and with the plain loop that it replaces."""

from dataclasses import dataclass
from functools import partial
from pathlib import Path

import django_peer
from drop_row import DropFigures, Users
from figures import MS, Bench, Failed, ms
from servers import Postgres, run

ROWS = 100_000  # SYZYGY_BENCH_ROWS overrides it
PAGE_ROWS = 10_000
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
import atexit
from django.db import migrations
from syzygy_client.operations import ForEachRow

# getrusage() would include the memory of the process that started this one.
atexit.register(lambda: print(next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmHWM"))))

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


@dataclass(frozen=True)
class LoopFigures:
    load: DropFigures
    kilobytes: int


def measure(users: Users, is_plain: bool) -> LoopFigures:
    python = django_peer.installed(Path(__file__).resolve().parents[2] / "build")
    host, port, user = users.psql("SELECT host(inet_server_addr()), inet_server_port(), current_user").split("|")
    migrate = django_peer.project(users.root, "", users.bench.programs.links.python, name=users.name, host=host, port=port, user=user)
    (users.root / "shop/migrations/0001_tables.py").write_text(TABLE)
    (users.root / "shop/migrations/0002_change.py").write_text(LOOP.format(is_plain=is_plain))
    output: list[str] = []
    load = users.measure(lambda: output.extend(run(python, *migrate).splitlines()))
    if wrong := int(users.psql(f"SELECT count(*) FROM users WHERE id <= {users.rows} AND name <> 'user ' || id || '!'")):
        raise Failed(f"{wrong} rows were not changed exactly once")
    return LoopFigures(load, int(output[-1]))


def django_loop(bench: Bench) -> None:
    def once(template: Users, is_plain: bool = False) -> LoopFigures:
        with template.copy() as users:
            return measure(users, is_plain)

    rows = bench.rows(PAGE_ROWS if bench.page else ROWS)
    with Postgres(bench) as postgres:
        few, many = Users(bench, postgres, "few", rows // 10).create(), Users(bench, postgres, "many", rows).create()
        loops = {"small_loop": partial(once, few), "plain_loop": partial(once, many, is_plain=True), "locked_loop": partial(once, many)}
        small, plain, locked = bench.medians("django loop", loops, ours=["locked_loop"]).values()
    title, ratio, wait = f"ForEachRow, {rows:,} rows", locked.load.took / plain.load.took, locked.load.longest_wait
    bench.line(
        f"{title}: time",
        f"{locked.load.took / 1e9:.1f} s ({ratio:.2f} times)",
        f"plain loop {plain.load.took / 1e9:.1f} s",
        f"≤ {TIME_RATIO} times",
        ratio <= TIME_RATIO,
    )
    bench.line(
        f"{title}: longest wait", ms(wait), f"plain loop {ms(plain.load.longest_wait)}", f"≤ {ms(LONGEST_WAIT)}", wait <= LONGEST_WAIT
    )
    bench.line(
        f"{title}: memory",
        f"{locked.kilobytes / 1024:.0f} MB",
        f"plain loop {plain.kilobytes / 1024:.0f} MB",
        f"as with {rows // 10:,} rows, {small.kilobytes / 1024:.0f} MB",
        locked.kilobytes <= small.kilobytes * MEMORY_RATIO,
    )
