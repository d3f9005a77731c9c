"""`manage.py migrate --quorum 3` as a round: three clusters, a real daemon, a real PostgreSQL, and what happens to them on a bad day.

Run by ctest (e2e_django_rounds) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import hashlib
import os
import signal
import subprocess
import sys
import time
import unittest
from typing import Dict, List

import django

from ..support.daemon import Daemon, get_json
from ..support.pooler import Pooler
from ..support.postgres import Postgres
from ..support.processes import SLOWNESS, Process, wait_until
from .shop import FILL, INITIAL, PARTIES, SETTINGS, STEPS, Shop

LEASE = 4 * SLOWNESS
ANOTHER_VENDOR = """
from django.db.backends.sqlite3.base import DatabaseWrapper
DatabaseWrapper.vendor = "another"
"""
# With $SHOP_HALT a process halts behind its first look at the record of 0002_fill, until it gets the advisory lock 2.
HALTS = """
import os
from django.db import connection
def halt(execute, sql, params, *more):
    result = execute(sql, params, *more)
    if "django_migrations" in sql and "0002_fill" in (params or ()) and os.environ.pop("SHOP_HALT", ""):
        print("halted")
        connection.connection.execute("SET LOCAL lock_timeout = 0; SELECT pg_advisory_lock(2)")
    return result
