"""The table of docs/metrics.md is what a daemon serves (SYZYGY_REWRITE=1 regenerates it)."""

import json
import os
import re
import ssl
import unittest
import urllib.request
from contextlib import closing

from ..support.certificates import self_signed
from ..support.daemon import Daemon
from ..support.manual import ROOT
from ..support.processes import BOUND, ScratchDirectory

PAGE = ROOT / "docs/metrics.md"
HEADER = "| Name | Type | Component | Labels | Meaning |\n|---|---|---|---|---|\n"
BACKFILL = {"id": "0002", "state": "STATE_RUNNING", "background": True, "remaining": "60s", "throttle": "THROTTLE_REPLICA_LAG"}


def table_of(metrics):
    transport = (ROOT / "src/coordinator/transport/http/metrics.cpp").read_text()
    rows = []
    for name, meaning, kind in sorted(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)", metrics, re.MULTILINE)):
        labels = sorted(set(re.findall(r'(\w+)="', "".join(re.findall(rf"^{name}{{.*}}", metrics, re.MULTILINE)))))
        if name.startswith("syzygy_target_"):  # a healthy target has no series
            labels = ["target"]
        component = "core" if f'"{name}"' in transport else "daemon"  # Server.MetricsAreTheDocumentedOnes reads this column
        rows.append(f"| `{name}` | {kind} | {component} | {', '.join(f'`{label}`' for label in labels)} | {meaning} |\n")
    return HEADER + "".join(rows)


class Metrics(unittest.TestCase):
    def scrape(self):
        """Of a daemon with a certificate and a throttled backfill, because some metrics exist only then."""
        scratch = self.enterContext(closing(ScratchDirectory("metrics")))
        certificate, key = self_signed(f"{scratch.path}/tls", "localhost")
        daemon = self.enterContext(closing(Daemon("--tls-cert", certificate, "--tls-key", key)))
        trust = ssl.create_default_context(cafile=certificate)

        def ask(path, body=None):
            request = urllib.request.Request(
                daemon.url.replace("127.0.0.1", "localhost") + path, body, {"Content-Type": "application/json"}
            )
            with urllib.request.urlopen(request, timeout=BOUND, context=trust) as answer:
                return answer.read().decode()

        ask("/v1/targets/orders/activity", json.dumps({"backfills": [BACKFILL]}).encode())
        return ask("/metrics")

    def test_the_table_is_current(self):
        generated = PAGE.read_text().partition(HEADER)[0] + table_of(self.scrape())
        if os.environ.get("SYZYGY_REWRITE"):
            PAGE.write_text(generated)
        self.assertEqual(PAGE.read_text(), generated, "run this test with SYZYGY_REWRITE=1")


if __name__ == "__main__":
    unittest.main()
