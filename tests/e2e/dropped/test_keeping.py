"""What a step destroys is copied first, and a step whose copy fails does not run."""

import signal

import psycopg

from ..support.processes import wait_until
from .case import DROP_FAX, FAILED, FAXES, OUTSIDE, POST, USERS, DroppedTest

HIDDEN = "DO $$ BEGIN EXECUTE lower('{} {}'); END $$;\n".format
RETIRE = "CREATE FUNCTION retire() RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE lower('ALTER TABLE users DROP fax'); END $$;\n"


class WhatIsKept(DroppedTest):
    def test_a_column_is_kept_with_its_key_and_nothing_else(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX, said=["kept a copy of users.fax (3 rows)"])
        (copy,) = self.copies()
        self.assertEqual((copy["migration"], copy["loss"], copy["state"]), ("0002", "drop", "kept"))
        self.assertAlmostEqual(copy["expires_at_ms"] - copy["copied_at_ms"], 7 * 86_400_000, delta=1000)
        self.assertEqual(self.sql(f"SELECT * FROM syzygy_dropped.{copy['copy']} ORDER BY 1"), FAXES)
        self.ends(0, self.run_cli("dropped"), "users.fax  0002")

    def test_nothing_is_kept_without_need(self):
        self.write(USERS + "CREATE TABLE gone AS SELECT 1 AS id;")
        self.applied += 1
        self.migrate("DROP TABLE gone;")  # with the first deployment
        self.migrate("CREATE TABLE empty (id int); ALTER TABLE users ADD COLUMN unused text;")
        self.migrate("DROP TABLE empty; ALTER TABLE users DROP COLUMN unused; DROP TABLE IF EXISTS absent;")
        self.migrate(POST + "ALTER TABLE users ALTER id TYPE bigint, ALTER fax TYPE text;")
        self.migrate(POST + "DO $$ BEGIN IF random() > 1 THEN DROP TABLE users; END IF; END $$;")
        self.assertEqual(self.copies(), [])

    def test_the_marker_keeps_none_and_removes_that_of_a_failed_attempt(self):
        self.migrate(USERS)
        self.migrate(POST + DROP_FAX + "SELECT 1 / 0;", code=FAILED)
        self.assertEqual(self.states(), ["unused"])
        self.migrate(POST + "-- syzygy:no-copy\n" + DROP_FAX)
        self.assertEqual(self.copies(), [])

    def test_an_object_is_found_under_its_earlier_name(self):
        self.migrate(USERS + "CREATE SCHEMA old; CREATE TABLE old.users AS SELECT 7 AS id; CREATE TABLE next AS SELECT 1 AS id;")
        self.migrate(POST + OUTSIDE + "SET search_path TO old; DROP TABLE users; RESET search_path;")
        self.migrate(POST + OUTSIDE + "ALTER TABLE users RENAME fax TO x; ALTER TABLE public.users RENAME TO u; ALTER TABLE u DROP x;")
        self.migrate(POST + OUTSIDE + "ALTER TABLE u RENAME TO tmp; ALTER TABLE next RENAME TO u; DROP TABLE tmp;")
        self.assertEqual(self.kept(), [("old.users", 1), ("u", 3), ("users.fax", 3)])

    def test_cascade_partitions_and_children_are_followed(self):
        self.migrate(
            USERS + "CREATE TYPE mood AS ENUM ('ok'); ALTER TABLE users ADD mood mood DEFAULT 'ok';"
            "CREATE TABLE orders (id int PRIMARY KEY, buyer int REFERENCES users); INSERT INTO orders VALUES (1, 1);"
            "CREATE TABLE events (id int PRIMARY KEY, note text) PARTITION BY RANGE (id);"
            "CREATE TABLE early PARTITION OF events FOR VALUES FROM (0) TO (5); CREATE TABLE late PARTITION OF events DEFAULT;"
            "INSERT INTO events VALUES (1, 'a'), (9, 'b');"
            "CREATE TABLE base (a int, b int); CREATE TABLE child (c int) INHERITS (base); INSERT INTO child VALUES (1, 2, 3);"
        )
        self.migrate(POST + OUTSIDE + "DROP TYPE mood CASCADE; ALTER TABLE events DROP note; ALTER TABLE base DROP a, DROP b;")
        self.migrate(POST + OUTSIDE + "TRUNCATE users CASCADE;")
        self.assertEqual(self.kept(), [("child.a,child.b", 1), ("events.note", 2), ("orders", 1), ("users", 3), ("users.mood", 3)])

    def test_whole_rows_are_kept_if_the_step_changes_the_key(self):
        self.migrate(USERS)
        self.migrate(POST + "UPDATE users SET id = id + 10;" + DROP_FAX)
        refused = self.restore("users.fax", code=65)
        self.follow(refused, "dropped restore")
        self.assertEqual(self.sql("SELECT id, name, fax FROM users_before WHERE id = 1"), [(1, "ann", "111")])

    def test_a_domain_that_takes_the_name_of_another_is_a_conversion(self):
        self.migrate("CREATE DOMAIN price AS numeric; CREATE TABLE t (id int PRIMARY KEY, p price); INSERT INTO t VALUES (1, 1.5);")
        self.migrate(
            POST + "ALTER DOMAIN price RENAME TO old; CREATE DOMAIN price AS numeric(9, 0); ALTER TABLE t ALTER p TYPE public.price;"
        )
        self.assertEqual(self.kept(), [("t.p", 1)])

    def test_only_a_conversion_of_split_that_may_lose_values_is_kept(self):
        self.configure("steps_files = true")
        self.migrate(USERS + "ALTER TABLE users ADD visits int DEFAULT 1, ADD price int DEFAULT 7;")
        for statement, flags in (
            ("ALTER TABLE users ALTER visits TYPE bigint;", []),
            ("ALTER TABLE users RENAME fax TO telefax;", ["--bridge-renames"]),
            ("ALTER TABLE users ALTER price TYPE bigint USING price / 2;", ["--stage", "post_deploy"]),
        ):
            self.write(statement)
            self.ends(0, self.run_cli("split", f"migrations/{self.applied + 1:04}_m.sql", *flags))
            self.migrate(statement)
        self.assertEqual(self.kept(), [("users.price", 3)])
        self.restore("users.price", code=65, said=["--as price_before"])
        self.restore("users.price", "--as", "price_before")
        self.assertEqual(self.sql("SELECT DISTINCT price, price_before FROM users"), [(3, 7)])

    def test_drift_and_the_schema_file_ignore_the_copies(self):
        self.configure('schema_file = "schema.sql"')
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.assertEqual(len(self.copies()), 1)
        self.assertNotIn("dropped", (self.app.root / "schema.sql").read_text())
        self.assertNotIn("dropped", self.run_cli("drift").out)

    def test_it_needs_no_settings_file_and_doctor_says_if_it_is_off(self):
        (self.app.root / "syzygy.toml").unlink()
        self.migrate(USERS, "--dir", "migrations")
        self.ends(0, self.run_cli("doctor", "--local", "--dir", "migrations", "--keep-dropped", "0"), "remove the setting keep_dropped")
        self.migrate(POST + "DELETE FROM users WHERE id = 3;", "--dir", "migrations", said=["kept 1 changed row"])
        self.migrate(DROP_FAX, "--dir", "migrations", said=["kept a copy"])
        lifetimes = {round((copy["expires_at_ms"] - copy["copied_at_ms"]) / 86_400_000) for copy in self.copies()}
        self.assertEqual(lifetimes, {7})
        self.restore("users.fax")
        self.restore("0002")
        self.assertEqual(self.columns(), ["id", "name", "fax"])
        self.assertEqual(self.sql("SELECT count(*) FROM users"), [(3,)])

    def test_sqlite_says_nothing_unless_the_project_asks_for_copies(self):
        for flags, is_warned in ((), False), (("--keep-dropped", "7d"), True):
            project = self.project(m0001_m="CREATE TABLE t (a int, b int); INSERT INTO t VALUES (1, 2);")
            self.ends(0, project.run("migrate", "--local"))
            project.site.write(m0002_m=POST + "DELETE FROM t; ALTER TABLE t DROP COLUMN b;")
            self.assertEqual("keep_" in self.ends(0, project.run("migrate", "--local", *flags)).err, is_warned)


