"""What syzygy verify reads, which line it blames, and how it reports.

Run by ctest (e2e_verify_findings), and on the newest PostgreSQL by ./dev check verify. $SYZYGY names the binary.
"""

import json
import os
import subprocess
import unittest
import xml.etree.ElementTree
from pathlib import Path

from tests.e2e.support.postgres import SUPERUSER, _binaries
from tests.e2e.support.processes import BOUND
from tests.e2e.verify.project import POST, PRE, VerifyCase

TABLES = """CREATE TABLE users (id int PRIMARY KEY, name varchar(20), fax text, age int, seen timestamptz);
CREATE TABLE teams (id int PRIMARY KEY, title text);"""
JOIN = "SELECT name, title FROM users JOIN teams USING (id)"
AMBIGUOUS = "ALTER TABLE teams ADD COLUMN name text;"


class OutputTest(VerifyCase):
    def setUp(self):
        super().setUp()
        self.migrations(TABLES, AMBIGUOUS, "ALTER TABLE users DROP COLUMN fax;")
        self.flags = self.exported(
            (JOIN, "web", 1200), ("SELECT fax FROM users", "reports", 1), ("SELECT * FROM a_temporary_table", "web", 3)
        )

    def test_text(self):
        done = self.verify(*self.flags, code=1)
        self.assertIn(
            'migrations/0002_m.sql:1:19: error: breaks a query of role web (1200 calls): column reference "name" is ambiguous; '
            f"query: {JOIN} [broken-query]\n  1 | ALTER TABLE teams ADD COLUMN name text\n",
            done.stdout,
        )
        self.assertIn(
            "migrations/0003_m.sql:1:19: note: breaks a query of role reports (1 call), which must be gone by then: ", done.stdout
        )
        self.assertIn("assumed: privileges do not change for 2 of the statements", done.stdout)
        self.assertTrue(done.stdout.endswith("2 migrations, 2 statements checked, 1 unchecked: 1 error, 0 warnings, 1 note\n"), done.stdout)
        self.assertIn('unchecked: relation "a_temporary_table" does not exist', done.stderr)

    def test_every_other_format_has_the_finding_and_the_unchecked_count(self):
        def sarif(text):
            (run,) = json.loads(text)["runs"]
            return run["tool"]["driver"]["rules"][run["results"][0]["ruleIndex"]]["id"]

        readers = {
            "sarif": sarif,
            "gitlab": lambda text: json.loads(text)[0]["check_name"],
            "junit": lambda text: xml.etree.ElementTree.fromstring(text).find("*/testcase").get("name").split()[1],
            "github": lambda text: text.split("title=")[1].split("::")[0],
        }
        for name, rule_in in readers.items():
            with self.subTest(name):
                done = self.verify(*self.flags, "--output", name, code=1)
                self.assertEqual(rule_in(done.stdout), "broken-query")
                self.assertIn("2 statements checked, 1 unchecked", done.stderr)

    def test_a_baseline_survives_a_new_export(self):
        self.verify(*self.flags, "--write-baseline", "accepted")
        self.assertEqual(self.report(*self.exported((JOIN, "web", 9999)), "--baseline", "accepted")["inBaseline"], 1)

    def test_checking_nothing_fails(self):
        self.assertIn("0 statements checked, 1 unchecked", self.verify(*self.queries("SELECT * FROM elsewhere"), code=2).stderr)

    def test_a_file_of_queries_needs_the_minimum_coverage(self):
        for parameter in ("?", ":id", "%s"):
            with self.subTest(parameter):
                flags = self.queries("SELECT id FROM users", "SELECT 1", f"{JOIN} WHERE id = {parameter}")
                self.assertRegex(self.verify(*flags, code=2).stderr, r"only 50% of the queries .* Write parameters as \$1")
        self.assertEqual(self.report(*flags, "--min-coverage", "50")["callCoverage"], 50)

    def test_bad_input(self):
        self.queries(JOIN)
        for flags, scratch, said in (
            (("--workload", "queries.sql"), None, "Pass the id of the last one with --from"),
            (("--workload", "queries.sql", "--from", "0009"), None, "--from 0009 is not a migration"),
            (("--workload", "missing.json"), None, "missing.json"),
            ((*self.flags, "--schema", "migrations"), None, "--schema migrations cannot be read"),
            (self.flags, "sqlite:///scratch.db", "--scratch is not a PostgreSQL URL"),
            (self.flags, self.server.scratch_url.replace("@", ":hunter2@") + "_missing", "Check the database name in --scratch"),
        ):
            with self.subTest(said):
                error = self.verify(*flags, scratch=scratch, code=2).stderr
                self.assertIn(said, error)
                self.assertNotIn("hunter2", error)


