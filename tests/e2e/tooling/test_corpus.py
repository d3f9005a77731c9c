"""The corpus check itself, on a small repository that stands in for GitHub: it must notice what it promises to."""

import os
import re
import sys
import unittest
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from unittest import mock

from ...corpus import projects, refusals
from ...corpus.__main__ import judge_refusals, listing
from ...corpus.answers import Answers
from ...corpus.catalogue import read_catalogue
from ...corpus.contract import Contract
from ...corpus.databases import Comparison, PostgresDatabase, SqliteDatabase, temporary
from ...corpus.formats import FORMATS, Migration
from ...corpus.lengths import judge_lengths
from ...corpus.projects import Project, git
from ...corpus.rehearsal import Rehearsal
from ...corpus.releases import Outcome
from ...corpus.trial import Options, Report, examine
from ...corpus.workload import Nulls
from ..support.cli import help_of
from ..support.diagnostics import Diagnostic, diagnostics_in
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory

FILES = {
    "1_users.up.sql": "CREATE TABLE users (id int, name text NOT NULL); CREATE TYPE mood AS ENUM ('good'); INSERT INTO users VALUES (1, 'a');",
    "2_notes.up.sql": "CREATE TABLE notes (id int);",
    "3_drop_name.up.sql": "ALTER TABLE users DROP COLUMN name;",
    "4_change_rows.up.sql": "UPDATE users SET id = id + 1;",
    "10_rename_type.up.sql": "ALTER TYPE mood RENAME TO temper;",
}
ROWS_FILES = {
    "1_schema.up.sql": """
        CREATE TYPE plan AS ENUM ('free', 'paid');
        CREATE DOMAIN slug AS text CHECK (VALUE ~ '^#[a-z]{2,8}$');
        CREATE TABLE teams (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, slug slug NOT NULL UNIQUE, plans plan[] NOT NULL, seats int);
        CREATE TABLE notes (id uuid PRIMARY KEY, team_id bigint NOT NULL REFERENCES teams, body varchar(20), legacy int, position serial,
                            state text NOT NULL CHECK (state IN ('open', 'done', 'gone')), created timestamptz NOT NULL DEFAULT now());
        ALTER TABLE notes ENABLE ROW LEVEL SECURITY;""",
    "2_unsatisfied.up.sql": "ALTER TABLE teams ADD CONSTRAINT few CHECK (id < 10) ; ALTER TABLE teams ADD COLUMN size int;",
    "3_replace.up.sql": "ALTER TABLE teams DROP CONSTRAINT few;\nALTER TABLE teams DROP COLUMN seats, ADD COLUMN places int;",
    "4_notes.up.sql": "ALTER TABLE notes ADD COLUMN pinned boolean NOT NULL DEFAULT false;\n"
    "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE notes DROP COLUMN legacy;\n"
    "ALTER TABLE teams ADD COLUMN logo text;",
}
# What a faulty program does after each stage.
PLANTED = {
    "--pre-deploy": """
        UPDATE notes SET pinned = true;
        ALTER TABLE notes DISABLE ROW LEVEL SECURITY, ADD CONSTRAINT planted CHECK (team_id <> 1003) NOT VALID;
        CREATE TABLE planted (team_id bigint REFERENCES teams); INSERT INTO planted VALUES (1004);""",
    "--post-deploy": "UPDATE notes SET body = 'lost' WHERE team_id = 1007",
}
# Runs the real program, and then the code of a test.
WRAPPER = """#!{python}
import os, subprocess, sys
import psycopg
done = subprocess.run([{syzygy!r}, *sys.argv[1:]], stdout=subprocess.PIPE, text=True)
out = done.stdout
if sys.argv[1] == {command!r}:
    {code}
print(out)
sys.exit(done.returncode)
"""


class ListTest(unittest.TestCase):
    def test_it_pins_projects_of_every_format(self) -> None:
        listed = projects.load()
        described = " ".join(help_of(os.environ["SYZYGY"], "init").split()).split("Migration format: ")[1].split(" [")[0]
        self.assertLessEqual(set(re.split(", | or ", described)), {project.format for project in listed})
        self.assertGreaterEqual(len({project.repository for project in listed}), 25)
        for project in listed:
            self.assertRegex(project.commit, r"^[0-9a-f]{40}$")
            self.assertEqual(bool(project.setup_sql), bool(project.setup))
        self.assertLessEqual(set(refusals.load()), {project.name for project in listed})

    def test_only_a_new_refusal_fails(self) -> None:
        known = {"shop": {"same": "why", "fixed": "why", "untried": "why"}}
        report = Report("shop", refusals={"same": "reworded", "new": "No. Try this"}, tried={"same", "fixed", "new"})
        judge_refusals(report, known, rewrite=False)
        self.assertRegex(*report.faults, "^newly refused: new: ")
        self.assertRegex(*report.notes, "^no longer refused: fixed;")
        self.assertEqual(known, {"shop": {"same": "why", "untried": "why", "new": "No"}})


