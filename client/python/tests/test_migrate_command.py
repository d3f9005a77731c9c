"""What `manage.py migrate` sends and applies, on SQLite and against a scripted daemon."""

import contextlib
import importlib.util
import os
import pathlib
import signal
import sqlite3
import subprocess
import sys
import tempfile
import unittest

from .scripted import Reply, ScriptedServer

SETTINGS = """
INSTALLED_APPS = ["syzygy_client", "shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.sqlite"}}
SYZYGY_STAGES = STAGES
"""
MODELS = """
from django.db.models.signals import post_migrate
def show(plan, apps, **_):
    fields = [field.name for model in apps.get_models() for field in model._meta.fields]
    print("post_migrate", [migration.name for migration, _ in plan], fields)
post_migrate.connect(show)
"""
FIELDS = '[("id", models.AutoField(primary_key=True)), *((name, models.IntegerField(null=True)) for name in "ab")]'
STEPS = {
    "0001_initial": f'migrations.CreateModel("Order", {FIELDS})',
    "0002_drop_a": 'migrations.RemoveField("Order", "a")',
    "0003_options": 'migrations.AlterModelOptions("Order", {"ordering": ["id"]})',
    "0004_drop_b": 'migrations.RemoveField("Order", "b")',
}
INITIAL, DROP_A, OPTIONS, DROP_B = IDS = [f"shop.{name}" for name in STEPS]


def column(listing, name):
    return {step["id"]: step.get(name) for step in listing["steps"]}


