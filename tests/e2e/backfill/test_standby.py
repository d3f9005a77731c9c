"""--max-lag with a standby that has stopped answering, whose replay_lag keeps its last value."""

import os
import signal
import unittest

from ..support.postgres import OWNER
from ..support.processes import wait_until
from ..support.replication import Image, Server, Standby
from . import test_commands
from .test_commands import BACKGROUND, orders


class SilentStandby(test_commands.BackfillTest):
    def test_it_counts_as_lagging(self):
        image = Image()
        self.addCleanup(image.close)
        primary = Server(image.data)
        self.addCleanup(primary.close)
        standby = Standby(primary)
        self.addCleanup(standby.close)
        self.at = self.site(m0001_schema=orders(100))
        self.at.database = primary.url
        primary.administer(f"GRANT pg_read_all_stats TO {OWNER}")
        self.expect(0, self.local())
        standby.catch_up()

        receiver = standby.value("SELECT pid FROM pg_stat_wal_receiver")
        os.kill(receiver, signal.SIGSTOP)
        try:
            self.at.write(m0002_fill=BACKGROUND)
            self.expect(0, self.local())
            wait_until(
                "it is silent", lambda: primary.value("SELECT bool_or(reply_time < now() - interval '2 s') FROM pg_stat_replication")
            )
            worker = self.worker("--max-lag", "2s")
            self.assertEqual(self.until(state="throttled", throttle="replica_lag")["done"], 0)
        finally:
            os.kill(receiver, signal.SIGCONT)
        self.assertEqual(worker.wait(), 0, worker.output())


if __name__ == "__main__":
    unittest.main()
