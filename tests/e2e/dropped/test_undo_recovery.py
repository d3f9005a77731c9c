"""Recoveries that take more than one restore: obstacles, inserted rows, newer copies and unfinished backfills."""

import json
import signal

from .case import FAILED, POST, REFUSED, USERS
from .undo import UndoTest

SEATS = """CREATE TABLE seats (id serial PRIMARY KEY, person text UNIQUE, role text DEFAULT 'member');
INSERT INTO seats (person, role) VALUES ('secret a', 'owner'), ('secret b', 'billing'), ('secret c', 'guest');"""
PERMISSIONS = """CREATE TABLE kinds (id serial PRIMARY KEY, name text UNIQUE); INSERT INTO kinds (name) VALUES ('a'), ('b');
CREATE TABLE rights (id serial PRIMARY KEY, kind int REFERENCES kinds ON DELETE CASCADE, name text, UNIQUE (kind, name));
CREATE TABLE grants (id serial PRIMARY KEY, permit int REFERENCES rights ON DELETE CASCADE);
INSERT INTO rights (kind, name) VALUES (1, 'view'), (2, 'view'); INSERT INTO grants (permit) VALUES (1), (2);"""
PRICES = "CREATE TABLE prices (id int PRIMARY KEY, n int); INSERT INTO prices SELECT i, i FROM generate_series(1, 300) i;"
BACKFILL = "-- syzygy:backfill%s\nUPDATE prices SET n = n * %s;"
BATCHES = ("--batch-rows", "50")
KILLED = {"SYZYGY_KILL_AT": "target_batch_after_commit:3"}


