"""`-- syzygy:backfill` and `syzygy backfill`, on PostgreSQL and SQLite. Faults and generated cases are in fault_oracle and backfill_oracle."""

import contextlib
import json
import os
import pty
import shlex
import signal
import sqlite3
import subprocess
import unittest
from typing import Any

from ..support.pooler import Pooler
from ..support.postgres import OWNER, administer
from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.replication import Image, Server, Standby
from ..support.site import CliTest, Ended, Site, syzygy

COUNT = "UPDATE orders SET n = n + 1;\n"
INLINE = "-- syzygy:backfill\n" + COUNT
BACKGROUND = "-- syzygy:backfill background\n" + COUNT
DROP = "ALTER TABLE orders DROP COLUMN n;\n"
HOTFIX = "ALTER TABLE orders ADD COLUMN note text;\n"
SHORT_LEASE = f"{SLOWNESS}s"


def orders(rows: int) -> str:
    return f"""CREATE TABLE orders (id integer PRIMARY KEY, n integer NOT NULL DEFAULT 0, price integer NOT NULL DEFAULT 1);
        INSERT INTO orders (id) WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {rows}) SELECT i FROM s;"""


class BackfillTest(CliTest):
    on_postgres = True
    at: Site

    def prepare(self, schema: str, **pending: str) -> None:
        """Applies `schema` as 0001. The other files stay pending."""
        self.at = self.site(self.on_postgres, m0001_schema=schema)
        self.expect(0, self.local())
        self.at.write(**pending)

    def expect(self, code: int, ended: Ended, *texts: str) -> Ended:
        self.assertEqual(ended.code, code, ended.out + ended.err)
        for text in texts:
            self.assertIn(text, ended.out + ended.err)
        return ended

    def local_command(self, *more: str) -> list[str]:
        return ["migrate", "--local", "--database", self.at.database, "--dir", self.at.dir, *more]

    def local(self, *more: str) -> Ended:
        return syzygy(*self.local_command(*more))

    def backfill(self, *arguments: str) -> Ended:
        return syzygy("backfill", *arguments, "--database", self.at.database)

    def worker(self, *more: str) -> Process:
        return self.at.start("backfill", "run", "--database", self.at.database, *more, name="worker")

    def kill_after_30_rows(self, *command: str) -> None:
        """The count includes heartbeats, of which a slow machine writes some."""
        ended = syzygy(*command, "--batch-rows", "10", "--lease", SHORT_LEASE, env={"SYZYGY_KILL_AT": "target_batch_after_commit:3"})
        self.assertEqual(ended.code, -signal.SIGKILL, ended.err)
        self.assertEqual(self.counts(), [0, 1])

    def status(self) -> dict[str, Any]:
        backfills = json.loads(self.expect(0, self.backfill("status", "--output", "json")).out)["backfills"]
        return backfills[0] if backfills else {}

    def until(self, **fields: object) -> dict[str, Any]:
        def matching() -> dict[str, Any] | None:
            status = self.status()
            return status if fields.items() <= status.items() else None

        return wait_until(f"the backfill has {fields}", matching)

    def sql(self, statement: str) -> list[Any]:
        """The first column of its result."""
        if self.on_postgres:
            with self.postgres.connect(self.at.database.rsplit("/", 1)[1]) as connection:
                cursor = connection.execute(statement.encode())
                return [row[0] for row in cursor.fetchall()] if cursor.description else []
        with contextlib.closing(sqlite3.connect(self.at.path("target.db"), timeout=BOUND, isolation_level=None)) as file:
            return [row[0] for row in file.execute(statement)]

    def counts(self) -> list[int]:
        return self.sql("SELECT DISTINCT n FROM orders ORDER BY 1")

    def applied(self) -> list[str]:
        table = "syzygy.history" if self.on_postgres else "syzygy_history"
        return self.sql(f"SELECT step FROM {table} WHERE direction = 'up' AND reverted_by IS NULL ORDER BY seq")

    def follow_advice(self, ended: Ended, beginning: str) -> Ended:
        advice = ended.err[ended.err.index(beginning) :].splitlines()[0]
        return self.expect(0, syzygy(*shlex.split(advice.replace('"..."', "tested"))[1:]))

    def refused(self, statement: str, why: str, marker: str = "") -> None:
        self.at.write(m0002_fill=f"-- syzygy:backfill {marker}\n{statement}")
        with self.subTest(statement=statement):
            self.expect(80, self.local(), "0002_fill.sql:2: this statement cannot run as a backfill", why)
            self.assertEqual(self.applied(), ["0001"])


