"""With --database, `split`, `lint` and `check` find an unqualified table through the connection's search path."""

import unittest

from ..support.project import ProjectTest
from ..support.steps import git

TABLES = """
CREATE TYPE mood AS ENUM ('calm');
CREATE TABLE teams (id int PRIMARY KEY);
CREATE TABLE users (id int PRIMARY KEY, team int REFERENCES teams CHECK (team > 0), feeling mood);
CREATE INDEX by_team ON users (team DESC);
INSERT INTO teams VALUES (1);
INSERT INTO users VALUES (1, 1, 'calm');
"""
NAMESAKE = "CREATE TABLE users (team text CHECK (team <> ''), feeling date); CREATE INDEX by_team ON users (lower(team));"
DEFINITIONS = """SELECT pg_get_indexdef('other.by_team'::regclass)
UNION SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'other.users'::regclass ORDER BY 1"""
RENAME = "ALTER TABLE {} RENAME feeling TO temper;\n".format
SPLIT = ("split", "migrations/0001_change.sql")


class SearchPath(ProjectTest):
    def shop(self, change):
        shop = self.project(True, m0001_change=change)
        (shop.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\n')
        shop.sql(f"CREATE SCHEMA other; SET search_path = other; {TABLES}")
        shop.sql(NAMESAKE)
        shop.env["DATABASE_URL"] += "?search_path=other"
        return shop

    def split(self, shop, *flags, code=0):
        return self.ends(code, shop.run(*SPLIT, "--database", shop.env["DATABASE_URL"], *flags))

    def test_the_steps_use_the_working_schema_without_naming_it(self):
        change = RENAME("users") + "ALTER TABLE users ALTER team TYPE bigint;\n"
        shop = self.shop(change)
        self.assertNotRegex(self.split(shop, "--diff").out, r"\b(public|other)\.\w")
        definitions = shop.sql(DEFINITIONS)
        self.split(shop)
        self.ends(0, shop.run("migrate", "--local"))
        self.assertEqual(shop.sql("SELECT temper, team, pg_typeof(team)::text FROM other.users"), [("calm", 1, "bigint")])
        self.assertEqual(shop.sql(DEFINITIONS), definitions)

    def test_a_qualified_name_keeps_its_meaning(self):
        self.assertIn("temper other.mood", self.split(self.shop(RENAME("other.users")), "--diff").out)
        self.assertIn("temper date", self.split(self.shop(RENAME("public.users")), "--diff").out)

    def test_a_refusal_does_not_advise_the_given_flag(self):
        refused = self.ends(65, self.split(self.shop(RENAME("missing")), code=65), "check the name")
        self.assertNotIn("--database", refused.err)

    def test_a_foreign_key_to_a_namesake_needs_a_qualified_table(self):
        shop = self.shop("ALTER TABLE users ALTER team TYPE bigint;")
        shop.sql("CREATE TABLE teams AS TABLE other.teams; ALTER TABLE teams ADD PRIMARY KEY (id)")
        shop.sql("ALTER TABLE other.users ADD CONSTRAINT shared_team FOREIGN KEY (team) REFERENCES public.teams")
        refused = self.ends(65, self.split(shop, code=65), "constraint shared_team", "would be lost with it. Remove the cause, or apply")
        self.assertNotRegex(refused.err, "--database|ERROR")
        shop.site.write(m0001_change="ALTER TABLE other.users ALTER team TYPE bigint;")
        definitions = shop.sql(DEFINITIONS)
        self.split(shop)
        self.ends(0, shop.run("migrate", "--local"))
        self.assertEqual(shop.sql(DEFINITIONS), definitions)

    def test_a_small_namesake_does_not_excuse_blocking_a_large_table(self):
        for table, code in (("users", 1), ("public.users", 0)):
            shop = self.shop(f"CREATE INDEX by_feeling ON {table} (feeling);")
            shop.sql("INSERT INTO other.users (id) SELECT generate_series(2, 300000); ANALYZE")
            self.ends(code, shop.run("lint", "--database", shop.env["DATABASE_URL"]))
            (shop.root / "syzygy.toml").write_text('dir = "migrations"\n')  # with steps files, a small table is no excuse
            git(shop, "init")
            git(shop, "commit", "--allow-empty", "--message", "start")
            self.ends(code, shop.run("check", "--strict", "--base", "HEAD", "--database", shop.env["DATABASE_URL"]))


if __name__ == "__main__":
    unittest.main()
