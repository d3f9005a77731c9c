"""Following the advice about a drop keeps the values, and gives the schema that the migration declared."""

import re
import unittest

from ..support.diagnostics import unwrapped
from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

LOCAL = ("migrate", "--local")
USERS = """CREATE TABLE users (id int PRIMARY KEY, visits int NOT NULL DEFAULT 1, fax varchar(9));
INSERT INTO users VALUES (1, 5, '12');
CREATE TABLE likes (id int PRIMARY KEY, post int);
"""
FUNCTION = "CREATE FUNCTION {}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {}; RETURN NEW; END $$;\n".format
TRIGGER = "CREATE TRIGGER {0} {1} FOR EACH ROW EXECUTE FUNCTION {0}();\n".format
REACTIONS = (
    "CREATE TABLE reactions (id int PRIMARY KEY, post int);\n"
    "CREATE FUNCTION add_like(int, int) RETURNS void LANGUAGE sql AS 'INSERT INTO likes VALUES ($1, $2) ON CONFLICT DO NOTHING';\n"
    + FUNCTION("forth", "INSERT INTO reactions VALUES (NEW.id, NEW.post) ON CONFLICT DO NOTHING")
    + FUNCTION("back", "PERFORM add_like(NEW.id, NEW.post)")
    + TRIGGER("forth", "AFTER INSERT ON likes")
    + TRIGGER("back", "AFTER INSERT ON reactions")
    + "-- syzygy:ignore work-under-lock because the table is small\n"
    + "INSERT INTO reactions SELECT id, post FROM likes FOR SHARE ON CONFLICT DO NOTHING;\n"
)
DROP_LIKES = "-- syzygy:ignore copy-loses-writes because rows are only inserted\nDROP TABLE likes;\n"
DROP_FUNCTIONS = "DROP FUNCTION forth, back;\nDROP FUNCTION add_like;\n"


class AdviceTest(StepsTest):
    settings = SECOND_FORMAT + '[lint.severity]\nprepared-result-type = "off"\n'

    def question(self, project, change):
        (project.root / SOURCE).write_text(change)
        return unwrapped(self.ends(65, project.run("split", SOURCE)).err)


class OfferedRename(AdviceTest):
    def test_it_ships_the_declared_column(self):
        for dropped, added, value in (
            ("visits", "calls int", 5),
            ("visits", "calls int DEFAULT (1 + 1) NOT NULL", 5),
            ("fax", "phone text DEFAULT ''", "12"),
            ("visits", "visits bigint DEFAULT 2", 5),
        ):
            with self.subTest(added):
                project, declared = self.started(base=USERS), self.started(base=USERS)
                change = f"ALTER TABLE users DROP {dropped}, ADD {added};\n"
                declared.sql(change)
                self.split(project, re.search(r"values, replace the drop and the addition with: (.*)", self.question(project, change))[1])
                self.ends(0, project.run(*LOCAL))
                self.assertEqual(self.schema(project), self.schema(declared))
                self.assertEqual(project.sql(f"SELECT {added.split()[0]} FROM users"), [(value,)])

    def test_nulls_are_not_renamed_into_a_required_column(self):
        project = self.started(base=USERS + "INSERT INTO users (id) VALUES (2);\n")
        add, drop = "ALTER TABLE users ADD phone varchar(9) NOT NULL DEFAULT '';\n", "ALTER TABLE users DROP fax;\n"
        self.assertIn("replace NULLs with coalesce()", self.question(project, add + drop))
        self.split(project, add + "UPDATE users SET phone = coalesce(fax, '');\n" + drop, "--reverse", "fax = phone")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT phone FROM users ORDER BY id"), [("12",), ("",)])

    def test_a_column_that_needs_a_conversion_is_copied_instead(self):
        project = self.started(base=USERS)
        for change in ("DROP visits, ADD calls bigint", "DROP fax, ADD active boolean", "DROP fax, ADD phone varchar(3)"):
            question = self.question(project, f"ALTER TABLE users {change};\n")
            self.assertNotIn("RENAME", question)
            self.assertIn("fill the new column with an UPDATE", question)
        self.split(project, "ALTER TABLE users ADD calls bigint;\nUPDATE users SET calls = visits;\nALTER TABLE users DROP visits;\n")


