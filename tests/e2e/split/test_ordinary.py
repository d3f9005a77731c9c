"""Ordinary changes on tables that are not plain: with a partial index, partitions, triggers, a NOT VALID check or another owner."""

import signal
import unittest

import psycopg

from ..support.processes import wait_until
from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest, commit, git

LOCAL = ("migrate", "--local")
LATE = ("--stage", "post_deploy")
TOUCHED = """CREATE TABLE orders (id int PRIMARY KEY, price int, note text, touched int NOT NULL DEFAULT 0);
INSERT INTO orders VALUES (1, 0, 'old'), (2, 5, 'fine');
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.touched := OLD.touched + 1; RETURN NEW; END';
CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch();
"""
RENAME = "ALTER TABLE orders RENAME COLUMN note TO remark;\n"


class OrdinaryTest(StepsTest):
    settings = SECOND_FORMAT

    def plain(self, base, change):
        """The schema that the author's statements leave."""
        project = self.started(base=base)
        project.sql(change)
        return self.schema(project)


class TextToEnum(OrdinaryTest):
    BASE = """CREATE TABLE orders (id int PRIMARY KEY, day int, status {} NOT NULL DEFAULT 'new' CHECK (status IN ('new', 'paid')));
        CREATE INDEX orders_open ON orders (day) WHERE status = 'new'::text;
        CREATE UNIQUE INDEX one_paid ON orders (day) WHERE status = 'paid';
        CREATE VIEW open_orders AS SELECT id, status FROM orders WHERE status = 'new';
        INSERT INTO orders VALUES (1, 1, 'new'), (2, 1, 'paid');
    """
    CHANGE = """-- syzygy:ignore-file prepared-result-type because the application reconnects
        CREATE TYPE order_status AS ENUM ('new', 'paid');
        DROP VIEW open_orders;
        DROP INDEX orders_open, one_paid;
        ALTER TABLE orders DROP CONSTRAINT orders_status_check;
        ALTER TABLE orders ALTER COLUMN status DROP DEFAULT;
        ALTER TABLE orders ALTER COLUMN status TYPE order_status USING status::order_status;
        ALTER TABLE orders ALTER COLUMN status SET DEFAULT 'new';
        CREATE INDEX {} ON orders (day) WHERE status <> 'paid'::order_status;
        CREATE UNIQUE INDEX one_paid ON orders (day) WHERE status = 'paid';
        CREATE VIEW open_orders AS SELECT id, status FROM orders WHERE status = 'new';
    """

    def test_the_default_and_the_partial_indexes_hold_throughout(self):
        for column_type, name in (("text", "orders_open"), ("varchar(9)", "orders_unpaid")):
            with self.subTest(column_type):
                base, change = self.BASE.format(column_type), self.CHANGE.format(name)
                project = self.started(base=base)
                self.split(project, change, *LATE, "--stage", "5=post_deploy")
                self.assertNotIn("DROP INDEX CONCURRENTLY", (project.root / STEPS).read_text())
                self.ends(0, project.run("check", "--base", "main", "--strict"))
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                project.sql("INSERT INTO orders (id, day) VALUES (3, 2)")
                with self.assertRaises(psycopg.errors.UniqueViolation):
                    project.sql("INSERT INTO orders VALUES (4, 1, 'paid')")
                self.ends(0, project.run(*LOCAL))
                self.assertEqual(project.sql("SELECT id FROM open_orders ORDER BY 1"), [(1,), (3,)])
                self.assertEqual(self.schema(project), self.plain(base, change))

    def test_an_index_that_is_dropped_for_an_update_stays_dropped(self):
        project = self.started(base=self.BASE.format("text"))
        change = self.CHANGE.format("orders_open").replace("CREATE INDEX", "UPDATE orders SET day = day + 1;\nCREATE INDEX")
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("split", SOURCE, *LATE), "recreates it under the same name")


