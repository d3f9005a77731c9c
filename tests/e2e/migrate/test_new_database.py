"""A run on an empty database omits the waits for the disk and the queries that it does not need."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.processes import wait_until
from ..support.project import ProjectTest
from ..support.relay import Relay

# The transaction that makes a step durable writes a row of syzygy.begun. This notes how many steps were applied by then.
OBSERVER = """-- syzygy:stage pre_deploy
CREATE TABLE flushes (applied bigint);
CREATE FUNCTION note_flush() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN INSERT INTO public.flushes SELECT count(*) FROM syzygy.history; RETURN NULL; END';
CREATE TRIGGER note_flush AFTER INSERT ON syzygy.begun FOR EACH ROW WHEN (NEW.key LIKE 'flush %') EXECUTE FUNCTION note_flush();
"""


class Flushes(ProjectTest):
    def setUp(self):
        super().setUp()
        self.shop = self.project(True, m0001_observer=OBSERVER, m0002_a="CREATE TABLE a ();", m0003_b="CREATE TABLE b ();")

    def flushed_after(self, *flags):
        self.ends(0, self.shop.run("migrate", *flags))
        return {applied for (applied,) in self.shop.sql("TABLE flushes")}

    def test_a_new_local_database_is_durable_at_the_end(self):
        self.assertEqual(self.flushed_after("--local"), {3})

    def test_each_step_is_durable_in_a_database_with_a_table(self):
        self.assertEqual(self.flushed_after("--local", "--to", "0001"), {1})
        self.assertEqual(self.flushed_after("--local"), {1, 2, 3})

    def test_each_step_of_a_deployment_is_durable(self):
        self.assertEqual(self.flushed_after(*self.shop.coordination()), {1, 2, 3})


class Interruptions(ProjectTest):
    def reconnect_after(self, statement):
        """Ends the applier's session during the second of three steps, after running this statement."""
        shop = self.project(True, m0001_a="SELECT 1;", m0002_wait="SELECT pg_advisory_xact_lock(7);", m0003_b="CREATE TABLE b ();")
        waiter = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted"
        with ThreadPoolExecutor() as pool, psycopg.connect(shop.env["DATABASE_URL"]) as holder:
            holder.execute("SELECT pg_advisory_xact_lock(7)")
            run = pool.submit(shop.run, "migrate", "--local")
            [(pid,)] = wait_until("the second step waits", lambda: shop.sql(waiter))
            shop.sql(statement)
            shop.sql(f"SELECT pg_terminate_backend({pid}, 30000)")
        return run.result(), [step for (step,) in shop.sql("SELECT step FROM syzygy.history ORDER BY step")]

    def test_a_run_continues_in_another_session(self):
        run, history = self.reconnect_after("SELECT 1")
        self.assertEqual((run.code, history), (0, ["0001", "0002", "0003"]), run.err)

    def test_a_run_stops_if_the_server_has_lost_an_unflushed_step(self):
        run, history = self.reconnect_after("DELETE FROM syzygy.history")
        self.assertEqual(history, [], run.err)
        self.ends(80, run, "step 0001 of this run is missing")

    def test_a_run_that_has_lost_its_claim_stops(self):
        shop = self.project(True, m0001_claim="UPDATE syzygy.fence SET token = token + 1;", m0002_a="CREATE TABLE a ();")
        self.assertNotEqual(shop.run("migrate", "--local").code, 0)
        self.assertEqual(shop.sql("SELECT to_regclass('a')"), [(None,)])
        self.assertEqual(shop.sql("SELECT step FROM syzygy.history"), [("0001",)])


