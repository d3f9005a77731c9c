"""A branch with several migrations: split --since, the settings for data and functions, and lint with little memory or a database."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory

TABLES = """CREATE TABLE users (id bigint PRIMARY KEY, email text, note text);
CREATE TABLE teams (id bigint PRIMARY KEY, name text);
CREATE FUNCTION add_table(name text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE format('CREATE TABLE %I ()', name); END $$;
"""


class Branch(unittest.TestCase):
    def setUp(self):
        scratch = ScratchDirectory("branch")
        self.addCleanup(scratch.close)
        self.root = Path(scratch.path)
        (self.root / "m").mkdir()
        self.write("m/0001_tables.sql", TABLES)
        for words in (["init"], ["add", "."], ["commit", "-m", "base"]):
            git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
            subprocess.run(git, cwd=self.root, check=True, capture_output=True, timeout=60)

    def write(self, name, text):
        (self.root / name).write_text(text)

    def files(self):
        return {path.name: path.read_text() for path in sorted((self.root / "m").iterdir())}

    def syzygy(self, *words, code=0):
        done = subprocess.run([os.environ["SYZYGY"], *words], cwd=self.root, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def stages(self):
        verdict = json.loads(self.syzygy("check", "m", "--base", "HEAD", "--output", "json").stdout)
        return [[Path(file).name[:4] for file in verdict[stage]] for stage in ("pre_deploy", "post_deploy")]


class SplitSinceTest(Branch):
    def setUp(self):
        super().setUp()
        self.write(
            "m/0002_users.sql",
            "ALTER TABLE users ADD born date;\n-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP email;\n",
        )
        self.write(
            "m/0003_teams.sql",
            "ALTER TABLE teams ADD size int;\n-- syzygy:ignore dropped-data because it is unused\nALTER TABLE teams DROP name;\n",
        )

    def test_one_command_splits_every_file(self):
        before = self.files()
        self.syzygy("split", "m", "--since", "HEAD", "--check", code=1)
        self.assertIn("+++ m/0005_drop_teams_name.sql", self.syzygy("split", "m", "--since", "HEAD", "--diff").stdout.replace("b/m/", "m/"))
        self.assertEqual(self.files(), before)
        self.syzygy("split", "--dir", "m", "--since", "HEAD")
        self.assertEqual(self.stages(), [["0002", "0003"], ["0004", "0005"]])
        after = self.files()
        self.assertEqual(after["0001_tables.sql"], TABLES)
        self.syzygy("split", "m", "--since", "HEAD")
        self.assertEqual(self.files(), after)

    def test_a_refused_file_does_not_hold_back_the_others(self):
        self.write("m/0002_users.sql", "ALTER TABLE users RENAME email TO mail;\n")
        self.assertIn("m/0002_users.sql:1", self.syzygy("split", "m", "--since", "HEAD", code=65).stderr)
        self.assertEqual(list(self.files())[-1], "0004_drop_teams_name.sql")

    def test_bad_arguments_write_nothing(self):
        before = self.files()
        self.assertIn("no-such", self.syzygy("split", "m", "--since", "no-such", code=2).stderr)
        self.assertIn("--dir", self.syzygy("split", "--since", "HEAD", code=2).stderr)
        self.assertIn("--since", self.syzygy("split", "m", code=2).stderr)
        self.assertEqual(self.files(), before)


class SettingsTest(Branch):
    def test_each_question_names_the_setting_that_answers_it(self):
        self.write("m/0002_table.sql", "SELECT add_table('more');\n")
        self.write("m/0003_rows.sql", "UPDATE users SET note = 'x' WHERE id = 1;\n")
        self.assertIn('[stages.function] "add_table"', self.syzygy("lint", "m", code=1).stdout)
        self.write("syzygy.toml", '[stages.function]\n"public.add_table" = "pre_deploy"\n')
        self.assertIn("[stages] data", self.syzygy("check", "m", "--base", "HEAD", code=65).stdout)
        self.write("syzygy.toml", '[stages]\ndata = "post_deploy"\n[stages.function]\nadd_table = "pre_deploy"\n')
        self.assertEqual(self.stages(), [["0002"], ["0003"]])

    def test_bad_settings_are_refused(self):
        for text, message in (
            ('[stages]\ndata = "later"', "[stages] data"),
            ('[stages]\nfunction = "pre_deploy"', "is not a table"),
            ('[stages.function]\naudit.f = "pre_deploy"', "quote a name"),
            ('[stages.function]\nf = "pre_deploy"\n"public.f" = "post_deploy"', "two stages"),
        ):
            with self.subTest(text):
                self.write("syzygy.toml", text)
                self.assertIn(message, self.syzygy("plan", "m", code=2).stderr)


class LintTest(Branch):
    def test_grants_that_only_the_database_knows(self):
        server = Postgres()
        self.addCleanup(server.close)
        self.write("m/0001_tables.sql", "DROP VIEW IF EXISTS v;\nCREATE VIEW v AS SELECT 1 AS a, 2 AS b;\n")
        with server.connect("postgres") as session:
            server.administer('CREATE ROLE "the app"')
            session.execute('CREATE VIEW v AS SELECT 1 AS a; GRANT SELECT ON v TO "the app"')
            lint = ("lint", "m", "--database", server.url, "--output", "json")
            findings = json.loads(self.syzygy(*lint, code=1).stdout)["findings"]
            advice = next(finding["safe"] for finding in findings if finding["rule"] == "view-loses-grants")
            session.execute(self.files()["0001_tables.sql"] + advice)
            self.assertEqual(session.execute("SELECT has_table_privilege('the app', 'v', 'SELECT')").fetchone(), (True,))
        self.write("m/0001_tables.sql", "-- syzygy:stage pre_deploy\n" + self.files()["0001_tables.sql"] + advice)
        self.syzygy(*lint)

    def test_running_out_of_memory_is_reported(self):
        def limited(kilobytes, *words):
            script = f'ulimit -c 0 -v {kilobytes}; exec "$0" "$@"'
            return subprocess.run(
                ["bash", "-c", script, os.environ["SYZYGY"], *words], cwd=self.root, capture_output=True, text=True, timeout=120
            )

        if limited(200_000, "lint", "m").returncode != 0:
            self.skipTest("a sanitizer needs more address space")
        self.write("m/0002_seed.sql", "INSERT INTO teams VALUES (1);\n" * 400_000)
        for command, kilobytes in (("plan", 200_000), ("lint", 300_000), ("lint", 400_000)):
            with self.subTest(command=command, kilobytes=kilobytes):
                done = limited(kilobytes, command, "m")
                if done.returncode != 0:
                    self.assertEqual(done.returncode, 2, done.stderr)
                    self.assertIn("out of memory; nothing was applied", done.stderr)


if __name__ == "__main__":
    unittest.main()