class PartitionedIndex(OrdinaryTest):
    BASE = """CREATE TABLE events (day int, what text) PARTITION BY RANGE (day);
        CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM (1) TO (2);
        CREATE TABLE events_gone PARTITION OF events FOR VALUES FROM (0) TO (1);
    """
    BY_A_JOB = """DROP TABLE events_gone;
        CREATE TABLE "Later" PARTITION OF events FOR VALUES FROM (2) TO (9) PARTITION BY RANGE (day);
        CREATE TABLE "Later 2" PARTITION OF "Later" FOR VALUES FROM (2) TO (3);
        CREATE TABLE events_3 PARTITION OF "Later" FOR VALUES FROM (3) TO (4);
        INSERT INTO events VALUES (1, 'a'), (2, 'b'), (2, 'b');
    """
    INDEX = "CREATE INDEX events_what ON events (lower(what)) WHERE what <> '';\n"
    BUILDING = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query ~ '^CREATE INDEX CONC' AND state = 'active'"

    def prepared(self, change, *answers, coordinated=False):
        project = self.started(base=self.BASE, coordinated=coordinated)
        project.sql(self.BY_A_JOB)
        self.split(project, change, *answers)
        return project

    def test_it_blocks_no_write_and_resumes_after_a_kill(self):
        project = self.prepared(self.INDEX, coordinated=True)
        self.ends(0, project.run("check", "--base", "main", "--strict"))
        with psycopg.connect(project.site.database) as report:
            report.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            report.execute("SELECT 1")  # a concurrent build waits for this snapshot
            job = project.site.start(*project.site.migrate("eu-west", "--lease", "2s", quorum=1), name="job")
            ((session,),) = wait_until("the build waits", lambda: project.sql(self.BUILDING + " AND wait_event_type = 'Lock'"))
            project.sql("SET lock_timeout = '5s'; INSERT INTO events VALUES (1, 'c'), (2, 'd')")
            job.popen.send_signal(signal.SIGSTOP)
            project.sql(f"SELECT pg_terminate_backend({session})")
            wait_until("the build ends", lambda: not project.sql(self.BUILDING))
        job.stop(signal.SIGKILL)
        self.assertTrue(project.sql("SELECT 1 FROM pg_index WHERE NOT indisvalid"))
        self.ends(0, self.deploy(project))
        self.assertEqual(project.sql("SELECT 1 FROM pg_index WHERE NOT indisvalid"), [])
        self.assertEqual(self.schema(project), self.plain(self.BASE, self.BY_A_JOB + self.INDEX))

    def test_a_unique_index_that_fails_leaves_none_of_its_parts(self):
        project = self.prepared("CREATE UNIQUE INDEX once ON events (day, what);\n", *LATE)
        before = self.schema(project)
        self.ends(80, project.run(*LOCAL), "could not create unique index")
        self.assertEqual(self.schema(project), before)
        project.sql("DELETE FROM events WHERE day = 2")
        self.ends(0, project.run(*LOCAL))


