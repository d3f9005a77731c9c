"""`syzygy dropped restore` brings values back to the rows that had them, or refuses."""

import signal
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.repository import advice
from .case import DROP_FAX, FAXES, POST, REFUSED, USERS, DroppedTest

MANY = "INSERT INTO users (name, fax) SELECT n, n FROM generate_series(4, 3000) n;\n"
KILLED = {"code": -signal.SIGKILL, "SYZYGY_KILL_AT": "restore.advanced:3"}
TYPES = """CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE other (id int);
CREATE TYPE pair AS (at timestamptz, span interval, x float8, cost money);
CREATE TABLE things (id int GENERATED ALWAYS AS IDENTITY, feel mood, moods mood[], n positive, p pair, r regclass, j json,
  twice int GENERATED ALWAYS AS (n * 2) STORED, "Odd ""name" text COLLATE "C" DEFAULT '100%', PRIMARY KEY (id, feel));
INSERT INTO things (feel, moods, n, p, r, j) VALUES
  ('ok', '[2:3]={ok,NULL}', 1, ('2026-02-03 04:05:06.789+09', '-1 day 2 hours', 0.1::float8 + 0.2, 5), 'other', '{"b":  1}'),
  ('sad', NULL, NULL, (NULL, NULL, NULL, NULL), NULL, NULL);
"""


