"""The applier beside what production has: distance, busy tables, publications, tenants and standbys.

Faults are in fault_oracle/.
"""

import itertools
import os
import signal
import threading
import unittest
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

import psycopg

from ..support.daemon import Daemon
from ..support.pooler import Pooler
from ..support.postgres import OWNER
from ..support.processes import BOUND, Process, wait_until
from ..support.relay import Chunk, Relay
from ..support.replication import Image, Server, Standby
from ..support.site import Ended, Site, syzygy

FAILED, OUTCOME_UNKNOWN = 80, 84
ITEMS = "CREATE TABLE items (id int PRIMARY KEY);\n"
ADD_NOTE = "ALTER TABLE items ADD COLUMN note text;\n"

image: Image
shared_server: Server
daemon: Daemon


def setUpModule() -> None:
    global image, shared_server, daemon
    image = unittest.enterModuleContext(closing(Image()))
    shared_server = unittest.enterModuleContext(closing(Server(image.data)))
    daemon = unittest.enterModuleContext(closing(Daemon()))


class ApplierTest(unittest.TestCase):
    """Each test has an empty database and an empty directory."""

    def setUp(self) -> None:
        self.server = self.start_server()
        self.reset()

    def start_server(self) -> Server:
        return shared_server

    def reset(self) -> None:
        self.site = self.enterContext(closing(Site(daemon, self.server)))
        self.database = self.site.database.rsplit("/", 1)[1]
        self.role = OWNER

    def url(self, port: int = 0) -> str:
        return f"postgresql://{self.role}@127.0.0.1:{port or self.server.port}/{self.database}"

    def connect(self, server: Server | None = None) -> "psycopg.Connection[Any]":
        return (server or self.server).connect(self.database)

    def execute(self, sql: str) -> None:
        with self.connect() as connection:
            connection.execute(sql)

    def administer(self, sql: str) -> list[Any]:
        return self.server.administer(sql, self.database)

    def column(self, query: str, server: Server | None = None) -> list[Any]:
        with self.connect(server) as connection:
            return [row[0] for row in connection.execute(query)]

    def columns(self, table: str = "items", server: Server | None = None) -> list[str]:
        where = f"attrelid = to_regclass('{table}') AND attnum > 0 AND NOT attisdropped"
        return self.column(f"SELECT attname FROM pg_attribute WHERE {where} ORDER BY attnum", server)

    def migrate_as_new_owner(self, role_options: str) -> None:
        self.role = f"owner_{self.database}"
        self.administer(f"CREATE ROLE {self.role} LOGIN {role_options}; ALTER DATABASE {self.database} OWNER TO {self.role}")

    def arguments(self, *flags: str, url: str = "") -> list[str]:
        return ["migrate", *self.site.common("eu-west", quorum=1), "--database", url or self.url(), "--dir", self.site.dir, *flags]

    def try_migrate(self, *flags: str, url: str = "") -> Ended:
        return syzygy(*self.arguments(*flags, url=url))

    def migrate(self, *flags: str, url: str = "", **files: str) -> str:
        """Adds the files and applies them. Returns the standard error."""
        self.site.write(**files)
        ended = self.try_migrate(*flags, url=url)
        self.assertEqual(ended.code, 0, ended.err)
        return ended.err

    def start_migrate(self, *flags: str, url: str = "", **files: str) -> Process:
        self.site.write(**files)
        return self.site.start(*self.arguments(*flags, url=url), name="migrate")

    def routes(self) -> dict[str, int]:
        return {"direct": self.server.port, "pooled": self.enterContext(closing(Pooler(self.server))).port}

    @contextmanager
    def report(self, table: str, server: Server | None = None) -> Iterator[int]:
        """Holds a read lock on the table. Yields the process ID of the session."""
        with self.connect(server) as connection, connection.transaction():
            connection.execute(f"SELECT FROM {table}")
            yield connection.info.backend_pid

    def wait_until_named(self, pid: int, run: Process) -> None:
        wait_until(f"the run names session {pid}, or ends", lambda: f" {pid}" in run.output() or not run.running())
        self.assertTrue(run.running(), run.output())

    @contextmanager
    def application(self, *clients: Callable[[], str]) -> Iterator[list[str]]:
        """Each client repeats its transaction on a connection of its own. Yields the list that collects the errors."""
        errors: list[str] = []
        stopped = threading.Event()
        running = threading.Barrier(len(clients) + 1, timeout=BOUND)

        def run(transaction: Callable[[], str]) -> None:
            with self.connect() as connection:
                running.wait()
                while not stopped.is_set():
                    try:
                        connection.execute(transaction(), prepare=False)
                    except psycopg.Error as error:
                        errors.append(type(error).__name__)
                        connection.rollback()

        threads = [threading.Thread(target=run, args=(client,)) for client in clients]
        for thread in threads:
            thread.start()
        try:
            running.wait()
            yield errors
        finally:
            stopped.set()
            for thread in threads:
                thread.join()


