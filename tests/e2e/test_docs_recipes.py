"""Ships each schema change of docs/recipes.md on PostgreSQL, and compares what each release gets with the recipe's table."""

import re
import subprocess
import unittest
from contextlib import closing
from typing import NamedTuple

import psycopg

from .support.manual import Block, ExampleTest, as_command, code_blocks, page, sections
from .support.postgres import Postgres
from .support.processes import BOUND


class Row(NamedTuple):
    statement: str
    during: str
    after: str


def rows(section):
    return [Row(*cells) for cells in re.findall(r"^\| \w+ \| `(.*?)` \| (.*?) \| (.*?) \|$", section, re.MULTILINE)]


def outcome(connection, statement):
    """As the tables write it: Works, Fails, or the first value of the result."""
    try:
        result = connection.execute(statement).pgresult
    except (psycopg.ProgrammingError, psycopg.IntegrityError, psycopg.DataError):
        return "Fails"
    return f"`{result.get_value(0, 0).decode()}`" if result.ntuples else "Works"


def script_of(section):
    """The section's commands, after writing its SQL to the file that the first line names."""
    return "".join(as_command(block).content for block in code_blocks(section))


class Recipes(ExampleTest):
    def test_each_release_gets_what_the_table_says(self):
        parts = sections(page("docs/recipes.md"))
        recipes = {title: section for title, section in parts.items() if title and "```sql" in section}
        self.assertGreaterEqual(len(recipes), 10)
        server = Postgres()
        self.addCleanup(server.close)
        for number, (title, recipe) in enumerate(recipes.items()):
            with self.subTest(title):
                server.create_database(f"recipe{number}")
                self.ship(server.url.removesuffix("postgres") + f"recipe{number}", parts[""], recipe)

    def test_a_drop_is_undone(self):
        parts = sections(page("docs/recipes.md"))
        server = self.enterContext(closing(Postgres()))
        shop = Block("sh", f"syzygy init\n{script_of(parts[''])}syzygy migrate --local\n")
        drill = [block for block in code_blocks(sections(page("docs/undo.md"))["Roll back after a drop"]) if block.language]
        self.follow([shop, *drill], DATABASE_URL=server.url, SYZYGY_DIR="migrations")
        with server.connect("postgres") as connection:
            self.assertEqual(connection.execute("SELECT visits FROM users").fetchall(), [(3,)])
            # The manual's reset leaves none of the dropped values behind.
            connection.execute(code_blocks(sections(page("docs/history.md"))["Reset a schema"])[0].content)
            self.assertEqual(connection.execute("SELECT nspname FROM pg_namespace WHERE nspname LIKE 'syzygy%'").fetchall(), [])

    def ship(self, url, introduction, recipe):
        here, env = self.empty_directory(DATABASE_URL=url, SYZYGY_DIR="migrations")

        def shell(script):
            done = subprocess.run(["bash", "-ec", script], cwd=here, env=env, capture_output=True, text=True, timeout=BOUND)
            self.assertEqual(done.returncode, 0, f"{script}\n{done.stdout}{done.stderr}")

        shell(f"git init -q -b main; syzygy init\n{script_of(introduction)}syzygy migrate --local; git add .; git commit -qm shop")
        shell(f"{script_of(recipe)}syzygy check --base main; syzygy lint --since main; syzygy migrate --local --pre-deploy")
        table = rows(recipe)
        self.assertTrue(table)
        with psycopg.connect(url, autocommit=True) as connection:
            self.assertEqual([outcome(connection, row.statement) for row in table], [row.during for row in table])
            shell("syzygy migrate --local --post-deploy")
            # Repeated inserts use another key, so that only the schema can reject them.
            repeated = [row.statement.replace("VALUES (2,", "VALUES (3,") for row in table]
            self.assertEqual([outcome(connection, statement) for statement in repeated], [row.after for row in table])


class MoveToAnotherTable(ExampleTest):
    """The recipe's triggers. Each situation starts from user 1, whose number is 555-0100, and is rolled back."""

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
    }  # fmt: skip

    def setUp(self):
        parts = sections(page("docs/recipes.md"))
        self.triggers, self.backfill, self.drop = (block.content for block in code_blocks(parts["Move a column to another table"]))
        server = self.enterContext(closing(Postgres()))
        self.connection = self.enterContext(server.connect("postgres"))
        self.connection.execute(code_blocks(parts[""])[0].content)
        self.connection.execute(self.triggers)
        # As a real table would have further columns, and Django's foreign keys are deferred.
        self.connection.execute("ALTER TABLE faxes ADD COLUMN label text, ALTER CONSTRAINT faxes_user_id_fkey DEFERRABLE")

    def assert_both_releases_read(self, expected):
        old = "SELECT id, fax FROM users ORDER BY id"
        new = "SELECT id, number, label FROM users FULL JOIN faxes ON user_id = id ORDER BY id"
        self.assertEqual(self.connection.execute(old).fetchall(), [row[:2] for row in expected])
        self.assertEqual(self.connection.execute(new).fetchall(), expected)

    def test_each_release_reads_the_last_write(self):
        self.connection.execute(self.backfill)
        self.connection.execute("UPDATE faxes SET label = 'kept'")
        for title, (statements, expected) in self.SITUATIONS.items():
            with self.subTest(title), self.connection.transaction(force_rollback=True):
                self.connection.execute(statements)
                self.assert_both_releases_read(expected)

    def test_a_key_that_moves_behind_the_backfill_is_copied(self):
        self.connection.execute("UPDATE users SET id = 0")
        self.connection.execute(self.drop)
        self.assertEqual(self.connection.execute("SELECT user_id, number FROM faxes").fetchall(), [(0, "555-0100")])


if __name__ == "__main__":
    unittest.main()