class WhatTheServerFinds(DroppedTest):
    def test_a_hidden_loss_is_rolled_back_kept_and_run_again(self):
        self.migrate(
            USERS + "CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE b AS SELECT 1.5 AS n; CREATE TABLE c AS SELECT 1 AS n;" + RETIRE
        )
        self.migrate(POST + "SELECT retire();", said=["rolled back", "kept a copy of users.fax"])
        self.migrate(POST + HIDDEN("TRUNCATE", "a") + HIDDEN("ALTER TABLE b", "ALTER n TYPE int") + HIDDEN("DROP", "TABLE c"))
        self.assertEqual(self.kept(), [("a", 1), ("b", 1), ("c", 1), ("users.fax", 3)])

    def test_a_hidden_drop_in_a_step_of_inferred_stage_is_refused(self):
        self.migrate(USERS + "CREATE FUNCTION retire() RETURNS void LANGUAGE plpgsql AS 'BEGIN NULL; END';")
        self.sql(RETIRE.replace("CREATE", "CREATE OR REPLACE"))
        text = "CREATE TABLE jobs (id int); DO $$ BEGIN PERFORM retire(); END $$;"
        ended = self.migrate(text, "--pre-deploy", code=FAILED, said=["drops users.fax"])
        self.assertEqual((self.faxes(), self.copies()), (FAXES, []))
        self.configure(*ended.err[ended.err.index("[stages.override]") :].splitlines()[:2])
        self.migrate(text, "--post-deploy", said=["kept a copy of users.fax"])

    def test_what_the_text_explains_does_not_excuse_hidden_code(self):
        self.migrate(USERS + "CREATE TABLE other (id int PRIMARY KEY, a int, b int); INSERT INTO other VALUES (1, 2, 3);")
        self.migrate(
            POST + "ALTER TABLE users ALTER id TYPE bigint;" + HIDDEN("ALTER TABLE users", "ALTER name TYPE text USING NULL IS NULL")
        )
        self.migrate(POST + HIDDEN("UPDATE other", "SET id = -id") + "ALTER TABLE other DROP a;")
        self.assertEqual(self.kept(), [("other", 1), ("other.a", 1), ("users", 3)])
        self.restore("other.a", code=65, said=["cannot be filled by key"])

    def test_a_visible_rewrite_needs_no_copy_and_runs_once(self):
        self.migrate(USERS)
        ended = self.migrate(POST + "DO $$ BEGIN ALTER TABLE users ALTER id TYPE bigint, ADD token float8 DEFAULT random(); END $$;")
        self.assertNotIn("rolled back", ended.err)
        self.assertEqual(self.copies(), [])

    def test_a_step_that_cannot_be_checked_says_so(self):
        self.migrate(USERS + RETIRE)
        self.migrate(POST + OUTSIDE + "SELECT retire();", said=["no copy is kept of what its functions"])


