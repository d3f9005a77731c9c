"""check asks about a new overload exactly if the server then finds a call ambiguous, and its advice ships the change."""

import psycopg

from ..support.steps import SOURCE, USERS, StepsTest, commit, git

# The parameters of the existing overloads and of the new one, and the arguments of a call that works before.
OVERLOADS = (
    (["int"], "bigint", "'1'"),
    (["int"], "uuid", "'1'"),
    (["int"], "text", "'1'"),
    (["int"], "float8", "'1'"),
    (["text"], "int", "'1'"),
    (["text"], "varchar", "'1'"),
    (["varchar"], "char", "'1'"),
    (["varchar"], "label", "'1'"),
    (["timestamptz"], "date", "'2020-01-01'"),
    (["timestamp"], "date", "'2020-01-01'"),
    (["json"], "jsonb", "'1'"),
    (["int[]"], "bigint[]", "'{1}'"),
    (["int"], "bigint, text", "'1'"),
    (["int"], "int, text DEFAULT ''", "1"),
    (["int, text DEFAULT ''"], "int", "1"),
    (["int, text"], "bigint, text", "'1', 'a'"),
    (["int, text"], "text, int", "'1', '1'"),
    (["int, text"], "int, int", "1, '1'"),
    (["int"], "VARIADIC int[]", "'1'"),
    (["VARIADIC int[]"], "VARIADIC bigint[]", "'1', '2'"),
    (["int", "text"], "bigint", "'1'"),
    (["int, int", "text, text"], "int, bigint", "1, '1'"),
)
PRICE = "CREATE FUNCTION price(wanted int) RETURNS int LANGUAGE sql AS 'SELECT 9';\n"
WIDER, DROP = PRICE.replace("wanted int", "wanted bigint"), "DROP FUNCTION price(int);\n"
LATER = "migrations/0003_later.sql"


def function(number: int, parameters: str) -> str:
    return f"CREATE FUNCTION f{number}({parameters}) RETURNS int LANGUAGE sql AS 'SELECT 1';\n"


class AmbiguousCalls(StepsTest):
    def test_the_question_agrees_with_the_server(self):
        base = "".join(function(number, old) for number, (existing, _, _) in enumerate(OVERLOADS) for old in existing)
        project = self.started(base="CREATE DOMAIN label AS text;\n" + base)
        added = [function(number, new) for number, (_, new, _) in enumerate(OVERLOADS)]
        (project.root / SOURCE).write_text("".join(added))
        asked = {problem["line"] - 1 for problem in project.json("check")["problems"] if problem["rule"] == "ambiguous-call"}
        for number, (_, _, arguments) in enumerate(OVERLOADS):
            with self.subTest(OVERLOADS[number]):
                call = f"SELECT f{number}({arguments})"
                project.sql(call)
                project.sql(added[number])
                try:
                    project.sql(call)
                except psycopg.errors.AmbiguousFunction:
                    self.assertIn(number, asked)
                else:
                    self.assertNotIn(number, asked)

    def test_a_later_drop_or_a_marker_does_not_answer_and_migrate_only_warns(self):
        project = self.started(base=USERS + PRICE)
        (project.root / SOURCE).write_text("-- syzygy:stage pre_deploy\n" + WIDER)
        (project.root / LATER).write_text(DROP)
        self.ends(65, project.run("check"), "[ambiguous-call]", "drop the old overload directly above this statement")
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"), "is not unique")

    def test_a_rename_can_add_the_overload(self):
        project = self.started(base=USERS + PRICE + WIDER.replace("price", "price_v2"))
        (project.root / SOURCE).write_text("ALTER FUNCTION price_v2 RENAME TO price;")
        self.ends(65, project.run("check"), "[ambiguous-call]")

    def test_overloads_that_no_release_calls_yet_or_that_existed_are_not_questioned(self):
        project = self.started()
        (project.root / SOURCE).write_text(PRICE + WIDER)
        self.ends(0, project.run("check"))
        commit(project)
        git(project, "switch", "--create", "branch")
        for change in (WIDER.replace("CREATE", "CREATE OR REPLACE"), DROP + PRICE):
            (project.root / LATER).write_text(change)
            self.ends(0, project.run("check"))

    def test_split_replaces_the_function_in_one_transaction(self):
        for change, stage in ((DROP + WIDER, "pre_deploy"), (WIDER + DROP, "pre_deploy"), (WIDER + DROP, "post_deploy")):
            with self.subTest(change=change, stage=stage):
                project = self.started(base=USERS + PRICE)
                (project.root / SOURCE).write_text(change)
                self.assertNotIn("earlier migration", self.ends(65, project.run("split"), f"--stage {stage}").out)
                self.ends(0, project.run("split", "--stage", stage))
                for flag in ("--pre-deploy", "--post-deploy"):
                    self.ends(0, project.run("migrate", "--local", flag))
                    self.assertEqual(project.sql("SELECT price('1')"), [(9,)])
                self.assertEqual(project.sql("SELECT 'price'::regproc::regprocedure::text"), [("price(bigint)",)])
