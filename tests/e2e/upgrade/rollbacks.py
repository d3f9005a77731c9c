"""A rollback past a drop and a post-deploy R__ text, by clients and daemons of the last release beside the current ones."""

import json
import os
import unittest
from contextlib import closing
from unittest.mock import patch

from ..gate.test_repeatables import LATE, Project, Release
from ..support.daemon import Daemon
from ..support.site import Ended, Site
from .fleet import released

RUN = "run --dir migrations --timeout 5s -- true"


class MixedVersions(unittest.TestCase):
    def old(self, release: Release, command: str, region: str = "us", **env: str) -> Ended:
        with patch.dict(os.environ, SYZYGY=released("syzygy")):
            return self.project.run(release, command, region, **env)

    def ship(self, release: Release) -> None:
        """eu has the current client, and us that of the last release."""
        for stage, more in (("--pre-deploy", ""), ("--post-deploy", "--deployed")):
            plans = [json.loads(run(release, f"migrate {stage} --plan --output json").out) for run in (self.project.run, self.old)]
            self.assertEqual(plans[0]["plan_hash"], plans[1]["plan_hash"])
            for run in (self.project.run, self.old):
                run(release, f"migrate {stage} {more}")

    def begin(self, program: str) -> None:
        self.daemon = self.enterContext(closing(Daemon(program=program)))
        self.project = Project(self.enterContext(closing(Site(self.daemon))))

    def roll_back(self, program: str, next_program: str) -> None:
        self.begin(program)
        project = self.project
        v1, v2, v3 = project.release(), project.release(fees=LATE), project.release(fees=2)
        for release in (v2, v3):
            (project.shop.checkout(release.name) / "migrations/V2__drop.sql").write_text("DROP TABLE t1;")
        self.old(v1, "migrate --pre-deploy")  # as in an upgrade, the last release has created the history
        self.ship(v1)
        self.ship(v2)
        project.expect(v2.texts)
        project.run(v1, "migrate --pre-deploy", code=65)
        self.old(v1, "presence compatible v1 --applied --reason unused")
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
        self.roll_back(os.environ["SYZYGYD"], released("syzygyd"))

    def test_the_old_daemon_and_its_upgrade(self) -> None:
        self.roll_back(released("syzygyd"), os.environ["SYZYGYD"])

    def test_each_client_finds_the_texts_that_the_other_has_applied(self) -> None:
        """There are more than the daemon lists as recent."""
        for program in (released("syzygyd"), os.environ["SYZYGYD"]):
            with self.subTest(program):
                self.begin(program)
                v1, v2, v3 = (self.project.release(**{f"view{number}": 1 for number in range(260)}, fees=text) for text in (1, 2, 3))
                self.old(v1, "migrate --pre-deploy")
                self.project.run(v1, RUN, DATABASE_URL="")
                for release in (v2, v3):
                    self.project.run(release, "migrate --pre-deploy")
                for release in (v1, v2, v3):
                    self.old(release, RUN, DATABASE_URL="")