class AnswersTest(unittest.TestCase):
    @staticmethod
    def question(*fixes: str, place: str = "db/2.sql:1:1", problem: str = "adds it") -> list[Diagnostic]:
        return diagnostics_in(f"{place}: error: {problem}\n  1 | SELECT\n  Is it so?\n  fix: " + "\n  or: ".join(fixes))

    def flags(self, answers: Answers, questions: list[Diagnostic]) -> list[tuple[str, ...]]:
        return [one.flags for one in answers.with_flags(questions, lambda column, is_dropped: f"{column}:{is_dropped}")]

    def test_a_column_follows_an_input_that_stays(self) -> None:
        question = self.question("all: syzygy split db/2.sql --fill b=follow", "inserts: syzygy split db/2.sql --fill b=once")
        answers = Answers().with_flags(question, str)[0]
        self.assertEqual((answers.flags, answers.questions), (("--fill=b=follow",), ["--fill"]))

    def test_only_new_flags_are_added(self) -> None:
        command = "syzygy split db/2.sql --bridge-renames --stage"
        given = Answers(("--bridge-renames",))
        found = self.flags(given, self.question(f"{command} 3=pre_deploy", f"{command} 3=post_deploy"))
        self.assertEqual(found, [("--bridge-renames", "--stage=3=post_deploy"), ("--bridge-renames", "--stage=3=pre_deploy")])
        self.assertEqual(self.flags(Answers(found[0]), self.question(f"{command} 3=post_deploy")), [])

    def test_both_stages_are_taken_only_as_the_first_offer(self) -> None:
        pre, post, both = (f"syzygy split db/2.sql --stage {stage}" for stage in ("pre_deploy", "post_deploy", "both"))
        self.assertEqual(self.flags(Answers(), self.question(both, pre, post)), [("--stage=both",), ("--stage=pre_deploy",)])
        self.assertEqual(self.flags(Answers(), self.question(pre, both)), [("--stage=pre_deploy",)])

    def test_a_dropped_column_gets_a_value_of_its_type_or_else_null(self) -> None:
        command = "syzygy split db/2.sql --default a.b="
        question = self.question(f"{command}EXPRESSION", f"if unused: {command}NULL", problem="drops it")
        self.assertEqual(self.flags(Answers(), question), [("--default=a.b=b:True",), ("--default=a.b=NULL",)])

    def test_comments_go_above_the_named_lines_of_the_original(self) -> None:
        copy = "if so, add above it: -- syzygy:ignore one-way-copy because REASON"
        breaks = self.question("if no running code is affected, add above it: -- syzygy:ignore rename-column because REASON")
        given = Answers(("--bridge-renames", "--stage=3=pre_deploy"))
        (answers,) = given.with_comments([*self.question(copy, place="db/2.sql:2:1"), *breaks], "2.sql")
        (answers,) = answers.with_comments(
            self.question("add above it: -- syzygy:ignore late-drop because REASON", place="db/2.sql:4:1"), "2.sql"
        )
        self.assertRegex(answers.edited(b"a\nb\nc").decode(), "^a\n-- syzygy:ignore one-way-copy .*\nb\n-- syzygy:ignore late-drop .*\nc$")
        self.assertEqual(answers.questions, ["--bridge-renames", "late-drop", "one-way-copy"])
        in_steps = self.question("add to db/2.sql: -- syzygy:ignore-file lock-table because REASON", place="db/2.steps:3:1")
        (whole,) = answers.with_comments(in_steps, "2.sql")
        self.assertRegex(whole.edited(b"a\nb\nc").decode(), "^-- syzygy:ignore-file lock-table .*\na\n")
        self.assertEqual(answers.with_comments(self.question(copy, place="db/2.sql:3:1"), "2.sql"), [])


class LengthTest(unittest.TestCase):
    @staticmethod
    def question(words: int) -> list[Diagnostic]:
        return diagnostics_in(f"2.sql:1:1: error:{' word' * (words - 5)}\n  Why?\n  fix: this")

    def test_only_the_longest_question_is_limited(self) -> None:
        figures, faults = judge_lengths(self.question(120) * 300 + self.question(150))
        self.assertEqual((figures[0], faults), ("words in 301 questions: median 120, maximum 150", []))
        self.assertRegex(*judge_lengths(self.question(151))[1], "^151 words exceed 150")

    def test_code_to_copy_and_listed_questions_count_only_in_the_figures(self) -> None:
        rest = ": syzygy split 2.sql --stage 1=pre_deploy\n  With pre_deploy, line 1: Why?"
        figures, faults = judge_lengths(diagnostics_in(self.question(149)[0].text + rest))
        self.assertEqual((figures[0], faults), ("words in 1 questions: median 159, maximum 159", []))
        self.assertRegex(*judge_lengths(diagnostics_in(self.question(150)[0].text + rest))[1], "^151 words exceed 150")


