"""Where split puts the drop and the renames of an index among the other statements of a file."""

from pathlib import Path

from ..support.steps import INDEX, SOURCE, STEPS, USERS, StepsTest

INDEXES = "SELECT indexname, indexdef ~ 'visits, id' FROM pg_indexes WHERE tablename = 'users' AND indexname <> 'users_pkey' ORDER BY 1"


class IndexOrder(StepsTest):
    def test_an_index_is_dropped_before_a_column_that_is_not_in_its_key(self):
        for index in ("(name) WHERE age IS NULL", "(name) INCLUDE (age)"):
            with self.subTest(index):
                project = self.started(base=f"{USERS}CREATE INDEX by_name ON users {index};\n")
                self.ends(0, self.split(project, "DROP INDEX by_name;\nALTER TABLE users DROP COLUMN age;\n"))
                self.ends(0, self.deploy(project))
                self.assertEqual(project.sql(INDEXES), [])

    def test_steps_of_0_7_0_keep_their_order_of_drops_until_they_are_deleted(self):
        project = self.started(base=USERS + INDEX)
        change = "DROP INDEX users_visits;\nALTER TABLE users DROP COLUMN age;\n"
        released = (Path(__file__).parents[1] / "fixtures" / "reordered_drops.steps").read_text()
        (project.root / SOURCE).write_text(change)
        (project.root / STEPS).write_text(released)
        self.ends(0, project.run("check", "--strict"))
        self.split(project, change)
        self.assertEqual((project.root / STEPS).read_text(), released)
        (project.root / STEPS).unlink()
        self.split(project, change)
        self.assertRegex((project.root / STEPS).read_text(), r"(?s)DROP INDEX CONCURRENTLY.*DROP COLUMN")

    def test_an_index_passes_on_its_name_in_one_transaction(self):
        project = self.started(base=USERS + INDEX)
        renames = "ALTER INDEX users_visits RENAME TO users_old;\nALTER INDEX users_new RENAME TO users_visits;\n"
        build = "CREATE INDEX users_new ON users (visits, id);\n"
        self.ends(0, self.split(project, f"-- syzygy:stage pre_deploy\n{build}{renames}DROP INDEX users_old;\n"))
        self.assertIn(renames, (project.root / STEPS).read_text())
        self.ends(0, self.deploy(project))
        self.assertEqual(project.sql(INDEXES), [("users_visits", True)])
