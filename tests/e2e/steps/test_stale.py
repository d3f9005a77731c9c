"""Steps are bound to the tables that they were written for: `check` notices a change, and `split` writes them again."""

import hashlib
import re
import unittest

from ..support.project import Project
from ..support.steps import CONVERT, INDEX, RENAME, USERS, StepsTest, commit, git

CHECK = ("check", "--base", "main")
LOCAL = ("migrate", "--local")
LATE = ("--stage", "post_deploy")
MINE, MY_STEPS, THEIRS = "migrations/0003_mine.sql", "migrations/0003_mine.steps", "migrations/0002_theirs.sql"
WIDEN = "ALTER TABLE users ALTER COLUMN visits TYPE bigint;\n"
TRIGGER = """CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER touch BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION touch();
"""


class StaleStepsTest(StepsTest):
    def branched(self, change: str, *answers: str, after: str = "") -> Project:
        """The branch `mine` has split the change. `after` is merged before it starts, but not applied."""
        project = self.started()
        with (project.root / "syzygy.toml").open("a") as settings:
            settings.write('[lint.severity]\nprepared-result-type = "off"\n')
        self.merge_theirs(project, after)
        git(project, "switch", "--create", "mine")
        (project.root / MINE).write_text(change)
        self.ends(0, project.run("split", MINE, *answers))
        commit(project)
        return project

    def merge_theirs(self, project: Project, change: str) -> None:
        git(project, "switch", "main")
        if change:
            (project.root / THEIRS).write_text(change)
            project.run("split", THEIRS, *LATE)
        commit(project)

    def rebase(self, project: Project, theirs: str) -> None:
        self.merge_theirs(project, theirs)
        git(project, "rebase", "main", "mine")

    def merge_mine(self, project: Project) -> None:
        git(project, "switch", "main")
        git(project, "merge", "--no-edit", "mine")

    def remove_binding(self, project: Project) -> None:
        self.as_other_version(project, r"-- Tables: .*\n", "")

    def as_other_version(self, project: Project, pattern: str, replacement: str) -> None:
        """Edits the steps file, and corrects its sum."""
        text, count = re.subn(pattern, replacement, (project.root / MY_STEPS).read_text())
        self.assertGreater(count, 0)
        lines = "".join(f"{line.strip()}\n" for line in text.split("\n") if line.strip() and not line.startswith("-- syzygy:steps "))
        (project.root / MY_STEPS).write_text(re.sub(r" sum \w+", f" sum {hashlib.sha256(lines.encode()).hexdigest()[:16]}", text, count=1))
        commit(project)

    def repair(self, project: Project) -> None:
        """With the command that `check` prints."""
        refused = self.ends(65, project.run(*CHECK), f"{MY_STEPS} was written for other tables", "1 problem")
        self.ends(0, project.shell(re.search(r"syzygy split .*", refused.out)[0]))
        self.ends(0, project.run(*CHECK))

    def assert_equals_replay(self, project: Project, *migrations: str) -> None:
        self.ends(0, project.run(*LOCAL))
        plain = self.project(True)
        plain.sql("".join([USERS, *migrations]))
        self.assertEqual(self.schema(project), self.schema(plain))


