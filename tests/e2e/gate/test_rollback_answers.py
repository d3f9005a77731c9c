"""What can-deploy, run and wait say about a rollback: after a post-deploy R__ text, without the daemon, and with many R__ files."""

import unittest
from contextlib import closing

from ..support.daemon import Daemon
from ..support.processes import free_port
from ..support.regions import DROP_FAX, PARCELS, Shop
from ..support.site import Site
from .test_repeatables import LATE, Project, Release

CAN_DEPLOY = "can-deploy --dir migrations"
RUN = "run --dir migrations --timeout 300ms -- true"
WAIT = "wait --dir migrations --pre-deploy --timeout 2s"


class RollbackAnswers(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(closing(Daemon()))
        self.project = Project(self.enterContext(closing(Site(self.daemon))))
        self.v1 = self.project.release()

    def write(self, release: Release, name: str, sql: str) -> None:
        (self.project.shop.checkout(release.name) / "migrations" / name).write_text(sql)

    def migrate(self, release: Release, flags: str = "", code: int = 0) -> None:
        """Without regions, and with both stages at once unless `flags` has one."""
        self.project.shop.configure(release.name, regions=None, format="flyway", dir="migrations", database=self.project.shop.site.database)
        self.project.run(release, f"migrate --quorum 1 {flags}", code=code)

    def cut_off(self, release: Release, command: str, code: int = 0, **env: str) -> None:
        self.project.run(release, command, code=code, SYZYGY_DAEMON=f"127.0.0.1:{free_port()}", SYZYGY_START_WITHIN="200ms", **env)

    def test_a_record_covers_one_release_until_its_declaration_ends(self) -> None:
        twin, v3 = self.project.release(), self.project.release()
        self.write(v3, "V2__drop.sql", "DROP TABLE t1;")
        for release in (self.v1, twin, v3):
            self.migrate(release)
        self.project.declare(self.v1)
        self.assertIn(f"presence compatible {twin.name} ", self.project.run(twin, CAN_DEPLOY, code=65).out)
        for release, code in ((self.v1, 0), (self.v1, 0), (twin, 65)):
            self.migrate(release, "--pre-deploy", code)
        self.assertEqual(self.project.run(self.v1, "history").out.count(" compatible "), 1)
        self.cut_off(self.v1, RUN)
        self.cut_off(self.v1, f"{WAIT} --fail-on-incompatible")
        self.cut_off(twin, RUN, 65)
        self.project.declare(self.v1, "--end")
        self.project.run(self.v1, RUN, code=65, SYZYGY_START_WITHIN="30s")
        self.migrate(self.v1, "--pre-deploy", 65)
        self.cut_off(self.v1, RUN, 65)

    def test_a_quorum_and_wait_refuse_a_rollback_past_a_drop_unless_it_is_allowed(self) -> None:
        v2 = self.project.release()
        self.write(v2, "V2__drop.sql", "DROP TABLE t1;")
        for release in (self.v1, v2):
            self.migrate(release)
        for command in ("migrate --quorum 1 --pre-deploy", "migrate --quorum 3 --pre-deploy --release ''", WAIT, f"{WAIT} --database ''"):
            with self.subTest(command):
                self.assertIn("--allow-incompatible", self.project.run(self.v1, command, code=65).err)
                self.assertIn("it lacks post-deploy migration 2", self.project.run(self.v1, f"{command} --allow-incompatible").err)
                self.project.run(v2, command)
        self.project.declare(self.v1)
        self.migrate(self.v1, "--pre-deploy")
        self.project.run(self.v1, WAIT)
        self.cut_off(self.v1, "migrate --quorum 1 --pre-deploy", SYZYGY_CONNECT_TIMEOUT="200ms")

    def test_no_rollback_is_promised_if_the_tool_may_refuse_it_at_start_up(self) -> None:
        shop = Shop(self.enterContext(closing(Site(self.daemon))))
        shop.release("v1", m0001_parcels=PARCELS)
        shop.release("v2", "v1", m0002_fax=DROP_FAX)
        for release in ("v1", "v2"):
            for path in (shop.checkout(release) / "migrations").glob("*.sql"):
                path.rename(path.with_name(f"{path.name.partition('.')[0]}.up.sql"))
            shop.configure(release, regions=["eu"], hold="1h")
            for command in ("migrate --pre-deploy", "migrate --post-deploy --deployed"):
                self.assertEqual(shop.run("eu", release, *command.split()).code, 0)
        for starts, is_promised in ((None, False), (True, False), (False, True)):
            shop.configure("v1", regions=["eu"], migrates_at_startup=starts)
            answer, status = shop.run("eu", "v1", "can-deploy"), shop.run("eu", "v1", "status")
            self.assertEqual((answer.code, answer.out.startswith("safe: ")), (0, is_promised), answer.out)
            self.assertIn("A rollback to v1 is possible", status.out)
            for said in (answer.out, status.out):
                self.assertEqual("runs golang-migrate at start-up" in said, not is_promised, said)

    def test_a_release_that_was_declared_before_the_text_restarts_even_after_the_store_is_lost(self) -> None:
        v2 = self.project.release(fees=LATE)
        self.migrate(self.v1)
        self.migrate(v2, "--pre-deploy")
        self.project.declare(self.v1, "")
        self.migrate(v2, "--post-deploy")
        self.migrate(self.v1, "--pre-deploy")
        self.project.expect(v2.texts)
        self.daemon.empty_store()
        self.daemon.start()
        self.assertIn("relying on the record", self.project.run(self.v1, RUN, SYZYGY_START_WITHIN="30s").err)

    def test_neither_a_declaration_nor_its_record_covers_a_later_run_of_the_text(self) -> None:
        v2, v3 = self.project.release(fees=LATE), self.project.release(fees=2)
        for release in (self.v1, v2, v3):
            self.migrate(release)
        self.project.run(self.v1, CAN_DEPLOY, code=65)
        self.assertIn("Not checked", self.project.run(self.v1, "can-deploy --release v1").out)
        self.project.declare(self.v1)
        self.migrate(self.v1, "--pre-deploy")
        self.cut_off(self.v1, RUN)
        self.migrate(v2)
        self.cut_off(self.v1, RUN, 65)
        self.assertIn("--repeatable R__fees=run", self.project.run(self.v1, CAN_DEPLOY, code=65).out)
        self.migrate(self.v1, "--pre-deploy --repeatable R__fees=run")
        self.project.run(self.v1, CAN_DEPLOY)

    def test_a_text_that_never_ran_is_older_only_if_it_was_skipped(self) -> None:
        v2, v3, hotfix = (self.project.release(fees=text) for text in (LATE, LATE + 1, 2))
        self.project.deploy(self.v1)
        self.project.finish(v2)
        self.assertIn("R__ files are not checked", self.project.run(v2, "status").out)
        self.project.deploy(v3)
        self.assertIn("lacks post-deploy", self.project.run(hotfix, "migrate --pre-deploy --repeatable R__fees=skip", code=65).err)

    def test_a_file_that_the_release_lacks_is_named_as_unchecked(self) -> None:
        for release in (self.v1, self.project.release(taxes=LATE)):
            self.migrate(release)
        self.assertRegex(self.project.run(self.v1, CAN_DEPLOY).out, "Not checked: .*R__taxes")

    def test_a_text_that_an_edit_overtook_is_named_as_unchecked(self) -> None:
        v2, v3 = self.project.release(fees=LATE), self.project.release(fees=2)
        for release in (self.v1, v2):
            self.project.deploy(release)
        self.assertNotIn("Not checked", self.project.run(self.v1, CAN_DEPLOY).out)
        self.project.deploy(v3)
        self.assertIn("Not checked: R__fees", self.project.run(self.v1, CAN_DEPLOY).out)
        for release in (v2, v3):
            self.assertNotIn("Not checked", self.project.run(release, CAN_DEPLOY).out)

    def test_a_release_is_accepted_after_the_drops_that_its_declaration_let_pass(self) -> None:
        self.migrate(self.v1)
        for last in (2, 3, 4):
            release = self.project.release()
            for version in range(2, last + 1):
                self.write(release, f"V{version}__drop.sql", "-- syzygy:stage post_deploy\nDROP TABLE IF EXISTS t1;")
            self.migrate(release, "--pre-deploy")
            is_declared = last < 4
            if is_declared:
                self.project.run(self.v1, "presence compatible v1* --reason unused")
            self.migrate(release, "--post-deploy")
            self.project.run(self.v1, CAN_DEPLOY, code=0 if is_declared else 65)

    def test_more_files_than_recent_ids(self) -> None:
        old = self.project.release(**{f"view{number}": 1 for number in range(260)})
        new = self.project.release(old, view0=2)
        self.write(new, "V2__drop.sql", "DROP TABLE t1;")
        self.project.deploy(old)
        self.assertRegex(self.project.run(new, RUN, code=81, DATABASE_URL="").err, r"migration R__view0@\w+ is not applied")
        for region in ("eu", "us"):
            self.project.deploy(new, region)
        self.project.run(old, RUN, DATABASE_URL="")
        self.project.run(new, WAIT, DATABASE_URL="")
