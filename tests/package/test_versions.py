"""Today's programs beside those of 0.1.0: no crash, no lie, and who is too old is told so.

Run by ctest (e2e_versions) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries, $OLDER the one that plays a daemon of 0.1.0 (older.cpp).
"""

import os
import signal
import subprocess
import unittest

from tests.e2e.support.daemon import Daemon
from tests.e2e.support.processes import BOUND, Process, ScratchDirectory, wait_until

HERE = os.path.dirname(os.path.abspath(__file__))


class VersionsTest(unittest.TestCase):
    daemon: Daemon
    older: str  # where the daemon of 0.1.0 answers

    @classmethod
    def setUpClass(cls) -> None:
        cls.scratch = ScratchDirectory("versions")
        cls.addClassCleanup(cls.scratch.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)
        port = os.path.join(cls.scratch.path, "port")
        released = os.path.join(HERE, "0.1.0.desc")
        process = Process([os.environ["OLDER"], released, cls.daemon.grpc, port], os.path.join(cls.scratch.path, "older.log"))
        cls.addClassCleanup(process.stop, signal.SIGKILL)
        wait_until("the older daemon serves", lambda: os.path.exists(port))
        with open(port) as file:
            cls.older = "127.0.0.1:" + file.read().strip()
        os.symlink(os.environ["SYZYGY"], os.path.join(cls.scratch.path, "syzygy"))

    def run_with(self, *command: str) -> "subprocess.CompletedProcess[str]":
        env = {**os.environ, "PATH": f"{self.scratch.path}:{os.environ['PATH']}", "SYZYGY_DAEMON": self.older}
        return subprocess.run(
            command, env=env, cwd=self.scratch.path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=BOUND
        )

    def test_three_clusters_and_who_looks_on(self) -> None:
        done = self.run_with("sh", os.path.join(HERE, "main_job.sh"), self.older)
        self.assertEqual((done.returncode, done.stdout), (0, "three parties, one applied migration\n"))
        for command in (["status"], ["status", "--target", "orders"], ["history", "--target", "orders"], ["doctor"]):
            done = self.run_with("syzygy", *command)
            self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}")
            self.assertRegex(done.stdout, "orders|1 known|2 known", command)
            self.assertNotRegex(done.stdout, "(?i)unspecified|1970|UNKNOWN", command)

    def test_a_plan_that_it_does_not_know_is_refused_with_the_way_out(self) -> None:
        migrations = os.path.join(self.scratch.path, "unknown")
        os.mkdir(migrations)
        with open(os.path.join(migrations, "0001_items.sql"), "w") as file:
            file.write("CREATE TABLE items (id int, price int);\n")
        database = f"sqlite://{self.scratch.path}/items.db"
        command = [
            "syzygy",
            "migrate",
            "--target",
            "items",
            "--party",
            "eu-west",
            "--quorum",
            "1",
            "--database",
            database,
            "--dir",
            migrations,
        ]
        self.assertEqual(self.run_with(*command).returncode, 0)
        with open(os.path.join(migrations, "0002_price.sql"), "w") as file:
            file.write("UPDATE items SET price = price * 2;\n")
        done = self.run_with(*command)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("the daemon is version 0.1.0", done.stdout)
        self.assertIn("Upgrade syzygyd", done.stdout)

    def test_what_it_cannot_do_is_told_with_its_version(self) -> None:
        migrations = os.path.join(self.scratch.path, "voted")
        os.mkdir(migrations)
        with open(os.path.join(migrations, "0001_items.sql"), "w") as file:
            file.write("CREATE TABLE items (id int);\n")
        database = f"sqlite://{self.scratch.path}/voted.db"
        command = [
            "syzygy",
            "migrate",
            "--target",
            "voted",
            "--party",
            "eu-west",
            "--quorum",
            "2",
            "--database",
            database,
            "--dir",
            migrations,
        ]
        done = self.run_with(*command, "--vote")
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("syzygyd 0.1.0 or older", done.stdout)
        done = self.run_with("syzygy", "vote", "--target", "voted", "--party", "dba", "--plan-hash", "5f0c62a1", "--reason", "reviewed")
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("an older syzygyd", done.stdout)


if __name__ == "__main__":
    unittest.main()
