"""What real backfill workers and a real --unused-for hold report to the daemon, and that they work without it."""

import json
import signal
import socket
import unittest
from typing import Any, List

from ..support.daemon import get_json
from ..support.processes import wait_until
from ..support.site import Site, nobody, syzygy
from ..support.usage import StatisticsTest, url_of

ROWS = "INSERT INTO orders SELECT n, 'k7qx9', 10 FROM generate_series(2, 300) n;"


class ActivityReporterTest(StatisticsTest):
    def queued(self, change: str = "total = total + 1") -> Site:
        site = self.shop(ROWS)
        site.write(m0002_fill=f"-- syzygy:backfill background\nUPDATE orders SET {change};")
        self.assertEqual(site.alone().code, 0)
        return site

    def backfill(self, site: Site, *arguments: str, daemon: str = "") -> List[str]:
        return ["backfill", *arguments, "--database", site.database, "--target", site.target, "--daemon", daemon or self.daemon.grpc]

    def reported(self, site: Site, kind: str) -> List[Any]:
        targets = get_json(f"{self.daemon.url}/v1/activity?target={site.target}").get("targets", [])
        return [entry for target in targets for entry in target.get(kind, [])]

    def until(self, site: Site, text: str) -> None:
        wait_until(f"the daemon says {text!r}", lambda: text in json.dumps(self.reported(site, "backfills")))

    def test_a_backfill_from_queued_to_complete(self) -> None:
        site = self.queued()
        self.until(site, "Backfill 0002_fill has no worker")
        worker = site.start(*self.backfill(site, "run", "--pause-when", "SELECT true"), name="worker")
        self.until(site, "is throttled: the pause query tells it to wait")
        worker.stop(signal.SIGTERM)
        self.until(site, "has no worker")

        self.assertEqual(syzygy(*self.backfill(site, "pause", "0002", "--reason", "peak hours")).code, 0)
        self.until(site, ": peak hours.")
        for expected in ("has no worker", "is complete: 300 rows processed"):
            (suggested,) = self.reported(site, "backfills")[0]["status"]["cause"]["next"]
            ended = syzygy(*(site.database if word == "URL" else word for word in suggested["arguments"]), "--daemon", self.daemon.grpc)
            self.assertEqual(ended.code, 0, ended.err)
            self.until(site, expected)

    def test_a_failure_keeps_its_error_but_not_the_row(self) -> None:
        site = self.queued("total = note::integer")
        self.assertEqual(syzygy(*self.backfill(site, "run")).code, 80)
        self.until(site, "STATE_FAILED")
        self.assertIn("invalid input syntax for type integer", site.status())
        self.assertNotRegex(json.dumps(self.reported(site, "backfills")), "first|k7qx9")

    def test_a_cancellation_is_not_overwritten_by_the_worker(self) -> None:
        site = self.queued()
        worker = site.start(*self.backfill(site, "run", "--pause-when", "SELECT true"), name="worker")
        self.until(site, "STATE_RUNNING")
        self.assertEqual(syzygy("backfill", "cancel", "0002", "--reason", "wrong formula", "--database", site.database).code, 0)
        self.assertEqual(worker.wait(), 83, worker.output())
        self.until(site, "STATE_CANCELLED")

    def test_a_worker_needs_no_daemon_and_status_corrects_the_copy(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # accepts connections, and never answers
        for daemon in (nobody(), f"127.0.0.1:{silent.getsockname()[1]}"):
            site = self.queued()
            self.until(site, "STATE_QUEUED")
            ended = syzygy(*self.backfill(site, "run", daemon=daemon))
            self.assertEqual(ended.code, 0, ended.err)
            self.assertEqual(syzygy(*self.backfill(site, "status")).code, 0)
            self.until(site, "STATE_DONE")

    def test_a_hold_outlives_its_process_until_a_run_passes(self) -> None:
        site = self.shop()
        site.write(m0002_drop="ALTER TABLE orders DROP COLUMN note;")
        with self.calling(url_of(site, self.server, "shop"), "SELECT note FROM orders WHERE id = 7654"):
            run = site.start(*site.migrate("eu-west", "--unused-for", "1h", "--timeout", "2h", quorum=1), name="held")
            site.until("by role shop")
            wait_until("calls are counted", lambda: any("calls" in one for one in self.reported(site, "holds")[0].get("evidence", [])))
            run.stop(signal.SIGTERM)
        site.until("--unused-for held 0002_drop: column orders.note was still in use")
        self.assertEqual(site.alone("--unused-for", "300ms").code, 0)
        wait_until("the hold is gone", lambda: not self.reported(site, "holds"))


if __name__ == "__main__":
    unittest.main()
