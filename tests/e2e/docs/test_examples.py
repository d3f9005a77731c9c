"""Runs the examples of the README and the guide, and the manual's examples that need no PostgreSQL."""

import re
import sqlite3
import unittest
from collections import Counter
from contextlib import closing

from ..support.manual import Block, ExampleTest, as_command, code_blocks, page, sections, stable_lines
from ..support.postgres import Postgres
from ..support.processes import free_port


class Examples(ExampleTest):
    def test_the_readmes_rename_works_in_an_empty_directory(self):
        migrations = self.follow(code_blocks(sections(page("README.md"))["Rename a column"])) / "example/migrations"
        self.assertEqual({file.name for file in migrations.iterdir()}, {"0001_users.sql", "0002_full_name.sql", "0002_full_name.steps"})
        self.assertEqual((migrations / "0002_full_name.sql").read_text(), "ALTER TABLE users RENAME COLUMN name TO full_name;\n")

    def test_the_readme_opens_with_three_regions_that_migrate_once(self):
        example, output = code_blocks(sections(page("README.md"))[""])
        here = self.follow([example])

        def lines(text):
            """The regions arrive and finish in any order, and may all be there before the first says so."""
            return Counter(line for line in stable_lines(re.sub(r"\b(eu|us|ap)\b", "REGION", text)) if " here: " not in line)

        printed = lines((here.parent / "output-0").read_text())
        self.assertEqual({line: printed[line] for line in lines(output.content)}, lines(output.content), printed)

    def test_a_tool_for_mysql_runs_once_with_its_own_url(self):
        (example,) = code_blocks(sections(page("docs/comparison.md"))["MySQL"])
        script = f"""\
printf '#!/bin/sh\\necho "$1 $DATABASE_URL" >> runs' > ../flyway && chmod +x ../flyway
syzygyd --store memory: &
for region in eu us ap; do SYZYGY_REGION=$region {example.content.strip()} & regions+=($!); done
for region in "${{regions[@]}}"; do wait $region; done
kill %1
"""
        url = f"mysql://127.0.0.1:{free_port()}/shop"
        here = self.follow([Block("sh", script)], COMMIT="v2", DATABASE_URL=url)
        self.assertEqual((here / "runs").read_text(), f"migrate {url}\n")

    def test_local_development(self):
        here = self.follow(code_blocks(page("docs/local.md")))
        with closing(sqlite3.connect(here / "app.db")) as database:
            self.assertEqual([row[1] for row in database.execute("PRAGMA table_info(users)")], ["id", "email"])

    def test_undoing_or_correcting_a_merged_migration(self):
        merged = """\
git init -qb main && syzygy init
echo "CREATE TABLE users (id int, fax text, pager text);" > migrations/0001_users.sql && git add . && git commit -qm "Add users"
echo "ALTER TABLE users DROP COLUMN fax;" > migrations/0002_fax.sql && git add . && git commit -qm "Drop fax"
"""
        here = self.follow([Block("sh", merged), *code_blocks(sections(page("docs/undo.md"))["Withdraw or correct a merged migration"])])
        self.assertRegex((here / "migrations/0002_fax.sql").read_text(), "^-- corrects sha256:.* because wrong column\nALTER")


class Guide(ExampleTest):
    def setUp(self):
        self.server = Postgres()
        self.addCleanup(self.server.close)

    def columns_after(self, text):
        self.follow(code_blocks(text), DATABASE_URL=self.server.url)
        with self.server.connect("postgres") as connection:
            return [column.name for column in connection.execute("SELECT * FROM users").description]

    def cleanup(self):
        """The end of the guide. A recipe starts another number of instances, so only the failures are compared."""
        guide = page("docs/guide.md")
        return guide[guide.index("Stop the daemon") :].replace("0 queries failed, 4 instances served", "0 queries failed, ...")

    def continued_by(self, recipe):
        """The guide up to the first region's release, then the recipe, then the guide's cleanup."""
        guide = page("docs/guide.md")
        return guide[: guide.index("## 6. ")] + sections(page("docs/recipes.md"))[recipe] + self.cleanup()

    def test_it_ships_a_rename(self):
        self.assertEqual(self.columns_after(page("docs/guide.md")), ["id", "full_name"])

    def test_rolling_back(self):
        self.assertEqual(self.columns_after(self.continued_by("Roll back")), ["id", "name", "full_name"])

    def test_a_required_column_is_shipped_and_rolled_back(self):
        guide = page("docs/guide.md")
        recipe = [as_command(block) for block in code_blocks(sections(page("docs/recipes.md"))["Add a required column"])]
        release = Block("sh", "syzygy check --base main && git add . && git commit -qm plan\npipeline eu v2\n")
        old_insert = Block("sh", """psql "$DATABASE_URL" -c "INSERT INTO users VALUES (2, 'Bo')"\n""")
        roll_back = code_blocks(sections(page("docs/recipes.md"))["Roll back"])
        start, end = code_blocks(guide[: guide.index("## 4. ")]), code_blocks(self.cleanup())
        self.follow([*start, *recipe, release, *roll_back, old_insert, *end], DATABASE_URL=self.server.url)
        with self.server.connect("postgres") as connection:
            self.assertEqual(connection.execute("SELECT plan FROM users").fetchall(), [("free",), ("free",)])

    def test_a_hotfix(self):
        self.assertEqual(self.columns_after(self.continued_by("Ship a hotfix")), ["id", "name", "full_name", "locked"])

    def test_a_staging_environment(self):
        self.assertEqual(self.columns_after(self.continued_by("Add a staging or preview environment")), ["id", "name", "full_name"])
        with self.server.connect("staging") as connection:
            self.assertEqual([column.name for column in connection.execute("SELECT * FROM users").description], ["id", "full_name"])

    def test_adding_a_region(self):
        self.assertEqual(self.columns_after(self.continued_by("Add a region")), ["id", "name", "full_name"])

    def test_retiring_a_region(self):
        self.assertEqual(self.columns_after(self.continued_by("Retire a region")), ["id", "name", "full_name"])


if __name__ == "__main__":
    unittest.main()
