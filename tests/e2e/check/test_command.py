"""syzygy check as the one command for a pull request: its defaults, lint's findings, --strict and the comment."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from ..support.processes import BOUND, ScratchDirectory
from ..support.site import nobody

DIRECTORY = "services/shop/db/migrations"
INDEX = "CREATE INDEX users_email ON users (email);\n"


class Check(unittest.TestCase):
    def setUp(self):
        scratch = ScratchDirectory("check")
        self.addCleanup(scratch.close)
        self.root = Path(scratch.path)
        self.migration("0001_users", "CREATE TABLE users (id bigint PRIMARY KEY, email text, fax text);\n")
        self.migration("0002_merged", "CREATE INDEX users_fax ON users (fax);\n")
        self.git("init", "--initial-branch", "main")
        self.git("add", ".")
        self.git("commit", "-m", "base")
        self.git("checkout", "-b", "feature")

    def git(self, *words):
        git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
        subprocess.run(git, cwd=self.root, check=True, capture_output=True, timeout=BOUND)

    def migration(self, name, text, directory=DIRECTORY):
        (self.root / directory).mkdir(parents=True, exist_ok=True)
        (self.root / directory / f"{name}.sql").write_text(text)

    def check(self, *words, code=0, cwd=".", **env):
        outside_ci = {name: value for name, value in os.environ.items() if not name.startswith(("GITHUB_", "CI_"))}
        command = [os.environ["SYZYGY"], "check", *words]
        done = subprocess.run(command, cwd=self.root / cwd, capture_output=True, text=True, timeout=BOUND, env={**outside_ci, **env})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def base(self, **env):
        return json.loads(self.check("--output", "json", **env))["base"]

    def test_it_finds_the_directory_from_anywhere_or_asks(self):
        self.migration("0003_fax", "ALTER TABLE users DROP COLUMN fax;\n")
        (self.root / "web").mkdir()
        for cwd in (".", "services/shop", "web", DIRECTORY):
            with self.subTest(cwd):
                self.assertIn("post-deploy  0003_fax.sql", self.check(cwd=cwd))
        self.migration("0001_bills", "CREATE TABLE bills (id int);\n", "services/billing/migrations")
        self.assertIn("syzygy check services/billing/migrations", self.check(code=2))

    def test_a_required_column_is_sent_to_split_and_not_asked_for_a_stage(self):
        self.migration("0003_plan", "ALTER TABLE users ADD COLUMN plan text NOT NULL;\n")
        report = self.check(code=65)
        self.assertIn("fix: syzygy split", report)
        self.assertNotIn("syzygy:stage", report)

    def test_a_replaced_column_gets_no_advice_that_would_empty_it(self):
        for marker in ("", "-- syzygy:stage pre_deploy\n", "-- syzygy:stage post_deploy\n"):
            with self.subTest(marker):
                self.migration("0003_fax", marker + "ALTER TABLE users DROP COLUMN fax, ADD COLUMN telefax text NOT NULL;\n")
                report = self.check(code=65)
                self.assertIn("ALTER TABLE users RENAME COLUMN fax TO telefax;", report)
                self.assertNotRegex(report, "syzygy:stage|DEFAULT|post_deploy")

    def advance_main(self, files, removed=()):
        """Commits to main, and returns to the branch, which is then behind."""
        self.git("checkout", "main")
        for name in removed:
            (self.root / DIRECTORY / name).unlink()
        for name, text in files.items():
            (self.root / DIRECTORY / name).parent.mkdir(exist_ok=True)
            (self.root / DIRECTORY / name).write_text(text)
        self.git("add", ".")
        self.git("commit", "-m", "later")
        self.git("checkout", "feature")

    def test_a_drizzle_branch_is_not_blamed_for_the_steps_file_of_main(self):
        def journal(*tags):
            return {"meta/_journal.json": json.dumps({"entries": [{"when": int(tag[:4]), "tag": tag} for tag in tags]})}

        self.advance_main(journal("0001_users", "0002_merged"))
        self.git("merge", "main")
        self.advance_main({"0003_index.sql": INDEX, **journal("0001_users", "0002_merged", "0003_index")})
        self.git("checkout", "main")
        (self.root / "syzygy.toml").write_text("steps_files = true\n")
        split = [os.environ["SYZYGY"], "split", f"{DIRECTORY}/0003_index.sql"]
        subprocess.run(split, cwd=self.root, check=True, capture_output=True, timeout=BOUND)
        self.assertTrue((self.root / DIRECTORY / "0003_index.steps").exists())
        self.advance_main({})
        self.migration("0004_locked", "ALTER TABLE users ADD COLUMN locked boolean;\n")
        (self.root / DIRECTORY / "meta/_journal.json").write_text(*journal("0001_users", "0002_merged", "0004_locked").values())
        self.assertIn("0004_locked.sql", self.check())

    def test_a_branch_is_not_blamed_for_a_squash_on_main(self):
        squashed = {"0002_squashed.sql": "CREATE TABLE users (id bigint PRIMARY KEY, email text, fax text);\n"}
        self.advance_main(squashed, removed=["0001_users.sql", "0002_merged.sql"])
        self.migration("0003_locked", "ALTER TABLE users ADD COLUMN locked boolean;\n")
        self.assertIn("0003_locked.sql", self.check())

    def test_a_file_that_main_has_too_is_a_conflict_only_if_it_differs(self):
        locked = "ALTER TABLE users ADD COLUMN locked boolean;\n"
        self.advance_main({"0003_locked.sql": locked})
        self.migration("0003_locked", locked)
        self.check()
        self.migration("0003_locked", locked.replace("boolean", "int"))
        self.assertIn("renumber this one", self.check(code=65))

    def test_it_finds_the_base(self):
        self.assertEqual(self.base(), "main")
        for branch in ("develop", "release"):
            self.git("update-ref", f"refs/remotes/origin/{branch}", "main")
        self.git("symbolic-ref", "refs/remotes/origin/HEAD", "refs/remotes/origin/develop")
        self.assertEqual(self.base(), "origin/develop")
        self.assertEqual(self.base(GITHUB_BASE_REF="release"), "origin/release")
        self.assertEqual(self.base(CI_MERGE_REQUEST_DIFF_BASE_SHA="HEAD"), "HEAD")
        self.git("update-ref", "-d", "refs/remotes/origin/develop")
        self.assertEqual(self.base(), "main")
        self.git("symbolic-ref", "--delete", "refs/remotes/origin/HEAD")
        self.git("branch", "origin/master", "main")  # as `git fetch origin master:origin/master` does
        self.assertEqual(self.base(), "origin/master")
        self.git("branch", "--move", "origin/master", "master/old")
        self.git("branch", "--delete", "main")
        self.assertIn("--base", self.check(code=2))

    def test_a_lock_hazard_in_a_new_file_is_shown_and_fails_only_strictly(self):
        self.migration("0003_index", INDEX)
        shown = self.check()
        self.assertIn("0003_index.sql:1:1: error:", shown)
        self.assertNotIn("0002_merged", shown)
        self.assertEqual([one["rule"] for one in json.loads(self.check("--output", "json"))["findings"]], ["create-index"])
        self.assertIn(f"::warning file={DIRECTORY}/0003_index.sql", self.check("--output", "github"))
        self.assertIn(f"::error file={DIRECTORY}/0003_index.sql", self.check("--strict", "--output", "github", code=1))
        self.migration("0003_index", "-- syzygy:ignore create-index because the table is tiny\n" + INDEX)
        self.assertNotIn("create-index", self.check("--strict"))

    def test_a_break_fails_and_is_reported_once(self):
        self.migration("0003_rename", "ALTER TABLE users RENAME COLUMN email TO mail;\n")
        report = json.loads(self.check("--strict", "--output", "json", code=65))
        self.assertEqual((len(report["problems"]), report["findings"]), (1, []))
        self.assertRegex(self.check("--output", "markdown", code=65), r"(?s)\A### This branch cannot ship.*```text\n.*syzygy split")

    def test_only_the_command_line_names_a_database(self):
        url = f"postgresql://app@{nobody()}/shop"
        (self.root / "syzygy.toml").write_text(f'database = "{url}"\n')
        self.migration("0003_index", INDEX)
        self.check(SYZYGY_DATABASE=url, DATABASE_URL=url)
        self.assertIn("cannot read the database catalog", self.check("--database", url, code=2))

    def test_the_comment_has_both_stages_and_the_rollback_window(self):
        self.migration("0003_phone", "ALTER TABLE users ADD COLUMN phone text;\n")
        self.migration("0004_fax", "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP COLUMN fax;\n")
        self.assertEqual(
            [line for line in self.check("--output", "markdown").splitlines() if line][:6],
            [
                "### This branch can ship in one release",
                "**Before the deployment**",
                f"- `{DIRECTORY}/0003_phone.sql`: `add users.phone`",
                "**After the deployment**",
                f"- `{DIRECTORY}/0004_fax.sql`: `drop users.fax`",
                f"**Rollback** is possible until `{DIRECTORY}/0004_fax.sql` starts: it and the later files assume that the previous release is gone.",
            ],
        )

    def test_the_rollback_has_a_condition_if_the_tool_refuses_a_newer_history(self):
        for path in (self.root / DIRECTORY).iterdir():
            path.rename(path.with_suffix(".up.sql"))
        self.git("add", ".")
        self.git("commit", "-m", "use golang-migrate")
        self.git("branch", "--force", "main")
        self.migration("0003_phone.up", "ALTER TABLE users ADD COLUMN phone text;\n")
        self.assertIn("rollback     only if the previous release can start", self.check())
        (self.root / "syzygy.toml").write_text("migrates_at_startup = false\n")
        self.assertIn("rollback     at any time", self.check())

    def test_a_plain_index_does_not_end_the_rollback_but_a_unique_one_does(self):
        self.migration("0003_index", "-- syzygy:no-transaction\nDROP INDEX CONCURRENTLY users_fax;\n")
        self.assertRegex(self.check(), "(?s)post-deploy  0003_index.*rollback     at any time")
        self.migration("0002_merged", "CREATE UNIQUE INDEX users_fax ON users (fax);\n")
        self.git("commit", "--all", "-m", "make it unique")
        self.git("branch", "--force", "main")
        self.migration("0003_index", "-- syzygy:stage post_deploy\nDROP INDEX users_fax;\n")
        self.assertIn("rollback     until 0003_index.sql", self.check())

    def test_the_rollback_has_a_condition_if_the_application_migrates_at_startup(self):
        self.migration("0003_phone", "ALTER TABLE users ADD COLUMN phone text;\n")
        self.assertIn("rollback     at any time", self.check())
        (self.root / "syzygy.toml").write_text("migrates_at_startup = true\n")
        self.assertIn("rollback     only if the previous release can start", self.check())
        self.migration("0004_fax", "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP COLUMN fax;\n")
        self.assertRegex(self.check("--output", "markdown"), "0004_fax.sql` starts: .* Before that, only if")
        self.assertIn("can start", json.loads(self.check("--output", "json"))["rollback_condition"])

    def test_a_migration_in_a_folder_has_the_name_of_that_folder(self):
        for name, sql in (("1_users", "CREATE TABLE users (id int, fax text);"), ("2_bio", "ALTER TABLE users ADD COLUMN bio text;")):
            (self.root / "prisma" / name).mkdir(parents=True)
            (self.root / "prisma" / name / "migration.sql").write_text(sql)
        self.assertIn("pre-deploy   1_users, 2_bio\n", self.check("prisma"))

    def test_names_in_the_comment_stay_text(self):
        self.migration("0003_odd", 'ALTER TABLE users ADD COLUMN "` @team <b>" text;\n')
        self.assertIn(": `` add users.` @team <b> ``\n", self.check("--output", "markdown"))


if __name__ == "__main__":
    unittest.main()