class WhenTheCopyFails(DroppedTest):
    def test_the_limit_stops_the_step_until_it_is_raised_or_the_object_is_discarded(self):
        self.migrate(USERS + "INSERT INTO users (name, fax) SELECT n, n FROM generate_series(1, 20000) n; ANALYZE users;")
        self.configure('keep_dropped_limit = "100kB"')
        self.write(DROP_FAX)
        self.ends(0, self.run_cli("migrate", "--local", "--pre-deploy"), "may be unable to keep a copy of users.fax")
        self.ends(0, self.run_cli("doctor", "--local"), "would exceed the limit of 100 kB")
        self.migrate(DROP_FAX, code=FAILED, said=["--keep-dropped-limit 1GB", "--discard-dropped users.fax"])
        self.assertIn("fax", self.columns())
        self.migrate(DROP_FAX, "--keep-dropped-limit", "1GB")
        self.migrate("ALTER TABLE users DROP name;", "--discard-dropped", "users.name")
        self.assertEqual(self.kept(), [("users.fax", 20003)])

    def test_the_warning_counts_large_values(self):
        self.migrate(
            USERS
            + "ALTER TABLE users ADD body text; UPDATE users SET body = (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 5000) n);"
        )
        self.sql("ANALYZE users")
        self.configure('keep_dropped_limit = "100kB"')
        self.write(DROP_FAX + "ALTER TABLE users DROP body;")
        warned = self.ends(0, self.run_cli("migrate", "--local", "--pre-deploy"), "may be unable to keep a copy of users.body")
        self.assertNotIn("copy of users.fax", warned.err)

    def test_a_discarded_column_stays_out_of_the_copy_of_whole_rows(self):
        self.migrate("CREATE TABLE log AS SELECT 1 AS a, 2 AS secret, 3 AS c;")
        self.migrate("ALTER TABLE log DROP a, DROP secret;", "--discard-dropped", "log.secret")
        self.assertEqual(self.columns("syzygy_dropped." + self.copies()[0]["copy"]), ["a", "c"])

    def test_row_security_never_filters_a_copy(self):
        self.migrate(
            USERS + "ALTER TABLE users ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY p ON users USING (id = 1);"
        )
        self.write(DROP_FAX)
        remedy = f"ALTER ROLE {self.owner} BYPASSRLS;"
        self.ends(1, self.run_cli("doctor", "--local"), remedy)
        self.migrate(DROP_FAX, code=FAILED, said=[remedy])
        self.admin(remedy)
        self.migrate(DROP_FAX)
        self.assertEqual(self.kept(), [("users.fax", 3)])

    def test_a_role_that_cannot_create_the_schema_is_told_how(self):
        self.migrate(USERS)
        self.admin(f"REVOKE CREATE ON DATABASE {self.database} FROM {self.owner}")
        remedy = f"CREATE SCHEMA syzygy_dropped AUTHORIZATION {self.owner};"
        self.migrate(DROP_FAX, code=FAILED, said=[remedy])
        self.admin(remedy)
        self.migrate(DROP_FAX)

    def test_a_retry_takes_a_fresh_copy_while_the_original_exists(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX, code=-signal.SIGKILL, SYZYGY_KILL_AT="target_copy_after_commit:2")
        self.assertEqual(self.states(), ["unused"])
        self.sql("INSERT INTO users (name) VALUES ('di')")
        self.migrate(DROP_FAX)
        self.assertEqual(self.kept(), [("users.fax", 4)])

    def test_a_retry_leaves_the_copy_of_a_statement_that_has_committed(self):
        self.migrate(USERS + "CREATE TABLE ready (n int); INSERT INTO ready VALUES (0);")
        text = POST + OUTSIDE + "TRUNCATE users; ALTER TABLE ready RENAME TO r; SELECT 1 / n FROM r; DROP TABLE r;"
        self.migrate(text, code=FAILED)
        self.sql("INSERT INTO users (name) VALUES ('di'); UPDATE r SET n = 1")
        self.migrate(text)
        self.assertEqual(self.kept(), [("r", 1), ("users", 3)])