class Columns(DroppedTest):
    def test_a_column_returns_with_its_default_and_grants(self):
        reader = self.role("reader")
        self.migrate(
            USERS + f"GRANT SELECT (fax) ON users TO {reader}; CREATE POLICY has_fax ON users USING (fax <> '');"
            "CREATE INDEX users_fax ON users (fax); ALTER TABLE users ADD CONSTRAINT short CHECK (length(fax) < 9);"
        )
        self.migrate(POST + "ALTER TABLE users DROP fax CASCADE;")
        self.sql("DELETE FROM users WHERE id = 3; INSERT INTO users (name) VALUES ('di'); ALTER TABLE users RENAME id TO key")
        said = self.restore(
            "users.fax", said=["1 value will be restored", "deleted since the copy: 1", "history still lists migration 0002"]
        )
        self.sql("ALTER TABLE users RENAME key TO id; INSERT INTO users (name) VALUES ('ed')")
        self.assertEqual(self.faxes(), [(1, "111"), (2, None), (4, None), (5, "none")])
        self.assertEqual(
            self.sql(f"SELECT has_column_privilege('{reader}', 'users', 'fax', 'select'), count(*) FROM pg_policy"), [(True, 0)]
        )
        self.assertEqual(self.sql("SELECT to_regclass('users_fax')::text"), [("users_fax",)])
        self.run_script(said)
        self.assertEqual(self.sql("SELECT polname, conname FROM pg_policy, pg_constraint WHERE conname = 'short'"), [("has_fax", "short")])
        self.assertEqual(self.states(), ["restored"])

    def test_a_role_that_may_not_see_locks_restores(self):
        self.migrate(USERS)
        self.admin("REVOKE SELECT ON pg_locks, pg_stat_activity FROM public")
        self.migrate(DROP_FAX)
        self.restore("users.fax")
        self.assertEqual(self.faxes(), FAXES)

    def test_an_interrupted_restore_shows_nothing_and_resumes(self):
        self.migrate(USERS + MANY)
        before = self.faxes()
        self.migrate(DROP_FAX)
        self.restore("users.fax", **KILLED)
        self.assertNotIn("fax", self.columns())
        self.assertEqual(
            self.sql(
                "SELECT count(*) FROM pg_attrdef WHERE adbin::text !~ 'constisnull true' AND adnum > 1 AND adrelid = 'users'::regclass"
            ),
            [(0,)],
        )
        self.ends(0, self.run_cli("doctor", "--local"), "its restore is unfinished")
        self.restore("users.fax", said=["continuing an earlier run"])
        self.assertEqual((self.columns(), self.faxes()), (["id", "name", "fax"], before))

    def test_a_revert_offers_to_fill_the_column_without_overwriting_a_write(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX + "-- syzygy:down\nALTER TABLE users ADD fax varchar(20) DEFAULT 'none';")
        reverted = self.ends(0, self.run_cli("migrate", "--local", "--revert-to", "0001"))
        self.sql("UPDATE users SET fax = 'new' WHERE id = 3")
        self.restore("users.fax", code=REFUSED, said=["--into-existing"])
        self.restore("users.fax", "--into-existing", "--dry-run", said=["2 values would be restored", "nor the default: 1"])
        self.assertEqual(self.faxes(), [(1, "none"), (2, "none"), (3, "new")])
        self.assertIn("is pending again", self.follow(reverted, "dropped restore").out)
        self.assertEqual(self.faxes(), [(1, "111"), (2, None), (3, "new")])

    def test_only_a_constant_that_filled_the_column_is_overwritten(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.sql(
            "ALTER TABLE users ADD a text NOT NULL DEFAULT '', ADD b text DEFAULT current_user; ALTER TABLE users ALTER a DROP DEFAULT"
        )
        self.restore("users.fax", "--into-existing", "--as", "b", code=REFUSED, said=["was not restored"])
        self.assertEqual(self.states(), ["kept"])
        self.restore("users.fax", "--into-existing", "--as", "a")
        self.assertEqual(self.faxes("a"), [(1, "111"), (2, ""), (3, "333")])
        self.assertEqual(self.sql("SELECT DISTINCT b FROM users"), [(self.owner,)])

    def test_a_newer_row_that_moves_during_the_restore_gets_the_default(self):
        self.migrate("CREATE TABLE users (id int PRIMARY KEY, visits int, fax text NOT NULL); INSERT INTO users VALUES (1, 0, '111');")
        self.migrate(DROP_FAX)
        self.sql("INSERT INTO users SELECT generate_series(2, 500); ALTER TABLE users ADD fax text, ALTER fax SET DEFAULT 'none'")
        with ThreadPoolExecutor() as pool, psycopg.connect(self.app.env["DATABASE_URL"]) as writer:
            writer.execute("UPDATE users SET visits = 0 WHERE id = 2")
            restore = pool.submit(self.restore, "users.fax", "--into-existing")
            wait_until_blocked_by(writer)
            writer.execute("DO $$ BEGIN FOR n IN 1..1000 LOOP UPDATE users SET visits = n WHERE id = 2; END LOOP; END $$")
        restore.result()
        self.assertEqual(self.sql("SELECT id FROM users WHERE fax IS NULL"), [])

    def test_an_application_reaches_only_its_own_copies(self):
        self.migrate(USERS, "--app", "acme")
        self.migrate(DROP_FAX, "--app", "acme")
        for other in ("birch", "default"):
            self.assertEqual(self.app.json("dropped", "--app", other)["copies"], [])
            for command in ("purge", "restore"):
                self.ends(REFUSED, self.run_cli("dropped", command, "users.fax", "--app", other))
        self.assertEqual(self.states(), ["kept"])
        self.restore("users.fax", "--app", "acme")
        self.assertEqual(self.faxes(), FAXES)

    def test_doctor_names_a_copy_that_django_has_taken_back(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        copy = f'syzygy_dropped."{self.copies()[0]["copy"]}"'
        [(description,)] = self.sql(f"SELECT obj_description('{copy}'::regclass)")
        awaited = description.replace("{", '{"awaited": {}, ', 1)
        self.sql(f"COMMENT ON TABLE {copy} IS $${awaited}$$; ALTER TABLE users ADD fax text")
        self.configure()
        doctor = ("doctor", "--database", self.app.env["DATABASE_URL"])
        self.ends(0, self.app.shell(advice(self.run_cli(*doctor), "syzygy dropped restore")))
        self.assertEqual(self.faxes(), FAXES)
        self.assertNotIn("taken this back", self.run_cli(*doctor).out)

    def test_what_a_default_has_filled_is_overwritten_with_consent(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.sql(
            "ALTER TABLE users ADD b text DEFAULT random()::text; ALTER TABLE users ADD fax text DEFAULT now()::text; UPDATE users SET fax = 'new' WHERE id = 3"
        )
        self.restore("users.fax", "--into-existing", code=REFUSED, said=["that the column's default gave", "--overwrite"])
        self.restore("users.fax", "--into-existing", "--overwrite", said=["and stay: 1"])
        self.restore("users.fax", "--into-existing", "--as", "b", code=REFUSED, said=["including any that the application"])
        self.restore("users.fax", "--into-existing", "--as", "b", "--overwrite")
        self.assertEqual((self.faxes(), self.faxes("b")), ([(1, "111"), (2, None), (3, "new")], FAXES))

    def test_a_value_whose_parent_is_gone_is_left_out(self):
        self.migrate(USERS + "ALTER TABLE users ADD boss int REFERENCES users ON DELETE CASCADE; UPDATE users SET boss = id % 2 + 2;")
        self.migrate("ALTER TABLE users DROP boss;")
        self.sql("DELETE FROM users WHERE id = 3")
        self.run_script(self.restore("users.boss", said=["refer to a deleted row: 1"]))
        self.assertEqual(self.faxes("boss"), [(1, None), (2, 2)])

    def test_a_restore_that_is_killed_before_its_indexes_continues(self):
        self.migrate(USERS + "CREATE INDEX by_fax ON users (fax);")
        self.migrate(DROP_FAX)
        self.restore("users.fax", **KILLED)
        self.assertEqual((self.faxes(), self.states()), (FAXES, ["restoring"]))
        self.restore("users.fax", said=["continuing an earlier run"])
        self.assertEqual((self.sql("SELECT to_regclass('by_fax')::text"), self.states()), ([("by_fax",)], ["restored"]))

    def test_a_value_that_no_longer_fits_is_reported_without_being_shown(self):
        self.migrate(USERS + "ALTER TABLE users ADD price numeric(6, 2) DEFAULT 1.5; UPDATE users SET price = 9.87 WHERE id = 1;")
        self.migrate(DROP_FAX + "ALTER TABLE users DROP price;")
        self.sql("ALTER TABLE users ADD fax varchar(2), ADD price numeric(6, 1)")
        ended = self.restore("users.fax", "--into-existing", code=REFUSED, said=["2 values of users.fax would not fit"])
        self.assertEqual(self.sql(ended.err[ended.err.index("SELECT") :]), [(3, "333")])  # the first row has been moved
        self.assertNotIn("9.87", self.restore("users.price", "--into-existing", code=REFUSED, said=["1 value of"]).err)
        self.sql("ALTER TABLE users ALTER price TYPE numeric(9, 4), ALTER fax TYPE text, ADD CONSTRAINT known CHECK (fax <> '111')")
        self.restore("users.price", "--into-existing", said=["3 values"])
        self.assertNotIn("111", self.restore("users.fax", "--into-existing", code=66, said=['"known"']).err.split("could not")[1])

    def test_a_replaced_or_restarted_key_is_refused(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.sql("VACUUM FULL users")
        self.sql("REINDEX TABLE CONCURRENTLY users")
        self.restore("users.fax", "--dry-run")
        self.sql("TRUNCATE users RESTART IDENTITY; INSERT INTO users (name) SELECT generate_series(1, 5)")
        self.restore("users.fax", code=REFUSED, said=["has been restarted"])
        self.sql("ALTER TABLE users ALTER id TYPE int USING id + 1")
        self.restore("users.fax", code=REFUSED, said=["has been replaced", "--same-key"])
        self.restore("users.fax", "--same-key", said=["1 value will"])
        self.sql("ALTER TABLE users DROP CONSTRAINT users_pkey")
        self.restore("users.fax", "--same-key", "--as", "x", code=REFUSED, said=["no longer has the unique key"])

    def test_no_trigger_fires_without_consent(self):
        self.migrate(
            USERS + "CREATE TABLE seen (n int); CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS "
            "'BEGIN INSERT INTO seen VALUES (1); RETURN NEW; END'; CREATE TRIGGER note BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION note();"
        )
        self.migrate(DROP_FAX)
        ended = self.restore("users.fax", code=REFUSED, said=["note", "--allow-triggers"])
        self.admin(ended.err[ended.err.index("GRANT") :])
        self.restore("users.fax")
        self.assertEqual((self.faxes(), self.sql("SELECT count(*) FROM seen")), (FAXES, [(0,)]))
        self.restore("users.fax", "--as", "again", "--allow-triggers")
        self.assertEqual(self.sql("SELECT count(*) FROM seen"), [(2,)])

    def test_a_parent_is_restored_after_its_child(self):
        self.migrate(USERS + "CREATE TABLE admins (PRIMARY KEY (id)) INHERITS (users); INSERT INTO admins VALUES (4, 'di', '444');")
        self.migrate(DROP_FAX)
        self.restore("admins.fax")
        ended = self.restore("users.fax", code=REFUSED, said=["the child table public.admins"])
        self.sql(ended.err[ended.err.index("ALTER") :])
        self.restore("users.fax", "--into-existing")
        self.assertEqual(self.faxes(), [*FAXES, (4, "444")])

    def test_several_copies_of_one_name_need_a_choice(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.migrate("ALTER TABLE users ADD fax text DEFAULT 'second';")
        self.migrate(DROP_FAX)
        ended = self.restore("users.fax", code=REFUSED, said=["several copies"])
        self.restore(ended.err.splitlines()[1].split()[0])
        self.assertEqual(self.faxes(), FAXES)
        self.restore("users.phone", code=REFUSED, said=["there is no copy of users.phone"])


class Types(DroppedTest):
    ROWS = 'SELECT (id, feel, moods, n, p, num_nulls(p), r, j, twice, "Odd ""name")::text FROM things ORDER BY id'

    def setUp(self):
        super().setUp()
        self.migrate(TYPES)
        self.before = self.sql(self.ROWS)

    def in_odd_session(self, style):
        return {"PGOPTIONS": f"-c DateStyle=SQL,{style} -c IntervalStyle=sql_standard -c extra_float_digits=-3 -c TimeZone=Asia/Kolkata"}

    def test_every_column_returns_whatever_the_sessions_settings(self):
        names = ["twice", "moods", "n", "p", "r", "j", 'Odd "name']
        drops = ", ".join('DROP "' + name.replace('"', '""') + '"' for name in names)
        self.migrate(f"ALTER TABLE things {drops};", **self.in_odd_session("DMY"))
        for name in names:
            self.restore(f"things.{name}", **self.in_odd_session("MDY"))
        self.assertEqual(self.sql(self.ROWS), self.before)
        self.assertEqual(self.sql("SELECT DISTINCT pg_typeof(n)::text FROM things"), [("positive",)])

    def test_a_table_returns_after_its_types_were_dropped(self):
        self.migrate("DROP TABLE things; DROP TYPE mood; DROP DOMAIN positive;")
        ended = self.restore("things", code=REFUSED, said=["no longer exists"])
        self.sql(ended.err[ended.err.index("CREATE") :])
        self.restore("things")
        self.assertEqual(self.sql(self.ROWS), self.before)
        self.assertEqual(self.sql("INSERT INTO things (feel, n) VALUES ('ok', 4) RETURNING id, twice"), [(3, 8)])


class Tables(DroppedTest):
    def test_a_table_is_private_until_it_is_full(self):
        reader, stranger = self.role("reader"), self.role("stranger")
        self.migrate(
            USERS + MANY + f"GRANT SELECT, INSERT ON users TO {reader}; GRANT USAGE ON users_id_seq TO {reader};"
            "ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON users USING (name = 'ann');"
            f"CREATE TABLE orders (buyer int REFERENCES users); ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {stranger};"
        )
        before = self.faxes()
        self.migrate(POST + "DROP TABLE users CASCADE;")
        self.restore("users", **KILLED)
        granted = (
            "SELECT count(*) FROM pg_class, aclexplode(relacl) WHERE relnamespace = 'syzygy_dropped'::regnamespace AND grantee <> relowner"
        )
        self.assertEqual((self.sql("SELECT to_regclass('users')"), self.sql(granted)), ([(None,)], [(0,)]))
        ended = self.restore("users", said=["continuing", "ALTER TABLE public.orders ADD CONSTRAINT orders_buyer_fkey"])
        self.run_script(ended)
        self.assertEqual(self.faxes(), before)
        self.assertEqual(self.sql(f"SELECT has_table_privilege('{stranger}', 'users', 'select')"), [(False,)])
        with psycopg.connect(self.url_of(reader)) as old_release:
            old_release.execute("INSERT INTO users (name) VALUES ('ann')")
            self.assertEqual(old_release.execute("SELECT id, fax FROM users ORDER BY id").fetchall(), [(1, "111"), (3001, "none")])

    def test_no_policy_returns_unless_all_do(self):
        self.migrate(
            USERS + "CREATE FUNCTION allowed() RETURNS boolean LANGUAGE sql AS 'SELECT false'; ALTER TABLE users ENABLE ROW LEVEL SECURITY;"
            "CREATE POLICY anyone ON users USING (true); CREATE POLICY only_allowed ON users AS RESTRICTIVE USING (allowed());"
        )
        self.migrate("DROP TABLE users; DROP FUNCTION allowed;")
        self.restore("users", said=["CREATE POLICY anyone", "CREATE POLICY only_allowed"])
        self.assertEqual(
            self.sql("SELECT relrowsecurity, (SELECT count(*) FROM pg_policy) FROM pg_class WHERE relname = 'users'"), [(True, 0)]
        )

    def test_rows_return_to_a_table_whose_keys_are_free(self):
        self.migrate(USERS)
        self.migrate(POST + "TRUNCATE users RESTART IDENTITY;")
        self.sql("INSERT INTO users (name) VALUES ('stranger')")
        self.restore("users", code=REFUSED, said=["already exists"])
        self.restore("users", "--into-existing", code=REFUSED, said=["1 row with a key that the copy has too"])
        self.sql("DELETE FROM users; ALTER TABLE users RENAME fax TO telefax; ALTER TABLE users ADD fax text")
        self.restore("users", "--into-existing", said=["3 rows"])
        self.sql("INSERT INTO users (name) VALUES ('di')")
        self.assertEqual(self.faxes("telefax"), [*FAXES, (4, "none")])

    def test_an_interrupted_restore_continues_after_its_copy_has_moved(self):
        for table, key in (("keyed", "PRIMARY KEY"), ("keyless", "")):
            self.migrate(
                f"CREATE TABLE {table} (id int {key}, image int); INSERT INTO {table} SELECT n, 0 FROM generate_series(1, 3000) n;"
            )
            if not key:
                self.sql("UPDATE keyless SET id = id % 7")
            before = self.sql(f"SELECT * FROM {table} ORDER BY 1")
            self.migrate(POST + f"TRUNCATE {table};")
            self.restore(table, "--into-existing", **KILLED)
            self.sql(f"VACUUM FULL syzygy_dropped.{self.copies()[-1]['copy']}")  # as a dump does
            self.restore(table, "--into-existing", **KILLED)
            self.restore(table, "--into-existing")
            self.assertEqual(self.sql(f"SELECT * FROM {table} ORDER BY 1"), before)

    def test_the_descendants_of_an_orphan_are_left_out_too(self):
        self.migrate(
            USERS + "CREATE TABLE posts (id int PRIMARY KEY, reply_to int REFERENCES posts, author int REFERENCES users);"
            "INSERT INTO posts SELECT n, nullif(n + 1, 1001), CASE n WHEN 3 THEN 3 ELSE 1 END FROM generate_series(1, 1000) n;"
        )
        self.migrate(POST + "TRUNCATE posts;")
        self.sql("DELETE FROM users WHERE id = 3")
        self.restore("posts", "--into-existing", said=["997 rows will be restored", "refer to a deleted row: 3"])
        self.assertEqual(self.sql("SELECT min(id), count(*) FROM posts"), [(4, 997)])

    def test_a_partition_and_a_schema_return(self):
        self.migrate(
            "CREATE SCHEMA log; CREATE TABLE log.events (id int PRIMARY KEY) PARTITION BY RANGE (id);"
            "CREATE TABLE log.early PARTITION OF log.events FOR VALUES FROM (0) TO (5); INSERT INTO log.events VALUES (1);"
            "CREATE TABLE stays (id int);"
        )
        self.migrate("DROP TABLE log.early;")
        ended = self.restore("early")
        self.run_script(ended)
        self.migrate(POST + "DROP SCHEMA log CASCADE;")
        self.restore("log.events", said=["is now one table", "The schema log was created"])
        self.assertEqual(self.sql("SELECT id FROM log.events"), [(1,)])