class DistanceTest(ApplierTest):
    def round_trips(self, steps: int) -> int:
        """Of a run that adds `steps` migrations."""
        first = len(os.listdir(self.site.dir)) + 1
        files = {f"m{n:04}_column": f"ALTER TABLE items ADD COLUMN extra_{n} int;" for n in range(first, first + steps)}
        with closing(Relay(self.server.port, round_trip_seconds=0.02)) as relay:
            self.migrate(url=self.url(relay.port), **files)
            self.assertEqual(len(self.columns()), first + steps - 1)
            self.assertGreater(relay.round_trips, 0)
            return relay.round_trips

    def fewest_round_trips(self, steps: int) -> int:
        """On a loaded machine a step can take long enough for progress queries to begin."""
        return min(self.round_trips(steps) for _ in range(3))

    def test_a_further_step_takes_three_round_trips(self) -> None:
        self.migrate(m0001_items=ITEMS)
        self.assertLessEqual(self.fewest_round_trips(5) - self.fewest_round_trips(1), 4 * 3)

    def test_a_run_with_nothing_to_do_takes_four_round_trips(self) -> None:
        self.migrate(m0001_items=ITEMS)
        self.assertLessEqual(self.round_trips(0), 4)

    def test_the_server_never_waits_for_the_applier_while_it_holds_a_strong_lock(self) -> None:
        waits_with_lock = (
            "SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE datname = current_database() "
            "AND relation = 'items'::regclass AND mode = 'AccessExclusiveLock' AND granted AND wait_event = 'ClientRead'"
        )
        ten_columns = "".join(f"ALTER TABLE items ADD COLUMN extra_{n} int;\n" for n in range(10))
        files = {"small": ten_columns, "many packets": ten_columns + f"SELECT '{'x' * 100_000}';\n" * 10}
        for (route, port), (size, text) in itertools.product(self.routes().items(), files.items()):
            with self.subTest(route=route, file=size):
                self.reset()
                self.migrate(m0001_items=ITEMS)
                seen: list[int] = []

                def look(chunk: Chunk) -> None:
                    if chunk.is_request:
                        seen.append(observer.execute(waits_with_lock).fetchall()[0][0])

                with self.connect() as observer, closing(Relay(port, round_trip_seconds=0.01, observer=look)) as relay:
                    self.migrate(url=self.url(relay.port), m0002_columns=text)
                self.assertEqual(len(self.columns()), 11)
                self.assertEqual(set(seen), {0})