connection.execute_wrappers.append(halt)
"""


class RoundsTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon("--lease", f"{LEASE}s", "--lock-delay", "1s", "--kill-after", "500ms")
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, steps: "Dict[str, str] | None" = None, **more: str) -> Shop:
        shop = Shop(self.daemon, self.postgres, steps, **more)
        self.addCleanup(shop.close)
        return shop

    def ended(self, shop: Shop, processes: "Dict[str, Process] | List[Process]", code: int = 0) -> None:
        for process in processes.values() if isinstance(processes, dict) else processes:
            self.assertEqual(process.wait(), code, shop.said())

    def target(self, shop: Shop) -> Dict[str, object]:
        target: Dict[str, object] = get_json(f"{self.daemon.url}/v1/targets/{shop.target}")["target"]
        return target

    def test_before_and_after_the_deployment_and_once_more(self) -> None:
        shop = self.shop()
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", "--check", quorum=0)], 1)  # what a pod waits by
        clusters = shop.together("--pre-deploy")
        self.ended(shop, clusters)
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", "--check", quorum=0)])
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill", "0003_size"])
        self.assertEqual(sum("Applying shop.0002_fill... OK" in process.output() for process in clusters.values()), 1)
        clusters = shop.together()
        self.ended(shop, clusters)
        self.assertEqual(shop.recorded(), list(STEPS))
        clusters = shop.together()
        self.ended(shop, clusters)
        for process in clusters.values():
            self.assertIn("No migrations to apply.", process.output())
        self.assertEqual(shop.fills(), 1)
        history = subprocess.run(
            [os.environ["SYZYGY"], "history", "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertIn("shop.0004_less", history.stdout, history.stderr)

    def test_a_pod_waits_for_what_its_django_has_still_to_do(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        self.ended(shop, shop.together())
        shop.step("0002_size", STEPS["0003_size"], "0001_initial")
        plan = shop.migrate("eu-west", "--pre-deploy", "--plan", quorum=0)
        self.ended(shop, [plan])
        shop.write("steps", plan.output())
        command = [
            os.environ["SYZYGY"],
            "wait",
            "--target",
            shop.target,
            "--daemon",
            self.daemon.grpc,
            "--steps-file",
            os.path.join(shop.scratch.path, "steps"),
        ]
        pod = Process(command, os.path.join(shop.scratch.path, "pod.log"))
        self.addCleanup(pod.stop, signal.SIGKILL)
        shop.waits(pod, "waiting for shop.0002_size")
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", quorum=0)])  # one region after another: without the others
        self.assertEqual(pod.wait(60 * SLOWNESS), 0, pod.output())
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_size"])

    def test_nothing_is_applied_while_one_is_missing(self) -> None:
        shop = self.shop()
        clusters = shop.together("--quorum-timeout", "3", parties=PARTIES[:2])
        began = time.monotonic()
        self.ended(shop, clusters, 81)
        self.assertLess(time.monotonic() - began, 20 * SLOWNESS)
        self.assertIn("missing 1", clusters["eu-west"].output())
        self.assertNotIn("Traceback", shop.said())
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])
        self.ended(shop, shop.together())  # at once: who timed out is counted nowhere any more
        self.assertEqual(shop.fills(), 1)

    def test_the_applier_is_killed_and_its_statement_goes_on_in_the_server(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(3)")
        dead = shop.applier(clusters)
        clusters.pop(dead).stop(signal.SIGKILL)
        killed = time.monotonic()
        wait_until("another takes over", lambda: any("elected: this process applies" in process.output() for process in clusters.values()))
        self.assertLess(time.monotonic() - killed, LEASE + 2 * SLOWNESS)
        self.ended(shop, clusters)
        self.assertEqual(shop.recorded(), list(STEPS))
        self.assertEqual(shop.fills(), 1)
        self.assertNotIn("Applying shop.0001_initial", "".join(process.output() for process in clusters.values()), "it goes on at step 2")

    def test_the_applier_gets_sigterm(self) -> None:
        for before in ((), ("unshare", "--pid", "--fork", "--kill-child", *([] if os.getuid() == 0 else ["--user", "--map-root-user"]))):
            with self.subTest(as_process_1=bool(before)):
                shop = self.shop()
                clusters = shop.together(SHOP_SQL="SELECT pg_sleep(3)", before=before)
                gone = clusters.pop(shop.applier(clusters))
                stopped = time.monotonic()
                os.kill(self.python_of(gone), signal.SIGTERM)
                self.assertEqual(gone.wait(), 143, gone.output())
                wait_until(
                    "another takes over", lambda: any("elected: this process applies" in process.output() for process in clusters.values())
                )
                self.assertLess(time.monotonic() - stopped, 3 * SLOWNESS)
                self.assertNotIn("Traceback", gone.output())
                self.ended(shop, clusters)
                self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def python_of(self, process: Process) -> int:
        """The process itself, or the one that unshare has begun."""
        pid = process.popen.pid
        with open(f"/proc/{pid}/comm") as file:
            if file.read().strip() != "unshare":
                return pid
        with open(f"/proc/{pid}/task/{pid}/children") as file:
            return int(file.read().split()[0])

    def test_an_operator_severs_a_running_round(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(30)")
        shop.applier(clusters)
        began = time.monotonic()
        sever = [os.environ["SYZYGY"], "sever", "--target", shop.target, "--daemon", self.daemon.grpc, "--reason", "wrong image"]
        subprocess.run(sever, check=True, capture_output=True, timeout=60)
        self.ended(shop, clusters, 83)
        self.assertLess(time.monotonic() - began, (LEASE + 10) * SLOWNESS)
        for process in clusters.values():
            self.assertIn("wrong image", process.output())
        self.assertEqual(shop.recorded(), ["0001_initial"])
        self.assertEqual(shop.fills(), 0)

    def test_one_region_after_another(self) -> None:
        """Who votes is done, and the last one applies; then the daemon can say what stands."""
        shop = self.shop()
        for party, said in (
            (PARTIES[0], "voted, 1 of 3: eu-west has voted, 2 are missing"),
            (PARTIES[1], "voted, 2 of 3: eu-west and us-east have voted, 1 is missing"),
        ):
            through = shop.migrate(party, "--vote", "--release", "v42")
            self.ended(shop, [through])
            self.assertIn(said, through.output())
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])
        self.ended(shop, [shop.migrate(PARTIES[2], "--vote", "--release", "v42")])
        self.assertEqual(shop.recorded(), list(STEPS))
        self.ended(shop, shop.together("shop", "0003"))
        target = self.target(shop)
        self.assertEqual((target["standing"], target["standingAll"]), ([f"shop.{name}" for name in list(STEPS)[:3]], True))

    def test_who_waits_leaves_at_once_on_sigterm(self) -> None:
        shop = self.shop()
        waiting = shop.together(parties=PARTIES[:2])
        shop.waits(waiting["eu-west"], "2 of 3 here")
        waiting["us-east"].popen.send_signal(signal.SIGTERM)
        self.assertEqual(waiting["us-east"].wait(), 143)
        shop.waits(waiting["eu-west"], "1 of 3 here: eu-west")

    def test_a_failure_is_told_with_its_migration_and_reason_and_the_next_attempt_succeeds(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT 1 / 0")
        codes = sorted(process.wait() for process in clusters.values())
        self.assertEqual(codes, [1, 80, 80], shop.said())
        for process in clusters.values():
            if process.wait() == 80:
                self.assertRegex(process.output(), r"failed in [a-z-]+ at step shop\.0002_fill: .*division by zero")
                self.assertNotIn("Traceback", process.output())
        self.assertEqual(shop.recorded(), ["0001_initial"])
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_fourth_party_early_and_late(self) -> None:
        shop = self.shop()
        clusters = shop.together(parties=(*PARTIES, "sa-east"), SHOP_SQL="SELECT pg_sleep(2)")
        shop.applier(clusters)
        late = shop.migrate("af-south")
        self.ended(shop, [*clusters.values(), late, shop.migrate("me-central")])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_pod_restarts_before_during_and_after(self) -> None:
        shop = self.shop()
        for _ in range(2):  # before: it counts once
            pod = shop.migrate("eu-west")
            shop.waits(pod, "1 of 3 here: eu-west")
            pod.stop(signal.SIGKILL)
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(3)")
        applier = shop.applier(clusters)
        waiting = next(party for party in PARTIES if party != applier)
        clusters.pop(waiting).stop(signal.SIGKILL)
        again = shop.migrate(waiting)
        self.ended(shop, [*clusters.values(), again, shop.migrate(waiting)])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_one_party_without_a_quorum(self) -> None:
        """It waits for nobody; those who wait hear at once that there is nothing left to do, and nothing is applied twice."""
        shop = self.shop()
        waiting = shop.together(parties=PARTIES[:2])
        for process in waiting.values():
            shop.waits(process, "2 of 3 here")
        alone = shop.migrate(PARTIES[2], quorum=0)
        began = time.monotonic()
        self.ended(shop, [alone, *waiting.values()])
        self.assertLess(time.monotonic() - began, 10 * SLOWNESS)
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_one_without_a_quorum_while_a_round_is_applied(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(2)")
        shop.applier(clusters)
        self.ended(shop, [shop.migrate("sa-east", quorum=0), *clusters.values()])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_one_without_a_quorum_waits_for_who_is_outside_a_transaction(self) -> None:
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        with self.postgres.connect(shop.database) as gate:
            gate.execute("SELECT pg_advisory_lock(1)")
            clusters = shop.together(SHOP_SQL="SELECT pg_advisory_lock(1)")
            shop.applier(clusters, "pg_advisory_lock")
            alone = shop.migrate("sa-east", quorum=0)
            shop.waits(alone, "shop.0002_fill: waiting for another process")
        self.ended(shop, [alone, *clusters.values()])
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))

    def test_a_step_outside_a_transaction_ends_while_another_looks_at_it(self) -> None:
        """It is not recorded yet at one look, and its mark is gone at the next."""
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        shop.elected = "Applying shop.0002_fill"
        shop.write("shop/models.py", HALTS)
        with self.postgres.connect(shop.database) as gate:
            gate.execute("SELECT pg_advisory_lock(1), pg_advisory_lock(2)")
            first = shop.migrate("eu-west", quorum=0, SHOP_SQL="SELECT pg_advisory_lock(1)")
            shop.applier({"eu-west": first}, "pg_advisory_lock")
            second = shop.migrate("us-east", quorum=0, SHOP_HALT="1")
            shop.waits(second, "halted")
            gate.execute("SELECT pg_advisory_unlock(1)")
            self.ended(shop, [first])
        self.ended(shop, [second])
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))

    def test_through_a_pooler_what_is_unfenced_is_told_without_a_quorum_too(self) -> None:
        shop, pooler = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL}), Pooler(self.postgres)
        self.addCleanup(pooler.close)
        self.ended(shop, [shop.migrate("eu-west", "shop", "0001", quorum=0, SHOP_PORT=str(pooler.port))])
        self.assertNotIn("unfenced", shop.said())
        self.ended(shop, [shop.migrate("eu-west", quorum=0, SHOP_PORT=str(pooler.port))])
        self.assertRegex(shop.said(), r"(?s)atomic = False run unfenced here: .*a pooler.*Applying shop.0002_fill")

    def test_who_waits_outlives_its_idle_connection(self) -> None:
        """Of two who have lost theirs one takes over, and one hears of it."""
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(60) FROM syzygy.fence WHERE token = 1")
        applier = clusters.pop(shop.applier(clusters))
        for process in clusters.values():
            shop.waits(process, "step 2 of 4")
        shop.query("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle'")
        applier.stop(signal.SIGTERM)
        self.ended(shop, clusters)
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_migration_that_commits_by_itself(self) -> None:
        shop = self.shop()
        with self.postgres.connect(shop.database) as gate:
            gate.execute("SELECT pg_advisory_lock(1)")
            clusters = shop.together(SHOP_SQL="COMMIT; SELECT pg_advisory_lock(1)")
            shop.applier(clusters, "pg_advisory_lock")
            alone = shop.migrate("sa-east", quorum=0)
            shop.waits(alone, "shop.0002_fill: waiting for another process")
        self.ended(shop, [alone, *clusters.values()])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_one_without_a_quorum_is_overtaken_at_every_migration(self) -> None:
        steps = {f"{number:04}_step": "" for number in range(1, 15)}
        shop = self.shop(steps)
        shop.write(
            "shop/models.py",
            "from django.db import connection, models\n"
            "from django.db.migrations.recorder import MigrationRecorder\n"
            "def overtake(plan, **_):\n"
            "    for migration, _ in plan[:1]:\n"
            "        MigrationRecorder(connection).record_applied('shop', migration.name)\n"
            "models.signals.pre_migrate.connect(overtake)\n",
        )
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])
        self.assertEqual(shop.recorded(), list(steps))

    def test_a_database_whose_guard_requires_a_token(self) -> None:
        shop = self.shop({"0001_initial": INITIAL, "0002_size!": STEPS["0003_size"]})
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"
        install = [os.environ["SYZYGY"], "guard", "install", "--mode", "require", "--database", url]
        subprocess.run(install, check=True, stdout=subprocess.DEVNULL, timeout=60)
        self.ended(shop, shop.together())
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_size"])
        self.ended(shop, [shop.migrate("eu-west", "shop", "zero", quorum=0)])

    def test_a_break_glass_run_is_never_terminated(self) -> None:
        shop = self.shop()
        step_lock = int(hashlib.sha256(b"syzygy step lock\nsyzygy\ndefault").hexdigest()[:16], 16) >> 1
        with self.postgres.connect(shop.database) as operator:
            operator.execute(f"SELECT pg_advisory_lock({step_lock})")
            clusters = shop.together(SYZYGY_ON_BLOCKED="terminate")
            for process in clusters.values():
                shop.waits(process, "blocked by")
            operator.execute("SELECT 1")
            self.assertIn("blocked by a break-glass run", shop.said())
        self.ended(shop, clusters)

    def test_where_no_fence_can_stand_that_is_told(self) -> None:
        shop = self.shop()
        shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
        shop.write("shop/models.py", ANOTHER_VENDOR)
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])
        self.assertIn("these migrations run unfenced", shop.said())

    def test_hosts_of_other_names_meet_at_a_barrier_whatever_the_database(self) -> None:
        for vendor in ("", ANOTHER_VENDOR):
            with self.subTest(vendor=vendor):
                shop = self.shop()
                shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
                shop.write("settings.py", SETTINGS + 'MIGRATION_QUORUM_BACKEND = "syzygy_client.quorum.SyzygyQuorum"\n')
                shop.write("shop/models.py", vendor + 'import os, socket\nsocket.gethostname = lambda: os.environ["SYZYGY_PARTY"]\n')
                self.ended(shop, shop.together("--quorum-timeout", "20", SYZYGY_PREFIX=shop.target))

    def test_projects_in_two_schemas_do_not_meet_at_a_barrier(self) -> None:
        shop = self.shop()
        shop.write("settings.py", SETTINGS + 'MIGRATION_QUORUM_BACKEND = "syzygy_client.quorum.SyzygyQuorum"\n')
        with self.postgres.connect(shop.database) as owner:
            owner.execute("CREATE SCHEMA blog")
        for party, schema in (("eu-west", "public"), ("us-east", "blog")):
            shop.waits(shop.migrate(party, quorum=2, SYZYGY_PREFIX=shop.target, PGOPTIONS=f"-c search_path={schema}"), "1 of 2 parties")

    def test_the_tests_of_a_project_keep_their_quorum_backend(self) -> None:
        shop = self.shop()
        shop.write("settings.py", SETTINGS + 'SYZYGY = {}\nMIGRATION_QUORUM_BACKEND = "syzygy.quorum.backends.cache.CacheQuorum"\n')
        shop.write("shop/models.py", "from django.test.utils import setup_test_environment\nsetup_test_environment()\n")
        shop.waits(shop.migrate("eu-west", "--quorum-timeout", "1"), "Waiting for pre-migrate quorum...")

    def test_a_router_and_deferred_sql(self) -> None:
        key = 'migrations.AddField("Order", "parent", models.ForeignKey("self", models.CASCADE, null=True))'
        shop = self.shop({"0001_initial": INITIAL, "0002_fill": FILL, "0003_key": key})
        other = f"{shop.database}_other"
        self.postgres.create_database(other)
        router = 'class Router:\n    def allow_migrate(self, db, app, **_): return db == "other"\nDATABASE_ROUTERS = [Router()]\n'
        shop.write("settings.py", SETTINGS + router)
        for alias in ("default", "other"):
            self.ended(shop, shop.together("--database", alias, SHOP_OTHER=other))
        indexes = "SELECT count(*) FROM pg_indexes WHERE tablename = 'shop_order'"
        self.assertEqual((shop.query(indexes), shop.query(indexes, other), shop.fills(other)), ([(0,)], [(2,)], 1))
        self.assertEqual(shop.recorded(), shop.recorded(other))

    def test_an_older_image_and_another_content(self) -> None:
        shop = self.shop()
        older = self.shop(
            {name: operation for name, operation in STEPS.items() if name < "0004"}, database=shop.database, target=shop.target
        )
        waiting = shop.together("--quorum-timeout", "6", parties=PARTIES[:2])
        other = older.migrate(PARTIES[2], "--quorum-timeout", "6")
        shop.waits(waiting["eu-west"], "plan differs from ap-south")
        self.ended(shop, [*waiting.values(), other], 82)
        self.assertIn("shop.0004_less", waiting["us-east"].output())
        shop.step("0002_fill", FILL + ", " + FILL, "0001_initial")
        same_names = shop.together("--quorum-timeout", "4", parties=PARTIES[:1])
        self.ended(
            shop,
            [*same_names.values(), self.shop(database=shop.database, target=shop.target).migrate(PARTIES[1], "--quorum-timeout", "4")],
            82,
        )
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])

    def test_another_number(self) -> None:
        shop = self.shop()
        waiting = shop.migrate(PARTIES[0])
        shop.waits(waiting)
        other = shop.migrate(PARTIES[1], quorum=2)
        self.assertEqual(other.wait(), 82, other.output())
        self.assertIn("3", shop.without_addresses(other))
        self.ended(shop, [waiting, *shop.together(parties=PARTIES[1:]).values()])

    def test_the_daemon_is_killed_while_they_wait_and_while_one_applies(self) -> None:
        daemon = Daemon()
        self.addCleanup(daemon.close)
        shop = Shop(daemon, self.postgres)
        self.addCleanup(shop.close)
        clusters = shop.together(parties=PARTIES[:2], SHOP_SQL="SELECT pg_sleep(3)")
        for process in clusters.values():
            shop.waits(process, "2 of 3 here")
        daemon.kill()
        daemon.start()
        clusters.update(shop.together(parties=PARTIES[2:], SHOP_SQL="SELECT pg_sleep(3)"))
        shop.applier(clusters)
        daemon.kill()
        time.sleep(0.5)  # it stays away for a while: what is tested
        daemon.start()
        self.ended(shop, clusters)
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_two_databases(self) -> None:
        shop = self.shop()
        self.postgres.create_database(f"{shop.database}_other")
        other = f"{shop.database}_other"
        self.ended(shop, shop.together(SHOP_OTHER=other))
        self.ended(shop, shop.together("--database", "other", SHOP_OTHER=other))
        for database in (shop.database, other):
            self.assertEqual((shop.recorded(database), shop.fills(database)), (list(STEPS), 1))
        names = [summary["name"] for summary in get_json(f"{self.daemon.url}/v1/targets?prefix={shop.target}")["targets"]]
        self.assertEqual(names, [shop.target, f"{shop.target}:other"])

    def test_a_copy_of_a_database_is_one_of_its_own(self) -> None:
        """Restored or cloned, as for every test environment: it does not claim to be the one that it was copied from."""
        shop = self.shop()
        self.ended(shop, shop.together("shop", "0002"))
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"CREATE DATABASE {shop.database}_copy TEMPLATE {shop.database}")
        copy = self.shop(database=f"{shop.database}_copy")
        self.ended(copy, copy.together())
        self.assertEqual((copy.recorded(), copy.fills()), (list(STEPS), 1))
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill"])
        self.ended(shop, shop.together())

    def test_a_database_that_is_made_anew_is_migrated_anew(self) -> None:
        """`dropdb; createdb`, minutes after a success under the same name: exit 0 means that it stands in this database."""
        shop = self.shop()
        self.ended(shop, shop.together())
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"DROP DATABASE {shop.database}")
            connection.execute(f"CREATE DATABASE {shop.database}")
        self.ended(shop, shop.together("--quorum-timeout", "30"))
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_role_that_may_not_make_the_fence_is_told_what_grants_it(self) -> None:
        shop = self.shop()
        with self.postgres.connect(shop.database) as owner:
            owner.execute("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app")
            shop.write("settings.py", SETTINGS.replace('"USER": "postgres"', '"USER": "app"'))
            refused = shop.migrate("eu-west")
            self.assertEqual(refused.wait(), 66, refused.output())
            owner.execute(refused.output().split("can run: ")[1].encode())
        self.ended(shop, shop.together())

    def test_the_tables_are_those_of_the_syzygy_command(self) -> None:
        shop, other = self.shop(), self.shop()
        self.assertEqual(shop.migrate("eu-west", quorum=0).wait(), 0, shop.said())
        shop.write("sql/0001_one.sql", "SELECT 1;")
        migrate = subprocess.run(
            [os.environ["SYZYGY"], "migrate", "--target", other.target, "--party", "eu-west", "--quorum", "1", "--daemon", self.daemon.grpc,
             "--dir", os.path.join(shop.scratch.path, "sql"), "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{other.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertEqual(migrate.returncode, 0, migrate.stderr)
        columns = """SELECT table_name, column_name, data_type, is_nullable, column_default FROM information_schema.columns
            WHERE table_schema = 'syzygy' ORDER BY 1, 2"""
        for sql in (columns, "SELECT indexdef FROM pg_indexes WHERE schemaname = 'syzygy' ORDER BY 1", "SELECT version FROM syzygy.meta"):
            self.assertEqual(shop.query(sql), other.query(sql))

    def test_two_projects_on_one_daemon(self) -> None:
        """The same migrations, and the same target by mistake: whoever is second is told, and neither believes the other's success."""
        shop, blog = self.shop(), self.shop()
        self.ended(shop, [*shop.together().values(), *blog.together().values()])
        self.assertEqual((shop.fills(), blog.fills()), (1, 1))
        wrong = self.shop(target=shop.target)
        refused = wrong.migrate(PARTIES[0])
        self.assertEqual(refused.wait(), 82, refused.output())
        self.assertNotIn("Traceback", refused.output())
        self.assertEqual(wrong.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])

    def test_outside_a_transaction_killed(self) -> None:
        """Never twice, and never a success that was none: nobody knows how far it came, and somebody has to look."""
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(3)")
        clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
        self.ended(shop, clusters, 84)
        self.assertIn("shop.0002_fill", clusters.popitem()[1].output())
        self.ended(shop, shop.together(), 84)
        alone = shop.migrate("eu-west", quorum=0)
        self.assertEqual(alone.wait(), 84, alone.output())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial"], 1))
        # What the message advises works as it is printed.
        self.assertIn("manage.py migrate --fake shop 0002_fill", alone.output())
        self.assertEqual(shop.migrate("eu-west", "--fake", "shop", "0002_fill", quorum=0).wait(), 0, shop.said())
        resolve = subprocess.run(
            [os.environ["SYZYGY"], "resolve", "--target", shop.target, "--daemon", self.daemon.grpc, "--reason", "looked: the row is there", "--as", "succeeded",
             "--attest-stopped", "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertEqual(resolve.returncode, 0, resolve.stdout + resolve.stderr)
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))

    def test_outside_a_transaction_stopped(self) -> None:
        """A pod that is evicted and starts again does not run the first half a second time, until somebody says that it may."""
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(60)")
        clusters.pop(shop.applier(clusters)).stop(signal.SIGTERM)
        self.ended(shop, [shop.migrate("eu-west", quorum=0), *clusters.values()], 84)
        self.assertEqual(shop.fills(), 1)
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"
        repair = [os.environ["SYZYGY"], "history", "repair", "shop.0002_fill", "--database", url, "--reason", "it may run again"]
        subprocess.run(repair, check=True, stdout=subprocess.DEVNULL, timeout=60)
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])

    def test_a_stale_applier_that_comes_back_changes_nothing(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(1)", SYZYGY_ON_BLOCKED="terminate")
        stale = clusters.pop(shop.applier(clusters))
        stale.popen.send_signal(signal.SIGSTOP)
        self.ended(shop, clusters)
        before = shop.recorded()
        stale.popen.send_signal(signal.SIGCONT)
        self.assertEqual(stale.wait(), 0, stale.output())  # it hears what became of the round
        self.assertEqual((shop.recorded(), shop.fills()), (before, 1))
        self.assertEqual(before, list(STEPS))

    def test_a_way_back_and_squashed_migrations(self) -> None:
        shop = self.shop()
        self.ended(shop, shop.together())
        self.ended(shop, shop.together("shop", "0002"))
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill"])
        shop.step("0001_squashed", f"{INITIAL}, {FILL}", more='replaces = [("shop", "0001_initial"), ("shop", "0002_fill")]')
        shop.step("0003_size", STEPS["0003_size"], "0001_squashed")
        self.ended(shop, shop.together())
        self.assertEqual(sorted(shop.recorded()), ["0001_initial", "0001_squashed", "0002_fill", "0003_size", "0004_less"])
        self.assertEqual(shop.fills(), 1)

    def test_a_squashed_migration_whose_parts_were_reverted_one_by_one(self) -> None:
        shop = self.shop()
        shop.step("0001_squashed", f"{INITIAL}, {FILL}", more='replaces = [("shop", "0001_initial"), ("shop", "0002_fill")]')
        for goal in ("0001_squashed", "0001_initial", "zero", "0001_squashed"):
            self.ended(shop, [shop.migrate("eu-west", "shop", goal, quorum=0)])
        self.assertEqual(shop.fills(), 1)

    @unittest.skipIf(django.VERSION < (6, 0), "it cannot squash twice")
    def test_what_was_squashed_twice_since_it_was_applied_is_reverted(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])
        shop.step("0001_inner", INITIAL, more='replaces = [("shop", "0001_initial")]')
        shop.step("0001_outer", INITIAL, more='replaces = [("shop", "0001_inner")]')
        self.ended(shop, [shop.migrate("eu-west", "shop", "zero", quorum=0)])
        self.assertEqual(shop.recorded(), [])

    def test_a_lock_that_an_application_holds(self) -> None:
        """It waits outside the lock queue, so that no query waits behind it."""
        shop = self.shop()
        self.ended(shop, shop.together("--pre-deploy"))
        with self.postgres.connect(shop.database) as application:
            application.execute("BEGIN; SELECT * FROM shop_order")
            clusters = shop.together()
            wait_until("it steps back", lambda: "waiting for a lock on shop_order" in shop.said())
            with self.postgres.connect(shop.database) as another:
                another.execute("SET statement_timeout = '5s'; SELECT * FROM shop_order")
            application.execute("COMMIT")
        self.ended(shop, clusters)
        self.assertEqual(shop.recorded(), list(STEPS))

    def test_plain_django(self) -> None:
        shop = self.shop()
        shop.apps = "syzygy_client"
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_the_wrong_order_of_apps_is_told(self) -> None:
        shop = self.shop()
        shop.apps = "syzygy syzygy_client"
        shop.write("settings.py", SETTINGS + 'SYZYGY = {"target": "shop"}\n')
        check = subprocess.run(
            [sys.executable, "manage.py", "check"], cwd=shop.scratch.path, env=shop.environment("eu-west"), capture_output=True, text=True
        )
        self.assertIn('Put "syzygy_client" first', check.stderr)

    def test_a_migrate_of_the_project_that_hides_ours_is_told(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        shop.write("settings.py", SETTINGS + 'SYZYGY = {}\nINSTALLED_APPS = ["shop", "syzygy_client"]\n')
        for base, told in (("django.core", True), ("syzygy_client", False)):
            shop.write("shop/management/commands/migrate.py", f"from {base}.management.commands.migrate import Command\n")
            process = shop.migrate("eu-west", quorum=0)
            self.ended(shop, [process])
            self.assertEqual("syzygy_client.W001" in process.output(), told, process.output())

    def test_sqlite(self) -> None:
        shop = self.shop()
        shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
        clusters = shop.together()
        self.ended(shop, clusters)
        self.assertEqual(sum("Applying shop.0002_fill... OK" in process.output() for process in clusters.values()), 1)
        again = shop.migrate("eu-west", "--plan")
        self.assertEqual(again.wait(), 0)
        self.assertIn("No planned migration operations", again.output())


if __name__ == "__main__":
    unittest.main()