class WhoMayRead(DroppedTest):
    def readers(self, roles):
        name = "syzygy_dropped." + self.copies()[-1]["copy"]
        found = []
        for role in roles:
            try:
                with psycopg.connect(self.url_of(role)) as connection:
                    found += [role] * bool(connection.execute(f"SELECT FROM {name}").fetchall())
            except psycopg.errors.InsufficientPrivilege:
                pass
        return found

    def test_only_roles_that_could_read_every_value(self):
        roles = whole, columns, partial, later, everything = [self.role(name) for name in ("whole", "columns", "partial", "later", "all")]
        self.migrate(
            USERS + f"GRANT SELECT ON users TO {whole}; GRANT SELECT (id, fax) ON users TO {columns};"
            f"GRANT SELECT (id, name) ON users TO {partial}; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {later};"
        )
        self.admin(f"GRANT pg_read_all_data TO {everything}")
        self.migrate(DROP_FAX)
        self.assertEqual(self.readers(roles), [whole, everything])  # a grant on the column has gone with it
        self.assertNotIn("pg_dump", self.ends(0, self.run_cli("doctor", "--local"), "copies are kept").out)

        self.migrate(POST + "ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE TABLE other (id int);")
        self.migrate("DROP TABLE users;")
        self.assertEqual(self.readers(roles), [])
        said = self.ends(0, self.run_cli("doctor", "--local"), "--exclude-table='syzygy_dropped.*'").out
        self.assertIn(f"except a copy: {everything}, {later}", said)