class StepTest(ApplierTest):
    def test_set_transaction_in_a_file_takes_effect(self) -> None:
        body = "SET TRANSACTION ISOLATION LEVEL {};\nINSERT INTO seen VALUES ({}, current_setting('transaction_isolation'));\n"
        self.migrate(
            m0001_seen="CREATE TABLE seen (step int, level text);",
            m0002_own_transaction=f"BEGIN;\n{body.format('REPEATABLE READ', 2)}COMMIT;\n",
            m0003_bare=body.format("SERIALIZABLE", 3),
            m0004_default="INSERT INTO seen VALUES (4, current_setting('transaction_isolation'));",
        )
        self.assertEqual(self.column("SELECT level FROM seen ORDER BY step"), ["repeatable read", "serializable", "read committed"])

    def test_an_error_names_its_file_and_line_and_changes_nothing(self) -> None:
        statements = {
            "at run time": ("INSERT INTO items VALUES (1), (1);\n", 4, "items_pkey"),
            "inside a statement": ("SELECT id,\n  'größe',\n  missing\nFROM items;\n", 6, "missing"),
        }
        for name, (statement, line, culprit) in statements.items():
            with self.subTest(name):
                self.reset()
                self.migrate(m0001_items=ITEMS)
                self.site.write(m0002_broken=f"-- größe\n{ADD_NOTE}\n{statement}SELECT 1;\n")
                ended = self.try_migrate()
                self.assertEqual(ended.code, FAILED, ended.err)
                self.assertRegex(ended.err, rf"0002_broken\.sql(:|, line ){line}\b")
                self.assertIn(culprit, ended.err)
                self.assertEqual(self.columns(), ["id"])
                self.assertEqual(self.column("SELECT step FROM syzygy.history"), ["0001"])

    def test_the_shorter_idle_timeout_of_a_role_is_kept(self) -> None:
        seen = "CREATE TABLE seen AS SELECT setting::int FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout';"
        for route, port in self.routes().items():
            with self.subTest(route):
                self.reset()
                self.execute(f"ALTER ROLE postgres IN DATABASE {self.database} SET idle_in_transaction_session_timeout = '20s'")
                self.migrate("--lease", "60s", url=self.url(port), m0001_seen=seen)
                self.assertIn(self.column("TABLE seen")[0], range(1, 20_001))

    def test_an_update_that_row_security_filters_is_named(self) -> None:
        self.migrate(
            m0001_seats="CREATE TABLE seats (id int PRIMARY KEY, tenant text, plan text);\nINSERT INTO seats VALUES (1, 'acme');\n"
            "ALTER TABLE seats ENABLE ROW LEVEL SECURITY;\nALTER TABLE seats FORCE ROW LEVEL SECURITY;\n"
            "CREATE POLICY own ON seats USING (tenant = current_setting('shop.tenant', true));\n"
        )
        self.site.write(m0002_plan="UPDATE seats SET plan = 'basic' WHERE plan IS NULL;\n")
        with self.subTest("lint"):
            self.assertRegex(syzygy("lint", self.site.dir).out, r"(?is)0002_plan.*row.(level.)?security")
        with self.subTest("migrate"):
            ended = self.try_migrate()
            self.assertEqual(ended.code, FAILED, ended.err)
            self.assertRegex(ended.err, r"(?i)row.(level.)?security")
            self.assertIn("seats", ended.err)


class DatabaseTest(ApplierTest):
    def test_a_publication_of_all_tables(self) -> None:
        self.administer("CREATE PUBLICATION everything FOR ALL TABLES")
        self.migrate(m0001_items=ITEMS)
        self.migrate(
            m0002_index="-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY by_id ON items (id);\n",
            m0003_note=f"{ADD_NOTE}-- syzygy:down\nALTER TABLE items DROP COLUMN note;\n",
        )
        self.assertEqual(self.columns(), ["id", "note"])
        self.migrate("--revert-to", "0002")
        self.assertEqual(self.columns(), ["id"])

    def test_another_search_path_is_never_a_success(self) -> None:
        for name, schema in {"second tenant": "birch", "mistyped": "acne"}.items():
            with self.subTest(name):
                self.reset()
                self.execute("CREATE SCHEMA acme; CREATE SCHEMA birch")
                self.migrate(url=f"{self.url()}?search_path=acme", m0001_items=ITEMS)
                ended = self.try_migrate(url=f"{self.url()}?search_path={schema}")
                self.assertNotEqual(ended.code, 0, ended.err)
                self.assertIn("acme", ended.err)
                self.assertEqual(self.column("SELECT schemaname FROM pg_tables WHERE tablename = 'items'"), ["acme"])
                self.migrate(url=f"{self.url()}?search_path=acme", m0002_note=ADD_NOTE)
                self.assertEqual(self.columns("acme.items"), ["id", "note"])


