"""What the application and the other parties can rely on while a Django migration runs: locks, a frozen applier, a failover, post_migrate.

Run by ctest (e2e_django_applier) through in_venv.py. $SYZYGYD names the daemon.
"""

import re
import signal
import unittest

import psycopg

from ..support.daemon import Daemon
from ..support.pooler import Pooler
from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import SLOWNESS, Process, free_port, wait_until
from ..support.site import syzygy
from .shop import FILL, HOLD, INITIAL, PARTIES, SETTINGS, STEPS, Shop

LEASE = 3 * SLOWNESS
SIZE = STEPS["0003_size"]
CRATE = 'migrations.CreateModel("Crate", [("id", models.BigAutoField(primary_key=True)), ("note", models.TextField(null=True))])'
GATE = "SELECT pg_advisory_xact_lock(1)"
BLOCKED = "waiting for a lock on"
# The first process to reach it does what $SHOP_HANDLER says.
HANDLER = """
import os, time
from django.db import connection, models
def handler(**_):
    first = os.path.join(os.path.dirname(__file__), "first")
    if not os.path.exists(first):
        open(first, "w").close()
        exec(os.environ["SHOP_HANDLER"])
    connection.cursor().execute("INSERT INTO shop_order (note) VALUES ('handled')")
models.signals.post_migrate.connect(handler)
"""


class ApplierTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon("--lease", f"{LEASE}s", "--lock-delay", "1s", "--kill-after", "500ms")
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, steps: dict[str, str], applied: str = "0001") -> Shop:
        shop = Shop(self.daemon, self.postgres, {"0001_initial": f"{INITIAL}, {CRATE}", **steps})
        self.addCleanup(shop.close)
        shop.apps = "syzygy_client"
        if applied:
            self.ended(shop, self.alone(shop, "shop", applied))
        return shop

    def alone(self, shop: Shop, *arguments: str, **environment: str) -> Process:
        return shop.migrate(PARTIES[0], *arguments, quorum=0, **environment)

    def ended(self, shop: Shop, process: Process, code: int = 0) -> None:
        self.assertEqual(process.wait(), code, shop.said())

    def execute(self, shop: Shop, sql: str) -> None:
        with self.postgres.connect(shop.database) as connection:
            connection.execute(sql.encode())

    def strong_locks(self, shop: Shop) -> list[object]:
        """Held or requested."""
        return shop.query(
            "SELECT relation::regclass::text FROM pg_locks WHERE mode IN ('AccessExclusiveLock', 'ShareLock') AND relation > 0"
        )

    def at_gate(self, shop: Shop) -> None:
        wait_until("it is at the gate", lambda: shop.query("SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))

    def beside_a_report(self, shop: Shop, *arguments: str, holds: str = "SELECT FROM shop_order", **environment: str) -> None:
        with self.postgres.connect(shop.database) as report:
            report.execute(f"SET application_name = reporting; BEGIN; {holds}".encode())
            process = self.alone(shop, *arguments, **environment)
            shop.waits(process, f"held by session {report.info.backend_pid} (reporting, idle in transaction")
            self.assertEqual((self.strong_locks(shop), shop.fills()), ([], 0))
            report.execute("COMMIT")
        self.ended(shop, process)

    def test_a_schema_only_copy_has_syzygys_tables_without_rows(self) -> None:
        shop = self.shop({"0002_size": SIZE})
        self.execute(shop, "TRUNCATE " + ", ".join(f"syzygy.{name}" for name in ("meta", "fence", "outcome", "history", "audit")))
        self.ended(shop, self.alone(shop))
        self.assertIn("0002_size", shop.recorded())

    def test_it_waits_outside_the_queue_and_names_the_blocker(self) -> None:
        for name in ("0002_size", "0002_size!"):
            with self.subTest(name):
                shop = self.shop({name: SIZE})
                self.execute(shop, f"ALTER DATABASE {shop.database} SET lock_timeout = '30s'")
                self.beside_a_report(shop)
                self.beside_a_report(shop, "shop", "0001")
                self.assertEqual(shop.recorded(), ["0001_initial"])

    def test_python_does_not_start_before_the_table_is_free(self) -> None:
        shop = self.shop({"0002_fill": f"{FILL}, {SIZE}"})
        self.beside_a_report(shop, SHOP_SQL="SELECT nextval('shop_crate_id_seq')")
        self.assertEqual(shop.query("SELECT last_value, is_called FROM shop_crate_id_seq"), [(1, True)])

    def test_one_table_is_released_while_another_is_awaited(self) -> None:
        index = 'migrations.AlterField("Crate", "note", models.TextField(null=True, db_index=True))'  # not known before it runs
        shop = self.shop({"0002_both": f"{SIZE}, {index}"})
        self.beside_a_report(shop, holds="DELETE FROM shop_crate")

    def test_a_new_model_waits_for_the_table_that_it_refers_to(self) -> None:
        """Django defers the foreign key until its schema editor exits."""
        fields = '[("id", models.BigAutoField(primary_key=True)), ("order", models.ForeignKey("Order", models.CASCADE))]'
        for is_fenced in (True, False):
            with self.subTest(is_fenced=is_fenced):
                shop = self.shop({"0002_line": f'migrations.CreateModel("Line", {fields})'})
                if not is_fenced:
                    self.execute(shop, f"DROP SCHEMA syzygy CASCADE; REVOKE CREATE ON DATABASE {shop.database} FROM CURRENT_USER")
                self.beside_a_report(shop, holds="DELETE FROM shop_order")
                self.assertEqual("unfenced" not in shop.said(), is_fenced)
                self.assertEqual(shop.recorded(), ["0001_initial", "0002_line"])

    def test_through_a_pooler_with_server_side_binding(self) -> None:
        shop, pooler = self.shop({"0002_size!": SIZE}), Pooler(self.postgres)
        self.addCleanup(pooler.close)
        shop.write("settings.py", SETTINGS + 'DATABASES["default"]["OPTIONS"] = {"server_side_binding": True}\n')
        self.beside_a_report(shop, SHOP_PORT=str(pooler.port))

    def test_patience_ends_with_the_name_of_the_blocker(self) -> None:
        shop = self.shop({"0002_size": SIZE})
        with self.postgres.connect(shop.database) as report:
            report.execute("BEGIN; SELECT FROM shop_order")
            self.ended(shop, self.alone(shop, SYZYGY_LOCK_PATIENCE="200ms"), 1)
            self.assertIn(f"timed out after 0.2 s waiting for a lock on shop_order, held by session {report.info.backend_pid}", shop.said())

    def deadlock(self, shop: Shop) -> str:
        """The application holds shop_order and waits for shop_crate. The migration fails; returns its output."""
        with self.postgres.connect(shop.database) as gate, self.postgres.connect(shop.database, SUPERUSER) as application:
            gate.execute("SELECT pg_advisory_lock(1)")
            process = self.alone(shop, SHOP_SQL=GATE)
            self.at_gate(shop)
            application.execute("SET deadlock_timeout = '1h'; BEGIN; SELECT FROM shop_order")
            application.pgconn.send_query(b"SELECT FROM shop_crate")
            wait_until("the application waits", lambda: shop.query("SELECT FROM pg_locks WHERE locktype = 'relation' AND NOT granted"))
            gate.execute("SELECT pg_advisory_unlock(1)")
            self.ended(shop, process, 1)
            result = application.pgconn.get_result()
            self.assertEqual(result and result.error_message, b"")
            self.assertIsNone(application.pgconn.get_result())
        self.assertEqual(shop.fills(), 0)
        return process.output()

    def test_a_deadlock_fails_the_migration_with_advice(self) -> None:
        shop = self.shop({"0002_fill": f'migrations.RunSQL("LOCK shop_crate"), {FILL}, {SIZE}'})
        self.assertIn("Move the RunPython operation into a migration of its own", self.deadlock(shop))

    def test_the_server_resolves_a_deadlock_on_a_lock_that_cannot_be_foreseen(self) -> None:
        hidden = "migrations.RunSQL(\"DO $$ BEGIN EXECUTE concat('LOCK ', 'shop_order'); END $$\")"
        shop = self.shop({"0002_fill": f'migrations.RunSQL("LOCK shop_crate"), {FILL}, {hidden}'})
        self.assertIn("deadlock detected", self.deadlock(shop))

    def test_a_healthy_applier_without_a_quorum_is_awaited_and_never_terminated(self) -> None:
        shop = self.shop({"0002_fill": FILL})
        healthy = self.alone(shop, SHOP_SQL=HOLD)
        wait_until("it applies", lambda: shop.query("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
        elected = shop.migrate(PARTIES[1], "--vote", quorum=1, SYZYGY_ON_BLOCKED="terminate")
        shop.waits(elected, "blocked by another applier")
        impatient = self.alone(shop, "--quorum-timeout", "1", SYZYGY_LOCK_PATIENCE="200ms", SYZYGY_ON_BLOCKED="terminate")
        self.ended(shop, impatient, 85)
        self.assertIn("timed out after 1 s waiting for the process that runs shop.0002_fill", impatient.output())
        shop.release()
        self.ended(shop, healthy)
        self.ended(shop, elected)
        self.assertEqual(shop.query("SELECT note FROM shop_order"), [(PARTIES[0],)])
        self.assertNotIn("was lost", healthy.output())

    def test_python_code_outside_a_transaction_does_not_look_frozen(self) -> None:
        shop = self.shop({"0002_compute!": "migrations.RunPython(lambda *_: __import__('time').sleep(600))"})
        shop.migrate(PARTIES[0], "--vote", quorum=1)
        beat = "SELECT state_change FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle' AND query ~ '^show'"
        first = wait_until("it sends a heartbeat", lambda: shop.query(beat))
        wait_until("it sends another", lambda: shop.query(beat) not in ([], first))

    def test_another_region_restarts_concurrent_indexes(self) -> None:
        builds = [f"CREATE INDEX CONCURRENTLY by_note_{table} ON shop_{table} (note)" for table in ("crate", "order")]
        for number in (signal.SIGTERM, signal.SIGKILL):
            with self.subTest(number.name):
                shop = self.shop({"0002_indexes!": f"migrations.RunSQL({builds})"})
                with self.postgres.connect(shop.database) as writer, writer.transaction():
                    writer.execute("DELETE FROM shop_order")
                    regions = shop.together(parties=PARTIES[:2], quorum=2)
                    regions.pop(shop.applier(regions, "CONCURRENTLY by_note_order")).stop(number)
                self.ended(shop, *regions.values())
                self.assertEqual(shop.query("SELECT indisvalid FROM pg_index WHERE indexrelid::regclass::text ~ '^by_'"), [(True,)] * 2)

    def test_another_index_of_the_same_name_is_not_taken_for_built(self) -> None:
        shop = self.shop({"0002_index!": 'migrations.RunSQL("CREATE UNIQUE INDEX CONCURRENTLY by_note ON shop_order (note)")'})
        self.execute(shop, "CREATE INDEX by_note ON shop_order (note)")
        self.ended(shop, self.alone(shop), 1)
        self.assertIn('relation "by_note" already exists', shop.said())

    def test_an_invalid_index_is_not_accepted_in_a_transaction(self) -> None:
        create = "CREATE UNIQUE INDEX {} IF NOT EXISTS one_note ON shop_order (note)"
        shop = self.shop({"0002_index": f"migrations.RunSQL({create.format('')!r})"})
        self.execute(shop, "INSERT INTO shop_order (note) VALUES ('a'), ('a')")
        self.assertRaises(psycopg.IntegrityError, self.execute, shop, create.format("CONCURRENTLY"))
        self.execute(shop, "DELETE FROM shop_order")
        self.ended(shop, self.alone(shop), 65)
        self.execute(shop, shop.said().split("rerun migrate: ")[1])
        self.ended(shop, self.alone(shop))
        self.assertEqual(shop.query("SELECT indisvalid FROM pg_index WHERE indexrelid = 'one_note'::regclass"), [(True,)])

    def test_a_failed_build_leaves_no_index_on_any_partition_and_a_revert_drops_all(self) -> None:
        build, drop = "CREATE UNIQUE INDEX CONCURRENTLY one ON logs (day, n)", "DROP INDEX CONCURRENTLY one"
        shop = self.shop({"0002_index!": f'migrations.RunSQL("{build}", "{drop}")'})
        partitions = "".join(f"CREATE TABLE logs_{day} PARTITION OF logs FOR VALUES IN ({day}); " for day in (1, 2, 3))
        self.execute(shop, f"CREATE TABLE logs (day int, n int) PARTITION BY LIST (day); {partitions}")
        self.execute(shop, "INSERT INTO logs VALUES (1, 1), (2, 1), (2, 1), (2, 2)")
        indexes = "SELECT indisvalid FROM pg_index WHERE indrelid::regclass::text ~ '^logs'"
        self.ended(shop, self.alone(shop), 1)
        self.assertEqual(shop.query(indexes), [])
        self.execute(shop, "DELETE FROM logs WHERE (day, n) = (2, 1)")
        self.ended(shop, self.alone(shop))
        self.assertEqual(shop.query(indexes), [(True,)] * 4)
        self.ended(shop, self.alone(shop, "shop", "0001"))
        self.assertEqual(shop.query(indexes), [])

    def test_a_refused_connection_applies_nothing(self) -> None:
        shop = self.shop({"0002_size": SIZE})
        self.ended(shop, self.alone(shop, SHOP_PORT=str(free_port())), 66)
        self.assertNotIn("unfenced", shop.said())

    def test_the_shorter_timeout_wins(self) -> None:
        settings = "current_setting('lock_timeout') || ' ' || current_setting('idle_in_transaction_session_timeout')"
        note = f'migrations.RunSQL("INSERT INTO shop_order (note) SELECT {settings}", "")'
        shop = self.shop({"0002_note": f"{SIZE}, {note}"})
        for lock, idle in (("30s", "1h"), ("90ms", "9s")):
            self.execute(shop, f"ALTER DATABASE {shop.database} SET lock_timeout = '{lock}'")
            self.execute(shop, f"ALTER DATABASE {shop.database} SET idle_in_transaction_session_timeout = '{idle}'")
            self.ended(shop, self.alone(shop))
            self.ended(shop, self.alone(shop, "shop", "0001"))
        self.assertEqual(shop.query("SELECT note FROM shop_order ORDER BY id"), [("500ms 2s",), ("90ms 9s",)])

    def test_a_frozen_applier_loses_its_locks_and_a_busy_one_keeps_them(self) -> None:
        computes = f"migrations.RunPython(lambda *_: __import__('time').sleep({LEASE + 1}))"
        busy = self.shop({"0002_size": f"{SIZE}, {computes}"}, applied="")
        frozen = self.shop({"0002_size": f"{SIZE}, {FILL}"}, applied="")
        with self.postgres.connect(frozen.database) as gate:
            gate.execute("SELECT pg_advisory_lock(1)")
            healthy = busy.migrate(PARTIES[0], "--vote", quorum=1)
            clusters = frozen.together(parties=PARTIES[:2], quorum=2, SHOP_SQL=GATE)
            applier = clusters.pop(frozen.applier(clusters, "pg_advisory_xact_lock"))
            applier.popen.send_signal(signal.SIGSTOP)
        self.ended(frozen, *clusters.values())
        applier.popen.send_signal(signal.SIGCONT)
        self.ended(frozen, applier)
        self.assertEqual(frozen.fills(), 1)
        self.ended(busy, healthy)
        self.assertNotIn("was lost", healthy.output())

    def test_a_long_wait_for_a_frozen_applier_requires_action(self) -> None:
        shop = self.shop({"0002_fill!": FILL}, applied="")
        with self.postgres.connect(shop.database) as gate:
            gate.execute("SELECT pg_advisory_lock(1)")
            clusters = shop.together(parties=PARTIES[:2], quorum=2, SHOP_SQL=GATE)
            clusters[shop.applier(clusters, "pg_advisory_xact_lock")].popen.send_signal(signal.SIGSTOP)

            def status() -> str:
                return syzygy("status", "--target", shop.target, "--daemon", self.daemon.grpc).out

            wait_until("the successor is blocked", lambda: "waiting for a lock held by" in status())
            wait_until("that requires action", lambda: re.search("(?s)Action required.*waiting for a lock held by", status()))

    def lose_commit(self, shop: Shop) -> None:
        """As a failover to a standby that lacks 0002_size."""
        self.execute(
            shop,
            "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted; "
            "ALTER TABLE shop_order DROP size; DELETE FROM django_migrations WHERE name = '0002_size'; "
            "DELETE FROM syzygy.history WHERE step = 'shop.0002_size'",
        )

    def test_a_failover_leaves_no_gap(self) -> None:
        for arguments in ((), ("--vote",)):
            with self.subTest(in_a_round=bool(arguments)):
                shop = self.shop({"0002_size": SIZE, "0003_fill": FILL}, applied="")
                # It cannot reconnect before the commit is gone.
                shop.write("shop/models.py", "from django.db.backends.signals import connection_created as made\n"
                           "made.connect(lambda connection, **_: connection.cursor().execute('SELECT pg_advisory_xact_lock_shared(2)'), weak=False)")  # fmt: skip
                with self.postgres.connect(shop.database) as gate:
                    gate.execute("SELECT pg_advisory_lock(1)")
                    process = self.alone(shop, *arguments, SHOP_SQL=GATE)
                    self.at_gate(shop)
                    gate.execute("SELECT pg_advisory_lock(2)")
                    self.lose_commit(shop)
                self.ended(shop, process)
                self.assertEqual(shop.recorded(), ["0001_initial", "0002_size", "0003_fill"])
                self.assertEqual(shop.query("SELECT size FROM shop_order"), [(None,)])

    def test_the_last_migration_is_checked_before_success_is_reported(self) -> None:
        shop = self.shop({"0002_size": SIZE})
        shop.write("shop/models.py", HANDLER)
        lose = "ALTER TABLE shop_order DROP size; DELETE FROM django_migrations WHERE id = 2; DELETE FROM syzygy.history WHERE seq = 2"
        self.ended(shop, self.alone(shop, SHOP_HANDLER=f"connection.cursor().execute({lose!r}); connection.close()"))
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_size"])

    def test_python_that_used_another_connection_is_not_repeated_after_a_lost_one(self) -> None:
        other = "migrations.RunPython(lambda apps, _: apps.get_model('shop', 'Crate').objects.using('other').create())"
        shop = self.shop({"0002_fill": f"{other}, {FILL}"})
        self.ended(shop, self.alone(shop, SHOP_OTHER=shop.database, SHOP_SQL="SELECT pg_terminate_backend(pg_backend_pid())"), 1)
        self.assertEqual(shop.query("SELECT count(*) FROM shop_crate"), [(1,)])

    def post_migrate(self, handler: str) -> tuple[Shop, list[int]]:
        shop = self.shop({}, applied="")
        shop.write("shop/models.py", HANDLER)
        return shop, sorted(process.wait() for process in shop.together(parties=PARTIES[:2], quorum=2, SHOP_HANDLER=handler).values())

    def test_the_successor_completes_post_migrate(self) -> None:
        for number, codes in ((signal.SIGKILL, [-9, 0]), (signal.SIGTERM, [0, 143])):
            with self.subTest(number.name):
                shop, ended = self.post_migrate(f"os.kill(os.getpid(), {number.value}); time.sleep(600)")
                self.assertEqual((ended, shop.fills()), (codes, 1), shop.said())

    def test_a_successor_whose_post_migrate_fails_reports_no_success(self) -> None:
        shop = self.shop({}, applied="")
        shop.write("shop/models.py", HANDLER.replace("INSERT INTO shop_order", "INSERT INTO missing"))
        ended = sorted(process.wait() for process in shop.together(SHOP_HANDLER="os.kill(os.getpid(), 9)").values())
        self.assertEqual(ended, [-9, 1, 1], shop.said())

    def test_a_failed_post_migrate_fails_every_party(self) -> None:
        shop, ended = self.post_migrate("1 / 0")
        self.assertEqual(ended, [1, 80], shop.said())
        self.assertIn("post_migrate failed with ZeroDivisionError", shop.said())
        for process in shop.together(parties=PARTIES[:2], quorum=2).values():
            self.ended(shop, process)
        self.assertGreater(shop.fills(), 0)


if __name__ == "__main__":
    unittest.main()
