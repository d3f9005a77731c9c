"""The base class of the test_rounds modules: a real PostgreSQL, and a real daemon with a short lease."""

import unittest
from typing import Dict, List

from ..support.daemon import Daemon, get_json
from ..support.postgres import Postgres
from ..support.processes import SLOWNESS, Process
from .shop import Shop

LEASE = 4 * SLOWNESS


class RoundsCase(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon("--lease", f"{LEASE}s", "--lock-delay", "1s", "--kill-after", "500ms")
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, steps: "Dict[str, str] | None" = None, **more: str) -> Shop:
        shop = Shop(self.daemon, self.postgres, steps, **more)
        self.addCleanup(shop.close)
        return shop

    def ended(self, shop: Shop, processes: "Dict[str, Process] | List[Process]", code: int = 0) -> None:
        for process in processes.values() if isinstance(processes, dict) else processes:
            self.assertEqual(process.wait(), code, shop.said())

    def target(self, shop: Shop) -> Dict[str, object]:
        target: Dict[str, object] = get_json(f"{self.daemon.url}/v1/targets/{shop.target}")["target"]
        return target
