"""The round trips of the most common runs, after the login. They determine how long a run takes at a distance from its database."""

import unittest
from contextlib import closing

from ..support.pooler import Pooler
from ..support.postgres import OWNER
from ..support.project import ProjectTest
from ..support.relay import Relay
from ..support.site import nobody

ITEMS = "CREATE TABLE items (id int PRIMARY KEY, fax text); INSERT INTO items VALUES (1, '555');"
ADD_NOTE = "ALTER TABLE items ADD COLUMN note text;"
DROP_FAX = "ALTER TABLE items DROP COLUMN fax;"
GOOSE = "-- +goose Up\n"

FIRST_MESSAGE = b"pg_control_system"  # a connection that only watches a slow step does not send it
READS_HISTORY = b"took_ms, round, token, adopted"


class DistantTest(ProjectTest):
    def begin(self, *flags, header=""):
        self.shop = self.project(True, m0001_items=header + ITEMS)
        self.port, self.role = self.postgres.port, OWNER
        self.coordination = self.shop.site.common("eu-west", 1)
        self.ends(0, self.shop.run("migrate", *(flags or self.coordination), "--database", self.shop.site.database))

    def relayed(self, *arguments, observer):
        # A run that sees a step of the last minute makes it durable, which may take another round trip.
        self.shop.sql("UPDATE syzygy.history SET at = at - interval '1 hour'")
        with closing(Relay(self.port, observer=observer)) as relay:
            url = f"postgresql://{self.role}@127.0.0.1:{relay.port}/{self.shop.site.database.rsplit('/', 1)[1]}"
            return self.shop.run(arguments[0], "--database", url, *arguments[1:])

    def round_trips(self, *arguments):
        """Of each connection."""
        chunks = []
        self.ends(0, self.relayed(*arguments, observer=chunks.append))
        requests = [chunk for chunk in chunks if chunk.is_request and chunk.round_trip]
        connections = sorted({chunk.connection for chunk in requests if FIRST_MESSAGE in chunk.data})
        return [len({chunk.round_trip for chunk in requests if chunk.connection == number}) for number in connections]

    def instance(self, daemon=""):
        return ["--target", self.shop.site.target, "--daemon", daemon or self.shop.site.daemon.grpc]

    def run_true(self, daemon=""):
        return ["run", *self.instance(daemon), "--region", "eu-west", "--release", "v1", "--", "true"]


class Migrate(DistantTest):
    def assert_round_trips(self, *flags, nothing, one, header=""):
        self.assertEqual(self.round_trips("migrate", *flags), [nothing])
        self.shop.site.write(m0009_note=header + ADD_NOTE)
        self.assertEqual(self.round_trips("migrate", *flags), [one])
        self.assertEqual(self.shop.sql("SELECT note FROM items"), [(None,)])

    def test_with_a_daemon(self):
        self.begin()
        self.assert_round_trips(*self.coordination, nothing=4, one=13)

    def test_without_a_daemon(self):
        self.begin("--local")
        self.assert_round_trips("--local", nothing=5, one=15)

    def test_with_the_table_of_another_tool(self):
        self.begin(header=GOOSE)
        self.assert_round_trips(*self.coordination, nothing=5, one=14, header=GOOSE)

    def test_through_a_pooler(self):
        self.begin()
        self.port = self.enterContext(closing(Pooler(self.postgres))).port
        self.assert_round_trips(*self.coordination, nothing=5, one=17)

    def test_with_a_kept_copy(self):
        self.begin()
        self.shop.site.write(m0002_fax=DROP_FAX)
        self.round_trips("migrate", *self.coordination)
        self.assert_round_trips(*self.coordination, nothing=6, one=16)

    def test_after_the_last_copy_is_gone(self):
        self.begin()
        self.shop.site.write(m0002_fax=DROP_FAX)
        self.round_trips("migrate", *self.coordination)
        self.ends(0, self.shop.run("dropped", "purge", "items.fax"))
        self.assert_round_trips(*self.coordination, nothing=5, one=15)


class Readers(DistantTest):
    def setUp(self):
        super().setUp()
        self.begin()
        self.role = f"reader_{self.shop.site.target.replace('-', '_')}"
        self.shop.administer(f"CREATE ROLE {self.role} LOGIN")
        self.shop.sql(f"GRANT USAGE ON SCHEMA syzygy TO {self.role}; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO {self.role}")

    def test_wait_and_can_deploy(self):
        for command in ("wait", "can-deploy"):
            for daemon in ("", nobody()):
                with self.subTest(command=command, daemon=daemon):
                    self.assertEqual(self.round_trips(command, *self.instance(daemon)), [3])

    def test_run_checks_again_on_the_same_connection(self):
        self.assertEqual(self.round_trips(*self.run_true()), [4])

    def test_run_without_a_daemon_checks_once_and_shows_its_release(self):
        self.assertEqual(self.round_trips(*self.run_true(nobody())), [3, 3])


class RepeatedRead(DistantTest):
    """A second read of the history takes one round trip, and must still see what has changed since the first."""

    def change_before_second_read(self, change, *arguments):
        reads = []

        def observe(chunk):
            if chunk.is_request and READS_HISTORY in chunk.data:
                reads.append(chunk)
                if len(reads) == 2:
                    change()

        ended = self.relayed(*arguments, observer=observe)
        self.assertGreaterEqual(len(reads), 2, ended.err)
        return ended

    def test_run_notices_a_drop(self):
        self.begin()

        def drop():
            self.shop.site.write(m0002_fax=DROP_FAX)
            self.shop.run("migrate", "--break-glass", "--ignore-gate", "--reason", "test", *self.shop.coordination())

        ended = self.change_before_second_read(drop, *self.run_true())
        self.ends(65, ended, "not starting the command", "0002")

    def test_run_notices_a_change_to_the_table_of_another_tool(self):
        self.begin(header=GOOSE)
        revert = "DELETE FROM goose_db_version WHERE version_id = 1"
        self.ends(65, self.change_before_second_read(lambda: self.shop.sql(revert), *self.run_true()), "goose has reverted 0001")

    def test_a_claim_survives_the_loss_of_a_table_that_it_reads_ahead(self):
        self.begin(header=GOOSE)
        self.shop.site.write(m0002_note=GOOSE + ADD_NOTE)
        drop = "DROP TABLE goose_db_version"
        self.ends(0, self.change_before_second_read(lambda: self.shop.sql(drop), "migrate", *self.coordination))
        self.assertEqual(self.shop.sql("SELECT note FROM items"), [(None,)])

    def test_a_claim_reads_a_table_that_has_appeared(self):
        self.begin()
        self.shop.site.write(m0002_note=ADD_NOTE)
        table = "CREATE TABLE schema_migrations (version bigint, dirty boolean)"
        self.ends(0, self.change_before_second_read(lambda: self.shop.sql(table), "migrate", *self.coordination))
        self.assertEqual(self.shop.sql("SELECT note FROM items"), [(None,)])


if __name__ == "__main__":
    unittest.main()
