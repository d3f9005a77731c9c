"""Upgrades of real Django packages (./dev check django-apps). $SYZYGYD and $SYZYGY name the programs.

Each upgrade keeps both releases working, or stops before it applies anything. The test then does only what the message says. The final schema
must be that of plain Django.
"""

import subprocess
import unittest
from pathlib import Path

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from .project import Release
from .upgrades import UPGRADES

DOWNTIME = "stop the old release and run migrate without --pre-deploy"
REFUSALS_MAX = 5


class UpgradesTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def succeeds(self, done):
        self.assertEqual(done.returncode, 0, done.stdout)

    def execute(self, database, sql):
        with self.postgres.connect(database) as connection:
            connection.execute(sql)

    def schema(self, database):
        command = [
            Postgres.program("pg_dump"),
            "--schema-only",
            "--exclude-schema=syzygy*",
            self.postgres.url.removesuffix("postgres") + database,
        ]
        dump = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        return [line for line in dump.splitlines() if line and not line.startswith(("--", "\\"))]

    def upgrade(self, name):
        upgrade, scratch = UPGRADES[name], ScratchDirectory(name)
        self.addCleanup(scratch.close)
        self.postgres.create_database(name)
        environment = {"PGPORT": str(self.postgres.port), "PGDATABASE": name, "SYZYGY_URL": self.daemon.url, "SYZYGY_TARGET": name}
        old, new = (Release(upgrade, age, Path(scratch.path, age), environment) for age in ("old", "new"))
        self.succeeds(old.manage("migrate", "--pre-deploy"))
        self.succeeds(old.serve())
        self.execute("postgres", f"CREATE DATABASE {name}_plain TEMPLATE {name}")
        self.succeeds(new.manage("migrate", CLIENT_APP="", PGDATABASE=f"{name}_plain"))

        if not upgrade.commits:  # a package's migrations must not fail the checks of the project
            self.succeeds(new.manage("check"))
        is_online = self.pre_deploy(name, new)
        self.assertEqual(is_online, not upgrade.needs_downtime)
        for release in (old, new, old) if is_online else (old,):
            self.succeeds(release.serve())
        self.succeeds(new.manage("migrate"))
        self.succeeds(new.serve(f"assert {upgrade.finally_holds}"))
        self.assertEqual(self.schema(name), self.schema(f"{name}_plain"))

    def pre_deploy(self, name, release):
        """Follows the refusals until the stage is applied. False if the operator chooses to stop the old release."""
        before, answers, given = self.schema(name), UPGRADES[name].stages, {}
        for _ in range(REFUSALS_MAX):
            done = release.manage("migrate", "--pre-deploy")
            if done.returncode == 0:
                self.assertEqual(given, answers, "a question was not asked")
                return True
            self.assertEqual(done.returncode, 65, done.stdout)
            self.assertEqual(self.schema(name), before)
            if UPGRADES[name].takes_printed_settings:
                release.write("settings.py", done.stdout[done.stdout.index("\nMIGRATION_STAGES_OVERRIDE = {") :], "a")
                done = release.manage("migrate", "--pre-deploy")
                self.succeeds(done)
                self.assertNotRegex(done.stdout, "breaks a release|MIGRATION_STAGES_OVERRIDE|SYZYGY_ACCEPTED_LOSSES|cannot delete")
                return True
            asked = {step: stage for step, stage in answers.items() if f'"{step}"' in done.stdout and step not in given}
            if not asked:
                self.assertIn(DOWNTIME, done.stdout)
                return False
            given.update(asked)
            release.write("settings.py", f"MIGRATION_STAGES_OVERRIDE = {given}\n", "a")
        self.fail(f"the advice does not end:\n{done.stdout}")


for _name in UPGRADES:
    setattr(UpgradesTest, f"test_{_name}", lambda self, name=_name: self.upgrade(name))

if __name__ == "__main__":
    unittest.main()
