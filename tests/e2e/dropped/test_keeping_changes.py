"""What a step overwrites or deletes is kept in its transaction, or migrate names the gap."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from ..support.postgres import SUPERUSER
from ..support.processes import wait_until
from ..support.replication import Image, Server, Standby
from .case import FAILED, FAXES, OUTSIDE, POST, USERS, DroppedTest

WIPE = "UPDATE users SET fax = NULL WHERE id > 0;\n"
KEPT = "kept 2 changed rows of users until"
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, cents int); INSERT INTO orders SELECT i, i FROM generate_series(1, 600) i;\n"
NEGATE = "UPDATE orders SET cents = -1 WHERE cents > 0;\n"
CENTS = [(str(cents), "-1") for cents in range(1, 601)]
BATCHES = ("--batch-rows", "50")
KILLED = -signal.SIGKILL


class ChangesTest(DroppedTest):
    def setUp(self):
        super().setUp()
        self.configure("steps_files = true")

    def logs(self):
        query = "SELECT oid::regclass::text, obj_description(oid, 'pg_class') FROM pg_class WHERE relname ~ '^changes_[0-9]+$' ORDER BY oid"
        return {name: json.loads(comment.removeprefix("syzygy:copy 1 ")) for name, comment in self.sql(query)}

    def cells(self, column):
        """The old and new text of that column, in every kept update or deletion. It reads the stored format."""
        chunks = [chunk for log in self.logs() for (chunk,) in self.sql(f"SELECT entries FROM {log} ORDER BY n")]
        entries = json.loads(f"[{''.join(chunks)[1:]}]", parse_int=str)
        cells = [entry[at : at + 3] for entry in entries if entry[0] in "UD" for at in range(4, len(entry), 3)]
        return [(old, new) for number, old, new in cells if number == str(column)]

    def gaps(self):
        return [(gap.get("table"), gap["reason"]) for log in self.logs().values() for gap in log["gaps"]]

    def triggers(self):
        return [state for (state,) in self.sql("SELECT tgenabled FROM pg_trigger WHERE tgname ~ '^~syzygy_keep_'")]

    def assert_closed(self, triggers=()):
        self.assertEqual(self.triggers(), list(triggers))
        self.assertEqual(self.sql("SELECT proname FROM pg_proc WHERE pronamespace = to_regnamespace('syzygy_dropped')"), [])

    def assert_never_armed(self):
        self.assertEqual(self.sql("SELECT to_regnamespace('syzygy_dropped')"), [(None,)])

    def split(self, text, *answers):
        self.write(text)
        self.ends(0, self.run_cli("split", str(max((self.app.root / "migrations").glob("*.sql"))), *answers))
        ended = [self.ends(0, self.run_cli("migrate", "--local", stage)) for stage in ("--pre-deploy", "--post-deploy")]
        self.applied += 1
        return ended


class Transactions(ChangesTest):
    def test_only_changed_cells_are_kept_and_only_for_the_owner(self):
        reader = self.role("reader")
        self.admin(f"GRANT pg_read_all_data TO {reader}")
        self.migrate(USERS + "ALTER TABLE users ENABLE ROW LEVEL SECURITY; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO public;")
        self.migrate(POST + WIPE, said=[KEPT])
        self.assertEqual((self.cells(2), self.cells(3)), ([], [("111", None), ("333", None)]))
        (log,) = self.logs()
        self.assertEqual(self.sql(f"SELECT has_table_privilege('public', '{log}', 'select')"), [(False,)])
        with self.postgres.connect(self.database, SUPERUSER) as connection:
            connection.execute(f"SET ROLE {reader}")
            self.assertEqual(connection.execute(f"SELECT * FROM {log}").fetchall(), [])
        self.assert_closed()

    def test_fills_erasures_and_projects_without_the_setting_get_no_trigger(self):
        self.migrate(USERS + "UPDATE users SET name = upper(name);")
        self.migrate(POST + "ALTER TABLE users ADD size int; UPDATE users SET size = length(name);")
        self.migrate(POST + "INSERT INTO users (name) VALUES ('dee');")
        self.migrate(POST + "-- syzygy:no-copy\n" + WIPE)
        self.split("ALTER TABLE users ADD slug text; UPDATE users SET slug = 'x'; ALTER TABLE users ALTER size TYPE bigint;")
        self.migrate(POST + "DELETE FROM users WHERE id = 1;", "--keep-dropped", "0", "--keep-changed", "try", said=["keep_changed needs"])
        self.migrate(POST + WIPE, "--keep-dropped", "0", "--keep-changed", "require", code=2)
        self.configure('keep_changed = "off"')
        self.migrate(POST + "DELETE FROM users;")
        self.assert_never_armed()

    def test_a_cleanup_that_split_runs_in_batches_is_kept(self):
        self.migrate(USERS)
        self.split("UPDATE users SET fax = '' WHERE fax IS NULL; ALTER TABLE users ALTER fax SET NOT NULL;")
        self.assertEqual(self.cells(3), [(None, "")])
        self.assert_closed()

    def test_dynamic_sql_runs_again_and_a_function_is_foreseen(self):
        rename = "CREATE FUNCTION shout() RETURNS int LANGUAGE sql AS 'UPDATE users SET name = upper(name) RETURNING 1';"
        self.migrate(USERS + rename + "CREATE TABLE single AS SELECT 1 AS id;")
        self.migrate(POST + "DO $$ BEGIN EXECUTE format('UPDATE %I SET fax = NULL', 'users'); END $$;", said=["running it again", KEPT])
        ended = self.migrate(POST + "ALTER TABLE single ADD loud int DEFAULT shout();", said=["kept 3 changed rows of users"])
        self.assertNotIn("again", ended.err + ended.out)

    def test_lastval_is_that_of_the_step(self):
        self.migrate(ORDERS + "CREATE SEQUENCE prices START 5000;")
        self.migrate(POST + f"SELECT nextval('prices'); {NEGATE} UPDATE orders SET cents = lastval();")
        self.assertEqual(self.sql("SELECT DISTINCT cents FROM orders"), [(5000,)])

    def test_a_step_with_a_prepared_statement_can_run_again(self):
        self.migrate(USERS)
        self.migrate(POST + f"PREPARE wipe AS {WIPE} EXECUTE wipe;", said=["running it again", KEPT])

    def test_a_default_calls_a_function_of_the_same_step(self):
        self.migrate(USERS + "CREATE TABLE single AS SELECT 1 AS id;")
        function = f"CREATE FUNCTION wipe() RETURNS int LANGUAGE sql AS '{WIPE} SELECT 1';"
        self.migrate(POST + function + "ALTER TABLE single ADD wiped int DEFAULT wipe();", said=[KEPT])

    def test_an_enum_is_replaced_between_two_changes(self):
        self.migrate("CREATE TYPE size AS ENUM ('s', 'm', 'l'); CREATE TABLE shirts AS SELECT 'l'::size;")
        replace = """ALTER TYPE size RENAME TO old_size; CREATE TYPE size AS ENUM ('s', 'm');
            ALTER TABLE shirts ALTER size TYPE size USING size::text::size; DROP TYPE old_size;"""
        self.migrate(POST + f"UPDATE shirts SET size = 'm'; {replace} UPDATE shirts SET size = 's';")
        self.assertEqual(self.cells(1), [("l", "m"), ("m", "s")])

    def test_a_changed_table_becomes_a_partition(self):
        self.migrate(ORDERS)
        attach = "CREATE TABLE sales (LIKE orders) PARTITION BY RANGE (id); ALTER TABLE sales ATTACH PARTITION orders DEFAULT;"
        self.migrate(POST + NEGATE + attach, said=["kept 600 changed rows of sales"])
        self.assertEqual(self.cells(2), CENTS)
        self.assert_closed()

    def test_odd_names_wide_tables_and_ddl_between_the_changes(self):
        table = '"a %s \'$1\\ ""t"'
        columns = '"by" text COLLATE "C", "%1$s\'" text COLLATE "POSIX", old interval, tg_op int, op int'
        wide = "".join(f", c{number} int" for number in range(150))
        self.migrate(f"CREATE TABLE {table} ({columns}{wide}); INSERT INTO {table} VALUES (E'\\n[\"U\\\\', 'b', '-1 day -2 hours');")
        change = f"UPDATE {table} SET old = old * 2;"
        self.migrate(
            POST + f"SET IntervalStyle = sql_standard; {change} ALTER TABLE {table} DROP c1, DISABLE TRIGGER USER; {change}",
            said=["kept 2 changed rows"],
        )
        self.assertEqual(self.cells(1)[0], ('\n["U\\',) * 2)
        self.assertEqual([old for old, _ in self.cells(3)], ["-1 days -02:00:00", "-2 days -04:00:00"])
        self.assertEqual(self.gaps(), [])

    def test_the_note_about_overwritten_data_remains_only_where_nothing_is_kept(self):
        self.migrate(USERS)
        for marker, flags, is_noted in ("", [], False), ("-- syzygy:no-copy\n", [], True), ("", ["--keep-changed", "off"], True):
            self.write(POST + marker + WIPE)
            self.assertEqual("overwritten-data" in self.run_cli("lint", "--output", "json", *flags).out, is_noted)


class Gaps(ChangesTest):
    def assert_gap(self, text, reason, *flags, is_recorded=True):
        self.migrate(POST + text, *flags, "--keep-changed", "require", code=FAILED, said=[reason, "--keep-changed try"])
        self.assertEqual(self.faxes(), FAXES)
        self.migrate(POST + text, *flags, said=["the changed rows of users: " + reason])
        self.assertEqual(self.sql("SELECT count(fax) FROM users"), [(0,)])
        self.assertEqual(any(table == "users" and reason in recorded for table, recorded in self.gaps()), is_recorded)
        self.sql("UPDATE users SET fax = (id * 111)::text WHERE id <> 2")
        self.assert_closed()

    def test_a_table_that_is_renamed_outside_a_transaction_is_a_gap(self):
        self.migrate(USERS)
        self.migrate(POST + OUTSIDE + "ALTER TABLE users RENAME TO people; DELETE FROM people;", said=["cannot keep the rows"])
        self.assertEqual(self.gaps(), [(None, "the step runs outside a transaction")])

    def test_the_warning_about_the_schema_has_a_remedy_that_works(self):
        self.migrate(USERS)
        self.admin(f"ALTER DATABASE {self.database} OWNER TO {SUPERUSER}")
        ended = self.migrate(POST + "DELETE FROM users WHERE id = 1;", said=["have an administrator run: CREATE SCHEMA"])
        self.admin(ended.err.partition("have an administrator run: ")[2].splitlines()[0])
        self.migrate(POST + "DELETE FROM users WHERE id = 2;")
        self.assertEqual(self.kept(), [("users", 1)])

    def test_try_names_each_gap_and_require_rolls_back(self):
        self.migrate(USERS)
        self.admin(f"ALTER DATABASE {self.database} OWNER TO {SUPERUSER}")
        self.assert_gap(WIPE, "this role may not create tables", is_recorded=False)
        self.admin(f"ALTER DATABASE {self.database} OWNER TO {self.owner}")
        self.assert_gap(OUTSIDE + WIPE, "the step runs outside a transaction")
        self.assert_gap(WIPE + "RESET ALL;", "the migration reset the settings")
        self.assert_gap(f"DO $$ BEGIN ALTER TABLE users DISABLE TRIGGER USER; {WIPE} END $$;", "rows changed while the keeping trigger")
        self.admin(f"ALTER TABLE users OWNER TO {SUPERUSER}; GRANT ALL ON users TO {self.owner}")
        self.assert_gap(WIPE, "this role does not own the table")


class Stops(ChangesTest):
    """Neither a lock nor the size limit costs the copy, whatever the mode."""

    def assert_stops(self, reason, *flags):
        for mode in (), ("--keep-changed", "try"), ("--keep-changed", "require"):
            self.migrate(POST + WIPE, *flags, *mode, code=FAILED, said=[reason, "--discard-dropped users"])
            self.assertEqual((self.faxes(), self.copies()), (FAXES, []))

    def assert_discards(self, *flags):
        self.migrate(POST + WIPE, *flags, "--discard-dropped", "users", "--keep-changed", "require", said=["discarded on request"])
        self.assertEqual(self.sql("SELECT count(fax) FROM users"), [(0,)])
        self.assertEqual(self.gaps(), [("users", "their copy was discarded on request")])

    def test_a_busy_table_stops_only_the_step_that_changes_it(self):
        self.migrate(USERS)
        with self.postgres.connect(self.database, SUPERUSER) as writer, writer.transaction():
            writer.execute("INSERT INTO users (name) VALUES ('dee')")
            self.migrate(POST + "DELETE FROM users WHERE id < 0;", "--lock-patience", "200ms")
            self.assert_stops("the table stayed locked", "--lock-patience", "200ms")
            self.assert_discards()

    def test_the_step_continues_once_the_writer_has_ended(self):
        self.migrate(USERS)
        with self.postgres.connect(self.database, SUPERUSER) as writer, ThreadPoolExecutor() as pool:
            with writer.transaction():
                writer.execute("UPDATE users SET fax = '222' WHERE id = 2")
                run = pool.submit(self.migrate, POST + WIPE, "--lock-patience", "0", said=["kept 3 changed rows"])
                wait_until("the log is open", self.logs)
            run.result()
        self.restore("0002")
        self.assertEqual(self.faxes(), [(1, "111"), (2, "222"), (3, "333")])

    def test_the_limit_stops_a_step(self):
        self.migrate(USERS)
        self.assert_stops("--keep-dropped-limit 1GB", "--keep-dropped-limit", "10")
        self.assert_discards("--keep-dropped-limit", "10")

    def test_a_sample_stops_a_backfill_before_its_first_batch(self):
        self.migrate(ORDERS.replace("600", "5000"))
        limit = ("--keep-dropped-limit", "64kB")
        self.migrate("-- syzygy:backfill\n" + NEGATE, *limit, code=FAILED, said=["a sample shows", "--keep-dropped-limit 1GB"])
        self.assertEqual((self.sql("SELECT count(*) FROM orders WHERE cents < 0"), self.copies()), ([(0,)], []))
        self.migrate("-- syzygy:backfill\n" + NEGATE, "--keep-dropped-limit", "1MB", said=["kept 5000 changed rows"])
        # It matches every row, but changes few.
        self.migrate("-- syzygy:backfill\nUPDATE orders SET cents = CASE id % 20 WHEN 0 THEN 0 ELSE cents END;", *limit, said=["kept 250"])

    def test_a_backfill_resumes_after_the_limit_and_all_of_it_returns(self):
        # So few rows get no sample.
        self.migrate(
            "CREATE TABLE pages (id int PRIMARY KEY, body text); INSERT INTO pages SELECT i, repeat('x', 9000) FROM generate_series(1, 100) i;"
        )
        text, blank = "-- syzygy:backfill\nUPDATE pages SET body = '' WHERE body <> '';", "SELECT count(*) FROM pages WHERE body = ''"
        self.migrate(text, "--batch-rows", "10", "--keep-dropped-limit", "500kB", code=FAILED, said=["reached its size limit"])
        self.assertEqual((self.sql(blank), self.kept()), ([(50,)], [("pages", 50)]))
        self.migrate(text, said=["resuming at row 50", "kept 100 changed rows"])
        self.restore("0002")
        self.assertEqual(self.sql("SELECT count(*) FROM pages WHERE length(body) = 9000"), [(100,)])


class Backfills(ChangesTest):
    def test_a_killed_backfill_has_kept_its_committed_batches_and_its_trigger_harms_nothing(self):
        application = self.role("application")
        self.migrate(ORDERS + "GRANT ALL ON orders TO public;")
        self.migrate("-- syzygy:backfill\n" + NEGATE, *BATCHES, code=KILLED, SYZYGY_KILL_AT="target_batch_before_commit:4")
        ((changed,),) = self.sql("SELECT count(*) FROM orders WHERE cents < 0")
        self.assertEqual((self.cells(2), self.triggers()), (CENTS[:changed], ["A"]))
        (log,) = self.logs()
        with self.postgres.connect(self.database, SUPERUSER) as connection:
            connection.execute(f"SET SESSION AUTHORIZATION {application}; UPDATE orders SET cents = 6 WHERE id = 600")
            connection.execute(f"SET syzygy.keep = {log.split('.')[1]}; UPDATE orders SET cents = 7 WHERE id = 600")
        self.migrate("-- syzygy:backfill\n" + NEGATE, *BATCHES, said=["kept 600 changed rows of orders"])
        self.assertEqual((self.cells(2), list(self.logs())), ([*CENTS[:-1], ("7", "-1")], [log]))
        self.assert_closed()

    def test_a_worker_without_the_settings_keeps_what_was_queued_with_them(self):
        self.migrate(ORDERS)
        self.migrate("-- syzygy:backfill background\n" + NEGATE, "--keep-changed", "require", "--keep-dropped-limit", "8kB")
        (self.app.root / "syzygy.toml").unlink()
        self.ends(FAILED, self.run_cli("backfill", "run", *BATCHES), "size limit")
        self.assertEqual(self.sql("SELECT count(*) FROM orders WHERE cents < 0"), [(len(self.cells(2)),)])
        self.ends(0, self.run_cli("backfill", "run", "--keep-dropped-limit", "1GB"), "kept 600 changed rows")
        self.assertEqual(self.cells(2), CENTS)
        self.assert_closed()

    def test_a_worker_that_requires_a_copy_keeps_one_whatever_its_keep_dropped(self):
        self.migrate(ORDERS)
        self.migrate("-- syzygy:backfill background\n" + NEGATE)
        self.ends(0, self.run_cli("backfill", "run", "--keep-changed", "require", "--keep-dropped", "0"), "kept 600 changed rows")
        self.assertEqual(self.cells(2), CENTS)

    def test_a_backfill_continues_after_its_log_and_trigger_are_removed(self):
        self.migrate(ORDERS + "CREATE TABLE brake AS SELECT 1 AS id;")
        pause = "SELECT EXISTS (SELECT FROM brake, orders WHERE cents < 0)"
        with self.postgres.connect(self.database, SUPERUSER) as writer, ThreadPoolExecutor() as pool:
            with writer.transaction():
                writer.execute("SELECT FROM orders WHERE id = 300 FOR UPDATE")
                run = pool.submit(self.migrate, "-- syzygy:backfill\n" + NEGATE, *BATCHES, "--pause-when", pause)
                wait_until("the backfill pauses", lambda: "pause-when" in self.run_cli("backfill", "status").out)
            ((changed,),) = self.sql("SELECT count(*) FROM orders WHERE cents < 0")
            self.sql("DROP SCHEMA syzygy_dropped CASCADE; DELETE FROM brake")
            run.result()
        self.assertEqual(self.cells(2), CENTS[changed:])
        self.assert_closed()


class Leftovers(ChangesTest):
    def test_a_run_with_nothing_to_apply_removes_the_trigger_and_reports_the_rows(self):
        self.migrate(USERS)
        self.migrate(POST + WIPE, code=KILLED, SYZYGY_KILL_AT="target_step_after_commit")
        self.assertEqual(self.triggers(), ["A"])
        self.ends(0, self.run_cli("drift", "--scratch", self.superuser))
        self.ends(0, self.run_cli("doctor", "--local"))
        self.migrate(POST + WIPE, "--keep-changed", "off", said=[KEPT])
        self.assert_closed()

    def test_the_readers_of_a_standby_never_wait(self):
        primary = self.enterContext(closing(Server(self.enterContext(closing(Image())).data)))
        standby = self.enterContext(closing(Standby(primary, "max_standby_streaming_delay = -1")))
        self.app.env["DATABASE_URL"] = f"postgresql://postgres@127.0.0.1:{primary.port}/postgres"
        replica = ("--replica", f"postgresql://postgres@127.0.0.1:{standby.port}/postgres")
        self.migrate(USERS)
        standby.catch_up()
        with standby.connect("postgres") as report, report.transaction():
            report.execute("SELECT FROM users")
            for flags in (), replica:
                self.migrate(POST + "UPDATE users SET fax = fax || '0';", *flags, said=[KEPT])
                standby.catch_up()
                self.assert_closed(triggers="D")
        self.sql("ALTER TABLE users ENABLE TRIGGER USER; DELETE FROM users WHERE id = 2")
        self.migrate("ALTER TABLE users ADD note text;")
        self.assert_closed()
        self.migrate(POST + WIPE, *replica, said=[KEPT])
        self.assert_closed()
