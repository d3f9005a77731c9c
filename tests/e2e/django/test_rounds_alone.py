"""`manage.py migrate` without a quorum, beside a round and beside other runs, and what the fence does then."""

import hashlib
import os
import subprocess

from ..support.pooler import Pooler
from ..support.postgres import OWNER, SUPERUSER, administer
from .rounds import RoundsCase
from .shop import ANOTHER_VENDOR, FILL, HOLD, INITIAL, PARTIES, STEPS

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


class WithoutQuorumTest(RoundsCase):
    def test_one_party_without_a_quorum(self) -> None:
        """It waits for nobody; those who wait hear at once that there is nothing left to do, and nothing is applied twice."""
        shop = self.shop()
        waiting = shop.together(parties=PARTIES[:2])
        for process in waiting.values():
            shop.waits(process, "2 of 3 here")
        alone = shop.migrate(PARTIES[2], quorum=0)
        self.ended(shop, [alone, *waiting.values()])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_one_without_a_quorum_while_a_round_is_applied(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL=HOLD)
        shop.applier(clusters)
        alone = shop.migrate("sa-east", quorum=0)
        shop.waits(alone, "shop.0002_fill: waiting for another process")
        shop.release()
        self.ended(shop, [alone, *clusters.values()])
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
        url = self.postgres.url_of(shop.database, SUPERUSER)
        install = [os.environ["SYZYGY"], "guard", "install", "--mode", "require", "--database", url]
        subprocess.run(install, check=True, stdout=subprocess.DEVNULL, timeout=60)
        administer(
            url,
            f"SET syzygy.reason = 'setup'; GRANT USAGE ON SCHEMA syzygy TO {OWNER}; "
            f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA syzygy TO {OWNER}",
        )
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
