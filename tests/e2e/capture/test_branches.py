"""Captured files through edits, rebases and merges. A stand-in replaces Alembic, whose start-up would take most of the time."""

import shlex
import sys
from pathlib import Path

from ..support.repository import Repository
from ..support.site import Ended
from .case import CaptureTest, columns, mark, sql
from .verdict import problems

ACCOUNTS = ("CREATE TYPE plan AS ENUM ('free')", "CREATE TABLE accounts (id int PRIMARY KEY, name text, fax text, plan plan)")
WEIGHT, NICKNAME = "ALTER TABLE accounts ADD COLUMN weight int", "ALTER TABLE accounts ADD COLUMN nickname text"
UNIQUE = "CREATE UNIQUE INDEX accounts_name ON accounts (name)"
NEW_VALUE = "ALTER TYPE plan ADD VALUE 'paid'"


class BranchTest(CaptureTest):
    """Revision a1 is on main, and deployed."""

    def setUp(self) -> None:
        super().setUp()
        self.root, self.production = Path(self.site().path("project")), self.database()
        for directory in ("versions", "migrations"):
            (self.root / directory).mkdir(parents=True)
        tool = shlex.join([sys.executable, "-IS", str(Path(__file__).with_name("stand_in_tool.py")), self.postgres.program("psql")])
        (self.root / "syzygy.toml").write_text(
            'dir = "migrations"\nsteps_files = true\n[capture]\nhistory = "alembic_version.version_num"\nsources = "versions"\n'
            f'status = "{tool} status"\nrun = "{tool} up"\nrun_to = "{tool} up {{id}}"\n'
        )
        self.git = Repository(self.root, SYZYGY_SCRATCH=self.postgres.scratch_url)
        self.revision("a1", "", *ACCOUNTS)
        self.git.must("syzygy capture")
        self.git.commit(".")
        self.ends(0, self.deploy())

    def revision(self, name: str, parents: str, *statements: str) -> None:
        text = f"revision = {name!r}\ndown_revision = {tuple(parents.split())!r}\nstatements = {statements!r}\n"
        (self.root / "versions" / f"{name}_change.py").write_text(text)

    def commit_revision(self, name: str, parents: str, *statements: str) -> None:
        self.revision(name, parents, *statements)
        self.git.must("syzygy capture")
        self.git.commit(".")

    def deploy(self, stage: str = "") -> Ended:
        return self.git.run(f"syzygy migrate --local {stage}", DATABASE_URL=self.production)

    def file(self, revision: str) -> Path:
        (path,) = (self.root / "migrations").glob(f"*_{revision}_*.sql")
        return path

    def names(self) -> list[str]:
        """Of the files after those of a1."""
        return sorted(path.name for path in (self.root / "migrations").glob("00[3-9]*"))


class Merges(BranchTest):
    def merge_two_heads(self, merge: str = "git merge -q --no-edit weight") -> None:
        """c3 reaches main and production first, although b2 is older and sorts first. Both have the number 0030."""
        self.git.must("git switch -qc weight")
        self.commit_revision("b2", "a1", WEIGHT)
        self.git.must("git switch -q main")
        self.commit_revision("c3", "a1", NICKNAME)
        self.ends(0, self.deploy("--pre-deploy"))
        self.git.must(f"{merge}; git switch -qc repair")

    def test_capture_renumbers_the_head_that_was_merged_second(self) -> None:
        self.merge_two_heads()
        deployed = self.file("c3").read_text()
        self.git.must("syzygy capture")
        self.assertEqual((self.names(), self.file("c3").read_text()), (["0030_c3_change.sql", "0040_b2_change.sql"], deployed))
        self.git.must("syzygy check; syzygy capture --check")
        self.ends(0, self.deploy("--pre-deploy"))
        self.assertLessEqual({"weight", "nickname"}, set(columns(self.production)))
        self.assertCountEqual(sql(self.production, "SELECT version_num FROM alembic_version"), [("b2",), ("c3",)])

    def test_split_renumbers_it_too_and_captures_the_merge_revision(self) -> None:
        self.merge_two_heads()
        self.revision("d4", "b2 c3")
        self.git.must("syzygy split")
        self.assertEqual(self.names(), ["0030_c3_change.sql", "0040_b2_change.sql", "0050_d4_change.sql"])
        self.ends(0, self.deploy("--pre-deploy"))
        self.assertEqual(sql(self.production, "SELECT version_num FROM alembic_version"), [("d4",)])

    def test_check_refuses_a_branch_that_renumbers_the_head_that_was_merged_first(self) -> None:
        self.merge_two_heads()
        self.git.must("git mv migrations/0030_c3_change.sql migrations/0040_c3_change.sql")
        self.ends(65, self.git.run("syzygy check"), "0030_c3_change.sql")

    def test_capture_refuses_if_both_heads_came_in_one_commit(self) -> None:
        self.merge_two_heads("git merge -q --squash weight; git commit -q --amend --no-edit")
        twins = ["0030_b2_change.sql", "0030_c3_change.sql"]
        self.ends(65, self.git.run("syzygy capture"), *twins)
        self.assertEqual(self.names(), twins)

    def test_an_empty_merge_revision_does_not_wait_for_a_deferred_drop(self) -> None:
        self.commit_revision("b2", "a1", "ALTER TABLE accounts DROP COLUMN fax")
        self.ends(0, self.deploy("--pre-deploy"))
        self.git.must("git switch -qc merge")
        self.revision("c3", "b2", "CREATE TABLE posts (id int)")
        self.revision("d4", "b2", "CREATE TABLE tags (id int)")
        self.revision("e5", "c3 d4")
        self.git.must("syzygy split")
        self.assertNotIn("syzygy:tool", self.file("e5").read_text())
        self.ends(0, self.deploy("--pre-deploy"))
        self.assertEqual(sql(self.production, "SELECT version_num FROM alembic_version"), [("e5",)])
        self.assertIn("fax", columns(self.production))

    def test_an_empty_revision_with_one_parent_is_still_a_tool_step(self) -> None:
        self.revision("b2", "a1")
        self.ends(0, self.git.run("syzygy capture"), "a tool step because it sent no SQL")


