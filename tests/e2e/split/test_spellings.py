"""`split` ships a change in the same way however its framework spells it, and checks what it has left out."""

import re
import unittest
from pathlib import Path

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest, commit

LOCAL = ("migrate", "--local")
STORIES = """CREATE DOMAIN grade AS int DEFAULT 3;
CREATE TABLE stories (id int PRIMARY KEY, votes int NOT NULL, title varchar(40), code text COLLATE "C", kind varchar(9) DEFAULT 'link');
INSERT INTO stories VALUES (1, 5, NULL, 'a', NULL);
"""
ADD, COPY = "ALTER TABLE stories ADD score int{};\n".format, "UPDATE stories SET score = votes;\n"
CLEAN = "UPDATE stories SET {0} = '' WHERE {0} IS NULL;\n".format
REQUIRE = "SET NOT NULL"


def together(column, *changes):
    return f"ALTER TABLE stories {', '.join(f'ALTER {column} {change}' for change in changes)};\n"


def apart(column, *changes):
    return "".join(together(column, change) for change in changes)


class Spellings(StepsTest):
    settings = SECOND_FORMAT
    maxDiff = None

    def steps(self, project, change, *answers):
        (project.root / STEPS).unlink(missing_ok=True)
        self.split(project, change, *answers)
        return (project.root / STEPS).read_text()

    def outline(self, project, change, *answers):
        return re.findall(r"^-- syzygy:step \d+ (\S+ \w+: (?!Check the definition).*)", self.steps(project, change, *answers), re.MULTILINE)

    def test_redundant_words_change_no_step(self):
        project = self.started(base=STORIES)
        fill, once = COPY + apart("score", REQUIRE), ("--fill", "once")
        kind, drop = CLEAN("kind") + apart("kind", REQUIRE), "ALTER TABLE stories DROP votes;\n"
        required, constant = ADD(" DEFAULT 0 NOT NULL"), "UPDATE stories SET score = 1;\n"
        for plain, spelled, answers in (
            (ADD("") + fill, ADD(" DEFAULT NULL") + COPY + together("score", "TYPE integer", "SET DEFAULT NULL", REQUIRE), once),
            (ADD("") + constant, ADD(" DEFAULT NULL") + constant, ()),
            (ADD(" DEFAULT 0") + fill, ADD(" DEFAULT 0") + COPY + together("score", REQUIRE, "SET DEFAULT 0"), once),
            (kind, CLEAN("kind") + together("kind", "TYPE character varying(9)", "SET DEFAULT 'link'", REQUIRE), ()),
            (kind, CLEAN("kind") + apart("kind", "DROP DEFAULT", "DROP NOT NULL", "TYPE varchar(9)", "SET DEFAULT 'link'", REQUIRE), ()),
            (apart("code", REQUIRE), together("code", 'TYPE text COLLATE "C"', REQUIRE), ()),
            (required + COPY + apart("score", "DROP DEFAULT") + drop, required + apart("score", "DROP DEFAULT") + COPY + drop, ()),
        ):
            with self.subTest(spelled):
                self.assertEqual(self.outline(project, plain, *answers), self.outline(project, spelled, *answers))
                self.ends(0, project.run("check", "--base", "main", "--strict"))

    def test_a_new_column_is_the_same_in_every_partition(self):
        base = "CREATE TABLE stories (id int PRIMARY KEY, votes int) PARTITION BY RANGE (id);\n"
        project = self.started(base=base + "CREATE TABLE rest PARTITION OF stories DEFAULT;\n")
        steps = self.steps(project, ADD("") + COPY + apart("score", "DROP DEFAULT", "DROP NOT NULL", "TYPE int", REQUIRE), "--fill", "once")
        self.assertNotIn("score TYPE", steps)

    def test_words_that_have_an_effect_stay(self):
        project = self.started(base=STORIES)
        for change, kept in (
            (together("code", "TYPE text", REQUIRE), "code TYPE text"),
            (together("kind", "TYPE varchar(9)", "SET DEFAULT 'Link'", REQUIRE), "SET DEFAULT 'Link'"),
            (apart("kind", "DROP DEFAULT", "SET DEFAULT 'a'", "SET DEFAULT 'link'", REQUIRE), "SET DEFAULT 'link'"),
            ("ALTER TABLE stories ADD score grade DEFAULT NULL;\nUPDATE stories SET score = 1;\n", "grade DEFAULT NULL"),
        ):
            with self.subTest(change):
                self.assertIn(kept, self.steps(project, change))

    def test_the_same_words_may_set_another_default(self):
        function = "CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';\n"
        base = function + "CREATE SEQUENCE s;\nCREATE TABLE stories (id int PRIMARY KEY, votes int, a int DEFAULT one(),\n"
        base += "b int DEFAULT nextval('s'), c timestamp DEFAULT '1970-01-01', d timestamp DEFAULT 'now()');\n"
        project = self.started(base=base + apart("c", "TYPE timestamptz"))
        recreated = "DROP FUNCTION one() CASCADE;\n" + function + apart("a", "SET DEFAULT one()") + apart("votes", REQUIRE)
        steps = self.steps(project, "-- syzygy:stage post_deploy\n" + recreated)
        self.assertIn("SET DEFAULT one()", steps)
        self.assertNotRegex(steps, "pre.deploy")
        for before, column, value in (
            ("ALTER SEQUENCE s RENAME TO former;\nCREATE SEQUENCE s;\n", "b", "nextval('s')"),
            ("", "c", "'1970-01-01'"),
            ("", "d", "'now()'"),
        ):
            with self.subTest(value):
                restated = apart(column, f"SET DEFAULT {value}")
                change = "-- syzygy:stage post_deploy\n" + before + restated + "CREATE INDEX by_votes ON stories (votes);\n"
                self.assertIn(restated, self.steps(project, change))

    def test_a_file_that_runs_as_it_is_gets_no_steps(self):
        project = self.started(base=STORIES)
        self.assertIn("nothing to split", self.split(project, together("votes", "TYPE int", "DROP NOT NULL")).err)

    def test_django_requires_a_copied_field(self):
        project = self.started(base=STORIES)
        alter_field = apart("score", "SET DEFAULT 0") + "UPDATE stories SET score = 0 WHERE score IS NULL;\n"
        alter_field += "SET CONSTRAINTS ALL IMMEDIATE;\n" + apart("score", REQUIRE, "DROP DEFAULT")
        self.split(project, ADD(" NULL") + COPY + alter_field + "ALTER TABLE stories DROP votes;\n", "--reverse", "votes = score")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("INSERT INTO stories (id, votes) VALUES (2, 7); INSERT INTO stories (id, score) VALUES (3, 8)")
        self.assertEqual(project.sql("SELECT votes, score FROM stories ORDER BY id"), [(5, 5), (7, 7), (8, 8)])
        self.ends(0, project.run(*LOCAL, "--post-deploy"))

    def test_a_using_that_reads_another_changed_column_is_not_separated(self):
        project = self.started(base="CREATE TABLE stories (id int PRIMARY KEY, a int, b int);\nINSERT INTO stories VALUES (1, 1, 2);\n")
        change = "ALTER TABLE stories ALTER id SET NOT NULL, ALTER a TYPE bigint USING a * 100, ALTER b TYPE bigint USING a + b;\n"
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("split", SOURCE, "--stage", "post_deploy"), "subcommand that may depend")

    def test_a_drifted_column_stops_the_steps_until_it_is_repaired(self):
        project, plain = self.started(base=STORIES), self.started(base=STORIES)
        change = CLEAN("kind") + together("kind", "TYPE varchar(9)", "SET DEFAULT 'link'", REQUIRE)
        change += apart("votes", REQUIRE) + apart("title", "DROP DEFAULT", "DROP NOT NULL")
        self.split(project, change)
        for drift in (
            "kind TYPE varchar(8)",
            'kind TYPE varchar(9) COLLATE "C"',
            "kind SET DEFAULT 'text'",
            "kind DROP DEFAULT",
            "votes DROP NOT NULL",
            "title SET DEFAULT ''",
        ):
            project.sql(f"ALTER TABLE stories ALTER {drift}")
            stopped = self.ends(80, project.run(*LOCAL, "--pre-deploy"), f"column {drift.split()[0]} of stories differs")
            project.sql(re.search(r"rerun the migration: (ALTER TABLE .*?;)", stopped.err)[1])
        self.ends(0, project.run(*LOCAL))
        plain.sql(change)
        self.assertEqual(self.schema(project), self.schema(plain))

    def test_a_renamed_column_is_checked_under_its_old_name(self):
        project = self.started(base=STORIES)
        self.split(project, "ALTER TABLE stories RENAME votes TO score;\n" + together("score", "TYPE int", REQUIRE))
        project.sql(apart("votes", "DROP NOT NULL"))
        self.ends(80, project.run(*LOCAL), "column votes of stories differs")

    def test_an_earlier_file_of_the_branch_may_fill_the_column(self):
        project = self.started(base=STORIES)
        (project.root / SOURCE).write_text(ADD(" DEFAULT NULL") + COPY)
        later = "ALTER TABLE stories ADD note text;\n" + together("score", "TYPE int", "SET DEFAULT NULL", REQUIRE)
        (project.root / "migrations/0003_require.sql").write_text(later)
        self.ends(0, project.run("split", "--fill", "once"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("INSERT INTO stories (id, votes) VALUES (2, 7)")
        self.ends(0, project.run(*LOCAL, "--post-deploy"))

    def test_a_guard_and_a_change_of_its_column_keep_their_order(self):
        for first, second in (
            (apart("title", REQUIRE), apart("title", REQUIRE) + ADD("") + "CREATE INDEX by_votes ON stories (votes);\n"),
            (apart("kind", "SET DEFAULT 'link'") + apart("title", REQUIRE), apart("kind", "SET DEFAULT 'text'")),
        ):
            with self.subTest(second):
                project = self.started(base=STORIES)
                (project.root / SOURCE).write_text(first)
                (project.root / "migrations/0003_later.sql").write_text(second)
                self.ends(65, project.run("split"), "depends on 0002")

    def test_released_steps_stay(self):
        project = self.started(base=STORIES)
        for name, change in (
            ("unguarded_no_ops", CLEAN("title") + apart("title", "DROP DEFAULT", "TYPE varchar(40)", REQUIRE)),
            ("restated_type", together("title", "TYPE varchar(40)", REQUIRE)),
        ):
            with self.subTest(name):
                released = (Path(__file__).parents[1] / f"fixtures/{name}.steps").read_text()  # as 0.5.0 wrote them
                self.assertNotEqual(self.steps(project, change), released)
                (project.root / STEPS).write_text(released)
                self.ends(0, project.run("split"))
                self.assertEqual((project.root / STEPS).read_text(), released)

    def test_a_merged_file_needs_no_steps_that_it_could_not_have_had(self):
        project = self.started(base=STORIES)
        (project.root / SOURCE).write_text(
            "-- syzygy:stage post_deploy\n" + together("votes", "DROP NOT NULL", REQUIRE) + apart("code", REQUIRE)
        )
        commit(project)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.ends(0, project.run(*LOCAL, "--post-deploy"))


if __name__ == "__main__":
    unittest.main()