class LockTest(ApplierTest):
    TWO_TABLES = "CREATE TABLE shops (id int); CREATE TABLE sales (id int);"

    def migrate_against_the_lock_order(self, clients: int, transaction: Callable[[], str], between: str = "") -> None:
        self.migrate(m0001_tables=self.TWO_TABLES)
        self.site.write(m0002_zones=f"ALTER TABLE shops ADD COLUMN zone int;\n{between}ALTER TABLE sales ADD COLUMN zone int;\n")
        with self.application(*[transaction] * clients) as errors:
            ended = self.try_migrate("--lock-patience", f"{BOUND / 2:g}s")
        self.assertEqual(errors, [])
        self.assertEqual(ended.code, 0, ended.err)
        self.assertEqual((self.columns("shops"), self.columns("sales")), (["id", "zone"], ["id", "zone"]))

    def test_the_application_is_not_the_victim_of_a_deadlock(self) -> None:
        transaction = "BEGIN; INSERT INTO sales VALUES (1); SELECT FROM shops; COMMIT; SELECT pg_sleep(0.05)"
        self.migrate_against_the_lock_order(2, lambda: transaction, between="SELECT pg_sleep(0.7);\n")

    def test_a_file_that_sets_search_path_does_not_queue_behind_a_report(self) -> None:
        self.migrate(m0001_items="CREATE SCHEMA shop; CREATE TABLE shop.items (id int);")
        self.administer(
            f"ALTER DATABASE {self.database} SET log_lock_waits = on; ALTER DATABASE {self.database} SET deadlock_timeout = '200ms'"
        )
        logged = os.path.getsize(self.server.log)
        with self.report("shop.items") as pid:
            run = self.start_migrate("--lock-timeout", "1s", m0002_note=f"SET search_path = shop;\n{ADD_NOTE}")
            self.wait_until_named(pid, run)
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.columns("shop.items"), ["id", "note"])
        self.assertNotIn(b"still waiting for AccessExclusiveLock", Path(self.server.log).read_bytes()[logged:])

    def yield_warnings(self) -> list[str]:
        output = self.migrate("--yield-after", "200ms", m0001_slow=f"{ITEMS}SELECT pg_sleep(1);\n")
        return [line for line in output.splitlines() if "warning" in line and "--yield-after" in line]

    def test_a_first_run_does_not_queue_for_a_table_that_it_has_not_created(self) -> None:
        for change in (ADD_NOTE, "DROP TABLE tags;"):
            with self.subTest(change):
                self.reset()
                self.execute(ITEMS)
                tables = "CREATE TABLE IF NOT EXISTS items (id int); CREATE TABLE tags (item int REFERENCES items);"
                with self.report("items") as pid:
                    run = self.start_migrate(m0001_tables=tables, m0002_change=change)
                    self.wait_until_named(pid, run)
                    self.assertIn("no queries are blocked", run.output())
                self.assertEqual(run.wait(), 0, run.output())

    def test_finding_the_locks_of_a_drop_reads_no_whole_catalog(self) -> None:
        scanned = "SELECT sum(seq_tup_read)::int FROM pg_stat_sys_tables WHERE relname IN ('pg_constraint', 'pg_depend')"
        others = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"

        def rows_read() -> int:
            wait_until("the other sessions have reported their counts", lambda: not self.column(others))
            return int(self.column(scanned)[0])

        tables = 200
        self.migrate(
            m0001_tables=ITEMS + "".join(f"CREATE TABLE t{n} (id int REFERENCES items, n int CHECK (n > 0));" for n in range(tables))
        )
        self.execute("ANALYZE pg_class, pg_constraint, pg_depend")
        before = rows_read()
        self.migrate(m0002_drop="DROP TABLE t1 CASCADE; ALTER TABLE t2 DROP COLUMN id;")
        self.assertLess(rows_read() - before, tables)

    def test_yield_after_works_through_a_pooler(self) -> None:
        self.migrate(m0001_items=f"{ITEMS}CREATE SEQUENCE attempts;")
        slow_once = f"{ADD_NOTE}SELECT pg_sleep(CASE nextval('attempts') WHEN 1 THEN {BOUND:g} ELSE 0 END);\n"
        run = self.start_migrate("--yield-after", "200ms", url=self.url(self.routes()["pooled"]), m0002_note=slow_once)
        wait_until("the step holds its lock", lambda: self.column("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
        self.execute(f"SET lock_timeout = '{BOUND / 2:g}s'; SELECT FROM items")
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual((self.columns(), self.column("SELECT last_value FROM attempts")), (["id", "note"], [2]))

    def test_yield_after_warns_without_a_second_connection(self) -> None:
        self.migrate_as_new_owner("CONNECTION LIMIT 1")
        self.assertEqual(len(self.yield_warnings()), 1)

    def test_yield_after_does_not_warn_where_it_works(self) -> None:
        self.assertEqual(self.yield_warnings(), [])


class StandbyTest(ApplierTest):
    def start_server(self) -> Server:
        return self.enterContext(closing(Server(image.data)))

    def standby(self, *settings: str) -> Standby:
        standby = self.enterContext(closing(Standby(self.server, *settings)))
        standby.catch_up()
        return standby

    def test_success_waits_for_a_synchronous_standby_without_pg_logical_emit_message(self) -> None:
        standby = self.standby()
        for function in self.column("SELECT oid::regprocedure::text FROM pg_proc WHERE proname = 'pg_logical_emit_message'"):
            self.administer(f"REVOKE EXECUTE ON FUNCTION {function} FROM PUBLIC")
        self.administer("ALTER SYSTEM SET synchronous_standby_names = '*'")
        self.administer("SELECT pg_reload_conf()")
        wait_until("the standby is synchronous", lambda: self.administer("SELECT sync_state FROM pg_stat_replication") == [("sync",)])
        self.migrate(m0001_items=ITEMS)

        def stall_replication_at_the_step(chunk: Chunk) -> None:
            if b"ADD COLUMN note" in chunk.data:
                standby.link.silence()

        def step_waits_for_standby() -> bool:
            return "note" in self.columns() and bool(self.column("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))

        relay = self.enterContext(closing(Relay(self.server.port, observer=stall_replication_at_the_step)))
        run = self.start_migrate(url=self.url(relay.port), m0002_note=ADD_NOTE)
        wait_until("the step waits for the standby, or the run ends", lambda: step_waits_for_standby() or not run.running())
        self.assertTrue(run.running(), run.output())
        standby.link.resume()
        self.assertEqual(run.wait(), 0, run.output())

    def test_a_report_on_any_replica_delays_the_step(self) -> None:
        self.migrate(m0001_items=ITEMS)
        idle, busy = self.standby(), self.standby()
        with self.report("items", busy) as pid:
            run = self.start_migrate("--replica", self.url(idle.port), "--replica", self.url(busy.port), m0002_note=ADD_NOTE)
            self.wait_until_named(pid, run)
            self.assertEqual(self.columns(), ["id"])
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.columns(server=busy), ["id", "note"])

    def test_success_waits_for_replay_on_every_replica(self) -> None:
        self.migrate(m0001_items=ITEMS)
        delayed, prompt = self.standby("recovery_min_apply_delay = 2s"), self.standby()
        self.migrate("--replica", self.url(delayed.port), "--replica", self.url(prompt.port), m0002_note=ADD_NOTE)
        self.assertEqual([self.columns(server=standby) for standby in (delayed, prompt)], [["id", "note"]] * 2)

    def test_success_waits_for_the_history_where_the_position_of_the_log_is_refused(self) -> None:
        self.administer("CREATE ROLE outsider LOGIN")
        standby = self.standby()
        replica = ("--replica", self.url(standby.port))
        self.administer("REVOKE EXECUTE ON FUNCTION pg_current_wal_flush_lsn, pg_last_wal_replay_lsn FROM PUBLIC")
        for files, columns in (({"m0001_items": ITEMS}, ["id"]), ({"m0002_note": ADD_NOTE}, ["id", "note"])):
            standby.link.silence()
            run = self.start_migrate(*replica, **files)
            wait_until("the run waits, or ends", lambda run=run: "its history lacks" in run.output() or not run.running())
            self.assertTrue(run.running(), run.output())
            standby.link.resume()
            self.assertEqual((run.wait(), self.columns(server=standby)), (0, columns), run.output())
        doctor = ("doctor", "--target", self.site.target, "--daemon", daemon.grpc, "--database", self.url())
        self.assertIn("follows the primary", syzygy(*doctor, *replica).out)
        self.assertIn("a role that can read", syzygy(*doctor, "--replica", standby.url_of(self.database, "outsider")).out)

    def test_doctor_lists_standbys_and_publications(self) -> None:
        self.migrate(m0001_items=ITEMS)
        self.execute("CREATE PUBLICATION warehouse_feed FOR TABLE items")
        self.standby()
        ended = syzygy("doctor", "--target", self.site.target, "--daemon", daemon.grpc, "--database", self.url())
        self.assertIn(Standby.NAME, ended.out)
        self.assertIn("warehouse_feed", ended.out)


class BackendCrashTest(ApplierTest):
    """The postmaster recovers without restarting, and a pooler keeps its clients connected meanwhile."""

    def start_server(self) -> Server:
        return self.enterContext(closing(Server(image.data, "synchronous_commit = off", "wal_writer_delay = 10s")))

    def crash_a_backend(self) -> None:
        checkpointer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
        before = self.administer(checkpointer)
        with self.connect() as connection:
            os.kill(connection.info.backend_pid, signal.SIGKILL)

            def recovered() -> bool:
                with suppress(psycopg.OperationalError):
                    return self.administer(checkpointer) != before
                return False

            wait_until("the server has recovered", recovered)

    def test_a_lost_statement_is_not_recorded_as_applied(self) -> None:
        self.migrate(m0001_items=ITEMS)
        sent, crashed = threading.Event(), threading.Event()

        def crash_after_the_insert(chunk: Chunk) -> None:
            if chunk.is_request and b"INSERT INTO items" in chunk.data:
                sent.set()
            elif chunk.ends_reply and sent.is_set() and not crashed.is_set():
                crashed.set()
                self.crash_a_backend()

        relay = self.enterContext(closing(Relay(self.routes()["pooled"], observer=crash_after_the_insert)))
        self.site.write(m0002_row="-- syzygy:no-transaction\nINSERT INTO items VALUES (1);\n")
        ended = self.try_migrate(url=self.url(relay.port))
        self.assertTrue(crashed.is_set(), ended.err)
        # The insert is almost always lost. The applier cannot know whether it was, so it must not report success in either case.
        self.assertEqual(ended.code, OUTCOME_UNKNOWN, ended.err)
        self.assertEqual(self.column("SELECT step FROM syzygy.history"), ["0001"])


class LayoutTest(ApplierTest):
    def test_the_layout_version_is_one_that_a_client_of_0_8_0_accepts(self) -> None:
        self.migrate(m0001_items=ITEMS)
        self.assertEqual(self.column("SELECT version FROM syzygy.meta"), [2])