class ToolSteps(BranchTest):
    def test_the_advice_for_a_loop_that_fills_a_required_column_is_an_update(self) -> None:
        self.git.must("git switch -qc slug")
        add, require = "ALTER TABLE accounts ADD COLUMN slug text", "ALTER TABLE accounts ALTER COLUMN slug SET NOT NULL"
        self.revision("b2", "a1", add, "SELECT id, name FROM accounts", require)
        unmarked = self.ends(65, self.git.run("syzygy split"))
        mark(self.file("b2"), "pre_deploy")
        for verdict in (unmarked, self.ends(65, self.git.run("syzygy check"))):
            self.assertTrue(problems(verdict), verdict.out)
            for problem in problems(verdict):
                self.assertIn("UPDATE", problem.fixes[0])
                self.assertNotIn("syzygy split", [fix[: len("syzygy split")] for fix in problem.fixes])


class Recapturing(BranchTest):
    def answered(self) -> None:
        """A branch whose revision b2 has an answer in its steps, and whose b3 has an ignore comment."""
        self.git.must("git switch -qc feature")
        self.revision("b2", "a1", UNIQUE)
        self.revision("b3", "b2", NEW_VALUE)
        key, value = problems(self.ends(65, self.git.run("syzygy split")))
        self.assertEqual(value.rule, "new-enum-value")
        value.ignore(self.root, "the next release writes it")
        fix = key.fix("--stage pre_deploy")
        self.git.must(fix[fix.index("syzygy split") :])

    def assert_answers_are_kept(self) -> None:
        self.git.must("syzygy split; syzygy capture --check")
        self.assertIn("-- syzygy:ignore new-enum-value because the next release writes it", self.file("b3").read_text())
        self.ends(0, self.deploy("--pre-deploy"))
        self.assertEqual(sql(self.production, "SELECT indisunique FROM pg_index WHERE indexrelid = 'accounts_name'::regclass"), [(True,)])

    def test_an_edited_source_is_captured_again(self) -> None:
        self.answered()
        source = self.root / "versions" / "b2_change.py"
        source.write_text(f"{source.read_text()}label = 'sends the same SQL'\n")
        self.revision("b3", "b2", NEW_VALUE, WEIGHT)
        self.ends(65, self.git.run("syzygy check"), "b3_change.py has changed", "syzygy split")
        self.assert_answers_are_kept()
        self.assertIn("weight", columns(self.production))

    def test_a_rebased_branch_is_captured_again(self) -> None:
        self.answered()
        self.git.commit(".")
        self.git.must("git switch -q main")
        self.commit_revision("c4", "a1", NICKNAME)
        self.git.must("git switch -q feature; git rebase -q main")
        self.revision("b2", "c4", UNIQUE)
        self.assert_answers_are_kept()
        self.assertEqual(self.names(), ["0030_c4_change.sql", "0040_b2_change.sql", "0040_b2_change.steps", "0050_b3_change.sql"])
        self.assertEqual(sql(self.production, "SELECT version_num FROM alembic_version"), [("b3",)])

    def test_a_hand_edit_is_not_lost(self) -> None:
        self.git.must("git switch -qc feature")
        self.revision("b2", "a1", WEIGHT)
        self.git.must("syzygy split")
        edited = self.file("b2").read_text() + "UPDATE accounts SET weight = 0 WHERE id = 1;\n"
        self.file("b2").write_text(edited)
        self.revision("b2", "a1", WEIGHT, NICKNAME)
        self.ends(65, self.git.run("syzygy split"), "0030_b2_change.sql", "edit")
        self.assertEqual((self.names(), self.file("b2").read_text()), (["0030_b2_change.sql"], edited))
