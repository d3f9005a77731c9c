"""Ships pairs of the manual's recipes as two releases, the second during the hold of the first.

The second must ship, and end as psql leaves the two files. If it has to wait for the first, its branch must have said so. The suite runs
a sample that SYZYGY_SEED chooses, and `./dev check long` every pair."""

import itertools
import os
import random
import re
import shlex
import shutil
import sys
import unittest
from collections import Counter
from typing import NamedTuple

import psycopg

from ..support.manual import GIT_SETTINGS, code_blocks, page, sections
from ..support.project import ProjectTest
from ..support.size import LONG

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
SAMPLE = 8
NOTE = "must wait for the post-deploy"

# Names that `split` gives to its indexes and constraints, and the order of columns, may differ from psql's.
SCHEMA = """
SELECT format('%s.%s %s %s %s', table_name, column_name, data_type, is_nullable, column_default) FROM information_schema.columns
WHERE table_schema = 'public'
UNION ALL SELECT format('%s %s', conrelid::regclass, pg_get_constraintdef(oid)) FROM pg_constraint
WHERE connamespace = 'public'::regnamespace AND contype <> 'n'
UNION ALL SELECT tgname FROM pg_trigger JOIN pg_class ON pg_class.oid = tgrelid WHERE relnamespace = 'public'::regnamespace AND NOT tgisinternal
ORDER BY 1"""


class Recipe(NamedTuple):
    files: list[str]  # the SQL of each
    answers: list[str] = []  # the flags of `split`
    plain: str = ""  # for psql, if it differs


def recipes_of_the_manual():
    found = {}
    for title, section in sections(page("docs/recipes.md")).items():
        blocks = code_blocks(section)
        files = [block.content.split("\n", 1)[1] for block in blocks if block.language == "sql"]
        words = shlex.split("".join(block.content for block in blocks if block.language == "sh"))
        if files:
            found[title] = Recipe(files, [word for word in words[2:] if not word.endswith(".sql")])
    return found


RECIPES = recipes_of_the_manual()
(FIRST_MIGRATION,) = RECIPES.pop("").files
# psql has no --default.
RECIPES["Add a required column"] = RECIPES["Add a required column"]._replace(
    plain="ALTER TABLE users ADD plan text NOT NULL DEFAULT 'free'; ALTER TABLE users ALTER plan DROP DEFAULT;"
)
# Those of other pages, and the same changes to a second table, so that more pairs share one.
RECIPES |= {
    "Recount": Recipe(
        ["ALTER TABLE users ADD orders_count integer NOT NULL DEFAULT 0;\n"
         "UPDATE users SET orders_count = (SELECT count(*) FROM orders WHERE orders.user_id = users.id);"],
        ["--stage", "both"],
    ),
    "Backfill users": Recipe(["-- syzygy:backfill\nUPDATE users SET visits = length(name) WHERE visits IS DISTINCT FROM length(name);"]),
    "Unique name": Recipe(["ALTER TABLE users ADD CONSTRAINT users_name UNIQUE (name);"], ["--stage", "post_deploy"]),
    "Unique fax": Recipe(["ALTER TABLE users ADD CONSTRAINT users_fax UNIQUE (fax);"], ["--stage", "pre_deploy"]),
    "New table": Recipe(["CREATE TABLE notes (id bigint PRIMARY KEY, author bigint REFERENCES users);"]),
    "New column": Recipe(["ALTER TABLE orders ADD note text;"]),
}  # fmt: skip

# These share a table, but no column or key.
INDEPENDENT = [
    ("Backfill users", "Drop a column"),
    ("Backfill users", "Move a column to another table"),
    ("Backfill users", "Recount"),
    ("Recount", "Change a type"),
    ("Move a column to another table", "Add a required column"),
    ("Move a column to another table", "Rename a column"),
    ("Unique name", "New table"),
    ("Unique name", "Unique fax"),
]
DEPENDENT = [("Drop a column", "Rename a table"), ("Backfill users", "Change a type"), ("Backfill rows", "Change what the values mean")]


