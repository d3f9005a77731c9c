"""What `syzygy split` asks about a fill from an input that stays, and how it places a table's own triggers."""

import re
from pathlib import Path

import psycopg

from ..support.project import Project
from ..support.steps import SOURCE, STEPS, StepsTest

LOCAL = ("migrate", "--local")
POSTS = """CREATE TABLE posts (id int PRIMARY KEY, edited int NOT NULL DEFAULT 0, a int, b int, is_deleted boolean NOT NULL DEFAULT false);
INSERT INTO posts VALUES (1, 10, 1, 1, false), (2, 20, 2, 2, true);
"""
PUBLISHED = "ALTER TABLE posts ADD published int;\nUPDATE posts SET published = edited;\n"
DELETED = "ALTER TABLE posts ADD deleted {};\nUPDATE posts SET deleted = {} WHERE is_deleted;\nALTER TABLE posts DROP is_deleted;\n".format
ONE_WAY = "-- syzygy:ignore-file one-way-copy because old code only reads a, b and is_deleted\n"
FLAG = ("--reverse", "is_deleted = deleted IS NOT NULL")
FUNCTION = "CREATE OR REPLACE FUNCTION own() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {} RETURN NEW; END $$;\n".format
TRIGGER = "CREATE TRIGGER own BEFORE {} ON posts FOR EACH ROW EXECUTE FUNCTION own();\n".format


class FillTest(StepsTest):
    def between_stages(self, change: str, *answers: str, base: str = POSTS) -> Project:
        project = self.started(base=base)
        self.split(project, change, *answers)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        return project

    def finally_holds(self, project: Project, expression: str) -> list[object]:
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        return [value for (value,) in project.sql(f"SELECT {expression} FROM posts ORDER BY id")]

    def offers(self, project: Project, change: str, *answers: str) -> list[str]:
        (project.root / SOURCE).write_text(change)
        return re.findall(r"--fill (\w+=\w+)\n", self.ends(65, project.run("split", SOURCE, *answers)).err)


class InputThatStaysTest(FillTest):
    def test_each_answer_computes_the_writes_that_it_names(self):
        for answer, expected in (("follow", [11, 21, 31, 41]), ("once", [10, 7, 30, None]), ("existing", [10, 7, None, None])):
            with self.subTest(answer):
                project = self.between_stages(PUBLISHED, "--fill", f"published={answer}")
                self.ends(0, project.run("check", "--base", "main", "--strict"))
                project.sql("INSERT INTO posts (id, edited) VALUES (3, 30)")
                project.sql("INSERT INTO posts (id, edited, published) VALUES (4, 40, NULL)")
                project.sql("UPDATE posts SET published = 7 WHERE id = 2")
                project.sql("UPDATE posts SET edited = edited + 1")
                project.sql("UPDATE posts SET a = 0")
                self.assertEqual(self.finally_holds(project, "published"), expected)

    def test_follow_keeps_a_written_value_only_until_an_input_changes(self):
        project = self.between_stages(PUBLISHED, "--fill", "follow")
        project.sql("UPDATE posts SET edited = 50, published = 7")
        project.sql("UPDATE posts SET a = 0, edited = 50, published = 7 WHERE id = 1")  # as an ORM saves a whole row
        project.sql("UPDATE posts SET a = 0, edited = 51, published = 7 WHERE id = 2")
        self.assertEqual(self.finally_holds(project, "published"), [7, 51])

    def test_follow_does_not_recompute_from_a_dropped_input_that_new_code_has_left_out(self):
        change = "ALTER TABLE posts ADD total int;\nUPDATE posts SET total = a * b;\nALTER TABLE posts DROP a;\n"
        project = self.between_stages(ONE_WAY + change, "--fill", "follow")
        project.sql("INSERT INTO posts (id, b, total) VALUES (3, 3, 9)")
        project.sql("UPDATE posts SET b = 4")
        self.assertEqual(self.finally_holds(project, "total"), [4, 8, 9])

    def test_it_offers_only_the_answers_that_work(self):
        project = self.started(base=POSTS)
        three = ["published=follow", "published=once", "published=existing"]
        self.assertEqual(self.offers(project, PUBLISHED), three)
        self.assertEqual(self.offers(project, PUBLISHED, "--stage", "post_deploy"), three)
        required = PUBLISHED + "ALTER TABLE posts ALTER published SET NOT NULL;\n"
        self.assertEqual(self.offers(project, required, "--fill", "existing"), three[:2])
        self.assertEqual(self.offers(project, DELETED("int", "edited"), *FLAG), ["deleted=follow", "deleted=once"])
        self.ends(2, project.run("split", SOURCE, "--fill", "twice"), "follow, once or existing")

    def test_a_reverse_for_the_input_means_follow(self):
        project = self.between_stages(PUBLISHED, "--reverse", "edited = published")
        project.sql("UPDATE posts SET edited = 11 WHERE id = 1")
        self.assertEqual(self.finally_holds(project, "published"), [11, 20])

    def test_the_answer_is_kept_for_its_column_only(self):
        project = self.started(base=POSTS)
        self.split(project, PUBLISHED, "--fill", "once")
        self.split(project, PUBLISHED + "ALTER TABLE posts ADD note text;\n")
        self.assertIn("--fill posts.published=once\n", (project.root / STEPS).read_text())
        second = PUBLISHED + "ALTER TABLE posts ADD c int;\nUPDATE posts SET c = a;\n"
        self.assertEqual(self.offers(project, second), ["c=follow", "c=once", "c=existing"])
        self.split(project, PUBLISHED)
        self.split(project, PUBLISHED, "--fill", "follow")
        self.assertIn("--fill posts.published=follow\n", (project.root / STEPS).read_text())

    def test_steps_from_before_the_question_stay(self):
        project = self.started(base=POSTS)
        released = (Path(__file__).parents[1] / "fixtures" / "unasked_fill.steps").read_text()
        (project.root / STEPS).write_text(released)
        self.split(project, PUBLISHED)
        self.assertEqual((project.root / STEPS).read_text(), released)
        self.ends(0, project.run("check", "--base", "main"))


