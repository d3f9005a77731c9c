"""`dropped restore MIGRATION`: which rows it skips, what it says, and what becomes of its copies. test_undo_oracle.py has the routes."""

import re
import signal
import subprocess

import psycopg

from ..support.processes import BOUND
from .case import FAXES, REFUSED, USERS
from .undo import UndoTest

WIPE = "UPDATE users SET fax = 'x', name = 'x' WHERE id > 0;"
TEAMS = """CREATE TABLE teams (tenant int, slug text, PRIMARY KEY (tenant, slug)); INSERT INTO teams VALUES (1, 'a'), (1, 'b'), (2, 'b');
CREATE TABLE notes (id serial PRIMARY KEY, tenant int, team text, FOREIGN KEY (tenant, team) REFERENCES teams INITIALLY DEFERRED);
CREATE TABLE bills (id serial PRIMARY KEY, tenant int, team text, FOREIGN KEY (tenant, team) REFERENCES teams ON DELETE SET NULL (team));
CREATE TABLE stars (note bigint REFERENCES notes ON DELETE CASCADE);
INSERT INTO notes (tenant, team) TABLE teams; INSERT INTO bills (tenant, team) TABLE teams; INSERT INTO stars SELECT id FROM notes;"""
MEMBERS = """CREATE TABLE clubs (id int PRIMARY KEY); INSERT INTO clubs VALUES (1), (2), (3);
CREATE TABLE members (club int REFERENCES clubs ON UPDATE CASCADE, name text, role text, PRIMARY KEY (club, name));
INSERT INTO members VALUES (1, 'ann', 'admin'), (3, 'bob', 'admin');"""
OWN_OBJECTS = """SELECT relname FROM pg_class WHERE relnamespace = 'syzygy_dropped'::regnamespace
UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = 'syzygy_dropped'::regnamespace"""