class ReleasePairs(ProjectTest):
    def git(self, project, *arguments):
        self.ends(0, project._run(["git", *arguments], **GIT_SETTINGS))

    def merge(self, project):
        self.git(project, "add", "migrations", "syzygy.toml")
        self.git(project, "commit", "-qm", "release")

    def write(self, project, recipe):
        """Returns the result of `split`, which also checks the branch."""
        for sql in recipe.files:
            number = len(list(project.dir.glob("*.sql"))) + 1
            (project.dir / f"{number:04}_change.sql").write_text(sql)
        return project.run("split", *recipe.answers)

    def state(self, connection):
        tables = connection.execute("SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1").fetchall()
        rows = {table: connection.execute(f"SELECT to_jsonb(t) FROM {table} t ORDER BY 1").fetchall() for (table,) in tables}
        return connection.execute(SCHEMA).fetchall(), rows

    def plain_result(self, *recipes):
        """None if the recipes exclude each other, as two drops of one column do."""
        with self.postgres.connect("postgres") as connection, connection.transaction(force_rollback=True):
            try:
                connection.execute(FIRST_MIGRATION + "".join(recipe.plain or "".join(recipe.files) for recipe in recipes))
            except psycopg.Error:
                return None
            return self.state(connection)

    def during_hold_of(self, first):
        return self.during_hold(FIRST_MIGRATION, RECIPES[first])

    def during_hold(self, tables, recipe):
        project = self.project(True, m0001_shop=tables)
        (project.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\nsteps_format = 2\n')
        self.git(project, "init", "-qb", "main")
        self.merge(project)
        self.ends(0, project.run("migrate", "--local"))
        self.ends(0, self.write(project, recipe))
        self.merge(project)
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        return project

    def ship(self, first, second):
        """Returns what became of the second release."""
        expected = self.plain_result(RECIPES[first], RECIPES[second])
        if expected is None:
            return "psql fails"
        project = self.during_hold_of(first)
        shutil.copytree(project.dir, project.root / "first")

        branch = self.write(project, RECIPES[second])
        if branch.code != 0:
            self.ends(65, branch)
            return "stopped on its branch"
        deployed = project.run("migrate", "--local", "--pre-deploy")
        self.assertEqual(deployed.code != 0, NOTE in re.sub(r"\s+", " ", branch.out + branch.err), f"{branch}\n{deployed}")
        if deployed.code != 0:
            self.ends(65, deployed)
            self.ends(0, project.run("migrate", "--local", "--post-deploy", "--dir", "first"))
            self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        self.ends(0, project.run("migrate", "--local", "--post-deploy"))
        with psycopg.connect(project.env["DATABASE_URL"]) as connection:
            self.assertEqual(self.state(connection), expected)
        return "waits, as announced" if deployed.code else "ships"

    def test_changes_to_other_columns_and_keys_ship_during_the_hold(self):
        for pair in INDEPENDENT:
            with self.subTest(pair):
                self.assertEqual(self.ship(*pair), "ships")

    def test_a_real_dependency_is_announced(self):
        for pair in DEPENDENT:
            with self.subTest(pair):
                self.assertEqual(self.ship(*pair), "waits, as announced")

    def test_a_statement_waits_if_it_can_meet_the_pending_one_unseen(self):
        function = "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {}; RETURN NEW; END $$;"
        in_a_block = "DO $$ BEGIN EXECUTE format('CREATE TRIGGER f BEFORE UPDATE ON %I FOR EACH ROW EXECUTE FUNCTION f()', 't'); END $$;"
        on_other = "CREATE TRIGGER f BEFORE UPDATE ON o FOR EACH ROW EXECUTE FUNCTION f();"
        for earlier, later, code in [
            ("", "UPDATE t SET c = b", 0),
            ("", "WITH changed AS (UPDATE t SET id = 0) UPDATE o SET n = 1", 65),
            ("", "ALTER TABLE t ALTER b DROP NOT NULL", 0),
            ("", "ALTER TABLE t ALTER id DROP NOT NULL", 65),
            (function.format("NEW.b := NEW.a") + in_a_block, "UPDATE t SET c = b", 65),
            (function.format("UPDATE t SET c = a") + on_other, "UPDATE o SET n = (SELECT max(b) FROM t)", 65),
            ("CREATE RULE r AS ON UPDATE TO t DO ALSO UPDATE o SET n = NEW.a;", "UPDATE t SET c = b", 65),
            ("CREATE FUNCTION total(t) RETURNS int LANGUAGE sql AS 'SELECT $1.a';", "UPDATE t SET c = t.total", 65),
        ]:
            with self.subTest(earlier=earlier, later=later):
                tables = "CREATE TABLE t (id int NOT NULL, a int NOT NULL, b int NOT NULL, c int); CREATE TABLE o (n int);"
                project = self.project(True, m0001_tables=f"-- syzygy:stage pre_deploy\n{tables}{earlier}")
                self.ends(0, project.run("migrate", "--local"))
                (project.dir / "0002_pending.sql").write_text("-- syzygy:stage post_deploy\nUPDATE t SET a = id;")
                (project.dir / "0003_later.sql").write_text(f"-- syzygy:stage pre_deploy\n{later};")
                self.ends(code, project.run("migrate", "--local", "--pre-deploy"), "depends on" if code else "0003")

    def test_an_enum_gains_a_value_during_the_move_of_its_column(self):
        tables = "CREATE TYPE tier AS ENUM ('free'); CREATE TABLE users (id bigint PRIMARY KEY, plan tier);"
        move = """CREATE TABLE plans (user_id bigint PRIMARY KEY REFERENCES users ON DELETE CASCADE, name tier);
INSERT INTO plans (user_id, name) SELECT id, plan FROM users;
ALTER TABLE users DROP COLUMN plan;"""
        project = self.during_hold(tables, Recipe([move], ["--stage", "pre_deploy"]))
        self.assertNotIn(NOTE, self.ends(0, self.write(project, Recipe(["ALTER TYPE tier ADD VALUE 'paid';"]))).out)
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"), "0003")
        self.ends(0, project.run("migrate", "--local", "--post-deploy"), "0002")

    def test_a_rename_is_not_declared_independent_of_a_pending_step(self):
        project = self.during_hold_of("Add a required column")
        self.ends(0, self.write(project, RECIPES["Rename a table"]), NOTE)
        refused = self.ends(65, project.run("migrate", "--local", "--pre-deploy"))
        self.assertNotIn("syzygy:depends", refused.err)
        rename = project.dir / "0003_change.sql"
        rename.write_text("-- syzygy:depends none\n" + rename.read_text())
        self.ends(65, project.run("split", *RECIPES["Rename a table"].answers), "lets this rename run before post-deploy migration 0002")

    def test_a_step_that_a_merged_migration_has_waited_for_gets_no_note(self):
        project = self.during_hold_of("Drop a column")
        self.ends(0, self.write(project, Recipe(["ALTER TABLE users ADD fax bigint;"])), NOTE)
        self.merge(project)
        self.assertNotIn(NOTE, self.ends(0, self.write(project, Recipe(["CREATE INDEX users_fax ON users (fax);"]))).out)

    def test_the_note_covers_each_recent_migration(self):
        project = self.during_hold_of("Drop a column")
        self.ends(0, self.write(project, RECIPES["Backfill rows"]))
        self.merge(project)
        self.ends(
            0, self.write(project, RECIPES["Rename a table"]), "0004_change.sql must wait for the post-deploy stage of 0002_change.sql"
        )

    def test_no_pair_is_refused_without_a_note(self):
        pairs = list(itertools.permutations(RECIPES, 2))
        outcomes = Counter()
        for pair in pairs if LONG else random.Random(SEED).sample(pairs, SAMPLE):
            with self.subTest(pair, seed=SEED):
                outcome = self.ship(*pair)
                outcomes[outcome] += 1
                if outcome not in ("ships", "psql fails"):
                    print(f"{pair}: {outcome}", file=sys.stderr)
        print(dict(outcomes), file=sys.stderr)
        self.assertIn("ships", outcomes)


if __name__ == "__main__":
    unittest.main()
