"""With one schema per tenant, a new tenant catches up with the others, and a restored one is noticed."""

import os
import subprocess
import unittest
from contextlib import closing

from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import BOUND
from ..support.project import Project
from ..support.replication import Image, Server, Standby
from ..support.site import Ended
from ..support.steps import CONVERT, RENAME, USERS, StepsTest

FILL = "-- syzygy:backfill\nUPDATE users SET visits = visits * 10;\n"


class TenantsTest(StepsTest):
    def with_acme(self, base: str = USERS) -> Project:
        project = self.project(True, m0001_users=base)
        (project.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\n')
        project.sql("CREATE SCHEMA acme")
        self.ends(0, self.migrate(project))
        return project

    def run_for(self, project: Project, *command: str, tenant: str = "acme") -> Ended:
        return project.run(*command, "--app", tenant, "--database", f"{project.site.database}?search_path={tenant}")

    def migrate(self, project: Project, *flags: str, tenant: str = "acme") -> Ended:
        return self.run_for(project, "migrate", "--local", *flags, tenant=tenant)

    def dump(self, project: Project, *flags: str) -> bytes:
        command = [Postgres.program("pg_dump"), "--clean", "--if-exists", *flags, project.site.database]
        return subprocess.run(command, capture_output=True, check=True, timeout=BOUND).stdout

    def restore(self, project: Project, dump: bytes) -> None:
        command = [Postgres.program("psql"), "--no-psqlrc", "--set", "ON_ERROR_STOP=1", project.site.database]
        subprocess.run(command, input=dump, capture_output=True, check=True, timeout=BOUND)


class NewTenants(TenantsTest):
    def test_the_tables_of_the_others_are_not_its_own(self):
        project = self.with_acme()
        self.split(project, RENAME, "--bridge-renames")
        (project.dir / "0003_block.sql").write_text("DO $$ BEGIN EXECUTE 'ANALYZE ' || 'users'; END $$;\n")
        self.ends(0, self.migrate(project))
        project.sql("CREATE SCHEMA birch")
        self.ends(0, self.migrate(project, "--pre-deploy", tenant="birch"), "6 applied")


class RestoredTenants(TenantsTest):
    def test_the_migrations_since_the_dump_run_again(self):
        for only in ("--schema=acme", "--table=acme.*"):
            with self.subTest(only):
                project = self.with_acme()
                dump = self.dump(project, only)
                (project.dir / "0002_fill.sql").write_text(FILL)
                self.ends(0, self.migrate(project))
                self.restore(project, dump)
                for command in (("migrate", "--local"), ("history", "adopt"), ("history", "adopt", "--at", "0009")):
                    refused = self.ends(65, self.run_for(project, *command), "were replaced")
                self.ends(0, project.shell(self.suggestion(refused, "history adopt").replace(" ID ", " 0001 ")), "revert of 1")
                self.ends(0, self.migrate(project), "1 applied")
                self.assertEqual(project.sql("SELECT visits FROM acme.users ORDER BY id"), [(10,), (20,)])

    def test_a_dump_from_between_the_stages_continues_there(self):
        project = self.with_acme("-- +goose Up\n" + USERS)
        self.split(project, "-- +goose Up\n" + CONVERT, "--stage", "post_deploy")
        self.ends(0, self.migrate(project, "--pre-deploy"))
        dump = self.dump(project, "--schema=acme")
        self.ends(0, self.migrate(project))
        self.restore(project, dump)
        self.ends(65, self.run_for(project, "history", "adopt", "--at", "0002"), "half finished")
        self.ends(0, self.run_for(project, "history", "adopt", "--at", "0002+step2"))
        self.ends(0, self.migrate(project))
        self.assertEqual(project.sql("SELECT age FROM acme.users WHERE id = 1"), [(432,)])

    def test_a_restore_of_the_whole_database_is_no_reason_to_refuse(self):
        project = self.with_acme()
        tenant = self.dump(project, "--schema=acme")
        self.restore(project, self.dump(project))
        self.ends(0, self.migrate(project), "nothing to do")
        self.restore(project, tenant)
        self.ends(65, self.migrate(project), "were replaced")

    def test_neither_are_migrations_that_replace_every_table(self):
        project = self.with_acme()
        (project.dir / "0002_anew.sql").write_text("DROP TABLE users; CREATE TABLE people (id int);\n")
        (project.dir / "0003_fails.sql").write_text("ALTER TABLE nobody ADD COLUMN id int;\n")
        self.ends(80, self.migrate(project))
        (project.dir / "0003_fails.sql").unlink()
        self.ends(0, self.migrate(project), "nothing to do")


class Upgraded(Postgres):
    """What pg_upgrade makes of a server that was shut down: a server with a new system identifier, whose tables have kept their OIDs."""

    def __init__(self, old: Postgres) -> None:
        self._old = old
        super().__init__()

    def _create_data(self, initdb: list[str]) -> None:
        subprocess.run(self._how + initdb, check=True, stdout=subprocess.DEVNULL, cwd="/")
        work, programs = os.path.dirname(self.data), os.path.dirname(initdb[0])
        places = [
            "-b",
            programs,
            "-B",
            programs,
            "-d",
            self._old.data,
            "-D",
            self.data,
            "-p",
            str(self._old.port),
            "-P",
            str(self._old.port),
        ]
        command = [*self._how, self.program("pg_upgrade"), *places, "-U", SUPERUSER, "--no-sync"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, cwd=work, timeout=BOUND)


class OtherServers(TenantsTest):
    def test_neither_a_failover_nor_pg_upgrade_is_taken_for_a_restore(self):
        project = self.project(True, m0001_users=USERS)

        def migrate_on(server: Postgres, said: str) -> None:
            project.site.database = server.url
            self.ends(0, self.migrate(project), said)

        image = self.enterContext(closing(Image()))
        primary = self.enterContext(closing(Server(image.data)))
        standby = self.enterContext(closing(Standby(primary)))
        with primary.connect("postgres") as connection:
            connection.execute("CREATE SCHEMA acme")
        migrate_on(primary, "1 applied")
        dump = self.dump(project, "--schema=acme")
        standby.catch_up()
        primary.crash()
        standby.promote()
        migrate_on(standby, "nothing to do")

        identifier = "SELECT system_identifier FROM pg_control_system()"
        before = standby.value(identifier)
        standby.shut_down()
        upgraded = self.enterContext(closing(Upgraded(standby)))
        with upgraded.connect("postgres") as connection:
            self.assertNotEqual(connection.execute(identifier).fetchone(), (before,))
        migrate_on(upgraded, "nothing to do")
        self.restore(project, dump)
        self.ends(65, self.migrate(project), "were replaced")


if __name__ == "__main__":
    unittest.main()