class Rebases(StaleStepsTest):
    def test_the_printed_command_writes_the_steps_again_with_their_answers(self):
        for theirs, mine, answers in (
            (INDEX, WIDEN, []),
            ("ALTER TABLE users ALTER COLUMN age SET NOT NULL;\n", CONVERT, LATE),
            ('ALTER TABLE users ALTER COLUMN name TYPE varchar(40) COLLATE "C";\n', RENAME, ["--bridge-renames"]),
            (TRIGGER, RENAME + "ALTER TABLE users ADD COLUMN nick text NOT NULL;\n", ["--bridge-renames", "--default", "nick='it''s me'"]),
            ("ALTER TABLE users ALTER COLUMN visits SET NOT NULL;\n", INDEX + "ALTER TABLE users DROP COLUMN visits;\n", []),
            ("CREATE INDEX ON users (visits);\n", "CREATE INDEX ON users (visits) WHERE visits > 1;\n", []),
        ):
            with self.subTest(theirs + mine):
                project = self.branched(mine, *answers)
                self.rebase(project, theirs)
                self.repair(project)
                self.ends(0, project.run("split", MINE), "is up to date")

    def test_a_branch_is_told_before_its_rebase_and_split_finds_the_file(self):
        project = self.branched(WIDEN)
        self.merge_theirs(project, INDEX)
        git(project, "switch", "mine")
        self.ends(65, project.run(*CHECK), "rebase on main")
        git(project, "merge", "--no-edit", "main")
        self.ends(1, project.run("split", "--since", "main", "--check"))
        self.ends(0, project.run("split", "--since", "main"), f"rewrote {MY_STEPS}")
        self.ends(0, project.run(*CHECK))
        self.assert_equals_replay(project, INDEX, WIDEN)

    def test_a_new_question_or_obstacle_is_not_settled_by_the_earlier_answers(self):
        for theirs, said in (
            ("CREATE UNIQUE INDEX once ON users (age);\n", "ON CONFLICT"),
            ("CREATE VIEW ages AS SELECT age FROM users;\n", "view ages"),
        ):
            with self.subTest(theirs):
                project = self.branched(CONVERT, *LATE)
                self.rebase(project, theirs)
                self.ends(65, project.run(*CHECK), "was written for other tables")
                self.ends(65, project.run("split", MINE), said)

    def test_other_columns_other_tables_and_later_migrations_change_nothing(self):
        project = self.branched(WIDEN + "CREATE INDEX users_age ON users (age);\n")
        written = (project.root / MY_STEPS).read_text()
        self.rebase(
            project,
            "ALTER TABLE users ADD nick text;\nCREATE INDEX by_age ON users (age);\nCREATE TABLE notes (id int REFERENCES users);\n",
        )
        (project.dir / "0004_later.sql").write_text("ALTER TABLE users ALTER COLUMN visits SET DEFAULT 0;\n")
        self.ends(0, project.run(*CHECK))
        for flags in ([], ["--bridge-renames"]):
            self.ends(0, project.run("split", MINE, *flags), "nothing to split")
        self.assertEqual((project.root / MY_STEPS).read_text(), written)

    def test_a_version_with_other_recipes_or_facts_makes_nothing_stale_by_itself(self):
        project = self.branched(WIDEN)
        steps = project.root / MY_STEPS
        self.assertEqual(
            re.findall(r"-- Tables: (\w+)", steps.read_text()), ["11dad0534410"], "another digest makes open branches split again"
        )
        for pattern, replacement in (("Remove the cause", "Correct it"), (r"Tables: \w+", f"Tables: {'0' * 12}"), (r"-- Tables: .*\n", "")):
            self.as_other_version(project, pattern, replacement)
            self.ends(0, project.run(*CHECK))
            self.ends(0, project.run("split", MINE, "--check"), "is up to date")

    def test_a_file_without_a_binding_is_stale_if_it_lacks_an_index(self):
        project = self.branched(WIDEN)
        self.remove_binding(project)
        self.rebase(project, INDEX)
        self.repair(project)

    def test_steps_that_were_merged_without_a_check_say_so_when_they_fail(self):
        project = self.branched(WIDEN)
        self.merge_theirs(project, INDEX)
        self.merge_mine(project)
        self.ends(0, project.shell(self.suggestion(self.ends(80, project.run(*LOCAL)), "split")))
        self.ends(0, project.run(*CHECK))
        self.assert_equals_replay(project, INDEX, WIDEN)


class MergedSteps(StaleStepsTest):
    def test_a_withdrawal_makes_the_steps_behind_it_stale(self):
        for is_bound in (True, False):
            with self.subTest(is_bound=is_bound):
                project = self.branched(WIDEN, after=INDEX)
                if not is_bound:
                    self.remove_binding(project)
                self.merge_mine(project)
                git(project, "switch", "--create", "undo")
                self.ends(0, project.run("withdraw", "0002", "--reason", "test"))
                self.repair(project)
                self.assert_equals_replay(project, WIDEN)

    def test_a_squash_does_not(self):
        project = self.branched(WIDEN, after="ALTER TABLE users ADD CONSTRAINT few CHECK (visits < 9);\n")
        self.merge_mine(project)
        git(project, "switch", "--create", "squash")
        git(project, "rm", "migrations/0001*", "migrations/0002*")
        (project.dir / "0000_squash.sql").write_text(USERS.replace("visits int", "visits integer CONSTRAINT few CHECK ((visits < 9::int))"))
        self.assertNotIn("STEPS_STALE", [problem["reason"] for problem in project.json(*CHECK)["problems"]])


if __name__ == "__main__":
    unittest.main()
