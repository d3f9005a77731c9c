"""Forced row-level security stops a new foreign key only where it could hide an orphan."""

from .case import FAILED, POST, USERS, DroppedTest

NOTES = """CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1);
ALTER TABLE notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY own ON notes USING (id > 1);
"""
KEY = "ADD CONSTRAINT {0}_key FOREIGN KEY ({0}) REFERENCES users"


class NewColumns(DroppedTest):
    def setUp(self):
        super().setUp()
        self.migrate(USERS + NOTES)

    def test_a_key_on_a_column_that_is_still_null_is_added(self):
        forms = {
            "a": f"ALTER TABLE notes ADD a int; CREATE INDEX ON notes (a); CREATE TABLE other (id int); ALTER TABLE notes {KEY};",
            "b": f"ALTER TABLE notes ADD b int, {KEY};",
            "c": "ALTER TABLE notes ADD c int REFERENCES users;",
            "d": f"ALTER TABLE notes ADD d int; ALTER TABLE notes {KEY} NOT VALID; ALTER TABLE notes VALIDATE CONSTRAINT d_key;",
        }
        for column, form in forms.items():
            self.migrate(POST + form.format(column))
        self.assertEqual(self.sql("SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND convalidated"), [(len(forms),)])

    def test_a_key_on_a_column_that_may_have_values_is_refused(self):
        for before in (
            "ALTER TABLE notes ADD a int DEFAULT 9;",
            "CREATE DOMAIN ninth AS int DEFAULT 9; ALTER TABLE notes ADD a ninth;",
            "ALTER TABLE notes ADD a int; ALTER TABLE notes ALTER a TYPE bigint USING 9;",
            "ALTER TABLE notes ADD a int; INSERT INTO notes VALUES (2, 1);",
            f"ALTER TABLE notes ADD a int, {KEY.format('id')};",
        ):
            self.migrate(POST + f"{before} ALTER TABLE notes {KEY.format('a')};", code=FAILED, said=["row-level security"])