class Undo(UndoTest):
    def test_later_writes_stay_and_the_advice_works(self):
        self.release(USERS, WIPE)
        reader = self.role("reader")
        self.sql(f"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {reader}")
        self.sql("UPDATE users SET fax = 'later' WHERE id = 2; DELETE FROM users WHERE id = 3")
        self.assertEqual(self.outcomes("--dry-run"), {"users restored": 1, "users written_later": 1, "users row_gone": 1})
        ended = self.restore("0002", said=["restored 1 of 3 rows", "one exception"])
        self.assertEqual(self.rows("users"), [(1, "ann", "111"), (2, "x", "later")])

        self.sql("UPDATE users SET name = 'x' WHERE id = 1")  # this row has returned, so it is not touched again
        for command in re.findall("syzygy dropped restore.*", ended.out):
            self.ends(0, self.app.shell(command))
        self.assertEqual(self.rows("users"), [(1, "x", "111"), (2, "bob", "later")])
        self.assertEqual(
            self.sql("SELECT outcome, old_values ->> 'fax' FROM changed_rows"),
            [("restored", "111"), ("partial", None), ("row_gone", "333")],
        )
        self.assertEqual(self.sql(f"SELECT has_table_privilege('{reader}', 'changed_rows', 'select')"), [(False,)])
        self.restore("0002", "--as", "changed_rows", code=REFUSED, said=["already exists"])
        self.assertEqual(self.states(), ["restored"])

    def test_a_reused_key_gets_nothing_of_its_former_owner(self):
        self.release(TEAMS, "DELETE FROM notes WHERE id > 0; DELETE FROM teams WHERE tenant > 0;")
        self.sql("INSERT INTO teams VALUES (1, 'b')")
        skipped = {"teams key_reused": 1, "notes parent_skipped": 1, "bills parent_skipped": 1, "stars parent_skipped": 1}
        expected = {**skipped, **{f"{table} restored": 2 for table in ("teams", "notes", "bills", "stars")}}
        self.assertEqual(self.outcomes("--dry-run"), expected)
        self.assertEqual(self.outcomes(), expected)
        self.assertEqual(self.rows("bills"), [(1, 1, "a"), (2, 1, None), (3, 2, "b")])
        self.sql("UPDATE teams SET slug = 'c' WHERE (tenant, slug) = (1, 'b')")
        self.outcomes()
        self.assertEqual(self.rows("stars"), [(1,), (2,), (3,)])

    def test_a_restored_row_is_not_taken_for_one_that_had_its_key(self):
        self.release(USERS, "DELETE FROM users WHERE id = 1; UPDATE users SET id = 1 WHERE id = 2;")
        self.sql("DELETE FROM users WHERE id = 1")
        self.assertEqual(self.outcomes(), {"users restored": 1, "users row_gone": 1})
        self.assertEqual(self.faxes(), [(1, "111"), (3, "333")])

    def test_a_new_row_at_the_old_key_is_not_taken_for_the_result_of_a_cascade(self):
        self.release(MEMBERS, "UPDATE members SET club = 2, role = 'guest' WHERE club = 1; UPDATE clubs SET id = 4 WHERE id = 3;")
        self.sql("INSERT INTO clubs VALUES (3); INSERT INTO members VALUES (1, 'ann', 'guest'), (3, 'bob', 'guest')")
        before = self.rows("members")
        self.assertEqual(
            self.outcomes(code=REFUSED),
            {"clubs rejected constraint clubs_pkey": 1, "members rejected constraint members_pkey": 1, "members parent_skipped": 1},
        )
        self.assertEqual(self.rows("members"), before)

    def test_a_row_is_found_after_the_cascade_of_an_earlier_restore(self):
        self.release(MEMBERS, "UPDATE clubs SET id = 4 WHERE id = 3; UPDATE members SET role = 'guest' WHERE club = 4;")
        self.sql("UPDATE members SET role = 'later' WHERE club = 4")
        self.assertEqual(self.outcomes(), {"clubs restored": 1, "members written_later": 1})
        self.sql("UPDATE members SET role = 'guest' WHERE club = 3")
        self.assertEqual(self.outcomes(), {"members restored": 1})

    def test_a_later_reference_is_not_cleared(self):
        self.release(
            """CREATE TABLE codes (id int PRIMARY KEY, code varchar(9) UNIQUE); INSERT INTO codes VALUES (1, 'a'), (2, NULL), (3, 'c');
            CREATE TABLE uses (cleared text REFERENCES codes (code) ON UPDATE SET NULL, follows text REFERENCES codes (code) ON UPDATE CASCADE);""",
            "UPDATE codes SET code = id;",
        )
        self.sql("INSERT INTO uses VALUES ('1', '2'), ('1', '3')")
        for flags in (["--dry-run"], []):
            self.assertEqual(self.outcomes(*flags), {"codes referenced": 2, "codes restored": 1})
        self.assertEqual(self.rows("uses"), [("1", "2"), ("1", "c")])

    def test_an_unrelated_row_in_another_partition_is_not_taken_for_a_moved_one(self):
        self.release(
            """CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY LIST (id); CREATE TABLE low PARTITION OF t FOR VALUES IN (1, 2);
            CREATE TABLE high PARTITION OF t DEFAULT; INSERT INTO t VALUES (1, 'moved'), (2, 'deleted');""",
            "UPDATE t SET id = 8 WHERE id = 1; DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (9, 'new');",
        )
        self.outcomes()
        self.assertEqual(self.rows("t"), [(1, "moved"), (2, "deleted"), (9, "new")])

    def test_rows_that_violate_a_constraint_are_skipped_alone(self):
        self.release(
            "CREATE TABLE t (id int PRIMARY KEY, mail text); INSERT INTO t SELECT i, 'secret' || i FROM generate_series(1, 500) i;",
            "DELETE FROM t;",
        )
        self.sql("CREATE UNIQUE INDEX once ON t (lower(mail)); INSERT INTO t SELECT -i, 'SECRET' || i FROM generate_series(1, 500, 50) i")
        ended = self.restore("0002", said=["restored 490 of 500", "10 rows skipped: rejected by the server (constraint once)"])
        self.assertNotIn("secret", ended.out + ended.err)

    def test_later_changes_of_the_schema(self):
        tables = ("renamed", "narrowed", "retyped", "replaced", "gone")
        self.release(
            "".join(
                f"CREATE TABLE {table} (id int PRIMARY KEY, a int, b int); INSERT INTO {table} VALUES (1, 1, 1), (2, 2, 2);"
                for table in tables
            ),
            "".join(f"UPDATE {table} SET a = 0, b = 0 WHERE id = 1; DELETE FROM {table} WHERE id = 2;" for table in tables),
        )
        self.sql(
            "ALTER TABLE renamed RENAME a TO c; ALTER TABLE renamed RENAME TO moved; ALTER TABLE narrowed DROP a; DROP TABLE gone;"
            "ALTER TABLE retyped ALTER a TYPE boolean USING a <> 0; ALTER TABLE replaced DROP a, ADD a int"
        )
        skipped = {"retyped column_changed": 2, "replaced column_changed": 2, "gone table_dropped": 2}
        self.assertEqual(self.outcomes(), {"moved restored": 2, "narrowed restored": 2, **skipped})
        self.assertEqual(self.rows("moved") + self.rows("narrowed"), [(1, 1, 1), (2, 2, 2), (1, 1), (2, 2)])

    def test_triggers_need_consent_and_their_result_is_compared(self):
        self.release(USERS, WIPE)
        self.sql(
            "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.id = 1 THEN RETURN OLD; END IF;"
            "NEW.name := replace(NEW.name, 'bob', 'Bob'); RETURN NEW; END $$; CREATE TRIGGER tidy BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION f()"
        )
        self.restore("0002", code=REFUSED, said=["tidy", "--allow-triggers"])
        self.assertEqual(self.states(), ["kept"])
        self.assertEqual(self.outcomes("--allow-triggers"), {"users restored": 1, "users altered": 1, "users rejected a trigger": 1})
        self.admin(f"GRANT SET ON PARAMETER session_replication_role TO {self.owner}")
        self.assertEqual(self.outcomes(), {"users restored": 1})
        self.assertEqual(self.faxes(), FAXES)

    def test_an_uncommitted_write_is_awaited(self):
        self.release(USERS, WIPE)
        with psycopg.connect(self.superuser) as writer:
            writer.execute("UPDATE users SET fax = 'later'")
            self.restore("0002", "--lock-patience", "100ms", code=66)
        self.assertEqual(self.outcomes(code=REFUSED), {"users written_later": 3})

    def test_a_long_chain_of_references_takes_linear_time(self):
        chain = "CREATE TABLE t (id int PRIMARY KEY, parent int UNIQUE REFERENCES t); INSERT INTO t SELECT i, nullif(i - 1, 0) FROM generate_series(1, 20000) i;"
        self.release(chain, "DELETE FROM t;")
        self.assertEqual(self.outcomes("--dry-run"), {"t restored": 20000})  # comparing each pair of rows would take minutes

    def test_after_a_dump_only_a_table_is_offered(self):
        self.release(USERS, WIPE)
        dump = subprocess.run(
            [self.postgres.program("pg_dump"), "--clean", self.superuser], check=True, capture_output=True, timeout=BOUND
        ).stdout
        subprocess.run([self.postgres.program("psql"), "-X", self.superuser], input=dump, check=True, capture_output=True, timeout=BOUND)
        self.restore("0002", code=REFUSED, said=["--as changed_rows"])
        self.restore("0002", "--as", "changed_rows", said=["3 rows"])
        self.assertEqual(self.sql("TABLE changed_rows")[0][:4], ("users", "update", None, {"id": "1", "name": "ann", "fax": "111"}))

    def test_gaps_are_named_and_a_purge_leaves_nothing(self):
        setup = "CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t SELECT i, repeat('x', 4000000 * (i / 9)) FROM generate_series(1, 9) i;"
        self.release(setup, "DELETE FROM t;")
        self.ends(0, self.run_cli("dropped"), "changed rows of t", "kept (incomplete)", "were not all kept")
        self.restore("t", code=REFUSED, said=["name the migration instead: 0002"])
        self.restore("0002", "--into-existing", code=2)
        self.restore("0002", said=["were not all kept"])
        self.assertEqual(len(self.rows("t")), self.copies()[0]["rows"])
        self.restore("0002", "--database", self.superuser, code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.planned")
        self.assertEqual(self.states(), ["restoring"])
        self.ends(0, self.run_cli("dropped", "purge", "0002"))
        self.assertEqual(self.sql(OWN_OBJECTS), [])

    def test_a_revert_offers_the_restore_and_the_copies_expire(self):
        self.release(USERS, WIPE + "\n-- syzygy:down\nSELECT 1;")
        for _ in range(2):
            self.follow(self.ends(0, self.run_cli("migrate", "--local", "--revert-to", "0001")), "dropped restore")
            self.assertEqual(self.faxes(), FAXES)
            self.ends(0, self.run_cli("migrate", "--local"))
        self.admin(
            """UPDATE pg_description SET description = regexp_replace(description, '"expires_at": [0-9]+', '"expires_at": 1') WHERE objoid > 16383"""
        )
        self.ends(0, self.run_cli("migrate", "--local"), "removed the expired")
        self.assertEqual(self.sql(OWN_OBJECTS), [])
