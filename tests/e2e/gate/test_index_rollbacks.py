"""A rollback past a step that only changed indexes or validated a constraint warns. One past a unique index, or past anything else, is refused."""

import unittest

from ..support.regions import ShopTest

SLOW = "It lacks migration 0003, which only validates constraints or changes indexes"
POST_DEPLOY = "-- syzygy:stage post_deploy\n"
CONCURRENTLY = POST_DEPLOY + "-- syzygy:no-transaction\n"
INDEXES = (
    "CREATE INDEX parcels_fax ON parcels (fax); CREATE INDEX parcels_spare ON parcels (id); CREATE UNIQUE INDEX parcels_id ON parcels (id);"
    "ALTER TABLE parcels ADD CONSTRAINT positive CHECK (id > 0) NOT VALID;"
)


class IndexRollbacks(ShopTest):
    on_postgres = True

    def deploy(self, release):
        self.pre_deploy("eu", release)
        self.ends(0, self.shop.run("eu", release, "run", "--", "true"))
        self.ends(0, self.shop.run("eu", release, "migrate", "--post-deploy", "--deployed"))

    def ship(self, change, by_hand=""):
        """Deploys the release `old`, and then the release `new` with that change."""
        self.shop.release("old", "v1", m0002_indexes=f"-- syzygy:stage pre_deploy\n{INDEXES}")
        self.shop.configure("old", regions=["eu"])
        self.shop.release("new", "old", m0003_change=change)
        self.deploy("old")
        if by_hand:
            with self.postgres.connect(self.shop.site.database.rsplit("/", 1)[1]) as connection:
                connection.execute(by_hand)
        self.deploy("new")

    def rollback_ends(self, code, text):
        without_database = ("--database", "")
        commands = [
            ("can-deploy", "--release", "old"),
            ("can-deploy",),
            ("can-deploy", *without_database),
            ("run", *without_database, "--", "true"),
            ("run", "--", "true"),
            ("wait", "--pre-deploy", "--fail-on-incompatible"),
            ("migrate", "--pre-deploy"),
        ]
        for command in commands:
            with self.subTest(command):
                self.ends(code, self.shop.run("eu", "old", *command), text)

    def test_a_dropped_index(self):
        self.ship(CONCURRENTLY + "DROP INDEX CONCURRENTLY parcels_fax;")
        self.rollback_ends(0, SLOW)
        self.assertNotIn("slow", self.ends(0, self.shop.run("eu", "new", "run", "--", "true")).err)

    def test_a_validation(self):
        self.ship(POST_DEPLOY + "ALTER TABLE parcels VALIDATE CONSTRAINT positive;")
        self.rollback_ends(0, SLOW)

    def test_a_validation_of_a_constraint_that_the_same_step_adds(self):
        self.ship(
            POST_DEPLOY
            + "ALTER TABLE parcels ADD CONSTRAINT small CHECK (id < 9) NOT VALID; ALTER TABLE parcels VALIDATE CONSTRAINT small;"
        )
        self.rollback_ends(65, "it lacks post-deploy migration 0003")

    def test_a_swap(self):
        self.ship(POST_DEPLOY + "SET lock_timeout = '1s'; DROP INDEX parcels_fax; ALTER INDEX parcels_spare RENAME TO parcels_fax;")
        self.rollback_ends(0, SLOW)

    def test_an_index_that_only_the_catalog_shows_to_be_unique(self):
        self.ship(POST_DEPLOY + "DROP INDEX parcels_fax;", "DROP INDEX parcels_fax; CREATE UNIQUE INDEX parcels_fax ON parcels (fax)")
        self.rollback_ends(65, "it lacks post-deploy migration 0003")

    def test_a_new_unique_index(self):
        self.ship(POST_DEPLOY + "DROP INDEX parcels_fax; CREATE UNIQUE INDEX parcels_fax ON parcels (fax);")
        self.rollback_ends(65, "it lacks post-deploy migration 0003")

    def test_a_unique_index_that_an_earlier_attempt_has_replaced(self):
        replace = "DROP INDEX CONCURRENTLY IF EXISTS parcels_id; CREATE INDEX CONCURRENTLY parcels_id ON parcels ((1 / (id - 7)));"
        self.shop.release("old", "v1", m0002_indexes=f"-- syzygy:stage pre_deploy\n{INDEXES} INSERT INTO parcels (id) VALUES (7);")
        self.shop.configure("old", regions=["eu"])
        self.shop.release("new", "old", m0003_change=CONCURRENTLY + replace)
        self.deploy("old")
        self.pre_deploy("eu", "new")
        self.ends(80, self.shop.run("eu", "new", "migrate", "--post-deploy", "--deployed"), "division by zero")
        with self.postgres.connect(self.shop.site.database.rsplit("/", 1)[1]) as connection:
            connection.execute("DELETE FROM parcels")
        self.deploy("new")
        self.rollback_ends(65, "it lacks post-deploy migration 0003")

    def test_an_index_and_its_column(self):
        self.ship(POST_DEPLOY + "DROP INDEX parcels_fax; ALTER TABLE parcels DROP COLUMN fax;")
        self.rollback_ends(65, "it lacks post-deploy migration 0003")

    def test_the_drop_still_waits_for_the_old_release_to_stop(self):
        self.shop.release("old", "v1", m0002_indexes=f"-- syzygy:stage pre_deploy\n{INDEXES}")
        self.shop.configure("old", regions=["eu"])
        self.shop.release("new", "old", m0003_change="DROP INDEX parcels_fax;")
        self.deploy("old")
        self.shop.instance("eu", "old")
        self.deploy("new")
        self.ends(0, self.shop.run("eu", "new", "status"), "The release gate holds")


if __name__ == "__main__":
    unittest.main()
