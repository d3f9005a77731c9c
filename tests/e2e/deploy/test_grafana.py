"""deploy/grafana: each query of the dashboard, asked of a real Prometheus that scrapes a real daemon at which somebody waits."""

import contextlib
import itertools
import json
import pathlib
import signal
import subprocess
import unittest
import urllib.parse

from ..support.daemon import Daemon, get_json, post_json
from ..support.processes import Process, free_port, wait_until
from ..support.site import Site

DASHBOARD = json.loads((pathlib.Path(__file__).parents[3] / "deploy/grafana/syzygy.json").read_text())
PANELS = {panel["title"]: panel for panel in DASHBOARD["panels"]}


class GrafanaTest(unittest.TestCase):
    def scrape(self, site: Site, secured: Daemon) -> None:
        jobs = [
            {"job_name": "syzygy", "static_configs": [{"targets": [site.daemon.http]}]},
            {
                "job_name": "syzygy-tls",
                "scheme": "https",
                "tls_config": {"ca_file": site.path("tls.crt")},
                "static_configs": [{"targets": [secured.http]}],
            },
        ]
        settings = pathlib.Path(site.path("prometheus.yml"))
        settings.write_text(json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": jobs}))
        self.address = f"127.0.0.1:{free_port()}"
        flags = [f"--config.file={settings}", f"--storage.tsdb.path={site.path('series')}", f"--web.listen-address={self.address}"]
        prometheus = Process(["prometheus", *flags], site.path("prometheus.log"))
        self.addCleanup(prometheus.stop, signal.SIGKILL)
        wait_until("Prometheus serves", lambda: "ready to receive web requests" in prometheus.output())

    def ask(self, expression: str) -> list[float]:
        """As Grafana does, with its variables filled in."""
        for name, value in {"$job": "syzygy|syzygy-tls", "$__rate_interval": "5m"}.items():
            expression = expression.replace(name, value)
        answer = get_json(f"http://{self.address}/api/v1/query?{urllib.parse.urlencode({'query': expression})}")
        return [float(series["value"][1]) for series in answer["data"]["result"]]

    def test_every_panel_has_data(self) -> None:
        site = self.enterContext(contextlib.closing(Site(self.enterContext(contextlib.closing(Daemon())))))
        key, certificate = site.path("tls.key"), site.path("tls.crt")
        request = "openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=syzygyd -addext subjectAltName=IP:127.0.0.1"
        subprocess.run([*request.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
        self.scrape(site, self.enterContext(contextlib.closing(Daemon("--tls-cert", certificate, "--tls-key", key))))
        site.write(m0001_users="CREATE TABLE users (id int);")
        site.start(*site.migrate("eu-west"), name="eu-west")
        backfill = {"id": "0002", "state": "STATE_QUEUED", "background": True}
        post_json(f"{site.daemon.url}/v1/targets/{site.target}/activity", {"backfills": [backfill]})

        for title, panel in PANELS.items():
            for query in panel["targets"]:
                wait_until(f"{title} shows something: {query['expr']}", lambda: self.ask(query["expr"]))
        for title, value in {"Daemons not ready": 0, "Indeterminate targets": 0, "Waiting parties": 1}.items():
            wait_until(f"{title} shows {value}", lambda: self.ask(PANELS[title]["targets"][0]["expr"]) == [value])
        (left,) = self.ask(PANELS["Certificate ends in"]["targets"][0]["expr"])
        self.assertEqual(round(left / 86400), 30)

        site.daemon.kill()
        wait_until("a daemon that is gone is counted", lambda: self.ask(PANELS["Daemons not ready"]["targets"][0]["expr"]) == [1])

    def test_no_panel_covers_another(self) -> None:
        places = [panel["gridPos"] for panel in DASHBOARD["panels"]]
        cells = [cell for at in places for cell in itertools.product(range(at["x"], at["x"] + at["w"]), range(at["y"], at["y"] + at["h"]))]
        self.assertEqual(len(cells), len(set(cells)))
        self.assertLess(max(x for x, _ in cells), 24)