class CheckingTest(VerifyCase):
    def test_normalised_statements_are_repaired(self):
        awkward = (
            "SELECT id FROM users WHERE name = 'ü' AND seen > now() - interval $1 day AND seen < timestamp with time zone $2",
            "SELECT EXTRACT($1 FROM seen), date $2, numeric(10, 2) $3, pg_catalog.text $4 FROM users",
            "SELECT count($1), $2 * $3, $7 IS NULL, json_build_object($8, id, $9, $10) FROM users GROUP BY id",
            "SELECT sum(CASE WHEN name = $1 THEN $2 ELSE $3 END), sum(CASE WHEN name = $4 THEN $5 END) FROM users",
            "UPDATE users SET age = v.age FROM (VALUES ($1, $2), ($3, $4)) v (id, age) WHERE users.id = v.id",
            "SELECT date_trunc($1, seen), age / $2 FROM users GROUP BY date_trunc($3, seen), age / $4",
            "SELECT DISTINCT age + $1 FROM users ORDER BY age + $2",
            "SELECT to_jsonb($1) FROM users, unnest($2) WHERE $3 IS NULL OR age = $3",
            "SELECT id FROM users WHERE seen - $1 > now() AND id IN ($2 /*, ... */)",
        )
        self.migrations(TABLES, PRE + "ALTER TABLE users RENAME TO people;")
        report = self.report(*self.queries(*awkward), code=1)
        self.assertEqual(report["uncheckedQueries"], [])
        self.assertEqual([one["queryLine"] for one in report["findings"]], list(range(1, len(awkward) + 1)))

    def test_each_problem_gets_its_own_line(self):
        self.migrations(
            TABLES + "\nCREATE TABLE events (id int, kind text) PARTITION BY RANGE (id);\nCREATE VIEW kinds AS SELECT kind FROM events;",
            PRE + "ALTER TABLE users ALTER COLUMN age SET DEFAULT 0,\n  DROP COLUMN fax;\nALTER TABLE users ADD COLUMN fax2 text;",
            # Broken only inside the transaction.
            PRE + "ALTER TABLE teams RENAME TO crews;\nALTER TABLE crews RENAME TO teams;\nDO $$ BEGIN\n" + AMBIGUOUS + "\nEND $$;",
            # The view's plan does not mention the table, which has no partitions.
            PRE + "ALTER TABLE users DROP COLUMN seen;\nALTER TABLE events DROP COLUMN kind CASCADE;\nCOMMENT ON TABLE users IS '';",
        )
        flags = self.queries("SELECT fax FROM users", JOIN, "SELECT title FROM teams", "SELECT seen FROM users", "SELECT * FROM kinds")
        places = [(one["queryLine"], one["migration"], one["line"]) for one in self.report(*flags, code=1)["findings"]]
        self.assertEqual(places, [(1, "0002", 3), (2, "0003", 4), (4, "0004", 2), (5, "0004", 3)])

    def test_the_pre_deploy_stage_runs_first(self):
        # In the directory's order, the join would never be ambiguous.
        self.migrations(TABLES, POST + "ALTER TABLE users DROP COLUMN name;", PRE + "-- syzygy:depends none\n" + AMBIGUOUS)
        self.assertEqual(self.found(*self.queries(JOIN), code=1), [("broken-query", "0003", 3)])

    def test_a_warning_fails_only_on_request(self):
        self.migrations(TABLES, "ALTER TABLE users ALTER COLUMN name TYPE varchar(40);")
        (finding,) = self.report(*self.queries(JOIN), "--warnings-as-errors", code=1)["findings"]
        self.assertEqual(finding["severity"], "warning")
        self.assertIn("column name changes from character varying(20) to character varying(40)", finding["message"])

    def test_an_unused_drop_stays_post_deploy(self):
        self.migrations(TABLES, "ALTER TABLE users DROP COLUMN fax;")
        plan = [os.environ["SYZYGY"], "plan", "migrations", "--output", "json"]
        before = subprocess.run(plan, cwd=self.root, check=True, capture_output=True, text=True, timeout=BOUND).stdout
        self.assertEqual(self.found(*self.queries(JOIN)), [])
        self.assertIn("post_deploy", before.lower())
        self.assertEqual(subprocess.run(plan, cwd=self.root, check=True, capture_output=True, text=True, timeout=BOUND).stdout, before)

    def test_a_recreated_enum_and_a_column_that_a_trigger_fills_are_harmless(self):
        self.migrations(
            "CREATE TYPE mood AS ENUM ('a'); CREATE TABLE posts (id int, mood mood);",
            PRE + "ALTER TYPE mood RENAME TO old_mood; CREATE TYPE mood AS ENUM ('a', 'b');\n"
            "ALTER TABLE posts ALTER COLUMN mood TYPE mood USING mood::text::mood, ADD COLUMN slug text NOT NULL;\n"
            "CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.slug := NEW.id; RETURN NEW; END $$;\n"
            "CREATE TRIGGER fill BEFORE INSERT ON posts FOR EACH ROW EXECUTE FUNCTION fill();",
        )
        self.assertEqual(self.found(*self.queries("INSERT INTO posts (id, mood) VALUES ($1, $2) RETURNING mood")), [])

    def test_the_files_that_split_writes(self):
        self.migrations(TABLES, "ALTER TABLE users ALTER COLUMN age TYPE bigint;\nALTER TABLE users RENAME COLUMN fax TO telefax;")
        split = [os.environ["SYZYGY"], "split", "migrations/0002_m.sql", "--bridge-renames"]
        subprocess.run(split, cwd=self.root, check=True, capture_output=True, timeout=BOUND)
        findings = self.report(*self.queries("SELECT age FROM users", "INSERT INTO users (id, fax) VALUES ($1, $2)"))["findings"]
        self.assertEqual({(one["rule"], one["queryLine"]) for one in findings}, {("result-type", 1), ("must-be-gone", 2)})

    def test_a_dump_brings_grants_that_no_migration_has(self):
        self.server.create_database("production")
        self.sql(
            "CREATE ROLE deployer; CREATE ROLE web; CREATE SCHEMA shop AUTHORIZATION deployer; SET ROLE deployer; SET search_path = shop;"
            "GRANT USAGE ON SCHEMA shop TO web; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO web;"
            f"{TABLES} CREATE VIEW names AS SELECT name FROM users",
            "production",
        )
        dump = [
            Path(_binaries(), "pg_dump"),
            "--schema-only",
            "-f",
            self.root / "schema.sql",
            self.server.url_of("production", SUPERUSER),
        ]
        subprocess.run(dump, check=True, timeout=BOUND)
        self.sql("DROP DATABASE production")
        self.sql("DROP ROLE deployer, web")
        self.migrations(
            "SELECT 1 / 0;", PRE + "DROP VIEW names;\nCREATE VIEW names AS SELECT name FROM users;\nREVOKE ALL ON teams FROM web;"
        )
        flags = self.exported((JOIN, "web", 1), ("SELECT name FROM names", "web", 1))
        self.assertIn("pg_dump --schema-only with --schema", self.verify(*flags, code=2).stderr)
        scratch = self.server.scratch_url + "?role=deployer&search_path=shop"
        self.assertEqual(self.found(*flags, "--schema", "schema.sql", scratch=scratch, code=1), [("broken-query", "0002", 4)])

    def test_a_role_gets_its_search_path(self):
        self.migrations(
            "CREATE ROLE web; CREATE SCHEMA shop; ALTER ROLE web SET search_path = shop; SET LOCAL search_path = shop;\n" + TABLES,
            "ALTER TABLE shop.teams ADD COLUMN name text;",
        )
        self.assertEqual(self.found(*self.exported((JOIN, "web", 1)), code=1), [("broken-query", "0002", 1)])


if __name__ == "__main__":
    unittest.main()