class OnPostgres(BackfillTest):
    """The cases for both databases."""

    def test_a_killed_run_resumes_and_changes_each_row_once(self) -> None:
        self.prepare(orders(200), m0002_fill=INLINE)
        self.kill_after_30_rows(*self.local_command())
        self.assertEqual(self.applied(), ["0001"])
        self.sql("INSERT INTO orders (id, n) VALUES (1000, 1)")  # written by the new code
        self.expect(0, self.local(), "resuming at row", "applied 0002_fill")
        self.assertEqual(self.counts(), [1])
        self.assertEqual((self.status()["state"], self.applied()), ("complete", ["0001", "0002"]))

    def test_a_delete_follows_a_composite_text_key_and_keeps_its_own_or(self) -> None:
        self.prepare(
            orders(60)
            + """CREATE TABLE "Tags" ("a b" text NOT NULL, k text NOT NULL, v integer, UNIQUE ("a b", k));
                INSERT INTO "Tags" SELECT 'it''s, \\' || (id % 3), '$1' || id, id FROM orders;""",
            m0002_fill='-- syzygy:backfill\nDELETE FROM "Tags" AS t WHERE t.v > 10 OR v < 3 -- keep few\n;',
        )
        self.expect(0, self.local("--batch-rows", "7"))
        self.assertEqual(self.sql('SELECT v FROM "Tags" ORDER BY 1'), list(range(3, 11)))

    def test_what_the_text_rules_out_is_refused_before_any_migration_runs(self) -> None:
        self.prepare(orders(5), m0002_note=HOTFIX, m0003_fill="-- syzygy:backfill\nUPDATE orders SET n = (SELECT max(n) FROM orders) + 1;")
        self.expect(65, self.local(), "0003_fill.sql:2", "also reads orders")
        self.assertEqual(self.applied(), ["0001"])
        self.expect(1, syzygy("lint", self.at.dir), "also reads orders")

    def test_what_the_catalog_rules_out_is_refused_before_any_row_changes(self) -> None:
        self.prepare(
            orders(5)
            + """CREATE TABLE heap (n integer); CREATE TABLE nullable (k integer UNIQUE, n integer);
                CREATE VIEW inner_view AS SELECT max(n) AS top FROM orders; CREATE VIEW outer_view AS SELECT top FROM inner_view;
                CREATE TABLE reports (author integer REFERENCES orders ON DELETE CASCADE, reported integer);
                CREATE VIEW some_reports AS SELECT reported FROM reports LIMIT 3;"""
        )
        self.refused("UPDATE heap SET n = 1;", "heap has no usable key")
        self.refused("UPDATE nullable SET n = 1;", "nullable has no usable key")
        self.refused("UPDATE orders SET id = id + 100, n = 1;", "it sets the key column id")
        self.refused(COUNT, "(price) is not a usable key", marker="by=price")
        self.refused("UPDATE orders SET n = 1 + (SELECT top FROM outer_view);", "uses orders through a view")
        self.refused("UPDATE outer_view SET top = 1;", "is not a table")
        self.refused("UPDATE orders SET n = 1 WHERE id IN (SELECT reported FROM some_reports);", "some_reports has LIMIT")
        if not self.on_postgres:
            self.refused("UPDATE orders SET n = 1, rowid = rowid + 50;", "it sets the key column id")
            self.at.database += "?_foreign_keys=on"
        self.refused("DELETE FROM orders WHERE id IN (SELECT reported FROM reports);", "its triggers or foreign keys change")
        self.assertEqual((self.counts(), self.status()), ([0], {}))

    def test_a_hotfix_ships_while_a_background_backfill_runs(self) -> None:
        self.at = self.site(self.on_postgres, m0001_schema=orders(50_000))
        self.expect(0, self.at.alone())
        self.at.write(m0002_fill=BACKGROUND)
        self.assertEqual(self.at.together(), [0, 0, 0], self.at.said())
        for run in self.at.runs.values():
            self.assertIn("incomplete backfill 0002_fill on orders: queued", run.output())
        self.assertEqual((self.counts(), self.applied()), ([0], ["0001"]))
        self.expect(0, syzygy("history", "--database", self.at.database), "incomplete backfill 0002_fill")
        reporting = ("--target", self.at.target, "--daemon", self.daemon.grpc)
        for source in ((), ("--database", self.at.database)):
            self.expect(0, syzygy("wait", *reporting, "--dir", self.at.dir, *source))

        worker = self.worker("--batch-rows", "1", *reporting)
        wait_until("the worker has started", lambda: self.status()["done"] > 0)
        self.at.write(m0003_drop=DROP, m0004_hotfix=HOTFIX)
        self.expect(0, self.at.alone("--pre-deploy"), "applied 0004_hotfix")
        done = self.status()["done"]
        wait_until("the worker continues", lambda: self.status()["done"] > done)
        self.at.until("fill is running")

        held = syzygy(*self.at.migrate("eu-west", "--post-deploy", "--timeout", f"{2 * SLOWNESS}s", quorum=1))
        self.expect(86, held, "migration 0003 (it drops or changes column n) waits for backfill 0002_fill", "rows/s, about")
        worker.stop(signal.SIGTERM)
        self.assertEqual(worker.wait(), 128 + signal.SIGTERM, worker.output())
        self.expect(0, self.backfill("run"), "resuming at row", "0002_fill on orders: complete")
        self.assertEqual(self.counts(), [1])
        self.expect(0, self.at.alone("--post-deploy"), "applied 0003_drop")
        self.assertEqual(self.applied(), ["0001", "0004", "0002", "0003"])

    def test_every_party_waits_and_then_applies_the_dependent_migration(self) -> None:
        self.at = self.site(self.on_postgres, m0001_schema=orders(100))
        self.expect(0, self.at.alone())
        self.at.write(m0002_fill=BACKGROUND, m0003_drop=DROP, m0004_other="CREATE TABLE t (x integer); DROP TABLE t; " + HOTFIX)
        runs = [self.at.start(*self.at.migrate(party, quorum=2), name=party) for party in ("eu-west", "us-east")]
        for run in runs:
            wait_until("it waits", lambda run=run: "No worker is running" in run.output())
        self.assertEqual(self.applied(), ["0001", "0004"])
        self.expect(0, self.backfill("run"))
        self.assertEqual([run.wait() for run in runs], [0, 0], self.at.said())
        self.assertEqual(self.applied(), ["0001", "0004", "0002", "0003"])

    def test_a_new_database_gets_every_migration_in_one_run(self) -> None:
        self.at = self.site(
            self.on_postgres,
            m0001_schema=orders(40) + "CREATE TABLE empty (id integer PRIMARY KEY, n integer);",
            m0002_fill=BACKGROUND,
            m0003_empty="-- syzygy:backfill background\nUPDATE empty SET n = 1;",
            m0004_rename="ALTER TABLE orders RENAME COLUMN n TO m;",
        )
        self.expect(0, self.at.alone("--pre-deploy"), "the table is empty")
        self.assertEqual((self.sql("SELECT DISTINCT m FROM orders"), len(self.applied())), ([1], 4))

    def test_pause_and_resume_reach_a_worker_and_a_round(self) -> None:
        for text in (BACKGROUND, INLINE):
            with self.subTest(text=text):
                self.prepare(orders(100) + "CREATE TABLE busy (x integer); INSERT INTO busy VALUES (1);", m0002_fill=text)
                throttled = ("--pause-when", "SELECT count(*) FROM busy;")
                if text == BACKGROUND:
                    self.expect(0, self.local(), "queued")
                run = self.worker(*throttled) if text == BACKGROUND else self.at.start(*self.local_command(*throttled), name="round")
                self.until(state="throttled", throttle="query")
                self.expect(0, self.backfill("pause", "2", "--reason", "peak hours", "--actor", "dba"), "Paused by dba (peak hours)")
                self.sql("DELETE FROM busy")
                wait_until("it says why it waits", lambda run=run: "by dba (peak hours)" in run.output())
                self.assertEqual(self.counts(), [0])
                self.expect(0, self.backfill("resume", "0002"))
                self.assertEqual(run.wait(), 0, run.output())
                self.assertIn("waiting: the query of --pause-when is true", run.output())
                self.assertEqual(self.counts(), [1])
                self.expect(0, syzygy("history", "--database", self.at.database), "backfill pause 0002 by dba")
                self.expect(65, self.backfill("pause", "0002"), "no incomplete backfill 0002")

    def test_a_worker_stops_after_its_time_and_says_what_it_cannot_read(self) -> None:
        self.prepare(orders(100), m0002_fill=BACKGROUND)
        self.expect(0, self.backfill("run"), "nothing to do")
        self.expect(0, self.local())
        ended = self.backfill("run", "--for", SHORT_LEASE, "--max-lag", "1s", "--pause-when", "SELECT x FROM missing")
        self.expect(0, ended, "replica lag cannot be read", "--pause-when failed", "--for has passed", "No worker is running")
        self.assertEqual((self.counts(), self.status()["state"]), ([0], "queued"))

    def test_an_edited_statement_needs_a_decision(self) -> None:
        for advice, counts in (("syzygy backfill resume", [1, 10]), ("syzygy backfill cancel", [10, 11])):
            with self.subTest(advice=advice):
                self.prepare(orders(100), m0002_fill=INLINE)
                self.kill_after_30_rows(*self.local_command())
                self.at.write(m0002_fill=COUNT)
                self.expect(65, self.local(), "has already changed some rows")
                self.at.write(m0002_fill=INLINE.replace("+ 1", "+ 10"))
                self.follow_advice(self.expect(65, self.local()), advice)
                self.expect(0, self.local())
                self.assertEqual(self.counts(), counts)

    def test_a_worker_does_not_resume_with_the_statement_that_is_being_replaced(self) -> None:
        self.prepare(orders(100), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        self.kill_after_30_rows("backfill", "run", "--database", self.at.database)
        self.at.write(m0002_fill=BACKGROUND.replace("+ 1", "+ 10"))
        self.follow_advice(self.expect(65, self.local()), "syzygy backfill resume")
        worker = self.worker()
        wait_until("it waits for the edit", lambda: "brings the edited statement" in worker.output())
        self.expect(0, self.local())
        self.assertEqual(worker.wait(), 0, worker.output())
        self.assertEqual(self.counts(), [1, 10])

    def test_a_migration_that_reads_through_a_view_waits(self) -> None:
        self.prepare(
            orders(50) + "CREATE VIEW counted AS SELECT n AS c FROM orders; CREATE TABLE copies (c integer);", m0002_fill=BACKGROUND
        )
        self.at.write(m0003_copy="INSERT INTO copies SELECT c FROM counted;")
        run = self.at.start(*self.local_command(), name="round")
        wait_until("it waits", lambda: "waits for backfill 0002_fill" in run.output())
        self.expect(0, self.backfill("run"))
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.sql("SELECT DISTINCT c FROM copies"), [1])

    def test_a_started_backfill_can_move_to_the_background_and_back(self) -> None:
        self.at = self.site(self.on_postgres, m0001_schema=orders(100))
        self.expect(0, self.at.alone())
        self.at.write(m0002_fill=BACKGROUND)
        self.expect(0, self.at.alone())
        self.kill_after_30_rows("backfill", "run", "--database", self.at.database)
        self.at.write(m0002_fill=BACKGROUND + "-- a comment\n")
        self.expect(0, self.at.alone(), "queued")
        self.at.write(m0002_fill=INLINE.lower())
        self.expect(0, self.at.alone(), "resuming at row")
        self.assertEqual((self.counts(), self.applied()), ([1], ["0001", "0002"]))

    def test_a_cancelled_backfill_stays_incomplete_and_can_be_forgotten(self) -> None:
        self.prepare(orders(100), m0002_fill=BACKGROUND + "-- syzygy:down\nUPDATE orders SET n = n - 1;")
        self.expect(0, self.local())
        self.kill_after_30_rows("backfill", "run", "--database", self.at.database)
        self.follow_advice(self.expect(65, self.local("--revert-to", "0001"), "backfill 0002 is incomplete"), "syzygy backfill cancel")
        self.expect(0, self.backfill("run"), "nothing to do", "cancelled")
        self.at.write(m0003_drop=DROP)
        self.expect(86, self.local(), "waits for backfill 0002_fill on orders: cancelled")
        self.expect(0, syzygy("list", "--database", self.at.database, "--dir", self.at.dir), "incomplete  0002")
        self.expect(0, self.local("--revert-to", "0001"), "1 reverted")
        self.assertEqual((self.counts(), self.applied(), self.status()), ([0, 1], ["0001"], {}))

    def test_cancel_fails_a_round_until_it_is_resumed(self) -> None:
        self.prepare(orders(100), m0002_fill=INLINE)
        run = self.at.start(*self.local_command("--pause-when", "SELECT 1"), name="round")
        self.until(state="throttled")
        self.expect(2, self.backfill("cancel", "0002"), "--reason")
        self.expect(0, self.backfill("cancel", "0002", "--reason", "wrong formula"))
        self.assertEqual(run.wait(), 80, run.output())
        self.expect(80, self.local(), "was cancelled", "wrong formula")
        self.expect(0, self.backfill("resume", "0002"))
        self.expect(0, self.local())
        self.assertEqual(self.counts(), [1])

    def test_a_failed_batch_is_shown_and_retried_at_the_cursor(self) -> None:
        self.prepare(orders(100), m0002_fill="-- syzygy:backfill background\nUPDATE orders SET n = n + nullif(price, 0);")
        self.sql("UPDATE orders SET price = 0 WHERE id = 55")
        self.expect(0, self.local())
        self.expect(80, self.backfill("run", "--batch-rows", "10"), "the next run resumes it")
        status = self.status()
        self.assertEqual((status["state"], status["done"], status["percent"]), ("failed", 50, 50))
        self.assertRegex(status["error"], 'NOT NULL|column "n" of relation "orders" violates not-null')
        self.sql("UPDATE orders SET price = 1 WHERE id = 55")
        self.expect(0, self.backfill("run"))
        self.assertEqual(self.counts(), [1])

    def test_a_workers_refusal_is_shown(self) -> None:
        self.prepare(orders(20), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        self.sql("ALTER TABLE orders RENAME COLUMN n TO m")
        self.expect(80, self.backfill("run"), "cannot continue")
        status = self.status()
        self.assertEqual(status["state"], "failed")
        self.assertIn("column", status["error"])
        self.sql("ALTER TABLE orders RENAME COLUMN m TO n")
        self.expect(0, self.backfill("run"))
        self.assertEqual(self.counts(), [1])

    def test_a_frozen_worker_is_replaced_and_changes_nothing_afterwards(self) -> None:
        self.prepare(orders(100), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        command = [os.environ["SYZYGY"], "backfill", "run", "--database", self.at.database, "--batch-rows", "10", "--lease", SHORT_LEASE]
        freeze = {**os.environ, "SYZYGY_KILL_AT": "target_batch_after_commit:3", "SYZYGY_KILL_WITH": "STOP"}
        frozen = self.at.runs["frozen"] = Process(command, self.at.path("frozen.log"), env=freeze)
        os.waitid(os.P_PID, frozen.popen.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.expect(0, self.backfill("run"), "resuming at row")
        os.kill(frozen.popen.pid, signal.SIGCONT)
        self.assertEqual(frozen.wait(), 0, frozen.output())
        self.assertEqual((self.counts(), self.applied()), ([1], ["0001", "0002"]))

    def test_another_tools_table_lists_it_once_while_it_is_queued_and_afterwards(self) -> None:
        self.prepare("-- migrate:up\n" + orders(50) + "\n-- migrate:down\n", m0002_fill=f"-- migrate:up\n{BACKGROUND}-- migrate:down\n")
        self.expect(0, self.local(), "queued")
        self.expect(0, self.local(), "nothing to do")
        self.assertEqual(self.sql("SELECT version FROM schema_migrations ORDER BY 1"), ["0001", "0002"])
        self.expect(65, self.backfill("run"), "Pass --dir")
        self.expect(0, self.backfill("run", "--dir", self.at.dir))
        self.assertEqual(self.sql("SELECT version FROM schema_migrations ORDER BY 1"), ["0001", "0002"])


class OnSqlite(OnPostgres):
    on_postgres = False

    def test_a_terminal_gets_a_progress_bar(self) -> None:
        self.prepare(orders(100), m0002_fill=INLINE)
        controller, terminal = pty.openpty()
        self.addCleanup(os.close, controller)
        subprocess.run([os.environ["SYZYGY"], *self.local_command()], stderr=terminal, check=True, timeout=BOUND)
        os.close(terminal)
        self.assertIn(b"0002 [###-----------------] 16.0%", os.read(controller, 65536))

    def test_a_trigger_that_changes_the_rows_of_later_batches_is_refused(self) -> None:
        self.prepare(orders(5) + "CREATE TRIGGER chain AFTER DELETE ON orders BEGIN UPDATE orders SET n = 1 WHERE id = old.id + 1; END;")
        self.refused("DELETE FROM orders WHERE id = 1 OR n = 1;", "the trigger chain may change in other rows")

    def test_keys_of_every_storage_class_and_with_nul(self) -> None:
        self.prepare(
            """CREATE TABLE orders (k PRIMARY KEY, n integer DEFAULT 0);
               INSERT INTO orders (k) VALUES (-1), (1.0000000000000123e-300), ('a'), ('a' || char(0) || 'b'), ('a' || char(0) || 'c'), (x'00'), (x'ff');""",
            m0002_fill=INLINE,
        )
        self.refused(COUNT, "no usable key")
        self.sql("DELETE FROM orders WHERE typeof(k) = 'real'")
        self.expect(0, self.local("--batch-rows", "1"))
        self.assertEqual(self.counts(), [1])


class OnlyOnPostgres(BackfillTest):
    def test_refusals(self) -> None:
        table = "(id int PRIMARY KEY, n int, other int)"
        self.prepare(
            orders(5)
            + f"""CREATE TABLE parent {table}; CREATE TABLE child () INHERITS (parent);
            CREATE TABLE ruled {table}; CREATE RULE r AS ON UPDATE TO ruled DO INSTEAD NOTHING;
            CREATE TABLE tree {table}; ALTER TABLE tree ADD FOREIGN KEY (other) REFERENCES tree;
            CREATE TABLE ranked {table}; ALTER TABLE ranked ADD UNIQUE (n) DEFERRABLE;
            CREATE TABLE derived (n int, id int GENERATED ALWAYS AS (n * 2) STORED PRIMARY KEY);
            CREATE TABLE moved {table};
            CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.id := NEW.id + 100; RETURN NEW; END $$;
            CREATE TRIGGER moves BEFORE UPDATE ON moved FOR EACH ROW EXECUTE FUNCTION move();
            CREATE TABLE parts {table} PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT;
            CREATE FUNCTION top() RETURNS int LANGUAGE sql AS 'SELECT max(n) FROM public.orders';
            CREATE FUNCTION batch() RETURNS int LANGUAGE sql AS 'SELECT 1';
            CREATE TABLE logged {table}; CREATE TABLE log (n int);
            CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO log VALUES (1); RETURN NULL; END $$;
            CREATE TRIGGER logs AFTER UPDATE ON logged FOR EACH ROW EXECUTE FUNCTION log();
            CREATE VIEW recent AS SELECT now() AS at;"""
        )
        self.refused("UPDATE parent SET n = 1;", "other tables inherit from parent")
        self.refused("UPDATE ruled SET n = 1;", "a rule rewrites")
        self.refused("DELETE FROM tree WHERE n = 1;", "refers to itself")
        self.refused("UPDATE ranked SET n = n + 1;", "compares column n between rows")
        self.refused("UPDATE derived SET n = n + 1;", "no usable key")
        self.refused("UPDATE moved SET n = 1;", "the trigger moves sets the key column id")
        self.refused("UPDATE part SET n = (SELECT max(n) FROM parts);", "also uses parts")
        self.refused("UPDATE orders SET n = top() + 1;", "uses orders through a view or function")
        self.refused("UPDATE orders SET n = (SELECT batch());", "the volatile function batch()")
        self.refused("UPDATE logged SET n = (SELECT count(*) FROM log);", "its triggers or foreign keys change")
        self.refused("UPDATE orders SET n = 1 FROM recent;", "recent uses now()")

    def test_a_key_that_a_trigger_changes_unseen_fails_the_batch(self) -> None:
        self.prepare(
            orders(50)
            + """CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS
                   $$ BEGIN RETURN jsonb_populate_record(NEW, jsonb_build_object('id', NEW.id + 100)); END $$;
                 CREATE TRIGGER moves BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION move();""",
            m0002_fill=INLINE,
        )
        self.expect(80, self.local(), "fires these triggers for every row: moves", "a trigger changed the key of a row")
        self.assertEqual(self.counts(), [0])

    def test_a_conversion_that_reads_the_filled_column_waits(self) -> None:
        self.prepare(orders(50), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        self.at.write(m0003_convert="ALTER TABLE orders ALTER price TYPE bigint USING n * 100;")
        run = self.at.start(*self.local_command(), name="round")
        wait_until("it waits", lambda: "waits for backfill 0002_fill" in run.output())
        self.expect(0, self.backfill("run"))
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.sql("SELECT DISTINCT price FROM orders"), [100])

    def test_a_worker_uses_the_settings_of_the_round(self) -> None:
        self.prepare(
            """CREATE SCHEMA shop;
            CREATE TABLE shop.events (at timestamptz, id uuid, day text DEFAULT '', PRIMARY KEY (at, id)) PARTITION BY HASH (id);
            CREATE TABLE shop.e0 PARTITION OF shop.events FOR VALUES WITH (MODULUS 2, REMAINDER 0);
            CREATE TABLE shop.e1 PARTITION OF shop.events FOR VALUES WITH (MODULUS 2, REMAINDER 1);
            INSERT INTO shop.events SELECT '2020-01-02 20:00Z'::timestamptz + i / 9 * interval '1 s', md5(i::text)::uuid
              FROM generate_series(1, 90) i;""",
            m0002_fill="-- syzygy:backfill background\nUPDATE events SET day = day || at::date;",
        )
        options = "-c search_path=public,shop -c TimeZone=Asia/Kolkata -c DateStyle=SQL,DMY"
        self.expect(0, syzygy(*self.local_command(), env={"PGOPTIONS": options}))
        self.expect(0, self.backfill("run", "--batch-rows", "4"))
        self.assertEqual(self.sql("SELECT DISTINCT day FROM shop.events"), ["03/01/2020"])

    def test_a_locked_row_blocks_no_other(self) -> None:
        self.prepare(orders(100), m0002_fill=INLINE)
        with self.postgres.connect(self.at.database.rsplit("/", 1)[1]) as application, application.transaction():
            application.execute("UPDATE orders SET n = n + 10 WHERE id = 60")
            # The keeping trigger would wait for this writer before the first batch.
            run = self.at.start(*self.local_command(), "--keep-changed", "off", name="round")
            self.until(done=59)
            self.assertEqual(self.sql("SELECT count(*) FROM (SELECT FROM orders WHERE id <> 60 FOR UPDATE NOWAIT) free"), [99])
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.counts(), [1, 11])

    def test_a_worker_yields_to_a_round(self) -> None:
        self.prepare(orders(100), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        self.at.write(m0003_slow="-- syzygy:depends none\nSET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(7);")
        with self.postgres.connect(self.at.database.rsplit("/", 1)[1]) as holder:
            holder.execute("SELECT pg_advisory_lock(7)")
            deployment = self.at.start(*self.local_command(), name="round")
            wait_until("the step runs", lambda: self.sql("SELECT 1 FROM pg_locks WHERE objid = 7 AND NOT granted"))
            worker = self.worker()
            self.until(state="throttled", throttle="round")
            self.assertEqual(self.counts(), [0])
        self.assertEqual((deployment.wait(), worker.wait()), (0, 0), self.at.said())
        self.assertEqual(self.counts(), [1])

    def test_the_wal_rate_is_limited(self) -> None:
        self.prepare(orders(20_000), m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        self.expect(2, self.backfill("run", "--max-wal-rate", "fast"), "--max-wal-rate")
        worker = self.worker("--max-wal-rate", "1kB", "--batch-rows", "10")
        self.assertIn("above --max-wal-rate", self.until(state="throttled", throttle="wal_rate")["detail"])
        self.expect(0, self.backfill("cancel", "0002", "--reason", "too slow"))
        self.assertEqual(worker.wait(), 83, worker.output())

    def test_it_is_fenced_through_a_pooler(self) -> None:
        self.at = self.site(True, m0001_schema=orders(100))
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        self.at.database = pooler.of(self.at.database)
        self.expect(0, self.at.alone())
        self.at.write(m0002_fill=INLINE, m0003_again=BACKGROUND + "-- once more\n")
        self.assertNotIn("without the fence", self.expect(0, self.at.alone("--batch-rows", "10")).err)
        self.expect(0, self.backfill("run", "--batch-rows", "10", "--pause-when", "SELECT false"))
        self.assertEqual(self.counts(), [2])

    def split_a_new_column(self) -> None:
        self.at.write(m0002_token="ALTER TABLE orders ADD COLUMN token uuid DEFAULT gen_random_uuid();")
        self.expect(0, syzygy("split", os.path.join(self.at.dir, "0002_token.sql")))

    def test_splits_backfill_has_the_same_throttle_and_controls(self) -> None:
        self.prepare(orders(5_000) + "CREATE TABLE busy AS SELECT true AS now;")
        self.split_a_new_column()
        run = self.at.start(*self.local_command("--pause-when", "TABLE busy"), name="round")
        step = self.until(state="throttled", unit="pages")["id"]
        self.expect(0, self.backfill("pause", step))
        self.sql("DELETE FROM busy")
        wait_until("it is paused", lambda: "waiting: paused by" in run.output())
        self.assertEqual(self.sql("SELECT count(token) FROM orders"), [0])
        self.expect(0, self.backfill("resume", step))
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual((self.sql("SELECT count(token) FROM orders"), self.status()["state"]), ([5_000], "complete"))

    def test_roles_with_few_privileges(self) -> None:
        self.prepare(orders(100))
        role = "owner_" + self.at.database.rsplit("/", 1)[1]
        administer(
            self.at.database,
            f"""CREATE ROLE {role} LOGIN; ALTER TABLE orders OWNER TO {role}; GRANT USAGE ON SCHEMA syzygy TO {role};
                GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA syzygy TO {role}; GRANT {role} TO {OWNER}""",
        )
        owner, limited = self.at.database, self.at.database.replace("postgres@", role + "@")
        self.at.database = limited
        self.split_a_new_column()
        self.expect(0, self.local(), "cannot show or pause this backfill")
        self.assertEqual(self.sql("SELECT count(token) FROM orders"), [100])

        self.at.write(m0009_fill=BACKGROUND)
        self.expect(80, self.local(), "CREATE on the schema")
        self.at.database = owner
        self.expect(0, self.local())
        self.at.database = limited
        self.sql("ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
        self.expect(80, self.backfill("run"), "row-level security")
        self.sql("ALTER TABLE orders DISABLE ROW LEVEL SECURITY")
        self.expect(0, self.backfill("run"))
        self.assertEqual(self.counts(), [1])

    def test_replica_lag_pauses_it(self) -> None:
        image = Image()
        self.addCleanup(image.close)
        primary = Server(image.data)
        self.addCleanup(primary.close)
        standby = Standby(primary, "wal_receiver_status_interval = 1s")
        self.addCleanup(standby.close)
        self.at = self.site(m0001_schema=orders(100))
        self.at.database = primary.url
        primary.administer(f"GRANT pg_read_all_stats TO {OWNER}")
        self.expect(0, self.local())
        standby.catch_up()
        standby.value("SELECT pg_wal_replay_pause()")
        self.at.write(m0002_fill=BACKGROUND)
        self.expect(0, self.local())
        wait_until("the standby lags", lambda: primary.value("SELECT bool_or(replay_lag > '300 ms') FROM pg_stat_replication"))
        worker = self.worker("--max-lag", "200ms")
        self.assertEqual(self.until(state="throttled", throttle="replica_lag")["done"], 0)
        standby.value("SELECT pg_wal_replay_resume()")
        self.assertEqual(worker.wait(), 0, worker.output())
        self.assertIn("waiting: replica lag is", worker.output())


if __name__ == "__main__":
    unittest.main()
