"""A column moves to another table. split_oracle/patterns generates further shapes and writes."""

import itertools
import unittest
import uuid

import psycopg

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

LOCAL = ("migrate", "--local")
USERS = """CREATE TABLE users (id int PRIMARY KEY, name text, fax text, meta jsonb, edits int DEFAULT 0);
INSERT INTO users VALUES (1, 'Ada', '555-0100');
"""
MOVE = """CREATE TABLE faxes (user_id int PRIMARY KEY REFERENCES users ON DELETE CASCADE DEFERRABLE, number text, label text);
INSERT INTO faxes SELECT id, fax FROM users WHERE fax IS NOT NULL;
ALTER TABLE users DROP COLUMN fax;
"""


class MoveToAnotherTable(StepsTest):
    """Each situation starts from user 1, whose number is 555-0100, and is rolled back."""

    settings = SECOND_FORMAT + 'keep_dropped = "7d"\n'

    BO = "INSERT INTO users (id, name) VALUES (2, 'Bo')"
    FAX = "INSERT INTO faxes VALUES (2, 'new', 'kept')"
    ADA = (1, "555-0100", "kept")
    SITUATIONS = {  # the statements, and then each user's ID, number and label
        "a user without a number": (BO, [ADA, (2, None, None)]),
        "the user first": (f"{BO}; {FAX}", [ADA, (2, "new", "kept")]),
        "the fax first": (f"SET CONSTRAINTS ALL DEFERRED; {FAX}; {BO}", [ADA, (2, "new", "kept")]),
        "the user first in one statement": (f"WITH bo AS ({BO} RETURNING id) INSERT INTO faxes SELECT id, 'new', 'kept' FROM bo", [ADA, (2, "new", "kept")]),
        "the fax first in one statement": (f"WITH fax AS ({FAX} RETURNING user_id) INSERT INTO users SELECT user_id, 'Bo' FROM fax", [ADA, (2, "new", "kept")]),
        "old code clears the number": ("UPDATE users SET fax = NULL", [(1, None, "kept")]),
        "new code clears the number": ("UPDATE faxes SET number = NULL", [(1, None, "kept")]),
        "old code sets it again": ("UPDATE faxes SET number = NULL; UPDATE users SET fax = 'old'", [(1, "old", "kept")]),
        "new code deletes the fax": ("DELETE FROM faxes", [(1, None, None)]),
        "the user is deleted": ("DELETE FROM users", []),
        "the user's key changes": ("UPDATE users SET id = 5", [(5, "555-0100", "kept")]),
        "the key changes with the number": ("UPDATE users SET id = 5, fax = 'old'", [(5, "old", "kept")]),
        "the key changes and the number is cleared": ("UPDATE users SET id = 5, fax = NULL", [(5, None, "kept")]),
        "the fax goes to another user": (f"{BO}; UPDATE faxes SET user_id = 2", [(1, None, None), (2, "555-0100", "kept")]),
        "new code saves both rows in one statement": (
            "WITH ada AS (UPDATE users SET id = id RETURNING id) UPDATE faxes SET number = 'new' FROM ada",
            [(1, "new", "kept")],
        ),
        "one key takes the place of another": (f"{BO}; {FAX}; UPDATE users SET id = id - 1", [(0, "555-0100", "kept"), (1, "new", "kept")]),
    }  # fmt: skip

    def between_the_stages(self, base=USERS, change=MOVE):
        project = self.started(base=base)
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("check"), "suit both releases: syzygy split")
        self.ends(0, project.run("split"), "deadlock")
        self.ends(0, project.run("check", "--strict", "--rows"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        return project

    def test_each_release_reads_the_last_write(self):
        connection = self.enterContext(psycopg.connect(self.between_the_stages().env["DATABASE_URL"], autocommit=True))
        connection.execute("UPDATE faxes SET label = 'kept'")
        old = "SELECT id, fax FROM users ORDER BY id"
        new = "SELECT id, number, label FROM users FULL JOIN faxes ON user_id = id ORDER BY id"
        for level, (title, (statements, expected)) in itertools.product(("READ COMMITTED", "REPEATABLE READ"), self.SITUATIONS.items()):
            with self.subTest(title, level=level), connection.transaction(force_rollback=True):
                connection.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
                connection.execute(statements)
                self.assertEqual(connection.execute(old).fetchall(), [row[:2] for row in expected])
                self.assertEqual(connection.execute(new).fetchall(), expected)

    def test_a_copy_of_every_row_asks_about_a_parent_without_a_child(self):
        project = self.started(base=USERS)
        (project.root / SOURCE).write_text(MOVE.replace(" WHERE fax IS NOT NULL", ""))
        asked = self.ends(65, project.run("split", SOURCE), "a row of users that has no row in faxes?")
        self.ends(0, project.shell(self.suggestion(asked, "split")))
        self.ends(0, project.run("split"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql(f"{self.BO}; DELETE FROM faxes")
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        self.assertEqual(project.sql("TABLE faxes"), [])

    def test_the_backfill_skips_the_triggers_of_the_table(self):
        project = self.between_the_stages(
            USERS
            + """CREATE FUNCTION count_edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.edits := OLD.edits + 1; RETURN NEW; END';
            CREATE TRIGGER count_edit BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION count_edit();"""
        )
        self.assertEqual(project.sql("SELECT edits, number FROM users, faxes"), [(0, "555-0100")])

    def test_a_role_with_equal_privileges_writes_both_sides(self):
        role = "app_" + uuid.uuid4().hex
        grant = f"GRANT SELECT, INSERT, UPDATE ON {{}} TO {role};\n"
        self.postgres.administer(f"CREATE ROLE {role}")
        project = self.between_the_stages(USERS + grant.format("users"), MOVE + grant.format("faxes"))
        project.administer(f"SET ROLE {role}; INSERT INTO users VALUES (2, 'Bo', 'old'); UPDATE faxes SET number = number || '!'")
        self.assertEqual(project.sql("SELECT fax FROM users ORDER BY id"), [("555-0100!",), ("old!",)])

    def test_a_write_that_bypasses_the_triggers_stops_the_drop(self):
        project = self.between_the_stages()
        project.sql("TRUNCATE faxes")
        self.ends(80, project.run(*LOCAL, "--post-deploy"), "differ from their copies")
        project.sql("INSERT INTO faxes SELECT id, fax FROM users")
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        self.assertEqual(project.sql("SELECT number FROM faxes"), [("555-0100",)])

    def test_what_triggers_cannot_keep_current_is_refused_with_its_reason(self):
        for base, change, said in (
            ("ALTER TABLE users ENABLE ROW LEVEL SECURITY;", MOVE, "row-level security"),
            ("GRANT SELECT ON users TO PUBLIC;", MOVE, "grant PUBLIC the same privileges"),
            ("ALTER TABLE users ALTER fax SET DEFAULT '';", MOVE, "drop the default of column fax"),
            ("", MOVE.replace("label text", "label text NOT NULL"), "required column label"),
            ("", MOVE.replace("number text", "number text NOT NULL"), "let column number be NULL"),
            ("", MOVE.replace("number text", "number text UNIQUE"), "which old code may violate"),
            ("", MOVE.replace("number text", "number varchar(5)"), "the type of fax"),
            ("", MOVE.replace(" ON DELETE CASCADE", ""), "ON DELETE CASCADE"),
            ("", MOVE.replace("IS NOT NULL", "<> ''"), "a filter takes several releases"),
            ("", MOVE + "UPDATE faxes SET number = upper(number);", "move line 4"),
            ("", MOVE.replace(" PRIMARY KEY", ""), "a link table"),
            (
                "",
                "UPDATE users SET meta = meta || jsonb_build_object('fax', fax); ALTER TABLE users DROP fax;",
                "an existing column takes several releases",
            ),
        ):
            with self.subTest(said):
                project = self.started(base=USERS + base)
                (project.root / SOURCE).write_text(change)
                self.ends(65, project.run("split"), said)
                self.assertFalse((project.root / STEPS).exists())

    def test_the_first_step_checks_the_live_tables(self):
        for by_hand, said in (
            ("ALTER TABLE users ENABLE ROW LEVEL SECURITY", "row-level security"),
            ("GRANT SELECT ON users TO pg_monitor", "pg_monitor has SELECT on only one"),
            ("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO pg_monitor", "pg_monitor has SELECT on only one"),
            ("GRANT DELETE ON users TO PUBLIC; ALTER DEFAULT PRIVILEGES GRANT DELETE ON TABLES TO PUBLIC", "PUBLIC needs SELECT"),
            ("GRANT UPDATE (fax) ON users TO pg_monitor", "privileges of its own"),
            ("ALTER TABLE users ALTER fax SET DEFAULT ''", "has a default"),
        ):
            with self.subTest(by_hand):
                project = self.started(base=USERS)
                self.split(project, MOVE)
                project.sql(by_hand)
                self.ends(80, project.run(*LOCAL, "--pre-deploy"), said)
                self.assertEqual(project.sql("SELECT to_regclass('faxes')"), [(None,)])

    def test_a_declared_copy_gets_no_triggers(self):
        project = self.started(base=USERS)
        self.split(project, MOVE.replace("INSERT", "-- syzygy:ignore copy-loses-writes because nothing writes it\nINSERT"))
        self.assertNotIn("TRIGGER", (project.root / STEPS).read_text())


if __name__ == "__main__":
    unittest.main()
