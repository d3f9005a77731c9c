"""Ships each schema change of docs/recipes.md on PostgreSQL, and compares what each release gets with the recipe's table."""

import re
import subprocess
import unittest
from contextlib import closing
from typing import NamedTuple

import psycopg

from ..support.manual import Block, ExampleTest, as_command, code_blocks, page, sections
from ..support.postgres import Postgres
from ..support.processes import BOUND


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

    def test_a_delete_is_undone(self):
        server = self.enterContext(closing(Postgres()))
        shop = Block("sh", f"syzygy init\n{script_of(sections(page('docs/recipes.md'))[''])}syzygy migrate --local\n")
        self.follow(
            [shop, *code_blocks(sections(page("docs/undo.md"))["Undo an UPDATE or DELETE"])],
            DATABASE_URL=server.url,
            SYZYGY_DIR="migrations",
        )

    def test_a_value_moves_over_three_releases(self):
        parts = sections(page("docs/recipes.md"))
        server = self.enterContext(closing(Postgres()))
        # Before the copy, new code writes both places, and old code then changes only its own.
        writes = """UPDATE users SET fax = 'new', contact = '{"fax": "new", "city": "Bern"}'; UPDATE users SET fax = 'old';
            UPDATE orders SET user_id = 2; INSERT INTO buyers VALUES (1, 2); UPDATE orders SET user_id = 3"""
        shell = self.ship(server.url, parts[""], parts["Move a value over several releases"], writes)
        shell("""git add .; git commit -qm first
            echo 'ALTER TABLE users DROP fax; ALTER TABLE orders DROP user_id;' > migrations/0005_drop.sql
            syzygy split; syzygy migrate --local --pre-deploy; syzygy migrate --local --post-deploy""")
        with server.connect("postgres") as connection:
            found = connection.execute("SELECT contact, user_id FROM users, buyers").fetchall()
        self.assertEqual(found, [({"fax": "old", "city": "Bern"}, 3)])

    def ship(self, url, introduction, recipe, last_writes=""):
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
            connection.execute(last_writes)
            shell("syzygy migrate --local --post-deploy")
            # Repeated inserts use another key, so that only the schema can reject them.
            repeated = [row.statement.replace("VALUES (2,", "VALUES (3,") for row in table]
            self.assertEqual([outcome(connection, statement) for statement in repeated], [row.after for row in table])
        return shell


if __name__ == "__main__":
    unittest.main()