class BesideTheApplication(DroppedTest):
    def test_a_wait_of_the_copy_names_the_session(self):
        self.migrate(USERS)
        with self.postgres.connect(self.database, self.owner) as holder, holder.transaction():
            holder.execute("LOCK users")
            limits = ("--lock-timeout", "50ms", "--lock-patience", "1s")
            self.migrate(DROP_FAX, *limits, code=FAILED, said=[f"users, held by session {holder.info.backend_pid}"])
        self.assertEqual((self.faxes(), self.copies()), (FAXES, []))

    def test_the_gate_is_asked_again_after_a_copy_that_blocks_no_write(self):
        self.write(USERS)
        coordination = [*self.app.coordination(), "--dir", self.app.site.dir, "--keep-dropped", "7d"]
        self.ends(0, self.run_cli("migrate", *coordination))
        self.app.site.write(m0002_m=DROP_FAX)
        self.admin(
            "CREATE FUNCTION linger() RETURNS event_trigger LANGUAGE plpgsql AS "
            "'BEGIN WHILE NOT pg_try_advisory_xact_lock(7) LOOP PERFORM pg_sleep(0.02); END LOOP; END';"
            "CREATE EVENT TRIGGER linger ON ddl_command_end WHEN TAG IN ('CREATE TABLE AS') EXECUTE FUNCTION linger()"
        )
        gate = ["presence", "gate", "--target", self.app.site.target, "--reason", "a test"]
        with self.postgres.connect(self.database, self.owner) as holder:
            holder.execute("SELECT pg_advisory_lock(7)")
            run = self.app.site.start("migrate", *coordination, "--timeout", "2s", name="drop")
            wait_until("the copy is being taken", lambda: self.admin("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
            self.sql("SET lock_timeout = 1; UPDATE users SET fax = '222' WHERE id = 2")
            self.ends(0, self.run_cli(*gate, "--pause"))
        self.assertEqual(run.wait(60), 86, run.output())
        self.assertEqual((self.faxes()[1], self.states()), ((2, "222"), ["unused"]))

        self.ends(0, self.run_cli(*gate, "--resume"))
        self.ends(0, self.run_cli("migrate", *coordination))
        self.restore("users.fax")
        self.assertEqual(self.faxes()[1], (2, "222"))

    def test_a_copy_that_a_publication_would_send_is_unlogged_and_reported_once_lost(self):
        self.migrate(USERS)
        self.admin("SET client_min_messages = error; CREATE PUBLICATION everything FOR ALL TABLES")
        self.migrate(DROP_FAX)
        self.assertEqual(self.admin("SELECT 1 FROM pg_publication_tables WHERE schemaname = 'syzygy_dropped'"), [])
        self.restore("users.fax", code=65, said=["ADD COLUMN fax character varying(20);"])
        self.sql(f"TRUNCATE syzygy_dropped.{self.copies()[0]['copy']}")  # as crash recovery does
        self.assertEqual(self.states(), ["lost"])
        self.restore("users.fax", code=65, said=["has lost its 3 rows"])
        self.ends(1, self.run_cli("doctor", "--local"), "has emptied it")


class Expiry(DroppedTest):
    def expire(self):
        for copy in self.copies():
            name = "syzygy_dropped." + copy["copy"]
            ((comment,),) = self.sql(f"SELECT quote_literal(obj_description('{name}'::regclass))")
            self.sql(f"COMMENT ON TABLE {name} IS " + comment.replace(f'"expires_at": {copy["expires_at_ms"] // 1000}', '"expires_at": 1'))

    def test_a_later_run_removes_a_copy_that_is_due_and_free(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.ends(0, self.run_cli("migrate", "--local"))
        self.expire()
        with psycopg.connect(self.superuser) as reader:
            reader.execute(f"SELECT FROM syzygy_dropped.{self.copies()[0]['copy']}")
            self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual(len(self.copies()), 1)
        self.configure()
        self.ends(0, self.run_cli("migrate", "--local"), "nothing to do", "removed the expired copy")
        self.assertEqual(self.copies(), [])

    def test_nothing_expires_while_a_restore_is_unfinished(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX + "ALTER TABLE users DROP name;")
        self.restore("users.fax", code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.advanced")
        self.expire()
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual(sorted(self.states()), ["kept", "restoring"])
        self.ends(0, self.run_cli("dropped", "purge", "users.fax"), "removed the copy of users.fax")
        self.assertEqual(self.columns(), ["id"])
        self.ends(0, self.run_cli("migrate", "--local"), "removed the expired copy")

    def test_nothing_expires_while_the_gate_is_paused(self):
        for number, text in enumerate((USERS, DROP_FAX), 1):
            self.app.site.write(**{f"m{number:04}_m": text})
            self.ends(0, self.run_cli("migrate", *self.app.coordination()))
        self.expire()
        for flag, left in (("--pause", 1), ("--resume", 0)):
            self.ends(0, self.run_cli("presence", "gate", flag, "--target", self.app.site.target, "--reason", "a test"))
            self.ends(0, self.run_cli("migrate", *self.app.coordination()))
            self.assertEqual(len(self.copies()), left)
