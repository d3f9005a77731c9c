"""A base for tests that run one command at a time in a project with SYZYGY_STAGES, whose first migration is applied."""

import unittest

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from .forked import run_forked
from .shop import INITIAL, SETTINGS, Shop

STAGES = SETTINGS + "SYZYGY_STAGES = True\n"
REMOVE = 'migrations.RemoveField("Order", "note")'


class StagedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self) -> None:
        self.shop = Shop(self.daemon, self.postgres, {"0001_initial": INITIAL})
        self.addCleanup(self.shop.close)
        self.shop.apps = "syzygy_client"
        self.shop.write("settings.py", STAGES)
        self.manage("migrate")

    def manage(self, *words: str, code: int = 0, answers: str = "", **environment: str) -> str:
        env = {**self.shop.environment("eu-west"), **environment}
        done = run_forked(["manage.py", *words], self.shop.scratch.path, env, answers)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertNotIn("Traceback", done.stderr)
        return done.stdout + done.stderr
