"""Model changes through makemigrations and both stages, while the old and the new models write.

The oracles are plain Django, for the final schema, and django-syzygy, for what works between the stages. $SYZYGYD and $SYZYGY name the
binaries.
"""

import json
import os
import sys
import unittest
from typing import Any, Dict, List, Tuple

from ..support.daemon import Daemon, get_json
from ..support.postgres import Postgres
from ..support.processes import Process, wait_until
from .forked import run_forked
from .shop import INITIAL, PARTIES, SETTINGS, Shop

# For each model: its field before and after the change, and the value to write where the field has no default.
CHANGES: Dict[str, Tuple[str, str, str]] = {
    "AddNullable": ("", "IntegerField(null=True)", ""),
    "AddInteger": ("", "IntegerField(default=3)", ""),
    "AddBoolean": ("", "BooleanField(default=False)", ""),
    "AddText": ("", "CharField(max_length=20, default='5% of \\'it\\'')", ""),
    "AddBlank": ("", "TextField(blank=True)", ""),
    "AddJson": ("", "JSONField(default=dict)", ""),
    "AddNow": ("", "DateTimeField(default=timezone.now)", ""),
    "AddAutoNow": ("", "DateField(auto_now=True)", ""),
    "AddUuid": ("", "UUIDField(default=uuid.uuid4)", ""),
    "AddKey": ("", "ForeignKey('Order', CASCADE, default=1)", ""),
    "AddMany": ("", "ManyToManyField('Order')", ""),
    "RemoveNullable": ("IntegerField(null=True)", "", ""),
    "RemoveDefault": ("IntegerField(default=3)", "", ""),
    "RemoveRequired": ("IntegerField()", "", "7"),
    "RemoveUnique": ("UUIDField(default=uuid.uuid4, unique=True)", "", ""),
    "RemoveJson": ("JSONField(default=list)", "", ""),
    "RemoveKey": ("ForeignKey('Order', CASCADE)", "", "Order(pk=1)"),
    "Widen": ("CharField(max_length=5, default='a')", "CharField(max_length=9, default='a' * 9)", ""),
    "Loosen": ("IntegerField(default=1)", "IntegerField(null=True)", ""),
    "Tighten": ("IntegerField(null=True)", "IntegerField(default=1)", ""),
}
HEAD = """
import uuid
from django.db.models import *
from django.utils import timezone
class Order(Model):
    note = TextField(null=True)
"""
# Inserts, reads and updates two rows of every model, and prints the names of the models that fail.
WRITE = """
import json, os, django
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
django.setup()
from shop.models import *
Order.objects.get_or_create(pk=1)
failed = []
for model, values in WRITTEN:
    try:
        for _ in range(2):
            model.objects.create(**values)
        for row in model.objects.all():
            row.save()
    except django.db.Error:
        failed.append(model.__name__)
print(json.dumps(failed))
"""
SERVE = """
import os, signal, sys, time
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
from django.core.wsgi import get_wsgi_application
get_wsgi_application()
from shop.models import Order
from syzygy_client.daemon import presence
presence.END_SECONDS = 30  # reports its shutdown on a loaded machine, too
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
while True:
    Order.objects.get(pk=Order.objects.create(**VALUES).pk).save()
    print("served")
    time.sleep(0.1)
"""
SCHEMA = """
SELECT table_name, column_name || ' ' || udt_name || ' ' || is_nullable || ' ' || concat(character_maximum_length, ' ', column_default)
FROM information_schema.columns WHERE table_schema = 'public' AND table_name LIKE 'shop%'
UNION ALL SELECT conrelid::regclass::text, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid::regclass::text LIKE 'shop%'
UNION ALL SELECT tablename, indexdef FROM pg_indexes WHERE schemaname = 'public' AND tablename LIKE 'shop%' ORDER BY 1, 2
"""
BUILT_IN = SETTINGS + "SYZYGY_STAGES = True\n"


def models_of(release: int) -> str:
    text, written = HEAD, []
    for name, change in CHANGES.items():
        field, value = change[release], change[2]
        text += f"class {name}(Model):\n    other = IntegerField(default=0)\n" + (f"    field = {field}\n" if field else "")
        written.append(f"({name}, dict({f'field={value}' if field and value else ''}))")
    return f"{text}WRITTEN = [{', '.join(written)}]\n"


class OracleTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, apps: str = "syzygy_client", settings: str = BUILT_IN) -> Shop:
        shop = Shop(self.daemon, self.postgres, {"0001_initial": INITIAL})
        self.addCleanup(shop.close)
        shop.apps = apps
        shop.write("settings.py", settings)
        return shop

    def python(self, shop: Shop, *arguments: str, code: int = 0, answers: str = "") -> str:
        env = {**shop.environment("eu-west"), "XDG_CACHE_HOME": shop.scratch.path}
        done = run_forked(list(arguments), shop.scratch.path, env, answers)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def manage(self, shop: Shop, *arguments: str, **more: Any) -> str:
        return self.python(shop, "manage.py", *arguments, **more)

    def failing(self, shop: Shop, release: int) -> List[str]:
        shop.write("shop/models.py", models_of(release))
        shop.write("write.py", WRITE)
        names: List[str] = json.loads(self.python(shop, "write.py"))
        return names

    def files(self, shop: Shop) -> List[str]:
        return sorted(
            name for name in os.listdir(os.path.join(shop.scratch.path, "shop", "migrations")) if name[0].isdigit() and name.endswith(".py")
        )

    def release(self, shop: Shop, staged: bool = True) -> Dict[str, List[str]]:
        """Deploys the old models, then the new ones. Returns the models that fail in each phase."""
        shop.write("shop/models.py", models_of(0))
        self.manage(shop, "makemigrations", "--noinput")
        self.manage(shop, "migrate")
        self.assertEqual(self.failing(shop, 0), [])
        shop.write("shop/models.py", models_of(1))
        self.manage(shop, "makemigrations", answers="1\n1\n" * 9)  # a default for each field that needs one
        failed = {}
        if staged:
            self.manage(shop, "migrate", "--pre-deploy")
            failed = {"old": self.failing(shop, 0), "new": self.failing(shop, 1)}
        self.manage(shop, "migrate")
        return {**failed, "after": self.failing(shop, 1)}

    def test_both_releases_write_between_the_stages(self) -> None:
        ours, plain, theirs = self.shop(), self.shop("", SETTINGS), self.shop("syzygy_client syzygy")
        self.assertEqual(self.release(ours), {"old": [], "new": [], "after": []})
        self.assertEqual(len(self.files(ours)), 4)
        self.manage(ours, "makemigrations", "--check")
        self.release(plain, staged=False)
        self.assertEqual(ours.query(SCHEMA), plain.query(SCHEMA))
        between = self.release(theirs)
        self.assertEqual((between["old"], between["after"]), ([], []))
        self.assertLessEqual(set(between["new"]), {"RemoveUnique"})  # it gives the unique column a constant default
        self.assertEqual(ours.query(SCHEMA), theirs.query(SCHEMA))
        for table in ("addinteger", "addboolean", "addtext", "addblank", "addjson", "addkey"):
            rows = f"SELECT * FROM shop_{table} ORDER BY id"
            self.assertEqual(ours.query(rows), theirs.query(rows))

        findings = json.loads(self.manage(ours, "syzygylint", "--output", "json", "--severity", "unexplained-drop=off"))["findings"]
        breaks = [one for one in findings if one["group"].startswith("breaks") and one["severity"] != "note"]
        self.assertEqual([(one["rule"], "shop_widen" in one["message"]) for one in breaks], [("prepared-result-type", True)])

    def test_sqlite(self) -> None:
        shop = self.shop()
        shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
        self.assertEqual(self.release(shop), {"old": [], "new": [], "after": []})

    def test_a_one_off_default_does_not_stay(self) -> None:
        shop = self.shop()
        shop.write("shop/models.py", HEAD + "    level = IntegerField()\n")
        self.manage(shop, "makemigrations", "-n", "level", answers="1\n42\n")
        self.assertEqual(self.files(shop), ["0001_initial.py", "0002_level.py", "0003_level.py"])
        self.manage(shop, "migrate", "shop", "0002")
        shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING id")
        self.manage(shop, "migrate")
        self.assertEqual(shop.query("SELECT level FROM shop_order"), [(42,)])
        self.manage(shop, "makemigrations", "--check")

    def test_nothing_is_split_without_the_setting(self) -> None:
        shop = self.shop(settings=SETTINGS)
        shop.write("shop/models.py", HEAD + "    level = IntegerField(default=1)\n")
        self.manage(shop, "makemigrations", "-n", "level")
        self.assertEqual(self.files(shop), ["0001_initial.py", "0002_level.py"])

    def test_update_keeps_the_stage_and_refuses_to_mix_stages(self) -> None:
        shop = self.shop()
        size = 'migrations.AddField("Order", "size", models.IntegerField(null=True))'
        shop.step("0002_size", size, "0001_initial", more='stage = "pre_deploy"')
        models = HEAD + "    size = IntegerField(null=True)\n    more = IntegerField(null=True)\n"
        shop.write("shop/models.py", models)
        self.manage(shop, "makemigrations", "--update", "-n", "more")
        with open(os.path.join(shop.scratch.path, "shop", "migrations", "0002_more.py")) as file:
            self.assertIn('\n    stage = "pre_deploy"\n', file.read())
        shop.write("shop/models.py", models + "    level = IntegerField(default=1)\n")
        self.assertIn("without --update", self.manage(shop, "makemigrations", "--update", code=1))
        self.assertEqual(self.files(shop), ["0001_initial.py", "0002_more.py"])
        shop.step("0003_fill", "migrations.RunPython(print)", "0002_more", more='stage = "post_deploy"')
        shop.write("shop/models.py", models + "    level = IntegerField(null=True)\n")
        self.assertIn("without --update", self.manage(shop, "makemigrations", "--update", code=1))

    def serve(self, shop: Shop, release: str, values: str) -> List[Process]:
        """Starts an instance of the current models in each cluster."""
        shop.write(f"{release}.py", f"VALUES = dict({values})\n{SERVE}")
        script = os.path.join(shop.scratch.path, release)
        more = {"SYZYGY_RELEASE": release, "SYZYGY_PRESENCE": "true", "TMPDIR": shop.scratch.path}
        processes = [
            Process([sys.executable, f"{script}.py"], f"{script}-{party}.log", env={**shop.environment(party), **more}) for party in PARTIES
        ]
        shop.processes += processes
        self.still_serve(shop, processes)

        def reported() -> bool:
            try:
                instances = get_json(f"{self.daemon.url}/v1/targets/{shop.target}/presences").get("instances", [])
            except OSError:  # the target is not known yet
                return False
            return sum(one["release"] == release for one in instances) == len(PARTIES)

        wait_until(f"{release} has reported", reported)
        return processes

    def still_serve(self, shop: Shop, processes: List[Process]) -> None:
        for process in processes:
            before = process.output().count("served")
            wait_until("it serves or fails", lambda: process.output().count("served") > before + 1 or not process.running())
            self.assertTrue(process.running(), shop.said())

    def test_a_release_in_three_clusters(self) -> None:
        shop = self.shop()
        shop.write("shop/models.py", HEAD + "    number = IntegerField()\n")
        self.manage(shop, "makemigrations", answers="1\n0\n")
        self.manage(shop, "migrate", "--pre-deploy")
        old = self.serve(shop, "v1", "number=1")

        shop.write("shop/models.py", HEAD + "    level = IntegerField(default=3)\n")
        self.manage(shop, "makemigrations", answers="1\n0\n2\nthe numbers are unused\n")
        self.manage(shop, "check")
        self.manage(shop, "lintmigrations", "--unapplied")
        self.assertEqual([one.wait() for one in shop.together("--pre-deploy", "--release", "v2").values()], [0, 0, 0], shop.said())
        new = self.serve(shop, "v2", "")

        votes = [shop.migrate(party, "--vote", "--release", "v2", "--quorum-timeout", "2").wait() for party in PARTIES]
        self.assertEqual((votes, len(shop.recorded())), ([0, 0, 86], 4), shop.said())
        self.still_serve(shop, old)
        for process in old:
            process.popen.terminate()
            self.assertEqual(process.wait(), 0, shop.said())
        self.assertEqual(shop.migrate(PARTIES[-1], "--vote", "--release", "v2").wait(), 0, shop.said())
        self.assertEqual(len(shop.recorded()), 5)
        self.still_serve(shop, new)


if __name__ == "__main__":
    unittest.main()
