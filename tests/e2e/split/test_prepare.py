"""syzygy split without arguments: it prepares a whole branch, asks in a terminal, and keeps its answers."""

import json
import os
import pty
import select
import subprocess
import time
import unittest
from pathlib import Path

from ..support.processes import BOUND, ScratchDirectory

TABLES = """CREATE TYPE mood AS ENUM ('sad');
CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL, age text, fax text, mood mood, price numeric);
CREATE TABLE teams (id int PRIMARY KEY, title text);
"""
INDEX = "CREATE INDEX teams_title ON teams (title);\n"
REQUIRED = "ALTER TABLE teams ADD size int NOT NULL;\n"
CONVERT = "ALTER TABLE users ALTER age TYPE int USING age::int;\n"
BACKFILL = "UPDATE users SET fax = lower(fax) WHERE id = 1;\n"
REPLACE = "ALTER TABLE users ADD born date;\nALTER TABLE users DROP fax;\n"


class Branch(unittest.TestCase):
    settings = 'dir = "m"\nsteps_files = true\nlint.severity.prepared-result-type = "off"\n'
    first = "0001_tables.sql"

    def setUp(self):
        scratch = ScratchDirectory("prepare")
        self.addCleanup(scratch.close)
        self.root = Path(scratch.path)
        self.write(self.first, TABLES)
        (self.root / "syzygy.toml").write_text(self.settings)
        self.git("init", "--initial-branch", "main")
        self.commit()
        self.git("switch", "--create", "change")

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
        subprocess.run(command, cwd=self.root, check=True, capture_output=True, timeout=BOUND)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "change")

    def write(self, name, text):
        path = self.root / "m" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())

    def read(self, name):
        return (self.root / "m" / name).read_bytes().decode()

    def syzygy(self, *words, code=0):
        command = [os.environ["SYZYGY"], *words]
        done = subprocess.run(command, cwd=self.root, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def checksums(self):
        return [step["content"] for step in json.loads(self.syzygy("plan", "--output", "json").stdout)["steps"]]

    def converse(self, *dialogue, code=0):
        """Runs split in a terminal. Each pair is the text to wait for, and the line to type then."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with subprocess.Popen([os.environ["SYZYGY"], "split"], cwd=self.root, stdin=theirs, stdout=theirs, stderr=theirs) as process:
            os.close(theirs)
            try:
                shown = ""
                for prompt, typed in dialogue:
                    shown += read_until(ours, prompt)
                    os.write(ours, typed.encode() + b"\n")
                shown += read_until(ours, "ship in one release")
                self.assertEqual(process.wait(BOUND), code, shown)
            finally:
                process.kill()
        return shown


def read_until(terminal, expected):
    text, deadline = "", time.monotonic() + BOUND
    while expected not in text:
        assert select.select([terminal], [], [], max(deadline - time.monotonic(), 0))[0], f"no {expected!r} in {text!r}"
        text += os.read(terminal, 4096).decode()
    return text


class WholeBranch(Branch):
    def test_one_command_writes_every_steps_file_and_the_verdict(self):
        self.write("0002_index.sql", "-- syzygy:stage pre_deploy\n" + INDEX)
        self.write("0003_rename.sql", "ALTER TABLE users RENAME fax TO telefax;\n")
        self.write("0004_plain.sql", "CREATE TABLE notes (id int PRIMARY KEY);\n")
        self.assertIn("  fix: syzygy split\n", self.syzygy("check", code=65).stdout)
        self.syzygy("split", "--check", code=1)
        self.assertEqual(self.syzygy("split").stdout, self.syzygy("check").stdout)
        self.assertEqual(sorted(path.name for path in self.root.glob("m/*.steps")), ["0002_index.steps", "0003_rename.steps"])
        self.assertEqual(self.syzygy("split").stderr, "")

    def test_a_problem_appears_once(self):
        self.write("0002_index.sql", INDEX)
        self.assertEqual(self.syzygy("check", code=65).stdout.count("[create-index]"), 1)
        (problem,) = json.loads(self.syzygy("check", "--output", "json", code=65).stdout)["problems"]
        self.assertEqual([fix["kind"] for fix in problem["fixes"]], ["command", "ignore"])

    def test_a_long_statement_is_not_repeated_in_its_fix(self):
        markers = "-- syzygy:stage pre_deploy\n-- syzygy:ignore-file missed-writes because nothing writes\n"
        self.write("0002_fill.sql", markers + "UPDATE users SET fax = fax" + " || 'a'" * 200 + ";\n")
        (problem,) = json.loads(self.syzygy("check", "--output", "json", code=65).stdout)["problems"]
        self.assertLess(len(problem["message"].split()), 70)

    def test_outside_a_terminal_the_printed_commands_answer(self):
        self.write("0002_both.sql", REQUIRED + CONVERT)
        said = self.syzygy("split", code=65).stdout
        self.assertIn(":\n      syzygy split m/0002_both.sql --default size=EXPRESSION\n", said)
        self.assertIn("2 problems", said)
        said = self.syzygy("split", "m/0002_both.sql", "--default", "size=1", code=65).stderr
        self.assertIn("syzygy split m/0002_both.sql --default size=1 --stage post_deploy\n", said)

    def test_a_stage_goes_only_to_the_file_that_asks(self):
        self.write("0002_index.sql", "CREATE UNIQUE INDEX teams_title ON teams (title);\n")
        self.syzygy("split", "--stage", "pre_deploy")
        before = self.read("0002_index.steps")
        self.write("0003_convert.sql", CONVERT)
        self.syzygy("split", "--stage", "post_deploy")
        self.assertEqual(self.read("0002_index.steps"), before)

    def test_an_answer_reopens_its_file_and_an_unused_one_gets_a_warning(self):
        self.write("0002_size.sql", REQUIRED)
        self.write("0003_fill.sql", BACKFILL)
        self.syzygy("split", "--default", "size=1", "--stage", "pre_deploy")
        self.assertNotIn("--default", self.read("0003_fill.steps"))
        said = self.syzygy("split", "--since", "main", "--default", "size=2", "--default", "other=3", "--stage", "post_deploy").stderr
        self.assertIn("DEFAULT 2", self.read("0002_size.steps"))
        self.assertIn("post_deploy", self.read("0003_fill.steps"))
        self.assertEqual([line for line in said.splitlines() if "not used" in line and "other=3" not in line], [])
        self.assertIn("warning: --default other=3 is not used", said)

    def test_answers_survive_a_comment_and_a_new_number_but_a_stage_no_edit(self):
        self.write("0002_both.sql", REQUIRED + CONVERT)
        self.syzygy("split", "--default", "size=1", "--stage", "2=post_deploy")
        (self.root / "m/0002_both.sql").unlink()
        self.write("0007_both.sql", "-- Why.\n\n" + REQUIRED + CONVERT)
        self.syzygy("split")
        self.assertEqual([path.name for path in self.root.glob("m/*.steps")], ["0007_both.steps"])
        self.write("0007_both.sql", REQUIRED + CONVERT.replace("int", "bigint"))
        said = self.syzygy("split", code=65).stdout
        self.assertIn("while old and new code both use the column?", said)
        self.assertNotIn("--default", said)

    def test_a_new_marker_or_flag_replaces_a_recorded_stage(self):
        def stages():
            return {step["stage"] for step in json.loads(self.syzygy("plan", "--since", "main", "--output", "json").stdout)["steps"]}

        self.write("0002_fill.sql", BACKFILL)
        self.syzygy("split", "--stage", "1=pre_deploy")
        self.syzygy("split", "--stage", "post_deploy")
        self.assertEqual(stages(), {"post_deploy"})
        self.write("0002_fill.sql", "-- syzygy:stage pre_deploy\n" + BACKFILL)
        self.syzygy("split")
        self.assertEqual(stages(), {"pre_deploy"})

    def test_trailing_white_space_changes_no_step(self):
        sql = "CREATE INDEX teams_title \n  ON teams (title) WHERE title <> 'a \n';"
        self.write("0002_index.sql", sql)
        self.syzygy("split")
        before, steps = self.checksums(), self.read("0002_index.steps")
        self.write("0002_index.sql", sql.replace("teams_title \n", "teams_title\n") + "\n\n")
        self.write("0002_index.steps", steps.replace(";\n", "; \n").rstrip())
        self.syzygy("check")
        self.assertEqual(self.checksums(), before)
        trimmed = self.read("0002_index.steps")
        self.syzygy("split")
        self.assertEqual(self.read("0002_index.steps"), trimmed)
        self.write("0002_index.sql", sql.replace("'a \n", "'a\n"))
        self.syzygy("check", code=65)

    def test_a_renumbered_migration_keeps_its_answers_if_the_write_fails(self):
        self.write("0002_size.sql", REQUIRED)
        self.syzygy("split", "--default", "size=17")
        (self.root / "m/0002_size.sql").rename(self.root / "m/0003_size.sql")
        without_room = ["sh", "-c", 'trap "" XFSZ; ulimit -f 0; exec "$SYZYGY" split']
        failed = subprocess.run(without_room, cwd=self.root, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND)
        self.assertIn("cannot be written", failed.stderr)
        self.syzygy("split")
        self.assertEqual([path.name for path in self.root.glob("m/*.steps")], ["0003_size.steps"])
        self.assertIn("DEFAULT 17", self.read("0003_size.steps"))

    def test_a_default_cannot_name_a_column(self):
        self.write("0002_size.sql", REQUIRED)
        self.assertIn("names column id", self.syzygy("split", "--default", "size=id + 1", code=65).stdout)

    def test_a_refused_answer_fails_although_the_earlier_steps_pass(self):
        self.write("0002_size.sql", REQUIRED)
        self.syzygy("split", "--default", "size=1")
        self.assertIn("names column id", self.syzygy("split", "--default", "size=id + 1", code=65).stdout)
        self.syzygy("check")

    def test_a_new_enum_value_is_a_caveat(self):
        self.write("0002_mood.sql", "ALTER TYPE mood ADD VALUE 'glad';\n")
        said = self.syzygy("split").stdout
        self.assertIn("old code may read a new value of enum mood", said)
        self.assertNotIn("compatible with every migration", said)


class Terminal(Branch):
    def test_numbered_answers_become_flags_and_comments(self):
        self.write("0002_all.sql", (REQUIRED + CONVERT + REPLACE).replace("\n", "\r\n"))
        shown = self.converse(
            ("Enter to skip): ", "9"),
            ("Enter to skip): ", "2"),
            ("Reason: ", "nobody has one"),
            ("Enter to skip): ", "1"),
            ("SQL expression: ", "length('a b')"),
            ("Enter to skip): ", "1"),
        )
        self.assertIn("  1) if new code works with the old type, convert after the deployment:\r\n      --stage post_deploy", shown)
        self.assertIn("-- syzygy:ignore dropped-data because nobody has one\r\nALTER TABLE users DROP fax;", self.read("0002_all.sql"))
        self.assertIn("DEFAULT length('a b')", self.read("0002_all.steps"))
        self.syzygy("check")

    def test_a_late_update_is_asked_about_once(self):
        self.write("0002_fax.sql", "-- syzygy:ignore update-everything because it is small\nUPDATE users SET fax = lower(fax);\n")
        self.assertIn("overwrites what new code has written", self.converse(("Enter to skip): ", "2")))

    def test_a_skipped_question_stays_a_problem(self):
        self.write("0002_convert.sql", CONVERT)
        self.converse(("Enter to skip): ", ""), code=65)
        self.assertEqual(list(self.root.glob("m/*.steps")), [])


class WithoutConfiguration(Branch):
    def test_init_is_advised_before_a_command_that_replaces_the_migration(self):
        (self.root / "syzygy.toml").unlink()
        change = "ALTER TABLE users ADD plan text NOT NULL;\n"
        self.write("0002_change.sql", change)
        self.assertIn("syzygy init\n", self.syzygy("check", "m", code=65).stderr)
        self.assertRegex(self.syzygy("split", "m/0002_change.sql", code=65).stderr, "(?s)syzygy init\n.*syzygy split m/")
        self.syzygy("init", "--dir", "m")
        self.assertNotIn("syzygy init", self.syzygy("split", "m/0002_change.sql", code=65).stderr)
        self.syzygy("split", "m/0002_change.sql", "--default", "plan=''")
        self.assertEqual(self.read("0002_change.sql"), change)


class Prisma(Branch):
    settings = Branch.settings + 'format = "prisma"\n'
    first = "20260101000000_init/migration.sql"
    second = "20260201000000_change/migration.sql"

    def test_a_new_enum_value_is_a_question(self):
        self.write(self.second, "ALTER TYPE mood ADD VALUE 'glad';\n")
        self.assertIn("no code writes the new value", self.syzygy("split", code=65).stdout)
        self.converse(("Enter to skip): ", "2"), ("Reason: ", "the next release writes it"))

    def test_a_dropped_required_column_needs_a_default(self):
        self.write(self.second, "ALTER TABLE users DROP name;\n")
        self.assertIn("--default name=EXPRESSION", self.syzygy("split", code=65).stdout)
        for value, expected in (("''", "SET DEFAULT ''"), ("NULL", "DROP NOT NULL")):
            self.assertIn(expected, self.syzygy("split", "--diff", "--default", f"name={value}").stdout)

    def test_text_becomes_an_enum_only_under_a_new_name(self):
        self.write(self.second, "ALTER TABLE users ALTER fax TYPE mood USING fax::mood;\n")
        self.assertIn("(in schema.prisma)", self.syzygy("split", "--stage", "post_deploy", code=65).stdout)

    def test_only_an_independent_migration_may_be_merged_late(self):
        self.write("20260301000000_born/migration.sql", "ALTER TABLE users ADD born date;\n")
        self.commit()
        self.write(self.second, "ALTER TABLE teams ADD size int;\n")
        self.syzygy("check", "--base", "HEAD")
        self.write(self.second, "ALTER TABLE users ADD born int;\n")
        self.syzygy("check", "--base", "HEAD", code=65)


if __name__ == "__main__":
    unittest.main()
