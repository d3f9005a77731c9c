"""A column that is filled and then made NOT NULL also gets its value in the rows that old code inserts in between."""

import unittest

from ..support.repository import advice
from ..support.steps import SECOND_FORMAT, STEPS, StepsTest

BOARDS = """CREATE TABLE members (id int PRIMARY KEY, team int NOT NULL);
CREATE TABLE boards (id int PRIMARY KEY, team int NOT NULL, size int);
INSERT INTO members VALUES (7, 1), (8, 2);
INSERT INTO boards VALUES (1, 1);
"""
ADD, REQUIRE = "ALTER TABLE boards ADD owner int;\n", "ALTER TABLE boards ALTER owner SET NOT NULL;\n"
LOOKUP = "UPDATE boards SET owner = (SELECT id FROM members WHERE members.team = boards.team);\n"
JOIN = "UPDATE boards AS b SET owner = m.id FROM members m WHERE m.team = b.team;\n"
EARLY = "-- syzygy:stage pre_deploy\n-- syzygy:ignore-file missed-writes because split repeats the fill\n"
COPY = EARLY + "-- syzygy:backfill\nUPDATE boards SET owner = team * 10;\n"
INSERT = "INSERT INTO boards (id, team) VALUES (2, 2)"
OWNERS = "SELECT array_agg(owner ORDER BY id) FROM boards"


