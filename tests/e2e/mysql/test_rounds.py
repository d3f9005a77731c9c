"""`manage.py migrate` on real MySQL and MariaDB servers (./dev check mysql). $SYZYGYD names the daemon."""

import os
import re
import shlex
import signal
import unittest
from contextlib import ExitStack

from ..django.forked import ForkedProcess
from ..django.shop import FILL, INITIAL, SETTINGS, STEPS, Shop
from ..django.test_for_each_row import ALL_ONCE, MARK, MIGRATION, ROWS
from ..support import tools
from ..support.daemon import Daemon, post_json
from ..support.processes import SLOWNESS, free_port, wait_until
from .server import Server

ON_MYSQL = """
DATABASES["default"].update(ENGINE="django.db.backends.mysql", USER="root")
"""
WITH_PYMYSQL = """
import pymysql
pymysql.install_as_MySQLdb()
"""
SIZE = STEPS["0003_size"]
HOLD = "migrations.RunSQL(\"SELECT GET_LOCK(DATABASE(), 600)\", '')"  # until the test releases that lock
FAIL = "migrations.RunSQL(os.environ.get('SHOP_FAULT', 'SELECT 1'), '')"
HELD = {"0001_initial": INITIAL, "0002_size": f"{SIZE}, {HOLD}", "0003_fill": FILL}


class MySqlShop(Shop):
    def environment(self, party):
        environment = super().environment(party)
        return {**environment, "PYTHONPATH": environment["PYTHONPATH"] + os.pathsep + tools.mysql_drivers()}

    def manage(self, *words):
        command, log = [os.path.join(self.scratch.path, "manage.py"), *words], os.path.join(self.scratch.path, f"{len(self.processes)}.log")
        self.processes.append(ForkedProcess("eu-west", command, log, self.environment("eu-west")))
        return self.processes[-1]

    def held_session(self):
        """Waits until a migration has reached HOLD."""
        sql = f"SELECT id FROM information_schema.processlist WHERE db = '{self.database}' AND info LIKE 'SELECT GET_LOCK(DATABASE%'"
        return wait_until("a migration waits for the test", lambda: self.query(sql))[0][0]

    def columns(self):
        return [row[0] for row in self.query("SHOW COLUMNS FROM shop_order")]