class FillWithoutTriggers(OrdinaryTest):
    DISABLE, ENABLE = "ALTER TABLE orders DISABLE TRIGGER USER;\n", "ALTER TABLE orders ENABLE TRIGGER USER;\n"
    ADD = "ALTER TABLE orders ADD COLUMN cents int;\n"
    COMPUTE = "UPDATE orders SET cents = price * 100;\n"

    def test_the_refusal_shows_how_to_skip_them(self):
        project = self.started(base=TOUCHED)
        (project.root / SOURCE).write_text(self.ADD + self.COMPUTE.replace(";", " WHERE price > 0;"))
        self.ends(65, project.run("split", SOURCE), self.DISABLE.strip(), self.ENABLE.strip())

    def test_only_the_backfill_skips_them(self):
        self.let_owner_skip_triggers()
        required = "ALTER TABLE orders ALTER COLUMN cents SET NOT NULL;\n"
        for change in (
            self.ADD + self.DISABLE + self.COMPUTE + self.ENABLE,
            self.ADD + (self.DISABLE + "UPDATE orders SET cents = 7;\n" + self.ENABLE).replace("USER", "touch") + required,
            self.DISABLE + "ALTER TABLE orders ADD COLUMN cents int DEFAULT (random() * 9)::int;\n" + self.ENABLE,
            self.ADD + "SET LOCAL session_replication_role = replica;\n" + self.COMPUTE,
        ):
            with self.subTest(change):
                project = self.started(base=TOUCHED)
                self.split(project, change, "--fill", "follow")
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                project.sql("UPDATE orders SET note = 'new' WHERE id = 2")
                self.ends(0, project.run(*LOCAL))
                self.assertEqual(project.sql("SELECT touched, cents >= 0 FROM orders ORDER BY id"), [(0, True), (1, True)])

    def test_what_a_backfill_cannot_do_in_the_same_way_is_refused(self):
        second = "CREATE TRIGGER audit AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch();\n"
        for base, change in (
            (TOUCHED + second, self.ADD + (self.DISABLE + self.COMPUTE + self.ENABLE).replace("USER", "touch")),
            (TOUCHED, self.ADD.replace("int", "int REFERENCES orders") + self.DISABLE + self.COMPUTE + self.ENABLE),
        ):
            with self.subTest(change):
                project = self.started(base=base)
                (project.root / SOURCE).write_text(change)
                self.ends(65, project.run("split", SOURCE, "--allow-triggers", "--fill", "follow"), "disabled for all sessions")


class UnvalidatedCheck(OrdinaryTest):
    def test_split_names_it_and_check_counts_the_rows_that_would_stop_the_backfill(self):
        self.let_owner_skip_triggers()
        project = self.started(base=TOUCHED + "ALTER TABLE orders ADD CONSTRAINT positive CHECK (price > 0) NOT VALID;\n")
        self.assertIn("NOT VALID constraint positive", self.split(project, RENAME, "--bridge-renames").err)
        self.ends(65, project.run("check", "--base", "main", "--rows"), "constraint positive", "1 row violates it")
        project.sql("UPDATE orders SET price = 1 WHERE price = 0")
        self.ends(0, project.run("check", "--base", "main", "--rows"))
        self.ends(0, project.run(*LOCAL))


class Privileges(OrdinaryTest):
    def test_check_and_doctor_name_what_a_step_will_lack_until_it_is_granted(self):
        project = self.project(True, m0001_orders=TOUCHED)
        database = project.site.database.rsplit("/", 1)[1]
        role, other = f"owner_of_{database}", f"other_in_{database}"
        project.administer(f"CREATE ROLE {role} LOGIN; CREATE ROLE {other} LOGIN; ALTER DATABASE {database} OWNER TO {role}")
        project.administer(f"CREATE SCHEMA closed; GRANT USAGE ON SCHEMA closed TO {role}")
        project.administer(f"CREATE TABLE theirs (id int PRIMARY KEY); ALTER TABLE theirs OWNER TO {other}")
        url = project.env["DATABASE_URL"] = self.postgres.url_of(database, role)
        (project.root / "syzygy.toml").write_text(self.settings)
        git(project, "init", "--initial-branch", "main")
        commit(project)
        self.ends(0, project.run(*LOCAL))
        self.split(project, RENAME, "--bridge-renames")
        (project.dir / "0003_more.sql").write_text("ALTER TABLE theirs ADD COLUMN n int;\nCREATE TABLE closed.log (id int);\n")
        grants = (
            f"GRANT SET ON PARAMETER session_replication_role TO {role}",
            f"GRANT {other} TO {role}",
            f"GRANT CREATE ON SCHEMA closed TO {role}",
        )
        check = ("check", "--base", "main", "--database")
        self.ends(0, project.run(*check, url), *grants)
        self.ends(1, project.run("doctor", "--local"), *grants)
        project.administer(";".join(grants))
        self.assertNotIn("GRANT", self.ends(0, project.run(*check, url)).err)
        self.ends(0, project.run("doctor", "--local"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))


if __name__ == "__main__":
    unittest.main()
