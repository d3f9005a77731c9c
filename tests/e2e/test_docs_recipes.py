"""Ships each recipe of docs/recipes.md on PostgreSQL, and compares what each release gets with the recipe's table."""

import os
import re
import subprocess
import unittest
from pathlib import Path
from typing import NamedTuple

import psycopg

from .support.postgres import Postgres
from .support.processes import BOUND, ScratchDirectory

PAGE = Path(__file__).resolve().parents[2] / "docs" / "recipes.md"


class Row(NamedTuple):
    release: str
    statement: str
    during: str
    after: str


def blocks(section, language):
    return re.findall(rf"^```{language}\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)


def rows(section):
    return [Row(*cells) for cells in re.findall(r"^\| (\w+) \| `(.*?)` \| (.*?) \| (.*?) \|$", section, re.MULTILINE)]


def outcome(connection, statement):
    """As the tables write it: Works, Fails, or the first value of the result."""
    try:
        result = connection.execute(statement).pgresult
    except (psycopg.ProgrammingError, psycopg.IntegrityError):
        return "Fails"
    return f"`{result.get_value(0, 0).decode()}`" if result.ntuples else "Works"


class Project:
    """A repository on an empty database."""

    def __init__(self, directory, url):
        self.directory = Path(directory)
        self.url = url
        (self.directory / "migrations").mkdir()
        self.shell("git init -q -b main")

    def shell(self, script):
        functions = 'syzygy() { "$SYZYGY" "$@"; }; git() { command git -c user.name=test -c user.email=test@example.com "$@"; }\n'
        env = {**os.environ, "DATABASE_URL": self.url}
        done = subprocess.run(
            ["bash", "-ec", functions + script], cwd=self.directory, env=env, capture_output=True, text=True, timeout=BOUND
        )
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"

    def follow(self, section):
        """Writes the section's SQL to the file that its first line names, and runs its commands."""
        (migration,) = blocks(section, "sql")
        name, text = migration.removeprefix("-- ").split("\n", 1)
        (self.directory / name).write_text(text)
        self.shell("".join(blocks(section, "sh")))

    def migrate(self, stage):
        self.shell(f"syzygy migrate --local --dir migrations {stage}")


class Recipes(unittest.TestCase):
    def test_each_release_gets_what_the_table_says(self):
        introduction, *sections = re.split(r"^##+ ", PAGE.read_text(), flags=re.MULTILINE)
        recipes = [section for section in sections if blocks(section, "sql")]
        self.assertGreaterEqual(len(recipes), 10)
        server = Postgres()
        self.addCleanup(server.close)
        for number, recipe in enumerate(recipes):
            with self.subTest(recipe.splitlines()[0]):
                scratch = ScratchDirectory("recipe")
                self.addCleanup(scratch.close)
                server.create_database(f"recipe{number}")
                self.ship(Project(scratch.path, server.url.removesuffix("postgres") + f"recipe{number}"), introduction, recipe)

    def ship(self, project, introduction, recipe):
        table = rows(recipe)
        self.assertTrue(table)
        project.follow(introduction)
        project.migrate("--pre-deploy")
        project.shell("git add -A && git commit -qm shop")

        project.follow(recipe)
        project.shell("syzygy check migrations --base main && syzygy lint migrations --since main")
        project.migrate("--pre-deploy")
        with psycopg.connect(project.url, autocommit=True) as connection:
            self.assertEqual([outcome(connection, row.statement) for row in table], [row.during for row in table])
            project.migrate("--post-deploy")
            # Repeated inserts use another key, so that only the schema can reject them.
            repeated = [row.statement.replace("VALUES (2,", "VALUES (3,") for row in table]
            self.assertEqual([outcome(connection, statement) for statement in repeated], [row.after for row in table])


if __name__ == "__main__":
    unittest.main()
