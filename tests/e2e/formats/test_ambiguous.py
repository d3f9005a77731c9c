"""Files and settings that would mean something else to Syzygy than to their author or to the directory's own tool."""

import shlex
import unittest

from ..support.project import ProjectTest

TABLE = "CREATE TABLE users (id int);\n"
DOWN = "DROP TABLE users;\n"
JOURNAL = '{"entries": [{"idx": 0, "when": 1, "tag": "0001_users"}]}'
LOCAL = ("migrate", "--local")


class DownMigrations(ProjectTest):
    def directory(self, tool, **files):
        project = self.project(**files)
        (project.root / "syzygy.toml").write_text(f'dir = "migrations"\nformat = "{tool}"\n')
        if tool == "drizzle":
            (project.dir / "meta").mkdir()
            (project.dir / "meta/_journal.json").write_text(JOURNAL)
        return project

    def test_lint_reports_those_that_the_tool_would_run_and_they_still_load(self):
        for tool, own_file, reported in (
            ("drizzle", False, True),
            ("drizzle", True, False),
            ("supabase", False, True),
            ("supabase", True, True),
            ("plain", False, False),
        ):
            with self.subTest(tool=tool, own_file=own_file):
                project = self.directory(tool, m0001_users=TABLE if own_file else TABLE + "-- syzygy:down\n" + DOWN)
                if own_file:
                    (project.dir / "0001_users.down.sql").write_text(DOWN)
                rules = [finding["rule"] for finding in project.json("lint", "migrations")["findings"]]
                self.assertEqual("exposed-down" in rules, reported)
                self.ends(0, project.run(*LOCAL))
                self.ends(0, project.run("redo"), "1 reverted, 1 applied")
        self.ends(0, project.run("explain", "exposed-down"), "Drizzle")

    def test_the_advised_marker_is_that_of_the_tool(self):
        for tool, up, down in (
            ("goose", "-- +goose Up", "-- +goose Down"),
            ("sql-migrate", "-- +migrate Up", "-- +migrate Down"),
            ("tern", "", "---- create above / drop below ----"),
        ):
            with self.subTest(tool):
                project = self.directory(tool, m0001_users=f"{up}\n{TABLE}{down}\n{DOWN}", m0002_pets=f"{up}\nCREATE TABLE pets (id int);")
                self.assertIn(f"Add one below {down}. An empty", project.run("lint", "migrations").out)

    def test_no_advice_names_the_marker(self):
        for tool, advice in (("drizzle", "NAME.down.sql"), ("supabase", "Supabase has none")):
            project = self.directory(tool, m0001_users=TABLE)
            self.ends(0, project.run(*LOCAL))
            for command in (("redo",), (*LOCAL, "--revert-to", "zero")):
                with self.subTest(tool=tool, command=command):
                    self.assertNotIn("syzygy:down", self.ends(65, project.run(*command), advice).err)


class Settings(ProjectTest):
    def test_keys_that_were_appended_below_a_section(self):
        project = self.project(m0001_users=TABLE)
        (project.root / "syzygy.toml").write_text('[capture]\nrun = "true"\ntarget = "shop"\nregions = ["eu"]\nhold = "2h"\n')
        self.ends(2, project.run("plan", "migrations"), "hold, target, regions are under [capture] in syzygy.toml; move them")

    def test_a_repeatable_file_that_flyway_runs_every_time(self):
        project = self.project(mV1__users=TABLE, mR__grants="-- ${flyway:timestamp}\nSELECT 1;")
        self.ends(65, project.run(*LOCAL), "then runs only when its text changes")

    def test_flyways_default_schema_is_not_guessed(self):
        project = self.project(True, mV1__users=TABLE + "INSERT INTO users VALUES (1);")
        project.sql("CREATE SCHEMA postgres; CREATE TABLE public.users AS SELECT 2 AS id")  # "$user" comes first
        self.ends(0, project.run(*LOCAL))
        project.site.write(mV2__clear="DELETE FROM ${flyway:defaultSchema}.users;")
        refused = self.ends(65, project.run(*LOCAL), "this connection's default schema is postgres")
        self.ends(0, project.run(*LOCAL, *shlex.split(refused.err[refused.err.index("--placeholder") :])))
        self.assertEqual(project.sql("SELECT id FROM public.users UNION SELECT id FROM postgres.users"), [(2,)])
        self.ends(0, project.run(*LOCAL), "nothing to do")

    def test_a_table_with_the_name_of_a_flag_is_refused(self):
        project = self.project(m0001_users=TABLE)
        for table, advice in (("stage.override", "write [stages]"), ("timeout", "see syzygy --help")):
            (project.root / "syzygy.toml").write_text(f'dir = "migrations"\n[{table}]\n"0001" = "post_deploy"\n')
            self.ends(2, project.run(*LOCAL), "is not known", advice)


if __name__ == "__main__":
    unittest.main()