class InputThatIsDroppedTest(FillTest):
    def test_it_is_followed_although_another_is_taken_once(self):
        for reverse in (FLAG, ()):
            with self.subTest(reverse):
                project = self.between_stages(("" if reverse else ONE_WAY) + DELETED("int", "edited"), "--fill", "once", *reverse)
                project.sql("INSERT INTO posts (id, edited) VALUES (3, 30)")
                project.sql("UPDATE posts SET is_deleted = true, edited = 11 WHERE id = 1")
                project.sql("UPDATE posts SET deleted = 5, edited = 5 WHERE id = 3")
                project.sql("UPDATE posts SET edited = 99")
                self.assertEqual(self.finally_holds(project, "deleted"), [11, 20, 5])

    def test_a_kept_value_does_not_count_as_a_write_of_new_code(self):
        change = "ALTER TABLE posts ADD total int;\nUPDATE posts SET total = a + b + edited;\nALTER TABLE posts DROP a, DROP b;\n"
        project = self.between_stages(ONE_WAY + change, "--fill", "once")
        project.sql("UPDATE posts SET edited = 100")
        project.sql("UPDATE posts SET a = 5 WHERE id = 1")
        self.assertEqual(self.finally_holds(project, "total"), [106, 24])

    def test_the_clock_is_read_when_it_changes(self):
        for definition, clock, reverse in (("timestamptz", "now()", FLAG), ("timestamp(3)", "CURRENT_TIMESTAMP", ())):
            with self.subTest(clock):
                project = self.between_stages(("" if reverse else ONE_WAY) + DELETED(definition, clock), *reverse)
                project.sql("INSERT INTO posts (id, is_deleted) VALUES (3, true), (4, false), (5, true)")
                project.sql("UPDATE posts SET is_deleted = id = 1 WHERE id IN (1, 5)")
                before = [value for (value,) in project.sql("SELECT deleted FROM posts ORDER BY id")]
                self.assertEqual([value is not None for value in before], [True, True, True, False, False])
                self.assertLess(before[1], before[0])
                project.sql("UPDATE posts SET edited = 99, is_deleted = is_deleted")
                self.assertEqual(self.finally_holds(project, "deleted"), before)


class OwnTriggerTest(FillTest):
    def test_its_function_is_replaced_in_the_transaction_of_the_drop(self):
        self.let_owner_skip_triggers()
        base = POSTS + FUNCTION("NEW.edited := OLD.edited + 1;") + TRIGGER("UPDATE")
        move = "ALTER TABLE posts ADD version bigint;\nALTER TABLE posts DISABLE TRIGGER USER;\nUPDATE posts SET version = edited;\n"
        move += "ALTER TABLE posts ENABLE TRIGGER USER;\n{}ALTER TABLE posts DROP edited;\n"
        project = self.started(base=base)
        self.assertIn("still names", self.split(project, move.format("")).err)
        self.ends(65, project.run("check", "--base", "main"), "function own still names")
        self.split(project, move.format(FUNCTION("NEW.version := OLD.version + 1;")))
        self.ends(0, project.run("check", "--base", "main"))
        last_step = (project.root / STEPS).read_text().rpartition("-- syzygy:step ")[2]
        self.assertRegex(last_step, r"(?s)DROP TRIGGER.*FUNCTION own.*DROP edited")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("UPDATE posts SET a = 0")
        self.assertEqual(self.finally_holds(project, "version"), [11, 21])
        self.assertEqual(project.sql("UPDATE posts SET a = 1 WHERE id = 1 RETURNING version"), [(12,)])

    def test_one_that_can_raise_may_wait_for_the_deployment(self):
        for earlier, drop in (("", ""), (FUNCTION("") + TRIGGER("INSERT"), "DROP TRIGGER own ON posts;\n")):
            with self.subTest(drop):
                project = self.started(base=POSTS + earlier)
                change = "ALTER TABLE posts ADD digest text;\n" + FUNCTION("ASSERT NEW.digest IS NOT NULL;") + drop + TRIGGER("INSERT")
                (project.root / SOURCE).write_text(change)
                self.ends(65, project.run("split", SOURCE), "can reject old code's writes", "--stage post_deploy\n")
                self.split(project, change, "--stage", "post_deploy")
                self.ends(0, project.run("check", "--base", "main"))
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                project.sql("INSERT INTO posts (id) VALUES (3)")
                self.ends(0, project.run(*LOCAL, "--post-deploy"))
                with self.assertRaises(psycopg.errors.AssertFailure):
                    project.sql("INSERT INTO posts (id) VALUES (4)")
