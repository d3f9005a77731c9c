"""Reports of backfills and --unused-for holds, through the HTTP API: status, metrics, notifications, access and the store."""

import contextlib
import hashlib
import json
import os
import re
import subprocess
import unittest
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Dict, List

from ..support.daemon import Daemon, get_json, post_json
from ..support.processes import BOUND, ScratchDirectory, wait_until
from ..support.redis import Redis
from ..support.site import syzygy
from ..support.webhook import Webhook

CALLED = {
    "kind": "KIND_CALLED",
    "object": "column orders.note",
    "statement": "SELECT note\nFROM orders WHERE id = $1",
    "role": "reports",
    "calls": 1234,
    "server": "primary",
}
HOLD = {"id": "0003", "name": "0003_drop_note", "window": "600s", "remaining": "590s", "evidence": [CALLED]}


def backfill(state: str, **more: Any) -> Dict[str, Any]:
    return {"id": "0002", "name": "0002_fill", "state": f"STATE_{state}", "background": True, "percent": 37.5, "rows": 1200, **more}


def report(daemon: Daemon, target: str, token: str = "", **body: Any) -> None:
    post_json(f"{daemon.url}/v1/targets/{target}/activity", body, {"Authorization": f"Bearer {token}"} if token else {})


def fetch(daemon: Daemon, path: str, token: str = "") -> str:
    request = urllib.request.Request(daemon.url + path, headers={"Authorization": f"Bearer {token}"} if token else {})
    with urllib.request.urlopen(request, timeout=BOUND) as answer:
        return str(answer.read().decode())


def states(daemon: Daemon) -> List[str]:
    targets = get_json(f"{daemon.url}/v1/activity").get("targets", [])
    return [one["state"] for target in targets for one in target.get("backfills", [])]


