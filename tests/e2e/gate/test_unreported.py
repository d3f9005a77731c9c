"""An instance that cannot reach the daemon shows its release in the database, and holds a drop that it lacks."""

import signal
import socket
import unittest
from contextlib import closing

from ..support.pooler import Pooler
from ..support.processes import wait_until
from ..support.regions import ShopTest
from ..support.replication import Image, Server, Standby

SERVE = ("run", "--", "sh", "-c", "echo serving; exec sleep 1000")
INSTANCES = "SELECT pid FROM pg_stat_activity WHERE datname = '{}' AND pid IN (SELECT pid FROM pg_locks WHERE classid = 1937340928)"


class Unreported(ShopTest):
    on_postgres = True

    def setUp(self):
        super().setUp()
        for release in ("v1", "v2"):
            self.shop.configure(release, regions=["eu"])
        refusing = self.enterContext(socket.socket())  # bound, but not listening
        refusing.bind(("127.0.0.1", 0))
        self.cut_off = {"SYZYGY_DAEMON": f"127.0.0.1:{refusing.getsockname()[1]}", "SYZYGY_START_WITHIN": "200ms"}

    def unreported(self, release, *command, **env):
        instance = self.shop.start("eu", release, *(command or SERVE), **{**self.cut_off, **env})
        wait_until("it starts", lambda: "may start" in instance.output() or not instance.running())
        self.assertTrue(instance.running(), instance.output())
        return instance

    def holders(self):
        return [pid for (pid,) in self.postgres.administer(INSTANCES.format(self.shop.site.database.rsplit("/", 1)[1]))]

    def drop(self, *flags):
        return self.ends(0, self.shop.run("eu", "v2", "migrate", "--post-deploy", "--deployed", "--unattended=false", *flags))

    def test_the_drop_waits_until_the_last_instance_has_stopped(self):
        first, second = self.unreported("v1"), self.unreported("v1")
        (holder,) = self.holders()
        self.pre_deploy("eu", "v2")
        self.assertIn(f"database connection {holder} (syzygy instance on ", self.drop().err)
        self.ends(0, self.shop.run("eu", "v2", "status"), f"v1 in eu cannot report, and was last seen as database connection {holder}")
        first.stop(signal.SIGKILL)
        self.drop()
        self.assertEqual((self.applied(), len(self.holders())), (["0001", "0002"], 1))
        self.stop(second)
        self.drop()
        self.assertEqual((self.applied(), self.shop.running()), (["0001", "0002", "0003"], []))

    def test_an_instance_that_starts_while_migrate_waits_is_seen_before_the_step(self):
        self.pre_deploy("eu", "v2")
        reported = self.shop.instance("eu", "v1")
        self.shop.instance("eu", "v2")
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", "--pause", "--reason", "test"))
        self.stop(reported)
        waiting = self.shop.start("eu", "v2", "migrate", "--post-deploy", "--deployed", "--timeout", "2m")
        wait_until("it waits", lambda: "paused" in waiting.output())
        sidecar = self.unreported("v1", "sidecar")
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", "--resume", "--reason", "test"))
        wait_until("it stops at the gate", lambda: "the remaining migrations stay pending" in waiting.output() or not waiting.running())
        self.assertEqual(self.applied(), ["0001", "0002"])
        self.stop(sidecar)
        self.assertEqual((waiting.wait(), self.applied()), (0, ["0001", "0002", "0003"]), waiting.output())

    def test_a_release_that_has_the_drop_does_not_hold_it(self):
        self.pre_deploy("eu", "v2")
        self.unreported("v2")
        self.assertIn("release v2 is running in eu without reporting", self.drop().err)
        self.assertIn("0003", self.applied())

    def test_an_override_lets_the_drop_run(self):
        self.unreported("v1")
        self.pre_deploy("eu", "v2")
        self.drop()
        self.assertNotIn("0003", self.applied())
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", "--open", "--reason", "it does not read fax"))
        self.drop()
        self.assertIn("0003", self.applied())

    def test_exec_waits_too(self):
        self.unreported("v1")
        command = ("exec", "--database", self.shop.site.database, "--post-deploy", "--plan-hash", "h", "--timeout", "1s", "--", "true")
        self.ends(86, self.shop.run("eu", "v2", *command), "1 instance of v1 in eu is running")

    def test_names_of_any_length_arrive_unchanged(self):
        releases = ["v", "vv", "v" * 3, "größe-" + "x" * 190]
        for release in releases:
            self.unreported("v1", "sidecar", SYZYGY_RELEASE=release)
        self.unreported("v1", "sidecar", SYZYGY_TARGET="another")
        self.pre_deploy("eu", "v2")
        self.assertEqual(self.shop.running(), sorted(("eu", release) for release in releases))

    def test_the_lock_returns_after_its_connection_is_lost(self):
        self.unreported("v1")
        (holder,) = self.holders()
        self.postgres.administer(f"SELECT pg_terminate_backend({holder})")
        wait_until("it has the lock again", lambda: self.holders() not in ([], [holder]))

    def test_the_connection_ends_once_the_daemon_accepts_the_instance(self):
        self.daemon.kill()
        try:
            self.unreported("v1", SYZYGY_DAEMON=self.daemon.grpc)
            self.assertEqual(len(self.holders()), 1)
        finally:
            self.daemon.start()
        wait_until("it lets go", lambda: not self.holders())
        self.assertEqual(self.shop.running(), [("eu", "v1")])

    def test_no_lock_is_taken_through_a_pooler(self):
        pooler = self.enterContext(closing(Pooler(self.postgres)))
        instance = self.unreported("v1", DATABASE_URL=pooler.of(self.shop.site.database))
        self.assertIn("goes through a pooler", instance.output())
        self.assertEqual(self.holders(), [])

    def test_the_lock_is_taken_on_a_standby_only_once_it_is_promoted(self):
        image = self.enterContext(closing(Image()))
        primary = self.enterContext(closing(Server(image.data)))
        standby = self.enterContext(closing(Standby(primary)))
        self.assertIn("is a standby", self.unreported("v1", "sidecar", DATABASE_URL=standby.url_of("postgres")).output())
        self.assertEqual(standby.administer(INSTANCES.format("postgres")), [])
        standby.promote()
        wait_until("it has the lock", lambda: standby.administer(INSTANCES.format("postgres")))

    def test_unusable_settings_stop_the_instance(self):
        for command in (SERVE, ("sidecar",)):
            ended = self.ends(2, self.shop.run("eu", "v1", *command, SYZYGY_TOKEN_FILE=self.shop.site.path("absent")), "absent")
            self.assertNotIn("serving", ended.out)


if __name__ == "__main__":
    unittest.main()