@unittest.skipUnless(importlib.util.find_spec("django"), "needs Django")
class MigrateCommandTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.project = pathlib.Path(directory.name)
        (self.project / "shop/migrations").mkdir(parents=True)
        for name, text in (("shop/__init__", ""), ("shop/migrations/__init__", ""), ("shop/models", MODELS)):
            (self.project / f"{name}.py").write_text(text)
        self.set_stages(True)
        after = []
        for name, operation in STEPS.items():
            self.write(name, operation, f"dependencies = {after}")
            after = [("shop", name)]
        self.server = ScriptedServer(self.answer)
        self.addCleanup(self.server.close)
        self.round = {}
        self.on_report = lambda: None

    def set_stages(self, enabled):
        (self.project / "settings.py").write_text(SETTINGS.replace("= STAGES", f"= {enabled}"))

    def write(self, name, operation, more):
        text = f"from django.db import migrations, models\nclass Migration(migrations.Migration):\n operations = [{operation}]\n {more}\n"
        (self.project / f"shop/migrations/{name}.py").write_text(text)

    def answer(self, asked):
        """A daemon for which only DROP_A has its quorum."""
        verb, verdict, revision = asked.path.rsplit("/", 1)[1], "NOTHING_PENDING", str(len(self.server.asked))
        if verb == "join" and "plan" in asked.body:
            ids = list(column(asked.body["plan"], "id"))
            self.round = {"id": f"r{revision}", "plan": asked.body["plan"], "state": "ROUND_STATE_GATHERING"}
            verdict = "WAIT" if ids[0] == DROP_A else "DONE"
            if ids == [DROP_A]:
                self.round.update(state="ROUND_STATE_ELECTED", applier={"incarnation": asked.body["request"]["incarnation"], "token": "1"})
            elif ids[0] == DROP_A:
                self.round.update(state="ROUND_STATE_SUPERSEDED", prefix=1)
        elif verb == "confirm":
            verdict = "PROCEED" if asked.body["finding"]["kind"] == "KIND_WHOLE" else "DONE"
        elif verb == "begin-step":
            verdict = "PROCEED"
        elif verb == "report":
            self.round.update(state=asked.body["result"].replace("RESULT", "ROUND_STATE"), outcome={"token": "1"})
            self.on_report()
        target = {"name": "orders", "revision": revision, "rounds": [self.round] if self.round else []}
        return Reply(200, {"verdict": f"VERDICT_{verdict}", "roundId": self.round.get("id", ""), "applier": True, "target": target})

    def migrate(self, *arguments, code=0, party="eu"):
        self.server.asked.clear()
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SYZYGY")}
        environment.update(SYZYGY_URL=self.server.url, SYZYGY_TARGET="orders", SYZYGY_PARTY=party)
        environment["PYTHONPATH"] = str(pathlib.Path(__file__).resolve().parents[1])
        command = [sys.executable, "-B", "-m", "django", "migrate", "--settings", "settings", "--quorum-timeout", "10", *arguments]
        with subprocess.Popen(command, cwd=self.project, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as self.process:
            try:
                output = self.process.communicate(timeout=60)[0].decode()
            finally:
                self.process.kill()
        self.assertEqual(self.process.returncode, code, output)
        return output

    def sent(self, verb="join"):
        return [asked.body for asked in self.server.asked if asked.path.endswith(f"/{verb}")]

    def recorded(self):
        with contextlib.closing(sqlite3.connect(self.project / "shop.sqlite")) as database:
            return [f"shop.{name}" for (name,) in database.execute("SELECT name FROM django_migrations ORDER BY id")]

    def test_a_prefix_is_applied_alone_and_the_rest_is_voted_for(self):
        self.migrate("shop", "0001")
        self.assertEqual(self.sent(), [])
        output = self.migrate("--quorum", "2", "--vote")
        self.assertEqual(self.recorded(), [INITIAL, DROP_A])
        self.assertEqual([line for line in output.splitlines() if "post_migrate" in line], ["post_migrate ['0002_drop_a'] ['id', 'b']"])
        whole, _, rest = joins = self.sent()
        self.assertEqual([list(column(join["plan"], "id")) for join in joins], [IDS[1:], [DROP_A], IDS[2:]])
        checksums = column(whole["manifest"], "checksum")
        self.assertEqual([column(join["manifest"], "checksum") for join in joins], [checksums] * 3)
        self.assertEqual(checksums[DROP_B], column(whole["plan"], "content")[DROP_B][:16])
        self.assertEqual(column(rest["snapshot"]["applied"], "stage"), {INITIAL: "STAGE_PRE_DEPLOY", DROP_A: "STAGE_POST_DEPLOY"})

    def test_a_signal_during_the_report_of_a_prefix_stops_the_command(self):
        self.migrate("shop", "0001")
        self.on_report = lambda: self.process.send_signal(signal.SIGTERM)
        self.migrate("--quorum", "2", "--vote", code=143)
        self.assertEqual((len(self.sent()), self.recorded()), (2, [INITIAL, DROP_A]))

    def test_pre_deploy_and_wait_report_the_release_with_its_deferred_migrations(self):
        self.set_stages(False)
        self.migrate("shop", "0001", "--release", "v2")
        self.migrate("--pre-deploy", "--release", "v2")
        (join,) = self.sent()
        self.assertEqual((join["release"], join["preDeploy"], join["voterOnly"], "plan" in join), ("v2", True, True, False))
        self.assertEqual(column(join["manifest"], "stage"), {INITIAL: None, **dict.fromkeys(IDS[1:], "STAGE_POST_DEPLOY")})
        self.assertEqual(column(join["snapshot"]["applied"], "stage"), {INITIAL: "STAGE_PRE_DEPLOY"})
        for arguments, party, records in ((["--wait"], "eu", [True]), ([], "", [True, False])):
            self.migrate("--pre-deploy", "--release", "v2", *arguments, party=party)
            expected = [{"release": "v2", "manifest": join["manifest"], "record": record, "mayLackIndexes": True} for record in records]
            self.assertEqual([asked.body for asked in self.server.asked], expected)

    def test_a_revert_or_a_command_without_release_and_vote_has_no_manifest(self):
        self.migrate()
        for arguments in (("--quorum", "2"), ("shop", "0003", "--vote", "--release", "v1"), ("shop", "0004", "--vote", "--release", "v1")):
            self.migrate(*arguments)
            self.assertEqual(["manifest" in join for join in self.sent()], [False], arguments)

    def test_a_new_squash_of_applied_migrations_is_applied_before_django_records_it(self):
        self.migrate()
        for name in STEPS:
            (self.project / f"shop/migrations/{name}.py").unlink()
        self.write("0001_squashed", ", ".join(STEPS.values()), f"replaces = {[('shop', name) for name in STEPS]}")
        self.migrate("--vote", "--release", "v3")
        (join,) = self.sent()
        self.assertEqual([step for step, checksum in column(join["manifest"], "checksum").items() if not checksum], IDS)
        self.assertEqual(list(column(join["snapshot"]["applied"], "id")), sorted([*IDS, "shop.0001_squashed"]))


if __name__ == "__main__":
    unittest.main()