class ActivityTest(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(contextlib.closing(ScratchDirectory("activity"))).path)

    def daemon(self, *flags: str, store: str = "") -> Daemon:
        return self.enterContext(contextlib.closing(Daemon(*flags, store=store)))

    def refusal(self, daemon: Daemon, target: str = "orders", **body: Any) -> Any:
        with self.assertRaises(urllib.error.HTTPError) as raised:
            report(daemon, target, **body)
        with raised.exception as error:
            return error.code, json.load(error)["reason"]

    def test_status_shows_progress_throttle_and_statements(self) -> None:
        daemon = self.daemon()
        lag = {"throttle": "THROTTLE_REPLICA_LAG", "throttleValue": 12.2, "throttleLimit": 2.5, "rowsPerSecond": 8400, "remaining": "720s"}
        report(daemon, "orders", party="eu", backfills=[backfill("RUNNING", **lag), backfill("QUEUED", id="0004", name="")])
        report(daemon, "orders", party="us", hold={**HOLD, "evidence": [CALLED, {"kind": "KIND_UNREADABLE", "server": "db-2\x1b[2J"}]})

        def status(*more: str) -> str:
            ended = syzygy("status", "--daemon", daemon.grpc, *more)
            self.assertEqual(ended.code, 0, ended.err)
            return ended.out

        text = status("--target", "orders")
        for expected in (
            "Backfill 0002_fill is throttled: replica lag is 12 s (limit 2.5 s). "
            "37% done, 1,200 rows processed, 8,400 rows/s, about 12 min of work left.",
            "Backfill 0004 has no worker.",
            f"syzygy backfill run --target orders --database URL --daemon {daemon.grpc}",
            "--unused-for holds 0003_drop_note: column orders.note is still in use.",
            "1,234 calls by role reports on primary",
            "SELECT note FROM orders WHERE id = $1",
            "pg_stat_statements cannot be read on db-2\\x1b[2J.",
        ):
            self.assertIn(expected, text)
        self.assertRegex(status(), r"orders +HELD +--unused-for holds 0003_drop_note")
        one = json.loads(status("--target", "orders", "--output", "json"))
        self.assertEqual((one["name"], one["backfills"][0]["percent"]), ("orders", 37.5))
        self.assertEqual(one["holds"][0]["evidence"][0]["calls"], "1234")
        self.assertEqual([of["target"] for of in json.loads(status("--output", "json"))["activity"]], ["orders"])
        report(daemon, "users", backfills=[backfill("RUNNING")])
        self.assertRegex(status("--target", "users"), "^users: Backfilling\n\n  Backfill 0002_fill")
        self.assertIn("not found", syzygy("status", "--daemon", daemon.grpc, "--target", "other").err)

        metrics = fetch(daemon, "/metrics")
        labels = 'target="orders",migration="0002"'
        for line in (
            f'syzygy_backfill_state{{{labels},state="running"}} 1',
            f"syzygy_backfill_progress_ratio{{{labels}}} 0.375",
            f"syzygy_backfill_rows{{{labels}}} 1200",
            f"syzygy_backfill_rows_per_second{{{labels}}} 8400",
            f"syzygy_backfill_remaining_seconds{{{labels}}} 720",
            f'syzygy_backfill_throttled{{{labels},reason="replica_lag"}} 1',
            "syzygy_unfinished_backfills 3",
            "syzygy_targets_held_by_usage 1",
        ):
            self.assertIn(line, metrics.splitlines())
        wait_until("the wait is measured", lambda: "without_worker_seconds 0\n" not in fetch(daemon, "/metrics"))

    def test_a_missing_worker_and_a_failure_are_notified_without_row_data(self) -> None:
        webhook = self.enterContext(contextlib.closing(Webhook()))
        config = self.scratch / "syzygyd.toml"
        config.write_text(f'[[notify]]\nurl = "{webhook.url}"\nwaits_longer_than = "1s"\n')
        daemon = self.daemon("--config", str(config))
        report(daemon, "fine", backfills=[backfill("RUNNING"), backfill("PAUSED", id="0005")], hold=HOLD)
        report(daemon, "idle", backfills=[backfill("QUEUED")])
        wait_until("the missing worker is notified", lambda: webhook.posted)
        report(daemon, "idle", backfills=[backfill("QUEUED")], allBackfills=True)
        report(daemon, "broken", backfills=[backfill("FAILED", reason='invalid input syntax for type integer: "k7qx9"')])
        wait_until("the failure is notified", lambda: len(webhook.posted) >= 2)

        idle, broken = (json.loads(one.body) for one in webhook.posted)
        self.assertEqual((idle["kind"], idle["target"]), ("backfill", "idle"))
        self.assertIn("Backfill 0002_fill has no worker. 37% done", idle["text"])
        self.assertEqual(idle["command"], "syzygy backfill run --target idle --database URL")
        self.assertIn("failed: invalid input syntax for type integer", broken["text"])
        self.assertNotIn("k7qx9", broken["text"] + fetch(daemon, "/v1/activity") + daemon.log())
        self.assertIn("syzygy_failed_backfills 1\n", fetch(daemon, "/metrics"))
        self.assertEqual(re.findall(r"^syzygy_target_failed_backfills(.*)", fetch(daemon, "/metrics"), re.M), ['{target="broken"} 1'])

    def test_roles_and_targets_limit_reports_lists_and_metrics(self) -> None:
        tokens = self.scratch / "tokens"
        identities = {"all": "party *", "team": "party orders", "viewer": "viewer *", "app": "reporter orders"}
        tokens.write_text("".join(f"{n} {may} sha256:{hashlib.sha256(n.encode()).hexdigest()}\n" for n, may in identities.items()))
        daemon = self.daemon("--token-file", str(tokens))
        queued = [backfill("QUEUED")]
        report(daemon, "orders", "team", backfills=queued)
        report(daemon, "payroll", "all", backfills=queued)
        for token, target, code in (("", "orders", 401), ("viewer", "orders", 403), ("app", "orders", 403), ("team", "payroll", 403)):
            self.assertEqual(self.refusal(daemon, target, token=token, backfills=queued)[0], code)
        wait_until("a series names the target", lambda: 'worker_seconds{target="payroll"}' in fetch(daemon, "/metrics", "viewer"))
        for path in ("/v1/activity", "/metrics"):
            self.assertIn('"orders"', fetch(daemon, path, "team"))
            self.assertNotIn("payroll", fetch(daemon, path, "team"))
            self.assertIn('"payroll"', fetch(daemon, path, "viewer"))
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            fetch(daemon, "/v1/activity?target=payroll", "team")
        first = json.loads(fetch(daemon, "/v1/activity?pageSize=1", "viewer"))
        last = json.loads(fetch(daemon, f"/v1/activity?pageSize=1&pageToken={first['nextPageToken']}", "viewer"))
        self.assertEqual([page["targets"][0]["target"] for page in (first, last)], ["orders", "payroll"])
        self.assertNotIn("nextPageToken", last)

    def test_an_invalid_report_changes_nothing_and_a_long_one_is_cut(self) -> None:
        daemon = self.daemon()
        report(daemon, "orders", backfills=[backfill("QUEUED")])
        done = backfill("DONE")
        for reason, body in (
            ("ENUM_UNKNOWN", {"backfills": [done, {"id": "0003"}]}),
            ("NAME_INVALID", {"backfills": [done, backfill("DONE", id="")]}),
            ("NAME_INVALID", {"backfills": [done], "party": "e\nu"}),
            ("DURATION_INVALID", {"backfills": [backfill("DONE", remaining="-1s")]}),
            ("FIELD_INVALID", {"backfills": [done] * 51}),
            ("FIELD_INVALID", {"backfills": [done], "hold": HOLD, "holdReleased": True}),
        ):
            self.assertEqual(self.refusal(daemon, **body), (400, reason))
        self.assertEqual(states(daemon), ["STATE_QUEUED"])
        report(daemon, "orders", hold={**HOLD, "evidence": [{**CALLED, "statement": "é" * 5000}] * 25})
        (hold,) = get_json(f"{daemon.url}/v1/activity")["targets"][0]["holds"]
        self.assertEqual((len(hold["evidence"]), hold["evidenceOmitted"]), (10, 15))
        self.assertLessEqual(len(hold["evidence"][0]["statement"].encode()), 1000)

    def test_reports_survive_a_restart_and_a_move_and_are_shared(self) -> None:
        embedded = f"sqlite:{self.scratch}/store"
        daemon = self.daemon(store=embedded)
        report(daemon, "orders", backfills=[backfill("PAUSED")])
        daemon.kill()
        daemon.start()
        self.assertEqual(states(daemon), ["STATE_PAUSED"])
        daemon.kill()

        redis = self.enterContext(contextlib.closing(Redis()))
        move = [os.environ["SYZYGYD"], "store", "migrate", "--from", embedded, "--to", redis.url]
        subprocess.run(move, check=True, capture_output=True, timeout=BOUND)
        first, second = (self.daemon("--poll", "100ms", store=redis.url) for _ in range(2))
        self.assertEqual(states(second), ["STATE_PAUSED"])
        report(first, "orders", backfills=[backfill("DONE")])
        wait_until("the other daemon has the report", lambda: states(second) == ["STATE_DONE"])
        self.assertEqual(get_json(f"{second.url}/v1/targets").get("targets", []), [])


if __name__ == "__main__":
    unittest.main()