class Repository(unittest.TestCase):
    files = FILES

    def setUp(self) -> None:
        self.root = Path(self.enterContext(closing(ScratchDirectory("corpus-test"))).path)
        self.origin = self.root / "clones/acme/shop.git"
        (self.origin / "db").mkdir(parents=True)
        for name, text in {**self.files, "../README": "not needed"}.items():
            (self.origin / "db" / name).write_text(text)
        for command in (
            "init",
            "add .",
            "commit -m one",
            "config uploadpack.allowFilter true",
            "config uploadpack.allowAnySHA1InWant true",
        ):
            git(self.origin, *command.split())
        self.origin.with_suffix("").symlink_to(self.origin)
        self.project = Project("shop", "acme/shop", git(self.origin, "rev-parse", "HEAD").decode().strip(), "golang-migrate", ["db"])
        self.options = Options(Path(os.environ["SYZYGY"]), clones=self.root / "clones")

    def wrapped(self, command: str, code: str) -> Path:
        path = self.root / "wrapper"
        path.write_text(WRAPPER.format(python=sys.executable, syzygy=os.environ["SYZYGY"], command=command, code=code))
        path.chmod(0o755)
        return path


class TrialTest(Repository):
    def faults(self, **options: object) -> str:
        return "\n".join(examine(self.project, replace(self.options, releases=0, **options)).faults)

    def test_each_outcome(self) -> None:
        report = examine(self.project, replace(self.options, released=self.options.syzygy))
        self.assertEqual(report.faults, [])
        self.assertEqual(report.outcomes, dict.fromkeys(Outcome, 1))
        self.assertEqual(list(report.refusals), ["10_rename_type.up.sql"])
        self.assertTrue(any(one.question for one in report.shipments["4_change_rows.up.sql"].diagnostics.values()))

    def test_a_signal_and_an_internal_error(self) -> None:
        self.assertIn("died from SIGKILL", self.faults(syzygy=self.wrapped("init", "os.kill(os.getpid(), 9)")))
        self.assertIn("internal error", self.faults(syzygy=self.wrapped("init", "print('internal error', file=sys.stderr)")))

    def test_other_rows(self) -> None:
        code = "psycopg.connect(sys.argv[4], autocommit=True).execute('UPDATE users SET id = 7')"
        self.assertIn('-users: {"id": 2}\n+users: {"id": 7}', self.faults(syzygy=self.wrapped("migrate", code)))

    def test_another_stage_than_the_released_program(self) -> None:
        released = self.wrapped("plan", "out = out.replace('pre_deploy', 'post_deploy')")
        self.assertIn("2_notes.up.sql: stage was post_deploy, and is pre_deploy", self.faults(released=released, plans_only=True))

    def test_a_download_has_only_the_migrations_and_is_kept(self) -> None:
        redirect = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.file://{self.root}/clones/.insteadOf"}
        with mock.patch.dict(os.environ, redirect, GIT_CONFIG_VALUE_0="https://github.com/", GIT_ALLOW_PROTOCOL="file"):
            clone = projects.download(self.project, self.root / "cache")
            self.origin.rename(self.root / "gone")
            self.assertEqual(projects.download(self.project, self.root / "cache"), clone)
            self.assertEqual(projects.read_files(self.project, self.root / "cache"), {name: text.encode() for name, text in FILES.items()})
        self.assertEqual(git(clone, "cat-file", "--batch-all-objects", "--batch-check").count(b" blob "), len(FILES))


class RowsTest(Repository):
    files = ROWS_FILES

    def ship(self, **options: object) -> Report:
        return examine(self.project, replace(self.options, quick=True, **options))

    def test_sound_releases_pass(self) -> None:
        report = self.ship()
        self.assertEqual(report.faults, [])
        self.assertEqual(
            listing([report]).splitlines(),
            [
                "shop\t2_unsatisfied.up.sql\tafter split\t\toriginal fails",
                "shop\t3_replace.up.sql\tdecision\treplaced-column\tnot tried",
                "shop\t4_notes.up.sql\tafter split\t\tfilled",
            ],
        )

    def test_planted_faults(self) -> None:
        code = f"'--to' in sys.argv or psycopg.connect(sys.argv[4], autocommit=True).execute({PLANTED!r}.get(sys.argv[-1], 'SELECT'))"
        report = self.ship(syzygy=self.wrapped("migrate", code), releases=1)
        self.assertEqual(report.outcomes, {Outcome.AFTER_SPLIT: 1})
        self.assertRegex(*report.faults, "^4_notes.up.sql passes check, but")
        for expected in (
            "old code's UPDATE on notes fails: .*planted",
            "old code's DELETE on teams fails: .*planted",
            "new code's DELETE on teams fails: .*planted",
            "when new code starts, in notes, column pinned of the row FULL is true instead of false",
            "role pg_read_all_data sees rows of notes that row security hides",
            "in the end, in notes, column body of the row OLD_INSERT is lost instead of v",
        ):
            self.assertRegex("\n".join(report.shipments["4_notes.up.sql"].faults), expected)