class RequiredFills(StepsTest):
    settings = SECOND_FORMAT

    def branch(self, *files):
        project = self.started(base=BOARDS)
        for number, sql in enumerate(files, 2):
            (project.dir / f"{number:04}_change.sql").write_text(sql)
        return project

    def deployed(self, *files):
        project = self.branch(*files)
        self.ends(0, project.run("split", "--stage", "pre_deploy"))
        self.ends(0, project.run("check", "--strict"))
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        return project

    def finish(self, project):
        self.ends(0, project.run("migrate", "--local", "--post-deploy"))
        self.assertEqual([line for line in self.schema(project) if "syzygy" in line], [])

    def test_old_codes_row_gets_its_value(self):
        count = LOOKUP.replace("SELECT id", "SELECT count(*)")
        fallback = "UPDATE boards SET owner = coalesce((SELECT id FROM members WHERE members.team = boards.team), 0);\n"
        correction = EARLY + "UPDATE boards SET owner = 5 WHERE team = 2;\n"
        check = "ALTER TABLE boards ADD CONSTRAINT has_owner CHECK (owner IS NOT NULL) NOT VALID;\n"
        for files, during, after in (
            ((ADD + LOOKUP + REQUIRE,), [7, 8], [7, 8]),
            ((ADD + JOIN, REQUIRE), [7, 8], [7, 8]),
            ((ADD, JOIN, REQUIRE), [7, 8], [7, 8]),
            ((ADD + count + REQUIRE,), [1, None], [1, 1]),
            ((ADD + fallback + REQUIRE,), [7, None], [7, 8]),
            ((ADD, COPY, "UPDATE boards SET owner = 0 WHERE owner IS NULL;\n" + REQUIRE), [10, None], [10, 20]),
            ((ADD, COPY, "DELETE FROM boards WHERE owner IS NULL;\n" + REQUIRE), [10, None], [10, 20]),
            ((ADD, COPY, "-- syzygy:stage post_deploy\nDELETE FROM boards WHERE owner IS NULL;\n", REQUIRE), [10, None], [10, 20]),
            ((ADD, JOIN, check), [7, 8], [7, 8]),
            ((ADD, COPY, REQUIRE), [10, None], [10, 20]),
            ((ADD, COPY, correction, REQUIRE), [10, None], [10, 5]),
            ((ADD + JOIN + correction.removeprefix(EARLY) + REQUIRE,), [7, None], [7, 5]),
            ((ADD + JOIN + "UPDATE boards SET owner = 0 WHERE owner IS NULL;\n" + REQUIRE,), [7, 8], [7, 8]),
            ((ADD, COPY, check, "ALTER TABLE boards VALIDATE CONSTRAINT has_owner;\n"), [10, None], [10, 20]),
        ):
            with self.subTest(files):
                project = self.deployed(*files)
                project.sql(INSERT + "; INSERT INTO boards (id, team, owner) VALUES (3, 1, 99)")
                self.assertEqual(project.sql(OWNERS), [([*during, 99],)])
                self.finish(project)
                self.assertEqual(project.sql(OWNERS), [([*after, 99],)])

    def test_a_change_of_another_column_does_not_prevent_the_repeat(self):
        project = self.deployed(ADD + JOIN + "UPDATE boards SET size = 0 WHERE size < 0;\n" + REQUIRE)
        project.sql("INSERT INTO boards (id, team) VALUES (2, 3); INSERT INTO members VALUES (9, 3)")
        self.finish(project)
        self.assertEqual(project.sql(OWNERS), [([7, 9],)])

    def test_an_existing_column_is_filled_again_but_gets_no_trigger(self):
        project = self.deployed((LOOKUP + REQUIRE).replace("owner", "size"))
        self.assertEqual(project.sql(INSERT + " RETURNING size"), [(None,)])
        self.finish(project)
        self.assertEqual(project.sql("SELECT size FROM boards ORDER BY id"), [(7,), (8,)])

    def test_a_key_that_is_added_early_cannot_fail_an_insert_through_the_trigger(self):
        project = self.deployed(ADD + JOIN + "CREATE UNIQUE INDEX boards_owner ON boards (owner);\n" + REQUIRE)
        project.sql("INSERT INTO boards (id, team) VALUES (2, 2), (3, 2)")
        self.assertEqual(project.sql(OWNERS), [([7, None, None],)])

    def test_a_lookup_that_fails_leaves_null(self):
        project = self.deployed(ADD + JOIN + REQUIRE)
        insert = "INSERT INTO public.boards (id, team) VALUES ({}, 2)".format
        project.sql(f"SET search_path = pg_catalog; {insert(2)}")
        project.sql(f"INSERT INTO members VALUES (9, 2); {insert(3)}; DELETE FROM members WHERE id = 9")
        project.administer(f"SET ROLE pg_write_all_data; {insert(4)}")
        project.sql("GRANT SELECT ON members TO PUBLIC; ALTER TABLE members ENABLE ROW LEVEL SECURITY")
        project.administer(f"CREATE POLICY few ON members USING (id > 7); SET ROLE pg_write_all_data; {insert(5)}")
        self.assertEqual(project.sql(OWNERS), [([7, 8, None, None, None],)])
        self.finish(project)
        self.assertEqual(project.sql(OWNERS), [([7, 8, 8, 8, 8],)])

    def test_a_lookup_trigger_does_not_excuse_the_drop_of_its_source(self):
        project = self.branch(ADD + JOIN + REQUIRE + "DROP TABLE members;\n")
        self.ends(65, project.run("split", "--stage", "pre_deploy"), "copy-loses-writes")
        self.assertFalse((project.root / STEPS).exists())

    def test_an_edit_of_the_fill_outdates_the_steps_that_repeat_it(self):
        project = self.branch(ADD, COPY, REQUIRE)
        self.ends(0, project.run("split"))
        (project.dir / "0003_change.sql").write_text(COPY.replace("10", "11"))
        self.ends(65, project.run("check"), "0004_change")
        self.ends(0, project.run("split"))
        self.assertIn("team * 11", (project.dir / "0004_change.steps").read_text())

    def test_it_asks_if_the_fill_cannot_run_again(self):
        for between in ("UPDATE boards SET team = 0 WHERE team = 1;\n", "UPDATE boards SET owner = owner + 1;\n"):
            with self.subTest(between):
                project = self.branch(ADD, COPY, EARLY + between, REQUIRE)
                asked = self.ends(65, project.run("split"), "Does old code insert rows into table boards?")
                self.ends(0, project.shell(advice(asked, "syzygy split")))


if __name__ == "__main__":
    unittest.main()