class Recovery(UndoTest):
    def test_an_obstacle_fails_every_run_that_returns_nothing(self):
        self.release(USERS, "DELETE FROM users;")
        self.sql("ALTER TABLE users ADD CONSTRAINT later CHECK (id <> 2)")
        self.restore("0002")
        self.restore("0002", code=REFUSED)
        self.ends(0, self.run_cli("dropped"), "restored (incomplete)", "could not return 1 row")
        self.sql("ALTER TABLE users DROP CONSTRAINT later; INSERT INTO users VALUES (2, 'new')")
        self.assertNotIn("DELETE", self.restore("0002", said=["taken by 1 other row of users (id 2)"]).out)
        self.assertEqual([(copy["state"], copy["missing_rows"]) for copy in self.copies()], [("restored", 1)])
        self.sql("UPDATE users SET id = 9 WHERE id = 2")
        self.restore("0002")
        self.assertNotIn("incomplete", self.run_cli("dropped").out)

    def test_inserted_rows_are_counted_and_only_unchanged_ones_are_offered_for_removal(self):
        self.release(SEATS, "DELETE FROM seats; INSERT INTO seats (person) VALUES ('secret a'), ('secret b');")
        self.sql("UPDATE seats SET role = 'later' WHERE id = 5; INSERT INTO seats (person) VALUES ('secret c')")
        said = ["inserted 2 rows into seats", "seats_person_key have been taken by 3 other rows of seats (id 4, 5, 6)"]
        ended = self.restore("0002", code=REFUSED, said=said)
        self.assertNotIn("secret", ended.out)
        self.take_advice(ended, "syzygy dropped restore")
        self.assertEqual(
            self.sql("SELECT change, outcome, coalesce(blocked_by, new_values) ->> 'id' FROM changed_rows"),
            [*(("delete", "restorable", key) for key in "456"), *(("insert", "stays", key) for key in "45")],
        )
        self.take_advice(ended, "DELETE FROM")
        self.assertEqual(json.loads(self.restore("0002", "--output", "json").out)["inserted"], [{"table": "seats", "rows": 2}])
        self.assertEqual([role for _, _, role in self.rows("seats")], ["owner", "later", "member"])

    def test_duplicates_are_offered_for_removal_unless_another_row_needs_them(self):
        self.release(PERMISSIONS, "DELETE FROM kinds;")
        self.sql(
            "INSERT INTO kinds (name) VALUES ('a'), ('b'); INSERT INTO rights (kind, name) VALUES (3, 'view'), (4, 'view');"
            "INSERT INTO grants (permit) VALUES (4)"
        )
        self.take_advice(self.restore("0002", code=REFUSED), "DELETE FROM")
        self.restore("0002")
        self.assertEqual(self.rows("kinds") + self.rows("grants"), [(1, "a"), (4, "b"), (1, 1), (3, 4)])

    def test_a_child_is_no_duplicate_of_another_parents_child(self):
        self.release(PERMISSIONS + "INSERT INTO rights (kind, name) VALUES (1, 'edit');", "DELETE FROM kinds;")
        self.sql("INSERT INTO kinds (name) VALUES ('a'), ('b'); INSERT INTO rights (kind, name) VALUES (3, 'edit'), (4, 'edit')")
        self.take_advice(self.restore("0002", code=REFUSED), "DELETE FROM")
        self.restore("0002")
        self.assertEqual(self.sql("SELECT kind FROM rights WHERE name = 'edit' ORDER BY 1"), [(1,), (4,)])

    def test_a_row_with_a_value_in_a_newer_column_is_not_offered_for_removal(self):
        self.release(SEATS, "DELETE FROM seats; INSERT INTO seats (person) VALUES ('secret a'), ('secret b');")
        self.sql("ALTER TABLE seats ADD note text; UPDATE seats SET note = 'later' WHERE id = 5")
        self.take_advice(self.restore("0002"), "DELETE FROM")
        self.assertEqual(self.sql("SELECT id, note FROM seats ORDER BY id"), [(3, None), (5, "later")])

    def test_a_reference_to_a_row_that_was_deleted_since(self):
        self.release(
            USERS
            + """CREATE TABLE posts (id int PRIMARY KEY, author int REFERENCES users INITIALLY DEFERRED); INSERT INTO posts VALUES (1, 1), (2, 2);
            CREATE TABLE likes (post int REFERENCES posts ON DELETE CASCADE, fan int NOT NULL REFERENCES users); INSERT INTO likes VALUES (1, 2), (1, 1);""",
            "DELETE FROM posts;",
        )
        self.sql("DELETE FROM users WHERE id = 1")
        self.take_advice(self.restore("0002", said=["with NULL in that reference"]), "syzygy dropped restore 0002 --partial")
        self.assertEqual(self.rows("posts") + self.rows("likes"), [(1, None), (2, 2), (1, 2)])

    def test_rows_are_judged_again_after_the_restore_of_a_newer_copy(self):
        self.release(USERS, "UPDATE users SET name = 'x', fax = 'x' WHERE id > 0;")
        before = [(1, "ann", "111"), (2, "bob", None), (3, "cy", "333")]
        self.migrate(POST + "UPDATE users SET name = 'ann', fax = '111' WHERE id = 1; UPDATE users SET name = 'y' WHERE id = 2;")
        ended = self.restore("0002", "--partial", said=["Migration 0003 has changed 2 of these rows again"])
        self.take_advice(ended, "syzygy dropped restore changes_")
        self.sql("UPDATE users SET name = 'x' WHERE id = 3")  # the newer copy lacks this row, so it has returned for good
        self.assertNotIn("newer copy", self.restore("0002").out)
        self.assertEqual(self.rows("users"), [*before[:2], (3, "x", "333")])

    def stop_backfill(self, marker=""):
        self.configure()
        self.migrate(PRICES)
        if marker:
            self.migrate(BACKFILL % (marker, 10))
            self.ends(-signal.SIGKILL, self.run_cli("backfill", "run", *BATCHES, **KILLED))
        else:
            self.migrate(BACKFILL % (marker, 10), *BATCHES, code=-signal.SIGKILL, **KILLED)
        self.assertEqual(self.factors(), [1, 10])
        ended = self.restore("0002", said=["Backfill 0002 was unfinished, and is now cancelled"])
        self.assertEqual(self.factors(), [1])
        return ended

    def factors(self):
        return [factor for (factor,) in self.sql("SELECT DISTINCT n / id FROM prices ORDER BY 1")]

    def test_a_corrected_backfill_starts_again(self):
        self.stop_backfill()
        self.ends(0, self.run_cli("backfill", "resume", "0002", "--edited"))
        self.migrate(BACKFILL % ("", 100))
        self.assertEqual(self.factors(), [100])

    def test_the_same_backfill_waits_for_the_operator_and_starts_again(self):
        ended = self.stop_backfill()
        self.migrate(BACKFILL % ("", 10), code=FAILED, said=["cancelled by dropped restore"])
        self.take_advice(ended, "syzygy backfill resume")
        self.migrate(BACKFILL % ("", 10))
        self.assertEqual(self.factors(), [10])

    def test_a_worker_does_not_continue_a_restored_backfill(self):
        ended = self.stop_backfill(" background")
        self.ends(0, self.run_cli("backfill", "run"), "nothing to do")
        self.take_advice(ended, "syzygy backfill resume")
        self.sql("UPDATE syzygy.backfill SET lease_ms = 0")  # of the killed worker
        self.ends(0, self.run_cli("backfill", "run"))
        self.assertEqual(self.factors(), [10])