class ContractTest(unittest.TestCase):
    """Stages that the test writes, so that the program's verdict plays no part."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = cls.enterClassContext(closing(Postgres()))

    def faults(self, schema: str, pre_deploy: str, post_deploy: str = "", findings: tuple = (), sqlite: bool = False) -> str:
        scratch = Path(self.enterContext(closing(ScratchDirectory("corpus-test"))).path)
        migration = Migration("2.sql", [], pre_deploy + post_deploy, True, FORMATS["goose"])
        with temporary(SqliteDatabase(scratch / "original") if sqlite else PostgresDatabase(self.server, "original")) as original:
            original.execute(schema)
            with closing(original.connect()) as session:
                rehearsal = Rehearsal(migration, Comparison(""), 1, Nulls.SOME, read_catalogue(session, migration.sql))
            rehearsal.fill(original)
            with temporary(original.copy("staged")) as staged:
                self.assertTrue(rehearsal.replay(original))
                contract = Contract(migration.sql, rehearsal.before, rehearsal.after, list(findings))
                staged.execute(pre_deploy)
                faults = rehearsal.between_stages(staged, contract)
                staged.execute(post_deploy)
                return "\n".join(faults + rehearsal.after_stages(staged, contract))

    def test_a_dropped_table_blocks_deletes(self) -> None:
        schema = "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (a_id int REFERENCES a, n int);"
        for sqlite in (False, True):
            self.assertIn("new code's DELETE on a fails", self.faults(schema, "", "DROP TABLE b;", sqlite=sqlite))
        self.assertEqual(self.faults(schema, "", "ALTER TABLE b DROP COLUMN a_id;"), "")

    def test_a_new_table_blocks_deletes_unless_check_says_so(self) -> None:
        release = ("CREATE TABLE a (id int PRIMARY KEY);", "CREATE TABLE b (id int PRIMARY KEY, parent int REFERENCES a);")
        note = {"rule": "new-key-blocks-deletes", "message": "can block deletes from table a"}
        self.assertIn("old code's DELETE on a fails", self.faults(*release, findings=(note | {"message": "table c"},)))
        self.assertEqual(self.faults(*release, findings=(note,)), "")

    def test_a_default_may_change_but_not_outlive_its_drop(self) -> None:
        schema = "CREATE TABLE a (id int PRIMARY KEY, n int DEFAULT 0);"
        self.assertIn("NEW_SHORT_INSERT is 0 instead of None", self.faults(schema, "", "ALTER TABLE a ALTER n DROP DEFAULT;"))
        self.assertEqual(self.faults(schema, "ALTER TABLE a ALTER n SET DEFAULT 1;"), "")
        self.assertEqual(self.faults(schema, "ALTER TABLE a ADD m int; ALTER TABLE a ALTER m SET DEFAULT 1;"), "")

    def test_only_a_constant_fill_may_miss_writes(self) -> None:
        schema = "CREATE TABLE a (id int PRIMARY KEY, n int);"
        self.assertIn("column m of the row OLD_UPDATE", self.faults(schema, "ALTER TABLE a ADD m int; UPDATE a SET m = 2 * n;"))
        self.assertEqual(self.faults(schema, "ALTER TABLE a ADD m int; UPDATE a SET m = 2;"), "")

    def test_new_code_reads_no_null_in_a_required_column(self) -> None:
        cleanup = "UPDATE a SET n = id WHERE n IS NULL; ALTER TABLE a ALTER n SET NOT NULL;"
        schema = "CREATE TABLE a (id int PRIMARY KEY, n int);"
        self.assertIn("when new code starts, in a, column n of the row ALL_NULL is None", self.faults(schema, "", cleanup))
        self.assertEqual(self.faults(schema, cleanup.split("ALTER")[0], cleanup), "")

    def test_row_security_lasts_until_the_drop(self) -> None:
        schema = "CREATE TABLE a (id int); ALTER TABLE a ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON a USING (id = current_setting('a.b')::int);"
        statements = ("ALTER TABLE a DISABLE ROW LEVEL SECURITY;", "DROP TABLE a;")
        self.assertIn("sees rows of a that row security hides", self.faults(schema, *statements))
        self.assertEqual(self.faults(schema, "", "".join(statements)), "")


if __name__ == "__main__":
    unittest.main()
