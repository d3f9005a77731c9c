"""SET c = DEFAULT has its usual effect under both names of a renamed column or table."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.steps import StepsTest

RENAME = "ALTER TABLE t RENAME a TO b;"
TYPES = "CREATE DOMAIN amount AS int DEFAULT 7;\nCREATE TYPE mood AS ENUM ('ok', 'bad');\nCREATE TYPE pair AS (x int, y int);\n"
# A definition, another value, and the value of its default.
COLUMNS = [
    ("int NOT NULL DEFAULT 1.6", "5", "2"),
    ("varchar(9) DEFAULT 'it''s %'", "'x'", "'it''s %'"),
    ("timestamp NOT NULL DEFAULT now()", "'2020-01-01'", "localtimestamp"),
    ("amount", "5", "7"),
    ("mood DEFAULT 'ok'", "'bad'", "'ok'"),
    ("pair DEFAULT ROW(1, 2)", "'(3,4)'::pair", "'(1,2)'::pair"),
    ("text[] NOT NULL DEFAULT '{}'", "'{x}'", "'{}'"),
]


class Defaults(StepsTest):
    def between_stages(self, base, change=RENAME, *answers):
        project = self.started(base=base)
        self.split(project, change, *answers)
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        return project

    def test_either_name_of_a_column_takes_the_default_only_on_request(self):
        definitions = ", ".join(f"a{n} {column[0]}" for n, column in enumerate(COLUMNS))
        renames = "".join(f"ALTER TABLE t RENAME a{n} TO b{n};\n" for n in range(len(COLUMNS)))
        project = self.between_stages(f"{TYPES}CREATE TABLE t (id int PRIMARY KEY, {definitions});", renames)
        with psycopg.connect(project.env["DATABASE_URL"]) as session:
            for n, (definition, other, default) in enumerate(COLUMNS):
                for name in (f"a{n}", f"b{n}"):
                    upsert = f"INSERT INTO t (id, {name}) VALUES (1, DEFAULT), (2, DEFAULT) ON CONFLICT (id) DO UPDATE SET"
                    for write, expected in [
                        (f"INSERT INTO t (id, {name}) VALUES (1, {other}), (2, {other})", other),
                        (f"{upsert} id = t.id", other),
                        (f"UPDATE t SET {name} = DEFAULT", default),
                        (f"UPDATE t SET {name} = {other}", other),
                        (f"{upsert} {name} = DEFAULT", default),
                    ]:
                        stored = session.execute(f"{write} RETURNING a{n} = {expected} AND b{n} = {expected}").fetchall()
                        self.assertEqual(stored, [(True,)] * 2, f"{definition}: {write}")
                    session.rollback()
        self.ends(0, project.run("migrate", "--local"))
        self.assertNotIn("syzygy", str(self.schema(project)))

    def test_the_current_default_is_evaluated_once_for_each_row(self):
        partitioned = "CREATE TABLE t (id int, a serial) PARTITION BY LIST (id);\nCREATE TABLE rest PARTITION OF t DEFAULT;\n"
        project = self.between_stages(partitioned + "INSERT INTO t VALUES (1), (2);")
        self.assertEqual(project.sql("UPDATE t SET b = DEFAULT RETURNING a, b"), [(3, 3), (4, 4)])
        project.sql("ALTER TABLE ONLY t ALTER a SET DEFAULT 9")
        self.assertEqual(project.sql("UPDATE t SET b = DEFAULT RETURNING a, b"), [(9, 9), (9, 9)])

    def test_a_skipped_row_passes_its_default_to_no_other(self):
        project = self.between_stages("CREATE TABLE t (id int PRIMARY KEY, a int DEFAULT 9);\nINSERT INTO t VALUES (1, 1), (2, 2);")
        url = project.env["DATABASE_URL"]
        with ThreadPoolExecutor() as pool, psycopg.connect(url) as writer, psycopg.connect(url) as deleter:
            deleter.execute("DELETE FROM t WHERE id = 1")
            update = pool.submit(writer.execute, "UPDATE t SET b = DEFAULT WHERE id = 1")
            wait_until_blocked_by(deleter)
            deleter.commit()
            self.assertEqual(update.result().rowcount, 0)
            self.assertEqual(writer.execute("UPDATE t SET b = NULL RETURNING a, b").fetchall(), [(None, None)])

    def test_a_backfill_of_the_table_holds_back_no_unrelated_migration(self):
        base = "CREATE TABLE t (id int PRIMARY KEY, a int DEFAULT 9, n int);\nINSERT INTO t VALUES (1);\nCREATE TABLE other (id int);"
        project = self.between_stages(base)
        fill = "-- syzygy:backfill background\n-- syzygy:stage pre_deploy\n-- syzygy:depends none\nUPDATE t SET n = 1;"
        (project.dir / "0003_fill.sql").write_text(fill)
        (project.dir / "0004_other.sql").write_text("-- syzygy:stage pre_deploy\nINSERT INTO other VALUES (1);")
        self.ends(0, project.run("migrate", "--local", "--pre-deploy", "--timeout", "5s"), "applied 0004")

    def test_either_name_of_a_table_has_its_defaults(self):
        base = "CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, a int DEFAULT 9, twice int GENERATED ALWAYS AS (a * 2) STORED);"
        for stage in ("pre_deploy", "post_deploy"):
            project = self.between_stages(base, "ALTER TABLE t RENAME TO u;", "--bridge-renames", "--stage", stage)
            for name in "tu":
                project.sql(f"INSERT INTO {name} (a) VALUES (1)")
                self.assertEqual(project.sql(f"UPDATE {name} SET a = DEFAULT WHERE a = 1 RETURNING a, twice"), [(9, 18)])
            self.ends(0, project.run("migrate", "--local"))

    def test_the_view_keeps_no_sequence_from_being_dropped(self):
        change = "ALTER TABLE t ALTER a DROP DEFAULT;\nDROP SEQUENCE t_a_seq;\nALTER TABLE t RENAME TO u;"
        project = self.between_stages("CREATE TABLE t (a serial);", change, "--bridge-renames", "--stage", "post_deploy")
        self.ends(0, project.run("migrate", "--local"))

    def test_both_names_draw_from_a_sequence_that_replaces_the_old_one(self):
        change = "ALTER TABLE t RENAME TO u;\nCREATE SEQUENCE ids;\nALTER TABLE u ALTER id SET DEFAULT nextval('ids');"
        project = self.between_stages("CREATE TABLE t (id serial PRIMARY KEY);", change, "--bridge-renames", "--stage", "pre_deploy")
        self.assertEqual([project.sql(f"INSERT INTO {name} DEFAULT VALUES RETURNING id") for name in "tu"], [[(1,)], [(2,)]])


if __name__ == "__main__":
    unittest.main()
