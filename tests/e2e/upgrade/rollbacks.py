"""A rollback past a drop and a post-deploy R__ text, by clients and daemons of 0.5.0 beside the current ones.

SYZYGY_RELEASED_ROLLBACKS names the directory of that version's programs.
"""

import json
import os
import unittest
from contextlib import closing
from unittest.mock import patch

from ..gate.test_repeatables import LATE, Project, Release
from ..support.daemon import Daemon
from ..support.site import Ended, Site

RUN = "run --dir migrations --timeout 5s -- true"


def released(program: str) -> str:
    return os.path.abspath(os.path.join(os.environ["SYZYGY_RELEASED_ROLLBACKS"], program))


class MixedVersions(unittest.TestCase):
    def old(self, release: Release, command: str, region: str = "us", **env: str) -> Ended:
        with patch.dict(os.environ, SYZYGY=released("syzygy")):
            return self.project.run(release, command, region, **env)

    def ship(self, release: Release) -> None:
        """eu has the current client, and us the released one."""
        for stage, more in (("--pre-deploy", ""), ("--post-deploy", "--deployed")):
            plans = [json.loads(run(release, f"migrate {stage} --plan --output json").out) for run in (self.project.run, self.old)]
            self.assertEqual(plans[0]["plan_hash"], plans[1]["plan_hash"])
            for run in (self.project.run, self.old):
                run(release, f"migrate {stage} {more}")

    def begin(self, program: str) -> None:
        self.daemon = self.enterContext(closing(Daemon(program=program)))
        self.project = Project(self.enterContext(closing(Site(self.daemon))))

    def roll_back(self, program: str, scope: str, next_program: str) -> None:
        self.begin(program)
        project = self.project
        v1, v2, v3 = project.release(), project.release(fees=LATE), project.release(fees=2)
        for release in (v2, v3):
            (project.shop.checkout(release.name) / "migrations/V2__drop.sql").write_text("DROP TABLE t1;")
        self.ship(v1)
        self.ship(v2)
        project.expect(v2.texts)
        project.run(v1, "migrate --pre-deploy", code=65)
        self.old(v1, f"presence compatible v1 {scope} --reason unused")
        self.ship(v1)
        self.assertIn("compatible v1", self.old(v1, f"history --database {project.shop.site.database}").out)
        self.ship(v2)
        self.ship(v3)
        project.expect(v3.texts)
        for run in (project.run, self.old):
            run(v1, RUN)
            run(v1, RUN, DATABASE_URL="")
        self.daemon.kill()
        project.run(v1, RUN)
        self.old(v3, RUN)
        self.daemon.program = next_program
        self.daemon.start()
        self.old(v1, "can-deploy --release v1", DATABASE_URL="")

    def test_the_current_daemon_and_its_downgrade(self) -> None:
        self.roll_back(os.environ["SYZYGYD"], "--applied", released("syzygyd"))

    def test_the_released_daemon_and_its_upgrade(self) -> None:
        self.roll_back(released("syzygyd"), "--always", os.environ["SYZYGYD"])  # its --applied covers no text

    def test_the_released_daemon_tells_which_of_many_files_are_applied(self) -> None:
        self.begin(released("syzygyd"))
        release = self.project.release(**{f"view{number}": 1 for number in range(260)})
        self.old(release, "migrate --pre-deploy")
        self.project.run(release, RUN, DATABASE_URL="")