class Rounds:
    kind, driver = "", ""

    @classmethod
    def setUpClass(cls):
        cls.server = Server(cls.kind)
        cls.addClassCleanup(cls.server.close)
        cls.daemon = Daemon("--lease", f"{4 * SLOWNESS}s")
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, steps=None, settings="", **more):
        shop = MySqlShop(self.daemon, self.server, steps, **more)
        self.addCleanup(shop.close)
        shop.apps = "syzygy_client"
        shop.write("settings.py", SETTINGS + ON_MYSQL + self.driver + settings)
        return shop

    def hold(self, shop):
        """Returns the function that lets migrations pass HOLD."""
        stack = self.enterContext(ExitStack())
        stack.enter_context(self.server.connect(shop.database)).execute("SELECT GET_LOCK(DATABASE(), 0)")
        return stack.close

    def ended(self, shop, processes, code=0):
        processes = list(processes.values()) if isinstance(processes, dict) else processes
        self.assertEqual([process.wait() for process in processes], [code] * len(processes), shop.said())
        return processes[-1].output()

    def alone(self, shop, *arguments, code=0, **environment):
        return self.ended(shop, [shop.migrate("eu-west", *arguments, quorum=0, **environment)], code)

    def follow(self, shop, output, words, code=0):
        """Runs the printed command that contains `words`."""
        (command,) = {one for one in re.findall(r"python manage\.py (.*)", output) if words in one}
        return self.ended(shop, [shop.manage(*shlex.split(command))], code)

    def applier(self, shop, regions):
        shop.held_session()
        return regions.pop(next(party for party, process in regions.items() if shop.elected in process.output()))

    def report(self, shop, release, ended=False):
        instance = {"party": "eu-west", "release": release, "instance": release, "ended": ended}
        post_json(f"{self.daemon.url}/v1/targets/{shop.target}/presences", instance)

    def test_a_quorum_applies_each_migration_once_and_can_revert(self):
        shop = self.shop()
        shop.apps += " django.contrib.contenttypes django.contrib.auth"
        first = shop.together(parties=("eu-west", "us-east"))
        shop.waits(first["eu-west"], "2 of 3 here")
        self.assertEqual(shop.query("SHOW TABLES LIKE 'shop%'"), [])
        self.ended(shop, [*first.values(), shop.migrate("ap-south")])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))
        self.assertNotIn("unfenced", shop.said())
        self.ended(shop, shop.together("shop", "0001"))
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 2))

    def test_a_loop_resumes_once_its_interruption_is_resolved(self):
        shop = self.shop({"0001_initial": INITIAL})
        self.alone(shop)
        shop.query("INSERT INTO shop_order (note) VALUES " + ", ".join(["('')"] * ROWS))
        shop.write(
            "shop/migrations/0002_loop.py", MIGRATION.format(operations=MARK, atomic=False, after="0001_initial", stage="post_deploy")
        )
        self.alone(shop, code=-signal.SIGKILL, AT_ROW_70="kill()")
        self.follow(shop, self.alone(shop, code=84), "failed")
        self.assertIn("resuming after", self.alone(shop))
        self.assertEqual(dict(shop.query("SELECT note, count(*) FROM shop_order GROUP BY note")), ALL_ONCE)

    def test_runs_without_a_quorum_take_turns(self):
        shop = self.shop(HELD)
        release = self.hold(shop)
        first = shop.migrate("eu-west", quorum=0)
        session = shop.held_session()
        self.assertEqual(shop.query("SELECT step FROM syzygy_begun"), [("shop.0002_size",)])
        others = shop.together(quorum=0)
        for process in others.values():
            shop.waits(process, f"blocked by session {session}")
        self.assertIn("may still be running", self.ended(shop, [shop.manage("syzygyresolve", "shop.0002_size", "--as", "failed")], 85))
        self.alone(self.shop())  # another database of the server has its own lock
        release()
        self.ended(shop, [first, *others.values()])
        self.assertEqual((shop.recorded(), shop.fills()), (list(HELD), 1))

    def test_the_gate_holds_a_drop_while_old_code_runs(self):
        shop = self.shop({"0001_initial": INITIAL}, "SYZYGY_STAGES = True\n")
        self.alone(shop, "--pre-deploy", "--release", "v1")
        shop.step("0002_size", SIZE, "0001_initial")
        shop.step("0003_less", 'migrations.RemoveField("Order", "note")', "0002_size")
        self.report(shop, "v1")
        self.alone(shop, "--pre-deploy", "--release", "v2")
        self.assertIn("v1", self.alone(shop, "--release", "v2", "--quorum-timeout", "1", code=86))
        self.assertEqual(shop.columns(), ["id", "note", "size"])
        self.report(shop, "v1", ended=True)
        self.alone(shop, "--release", "v2", SYZYGY_REGIONS="eu-west")  # no instance runs, so it does not vote
        self.assertEqual(shop.columns(), ["id", "note", "size"])
        self.alone(shop, "--release", "v2", "--deployed", SYZYGY_REGIONS="eu-west")
        self.assertEqual(shop.columns(), ["id", "size"])

    def test_a_killed_applier_blocks_every_run_until_it_is_resolved(self):
        shop = self.shop(HELD)
        release = self.hold(shop)
        regions = shop.together()
        self.applier(shop, regions).stop(signal.SIGKILL)
        release()
        said = self.ended(shop, regions, 84)
        older = self.shop({"0001_initial": INITIAL}, database=shop.database, target=shop.target)
        for image, arguments in (
            (shop, ["--quorum=3"]),
            (shop, ["--quorum=3", "--vote"]),
            (shop, []),
            (older, ["--pre-deploy"]),
            (shop, ["--pre-deploy"]),
        ):
            self.assertIn("syzygyresolve shop.0002_size", self.alone(image, *arguments, code=84))
        self.assertIn("ADD COLUMN `size`", self.follow(shop, said, "sqlmigrate"))
        self.follow(older, said, "--as succeeded", code=2)
        self.follow(shop, said, "--as succeeded")
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(HELD), 1))
        self.assertIn("nothing to resolve", self.follow(shop, said, "--as failed"))

    def test_a_stopped_applier_that_is_undone_runs_again(self):
        shop = self.shop(HELD)
        release = self.hold(shop)
        regions = shop.together()
        applier = self.applier(shop, regions)
        applier.stop(signal.SIGTERM)
        self.ended(shop, [applier], 143)
        said = self.ended(shop, regions, 84)
        release()
        shop.query("ALTER TABLE shop_order DROP size")
        self.follow(shop, said, "--as failed")
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills(), shop.columns()), (list(HELD), 1, ["id", "note", "size"]))

    def test_a_lone_voter_that_was_killed_is_resolved_before_its_lease_ends(self):
        shop = self.shop(HELD)
        release = self.hold(shop)
        voter = shop.migrate("eu-west", "--vote", quorum=1)
        shop.held_session()
        voter.stop(signal.SIGKILL)
        release()
        self.follow(shop, self.alone(shop, code=84), "--as succeeded")
        self.alone(shop, "--vote")
        self.assertEqual((shop.recorded(), shop.fills()), (list(HELD), 1))

    def test_a_lost_connection_during_a_revert_is_resolved_without_a_daemon(self):
        shop = self.shop({"0001_initial": INITIAL, "0002_size": f'migrations.RunSQL("", "SELECT GET_LOCK(DATABASE(), 600)"), {SIZE}'})
        self.alone(shop)
        shop.write("settings.py", SETTINGS + ON_MYSQL + self.driver + f'SYZYGY = {{"url": "http://127.0.0.1:{free_port()}"}}')
        self.hold(shop)
        process = shop.migrate("eu-west", "shop", "0001", quorum=0)
        shop.query(f"KILL {shop.held_session()}")
        self.assertIn("as reverted", self.follow(shop, self.ended(shop, [process], 84), "--as succeeded"))
        self.assertEqual((shop.recorded(), shop.columns()), (["0001_initial"], ["id", "note"]))
        self.alone(shop)

    def test_a_failure_blocks_the_next_run_only_if_it_left_a_change(self):
        shop = self.shop(
            {"0001_initial": INITIAL, "0002_fill": f"{FAIL}, {FILL}", "0003_size": f"{SIZE}, {FAIL.replace('FAULT', 'LATER')}"}
        )
        regions = shop.together(SHOP_FAULT="ALTER TABLE absent DROP note")
        self.assertEqual(sorted(process.wait() for process in regions.values()), [1, 80, 80], shop.said())
        self.alone(shop, code=1, SHOP_SQL="SELECT absent")  # the row that it has inserted is rolled back
        self.assertNotIn("syzygyresolve", shop.said())
        said = self.alone(shop, code=1, SHOP_LATER="SELECT absent")
        self.ended(shop, shop.together(), 84)
        self.follow(shop, said, "--as succeeded")
        self.alone(shop)
        self.assertEqual((len(shop.recorded()), shop.fills()), (3, 1))

    def test_a_repeated_statement_that_fails_halfway_is_not_run_again(self):
        insert = "editor.connection.cursor().executemany('INSERT INTO shop_order (id) SELECT %s', [[1], [1]])"
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": f"migrations.RunPython(lambda apps, editor: {insert})"})
        self.alone(shop, code=1)
        self.assertEqual(shop.fills(), 1)
        self.alone(shop, code=84)

    def test_a_frozen_applier_is_terminated_on_request(self):
        shop = self.shop(HELD)
        self.hold(shop)
        regions = shop.together(SYZYGY_ON_BLOCKED="terminate")
        self.applier(shop, regions).popen.send_signal(signal.SIGSTOP)
        self.ended(shop, regions, 84)
        self.assertEqual(shop.recorded(), ["0001_initial"])

    def test_an_applier_without_a_quorum_is_never_terminated(self):
        shop = self.shop(HELD)
        release = self.hold(shop)
        healthy = shop.migrate("eu-west", quorum=0)
        session = shop.held_session()
        impatient = {"SYZYGY_ON_BLOCKED": "terminate", "SYZYGY_LOCK_PATIENCE": "200ms"}
        said = self.alone(shop, "--vote", "--quorum-timeout", str(round(2 * SLOWNESS)), code=85, **impatient)
        self.assertIn(f"waiting for the previous applier, in session {session}", said)
        release()
        self.ended(shop, [healthy])
        self.assertEqual((shop.recorded(), shop.fills()), (list(HELD), 1))

    def test_the_default_of_a_package_is_kept_between_the_stages(self):
        installed = "SYZYGY_STAGES = True\nimport sys\nsys.path.insert(0, os.path.join(os.path.dirname(__file__), 'site-packages'))\n"
        shop = self.shop({"0001_initial": INITIAL}, installed)
        os.mkdir(f"{shop.scratch.path}/site-packages")
        os.symlink(f"{shop.scratch.path}/shop", f"{shop.scratch.path}/site-packages/shop")
        self.alone(shop)
        shop.step("0002_sealed", 'migrations.AddField("Order", "sealed", models.BooleanField(default=True))', "0001_initial")
        self.alone(shop, "--pre-deploy")
        shop.query("INSERT INTO shop_order (note) VALUES ('old code')")
        self.alone(shop)
        self.assertEqual(shop.query("SHOW COLUMNS FROM shop_order LIKE 'sealed'")[0][4], None)

    def test_a_recreated_database_or_a_renamed_target_is_rebound_as_advised(self):
        shop = self.shop()
        self.alone(shop, "--vote")
        shop.query(f"DROP DATABASE {shop.database}")
        self.server.create_database(shop.database)
        self.follow(shop, self.alone(shop, "--vote", code=82), "syzygyrebind")
        self.alone(shop, "--vote")
        shop.target += "-renamed"
        self.follow(shop, self.alone(shop, "--vote", code=82), "syzygyrebind")
        self.alone(shop, "shop", "0001", "--vote")
        self.assertEqual(shop.recorded(), ["0001_initial"])


class MySqlTest(Rounds, unittest.TestCase):
    kind = "mysql"


class MariaDbTest(Rounds, unittest.TestCase):
    kind = "mariadb"


class PyMySqlTest(Rounds, unittest.TestCase):
    kind, driver = "mariadb", WITH_PYMYSQL


if __name__ == "__main__":
    unittest.main()
