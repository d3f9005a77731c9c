"""What the oracle in split_oracle/keys/ does not judge: the questions about postponed keys, their answers, and the undo."""

import psycopg

from ..support.diagnostics import diagnostics_in, unwrapped
from ..support.site import syzygy
from ..support.split import LATE, REFUSED, SplitFilesTest

EARLY = ("--stage", "pre_deploy")
TEAMS = """CREATE TABLE teams (id int PRIMARY KEY, name text);
CREATE TABLE tickets (id int PRIMARY KEY, title text, team int{});
INSERT INTO teams VALUES (1, 'a'), (2, 'b');
INSERT INTO tickets VALUES (1, 'x', 1), (2, 'y', 2);
"""
CASCADING = TEAMS.format(" REFERENCES teams ON DELETE CASCADE")
DROP_TEAM = "ALTER TABLE tickets DROP COLUMN team;\n"


class PostponedKeysTest(SplitFilesTest):
    def refusal(self, change, *options, base=CASCADING):
        self.project.write(m0001_base=base, m0002_change=change)
        done = self.try_split(*options)
        self.assertEqual(done.code, REFUSED, done.err)
        return unwrapped(done.err)

    def rules_of(self, refusal):
        return [one.rule for one in diagnostics_in(refusal) if one.rule]

    def test_a_late_cascade_is_asked_about_once_and_no_stage_accepts_it(self):
        for change in (DROP_TEAM, "ALTER TABLE tickets DROP CONSTRAINT tickets_team_fkey;\n"):
            with self.subTest(change):
                self.reset()
                asked = self.refusal(change)
                self.assertEqual(self.rules_of(asked), ["late-cascade"])
                self.assertIn("deleting a row of table teams also deletes its rows of table tickets", asked)
                self.assertEqual(self.rules_of(self.refusal(change, *LATE)), ["late-cascade"])
                self.assertEqual(self.rules_of(self.refusal("-- syzygy:stage post_deploy\n" + change)), ["late-cascade"])
                self.project.write(m0002_change="-- syzygy:ignore late-cascade because teams stay\n" + change)
                self.assertEqual(self.try_split().code, 0)

    def test_an_early_key_of_a_new_column_does_not_outlast_its_failed_validation(self):
        self.project.write(m0001_base=TEAMS.format(""))
        self.migrate()
        self.project.write(m0002_change="ALTER TABLE tickets ADD owner int NOT NULL DEFAULT 3 REFERENCES teams ON DELETE CASCADE;\n")
        self.assertEqual(self.try_split(*EARLY).code, 0)
        self.migrate("--pre-deploy", code=80)
        self.execute("INSERT INTO tickets (id) VALUES (3); INSERT INTO teams VALUES (3, 'c')")
        self.migrate("--pre-deploy")
        self.execute("DELETE FROM teams WHERE id = 3")
        self.assertEqual(self.values("id", "tickets"), [])

    def test_migrate_warns_of_a_merged_cascade_and_still_refuses_a_rename_beside_it(self):
        self.project.write(m0001_base=CASCADING)
        self.migrate()
        self.project.write(m0002_change=DROP_TEAM + "ALTER TABLE teams RENAME name TO label;\n")
        self.assertIn("rename-column", self.migrate("--pre-deploy", code=REFUSED))
        self.project.write(m0002_change=DROP_TEAM)
        self.assertIn("late-cascade", self.migrate("--pre-deploy"))
        self.migrate("--post-deploy")
        self.assertEqual(self.columns("tickets"), ["id integer NOT NULL", "title text"])

    def test_a_key_that_only_rejects_stays_if_the_author_says_so(self):
        comment = "-- syzygy:ignore dropped-column-blocks-deletes because teams stay\n"
        for change, options in ((comment + DROP_TEAM, ()), (DROP_TEAM, LATE)):
            with self.subTest(change=change, options=options):
                self.reset()
                self.split(change, *options, base=TEAMS.format(" REFERENCES teams"))
                self.migrate("--pre-deploy")
                with self.assertRaises(psycopg.errors.ForeignKeyViolation):
                    self.execute("DELETE FROM teams")

    def test_a_replaced_key_changes_its_action_early_in_one_transaction(self):
        change = "ALTER TABLE tickets DROP CONSTRAINT tickets_team_fkey;\n"
        change += "ALTER TABLE tickets ADD CONSTRAINT tickets_team_fkey FOREIGN KEY (team) REFERENCES teams ON DELETE SET NULL;\n"
        self.split(change, *EARLY, base=CASCADING)
        self.assertIn(
            "ADD CONSTRAINT", next(text for text in map(lambda file: file.read_text(), self.files()) if "DROP CONSTRAINT" in text)
        )
        self.migrate("--pre-deploy")
        self.execute("DELETE FROM teams WHERE id = 1")
        self.assertEqual(self.values("team", "tickets"), [None, 2])

    def test_a_reference_that_is_copied_to_a_new_column_cascades_throughout(self):
        change = "ALTER TABLE tickets ADD owner int;\nUPDATE tickets SET owner = team;\n"
        self.split(change + "ALTER TABLE tickets ADD FOREIGN KEY (owner) REFERENCES teams ON DELETE CASCADE;\n" + DROP_TEAM, base=CASCADING)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO tickets (id, owner) VALUES (3, 1); DELETE FROM teams WHERE id = 1")
        self.migrate("--post-deploy")
        self.assertEqual(self.values("id", "tickets"), [2])

    def test_each_of_two_new_keys_has_its_own_answer(self):
        table = "tickets_that_wait_for_an_answer_of_a_team"
        base = f"CREATE TABLE teams (id int PRIMARY KEY); CREATE TABLE {table} (a int, b int);"
        change = "".join(f"ALTER TABLE {table} ADD FOREIGN KEY ({column}) REFERENCES teams ON DELETE CASCADE;\n" for column in "ab")
        self.assertRegex(self.refusal(change, base=base), "(?s)--stage 1=pre_deploy.*--stage 2=pre_deploy")
        self.reset()
        self.split(change, "--stage", "1=post_deploy", "--stage", "2=pre_deploy", base=base)
        self.migrate("--pre-deploy")
        self.assertEqual(self.column("SELECT conkey FROM pg_constraint WHERE contype = 'f' AND confrelid = 'teams'::regclass"), [[2]])

    def test_no_default_is_suggested_or_accepted_that_a_key_rejects(self):
        add = "ALTER TABLE tickets ADD slug text NOT NULL"
        for change, base, advice in (
            (f"{add};\nCREATE UNIQUE INDEX ON tickets (slug);\n", TEAMS.format(""), "differs for each row"),
            (f"{add} CHECK (slug IN ('a', 'b'));\n", TEAMS.format(""), "CHECK constraint accepts"),
        ):
            with self.subTest(change):
                self.reset()
                asked = self.refusal(change, base=base)
                self.assertIn(advice, asked)
                self.assertNotIn("'none'", asked)
                self.assertIn(advice, self.refusal(change, "--default", "slug='none'", base=base))
        self.assertIn("rejects the second one", self.refusal(DROP_TEAM, "--default", "team=0", base=TEAMS.format(" NOT NULL UNIQUE")))

    def test_abandon_brings_the_key_back_despite_orphans(self):
        self.project.write(m0001_base=TEAMS.format(" REFERENCES teams DEFERRABLE"))
        self.migrate()
        self.project.write(m0002_change=DROP_TEAM)
        settings = self.dir.parent / "steps.toml"
        settings.write_text("steps_files = true\n")
        done = syzygy("split", str(self.dir / "0002_change.sql"), env={"SYZYGY_CONFIG": str(settings)})
        self.assertEqual(done.code, 0, done.err)
        self.migrate("--pre-deploy")
        self.execute("DELETE FROM teams WHERE id = 1")
        done = syzygy("abandon", "0002", "--database", self.project.database, "--dir", str(self.dir), "--ignore-gate", "--reason", "test")
        self.assertEqual(done.code, 0, done.err)
        self.assertEqual(
            self.column("SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'tickets_team_fkey'"),
            ["FOREIGN KEY (team) REFERENCES teams(id) DEFERRABLE NOT VALID"],
        )
