"""What happens to databases every day: made anew, put back, copied, renamed. It goes on at once, or after the command that is printed."""

import os
import re
import shlex
import shutil
import unittest
from typing import List

from ..support.daemon import Daemon
from ..support.site import CliTest, Ended, Site, syzygy

SHELVES = "CREATE TABLE shelves (id int);"
BOXES = "CREATE TABLE boxes (id int);"


class Databases(CliTest):
    def name(self, site: Site) -> str:
        return site.database.rsplit("/", 1)[1]

    def admin(self, *statements: str) -> None:
        with self.postgres.connect("postgres") as connection:
            for statement in statements:
                connection.execute(statement)  # type: ignore[call-overload]

    def back_up(self, site: Site) -> None:
        if site.database.startswith("sqlite"):
            shutil.copyfile(site.path("target.db"), site.path("backup.db"))
        else:
            self.admin(f"CREATE DATABASE {self.name(site)}_backup TEMPLATE {self.name(site)}")

    def put_back(self, site: Site) -> None:
        if site.database.startswith("sqlite"):
            shutil.copyfile(site.path("backup.db"), site.path("target.db"))
        else:
            name = self.name(site)
            self.postgres.drop_database(name)
            self.admin(f"CREATE DATABASE {name} TEMPLATE {name}_backup")

    def make_anew(self, site: Site) -> None:
        if site.database.startswith("sqlite"):
            os.remove(site.path("target.db"))
        else:
            self.postgres.drop_database(self.name(site))
            self.admin(f"CREATE DATABASE {self.name(site)}")

    def type_what_it_says(self, run: Ended) -> None:
        """The command that the message ends with, as a shell reads it."""
        self.assertEqual(run.code, 82, run.err)
        command = re.search(r"syzygy (target rebind .*)", run.err)
        assert command, run.err
        done = syzygy(*shlex.split(command[1]))
        self.assertEqual(done.code, 0, f"{command[0]}\n{done.err}")

    def holds(self, site: Site, *tables: str) -> None:
        there = self.tables(site)
        for table in tables:
            self.assertIn(table, there, site.said())

    def all_apply(self, site: Site) -> None:
        self.assertEqual(site.together(), [0, 0, 0], site.said())

    # ---- a backup is put back, and the same release comes once more

    def backup(self, postgres: bool) -> None:
        site = self.site(postgres, m0001_shelves=SHELVES)
        self.all_apply(site)
        self.back_up(site)
        site.write(m0002_boxes=BOXES)
        self.all_apply(site)
        self.put_back(site)
        self.assertNotIn("boxes", self.tables(site))
        self.all_apply(site)
        self.holds(site, "shelves", "boxes")

    def test_a_backup_put_back_on_postgresql(self) -> None:
        self.backup(True)

    def test_a_backup_put_back_on_sqlite(self) -> None:
        self.backup(False)

    # ---- it is made anew

    def anew(self, postgres: bool) -> None:
        site = self.site(postgres, m0001_shelves=SHELVES)
        self.all_apply(site)
        for _ in range(2):
            self.make_anew(site)
            self.all_apply(site)
            self.holds(site, "shelves")

    def test_made_anew_on_postgresql(self) -> None:
        self.anew(True)

    def test_made_anew_on_sqlite(self) -> None:
        self.anew(False)

    def test_what_a_command_did_is_gone_with_its_database(self) -> None:
        site = self.site(True)
        command = [*site.common("eu-west", 1), "--database", site.database, "--plan-hash", "v1", "--", "touch", site.path("ran")]
        for _ in range(2):
            self.assertEqual(syzygy("exec", *command).code, 0)
            self.assertTrue(os.path.exists(site.path("ran")))
            os.remove(site.path("ran"))
            self.assertEqual(syzygy("exec", *command).code, 0)
            self.assertFalse(os.path.exists(site.path("ran")), "it is remembered")
            self.make_anew(site)

    def test_two_live_databases_under_one_name_are_refused(self) -> None:
        site = self.site(True, m0001_shelves=SHELVES)
        waiting = site.start(*site.migrate("eu-west"), name="eu-west")
        site.until("1 of 3 here")
        other = self.site(True, target=site.target, m0001_shelves=SHELVES)
        run = syzygy(*other.migrate("us-east"))
        self.assertEqual(run.code, 82, run.err)
        self.assertEqual(self.tables(other), [])
        waiting.stop(15)

    # ---- copies

    def test_a_nightly_copy_has_a_target_of_its_own(self) -> None:
        production = self.site(True, m0001_shelves=SHELVES)
        self.assertEqual(production.alone().code, 0)
        staging = self.site(True, m0001_shelves=SHELVES, m0002_boxes=BOXES)
        for _ in range(2):  # two nights
            name = self.name(staging)
            self.postgres.drop_database(name)
            self.admin(f"CREATE DATABASE {name} TEMPLATE {self.name(production)}")
            run = staging.alone()
            self.assertEqual(run.code, 0, run.err)
            self.holds(staging, "boxes")
        self.assertNotIn("boxes", self.tables(production))
        production.write(m0003_lids="CREATE TABLE lids (id int);")
        run = production.alone()
        self.assertEqual(run.code, 0, run.err)

    def test_a_copied_file_has_a_target_of_its_own_after_one_command(self) -> None:
        production = self.site(m0001_shelves=SHELVES)
        self.all_apply(production)
        staging = self.site(m0001_shelves=SHELVES, m0002_boxes=BOXES)
        shutil.copyfile(production.path("target.db"), staging.path("target.db"))
        self.type_what_it_says(staging.alone())
        self.all_apply(staging)
        self.holds(staging, "boxes")

    def test_a_target_gets_another_name_however_long(self) -> None:
        site = self.site(True, m0001_shelves=SHELVES)
        self.all_apply(site)
        site.target = "the warehouse's orders, production, europe-north-1, " + "x" * 140 + " ü"
        site.write(m0002_boxes=BOXES)
        self.type_what_it_says(site.alone())
        self.all_apply(site)
        self.holds(site, "boxes")

    def test_a_database_gets_another_name(self) -> None:
        site = self.site(True, m0001_shelves=SHELVES)
        self.all_apply(site)
        name = self.name(site)
        self.admin(f"ALTER DATABASE {name} RENAME TO {name}_moved")
        site.database += "_moved"
        site.write(m0002_boxes=BOXES)
        self.type_what_it_says(site.alone())
        self.all_apply(site)
        self.holds(site, "boxes")

    # ---- the daemon's store lives in it

    def store_inside(self, store_first: bool) -> None:
        site = self.site(True, m0001_shelves=SHELVES)
        if not store_first:
            self.all_apply(site)
        daemons: List[Daemon] = []
        for _ in range(2):
            daemons.append(Daemon(store=site.database))
            self.addCleanup(daemons[-1].close)
            site.daemon = daemons[-1]
            site.write(**{f"m000{len(daemons) + 1}_boxes": f"CREATE TABLE boxes{len(daemons)} (id int);"})
            self.all_apply(site)
        self.holds(site, "shelves", "boxes1", "boxes2")
        with self.postgres.connect(self.name(site)) as connection:
            schemas = [
                str(name) for (name,) in connection.execute("SELECT nspname FROM pg_namespace WHERE nspname LIKE 'syzygy%' ORDER BY 1")
            ]
        self.assertEqual(schemas, ["syzygy", "syzygy_target" if store_first else "syzygy_store"])

    def test_the_store_was_in_the_migrated_database_first(self) -> None:
        self.store_inside(True)

    def test_the_store_comes_into_a_migrated_database(self) -> None:
        self.store_inside(False)


if __name__ == "__main__":
    unittest.main()