class OwnTriggers(AdviceTest):
    def test_they_copy_until_the_table_is_dropped(self):
        for ending in (
            "DROP TRIGGER forth ON likes;\nDROP TRIGGER back ON reactions;\n" + DROP_FUNCTIONS + DROP_LIKES,
            DROP_LIKES + "DROP TRIGGER back ON reactions;\n" + DROP_FUNCTIONS,
            "DROP FUNCTION forth, back, add_like CASCADE;\n" + DROP_LIKES,
        ):
            with self.subTest(ending):
                project = self.started(base=USERS)
                self.split(project, REACTIONS + ending)
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                project.sql("INSERT INTO likes VALUES (1, 1); INSERT INTO reactions VALUES (2, 1)")
                self.assertEqual(project.sql("SELECT count(*) FROM likes JOIN reactions USING (id)"), [(2,)])
                self.ends(0, project.run(*LOCAL, "--post-deploy"))
                project.sql("INSERT INTO reactions VALUES (3, 1)")

    def test_one_copies_until_the_column_is_dropped(self):
        project = self.started(base=USERS)
        change = (
            "ALTER TABLE users ADD phone text;\n" + FUNCTION("forth", "NEW.phone := NEW.fax") + TRIGGER("forth", "BEFORE INSERT ON users")
        )
        change += "DROP TRIGGER forth ON users;\nDROP FUNCTION forth;\n"
        self.split(project, change + "-- syzygy:ignore copy-loses-writes because only new rows matter\nALTER TABLE users DROP fax;\n")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.assertEqual(project.sql("INSERT INTO users (id, fax) VALUES (2, '34') RETURNING phone"), [("34",)])
        self.ends(0, project.run(*LOCAL, "--post-deploy"))

    def test_one_that_is_created_again_is_replaced_at_once(self):
        project = self.started(base=USERS)
        again = "DROP TRIGGER forth ON likes;\n" + TRIGGER("forth", "AFTER INSERT OR UPDATE ON likes")
        self.split(project, REACTIONS + again + "DROP TRIGGER back ON reactions;\n" + DROP_LIKES)
        self.assertRegex((project.root / STEPS).read_text(), r"(?s)INSERT OR UPDATE ON likes.*transaction post_deploy.*DROP TRIGGER back")


class IntegerToFloat(AdviceTest):
    def test_only_a_type_that_rounds_is_doubted(self):
        project = self.started(base=USERS)
        for marker in ("", "-- syzygy:stage pre_deploy\n"):
            for new_type, rounds in (("float8", False), ("float4", True)):
                (project.root / SOURCE).write_text(f"{marker}ALTER TABLE users ALTER visits TYPE {new_type};\n")
                self.assertEqual("every value" in project.run("lint").out, rounds, marker + new_type)

    def test_released_ignore_comments_and_baselines_cover_it(self):
        project = self.started(base=USERS)
        marker, change = "-- syzygy:stage pre_deploy\n", "ALTER TABLE users ALTER visits TYPE float8;\n"
        (project.root / SOURCE).write_text(marker + "-- syzygy:ignore narrow-type because it fits\n" + change)
        self.assertNotIn("[change-type]", project.run("lint").out)
        (project.root / SOURCE).write_text(marker + change)
        (project.root / "baseline").write_text("67eeae7936ac2dee narrow-type\n")  # as 0.5.0 wrote it
        self.assertNotIn("[change-type]", self.ends(1, project.run("lint", "--baseline", "baseline"), "[rewrite-type]").out)


if __name__ == "__main__":
    unittest.main()