class Queries(ProjectTest):
    def traffic(self, tables, change):
        """The round trips and statements of a run with two steps for each table: its creation, and the change."""
        files = {}
        for number in range(1, tables + 1):
            files[f"m{number}0_create"] = f"CREATE TABLE t{number} (id int PRIMARY KEY);"
            files[f"m{number}1_change"] = change.format(f"t{number}")
        shop, chunks = self.project(True, **files), []
        relay = Relay(self.postgres.port, observer=chunks.append)
        self.addCleanup(relay.close)
        url = shop.env["DATABASE_URL"].replace(f":{self.postgres.port}/", f":{relay.port}/")
        self.ends(0, shop.run("migrate", "--local", DATABASE_URL=url))
        # On a busy machine, a second connection watches the steps.
        applier = next(chunk.connection for chunk in chunks if b"CREATE TABLE t1" in chunk.data)
        sent = [chunk for chunk in chunks if chunk.is_request and chunk.connection == applier]
        round_trips = len({chunk.round_trip for chunk in sent})
        return round_trips, round_trips + b"".join(chunk.data for chunk in sent).count(b"\n;\n")

    def traffic_of_a_step(self, change):
        return [(more - fewer) / 10 for fewer, more in zip(self.traffic(2, change), self.traffic(7, change), strict=True)]

    def test_the_cost_of_a_step_is_bounded(self):
        round_trips, statements = self.traffic_of_a_step("ALTER TABLE {} ADD note text;")
        self.assertEqual(round_trips, 1)
        self.assertLessEqual(statements, 28)

    def test_an_insert_adds_only_one_reading(self):
        _, of_definitions = self.traffic_of_a_step("ALTER TABLE {} ADD note text;")
        # Every second step inserts. An autovacuum can add a query, because its transaction might be a savepoint of the step.
        round_trips, with_inserts = self.traffic_of_a_step("INSERT INTO {} VALUES (1);")
        self.assertLess(round_trips, 1.3)
        self.assertLess(with_inserts, of_definitions + 0.8)

    def test_a_savepoint_is_noticed_after_steps_without_a_reading(self):
        shop = self.project(
            True,
            m0001_create="CREATE TABLE t (id int); INSERT INTO t VALUES (1);",
            m0002_add="ALTER TABLE t ADD a int;",
            m0003_add="ALTER TABLE t ADD b int;",
            m0004_retry="SAVEPOINT s; INSERT INTO t VALUES (2); ROLLBACK TO s;",
        )
        self.assertRegex(self.ends(0, shop.run("migrate", "--local")).err, "0004: .*rolled back")

    def test_rows_that_a_definition_rewrites_are_not_counted_for_the_next_step(self):
        shop = self.project(
            True,
            m0001_create="CREATE TABLE t (id int); INSERT INTO t VALUES (1), (2), (3);",
            m0002_rewrite="ALTER TABLE t ALTER id TYPE bigint;",
            m0003_insert="INSERT INTO t VALUES (4);",
        )
        self.ends(0, shop.run("migrate", "--local"), "0001: inserted 3 rows of t", "0003: inserted 1 row of t")

    def test_rows_that_a_default_writes_are_counted_for_its_own_step(self):
        shop = self.project(
            True,
            m0001_create="CREATE TABLE t (id int); INSERT INTO t VALUES (1), (2); CREATE TABLE log (n int);"
            "CREATE FUNCTION logged() RETURNS int LANGUAGE sql AS 'INSERT INTO log VALUES (1) RETURNING n';",
            m0002_add="ALTER TABLE t ADD n int DEFAULT logged();",
            m0003_insert="INSERT INTO t VALUES (3, 0);",
        )
        ended = self.ends(0, shop.run("migrate", "--local"), "0003: inserted 1 row of t")
        self.assertNotRegex(ended.out + ended.err, "0003.* of log")

    def test_a_failed_run_has_recorded_each_change_of_the_schema(self):
        steps = [
            "CREATE SCHEMA other;",
            "CREATE TABLE other.a ();",
            "CREATE TEMPORARY TABLE b ();",
            "CREATE TABLE c ();",
            "ALTER TABLE c ADD note text;",
            "DROP TABLE c;",
            "CREATE TABLE d ();",
            "ALTER TABLE d SET SCHEMA other;",
            "CREATE TABLE e ();",
            "CREATE TABLE f ();",
            "ALTER TABLE missing ADD note text;",
        ]
        shop = self.project(True, **{f"m{number:04}_step": text for number, text in enumerate(steps, 1)})
        self.ends(80, shop.run("migrate", "--local"), '"missing" does not exist')
        self.assertEqual(shop.sql("SELECT step FROM syzygy.audit WHERE what = 'schema' ORDER BY seq"), [("",), ("has tables",)] * 3)
        self.assertEqual(shop.sql("SELECT count(*) FROM syzygy.audit WHERE what = 'first deployment'"), [(1,)])


if __name__ == "__main__":
    unittest.main()
