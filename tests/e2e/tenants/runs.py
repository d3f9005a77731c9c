"""What the tests of `migrate` with tenants share: a deployed fleet, and runs that are killed or frozen."""

import os
import re
import signal

from ..support.processes import Process, wait_until
from ..support.site import Ended
from .fleet import DROP_FAX, LEAD, USERS, Fleet, FleetTest

PRE = ("migrate", "--pre-deploy")
POST = ("migrate", "--post-deploy", "--deployed")
SHORT_LEASE = ("--lease", "2s")
ALL = [LEAD, "acme", "birch"]
REVERSIBLE_DROP = DROP_FAX + "\n-- syzygy:down\nALTER TABLE users ADD COLUMN fax text;"


def advice(run: Ended, command: str) -> str:
    """The first suggestion of that command."""
    found = re.search(f"syzygy {command} .*", run.err)
    assert found, run.err
    return found[0].replace('"..."', "test")


def thaw(process: Process) -> int:
    process.popen.send_signal(signal.SIGCONT)
    return process.wait()


class RunTest(FleetTest):
    def deployed(self, **migrations: str) -> Fleet:
        """acme and birch have v1 and a user each. v2 has these migrations, which are pending."""
        fleet = self.fleet("acme", "birch")
        fleet.release("v1", m0001_users=USERS)
        fleet.configure("v1", keep_dropped="7d")
        fleet.release("v2", "v1", **migrations)
        self.ends(0, fleet.run("v1", *PRE), "applied in 2 of 2 tenants")
        for tenant in fleet.tenants:
            fleet.sql(tenant, "INSERT INTO users VALUES (1, 'a@example.com', '555')")
        return fleet

    def frozen(self, fleet: Fleet, point: str, *arguments: str) -> Process:
        process = fleet.start("v2", *arguments, SYZYGY_KILL_AT=point, SYZYGY_KILL_WITH="STOP")
        events = os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT
        wait_until(f"the run reaches {point}", lambda: os.waitid(os.P_PID, process.popen.pid, events))
        self.assertTrue(process.running(), process.output())
        return process

    def gate(self, fleet: Fleet, flag: str) -> None:
        self.ends(0, fleet.run("v2", "presence", "gate", flag, "--reason", "test"))
