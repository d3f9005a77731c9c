"""The dashboard shows tenants, backfills and --unused-for holds as they change, and lists their targets by urgency."""

import unittest
from typing import Any

from ..support.processes import wait_until
from .case import DashboardCase

HOSTILE = '<img src=x onerror="window.pwned=1">'


class Activity(DashboardCase):
    def report(self, target: str, **body: Any) -> None:
        self.api.post(f"/v1/targets/{target}/activity", {"party": "eu-west", "host": "runner-1", **body})

    def test_a_backfill_from_queued_to_complete(self) -> None:
        show = self.browser
        run = self.api.apply("orders", self.api.join("orders", "eu-west", ["0042"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_SUCCEEDED")
        show.open(f"{self.daemon.url}/#/t/orders")
        common = {"id": "0042", "name": "0042_fill_cents", "table": "orders", "background": True, "percent": 37.5, "rows": 1200000}
        working = {"rowsPerSecond": 8400, "remaining": "7500s"}
        wal = {"throttle": "THROTTLE_WAL_RATE", "throttleValue": 48 << 20, "throttleLimit": 20 << 20}
        for state, more, text, group in (
            ("QUEUED", {}, "syzygy backfill run --target orders", "WAITS"),
            ("RUNNING", working, "37% done, 1,200,000 rows processed, 8,400 rows/s, about 2 h 5 min of work left", "WORKS"),
            ("RUNNING", {**wal, "unreadable": ["THROTTLE_REPLICA_LAG"]}, "the WAL rate is 48 MB/s (limit 20 MB/s)", "WAITS"),
            ("PAUSED", {"actor": "dba", "reason": HOSTILE}, f"was paused by dba: {HOSTILE}", "WAITS"),
            ("FAILED", {"reason": "division by zero"}, "failed: division by zero", "NEEDS_SOMEBODY"),
            ("CANCELLED", {"actor": "dba", "reason": "wrong formula"}, "was cancelled by dba: wrong formula", "QUIET"),
            ("DONE", {}, "is complete: 1,200,000 rows processed", "QUIET"),
        ):
            self.report("orders", backfills=[{**common, "state": f"STATE_{state}", **more}])
            show.wait_text('[data-backfill="0042"]', text)
            self.assertTrue(show.all(f'[data-attention="{group}"] [data-target="orders"]'), state)
            self.assertEqual(show.run("return document.querySelector('[data-backfill] progress').value;"), 100 if state == "DONE" else 37.5)
            self.assertEqual(show.all("img"), [])

    def test_tenants_that_are_behind_outrank_a_successful_round(self) -> None:
        show = self.browser
        run = self.api.apply("shop", self.api.join("shop", "eu-west", ["0005"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_SUCCEEDED")
        show.open(f"{self.daemon.url}/#/t/shop")
        common = {"total": 40, "behind": 12, "step": "0005_title", "work": "WORK_POST_DEPLOY"}
        for more, text, group in (
            ({}, "12 of 40 tenants are behind at 0005_title.", "WORKS"),
            ({"waitingTenant": "acme", "blocker": {"holder": HOSTILE}}, f"Tenant acme is waiting for a lock held by {HOSTILE}.", "WAITS"),
            ({"ended": True}, "Rerun the post-deploy job.", "NEEDS_SOMEBODY"),
            ({"ended": True, "behind": 2, "failed": 2, "failedNames": ["acme", HOSTILE]}, f"2 failed: acme, {HOSTILE}.", "NEEDS_SOMEBODY"),
            ({"behind": 0}, "0 of 40 tenants are behind.", "QUIET"),
        ):
            self.report("shop", tenants={**common, **more})
            show.wait_text('[data-key="tenants"]', text)
            self.assertTrue(show.all(f'[data-attention="{group}"] [data-target="shop"]'), text)
            self.assertEqual(show.all("img"), [])

    def test_a_hold_names_its_statements_even_before_the_first_round(self) -> None:
        show = self.browser
        statement = f"SELECT note, {HOSTILE} FROM orders WHERE " + " AND ".join(f"a_long_column_name_{n} = ${n}" for n in range(1, 6))
        called = {"kind": "KIND_CALLED", "object": "column orders.note", "statement": statement, "role": "reports", "calls": 1234}
        unknown = [{"kind": "KIND_RESET", "server": "primary"}, {"kind": "KIND_UNREADABLE", "server": "db-2:5432"}]
        hold = {"id": "0043", "name": "0043_drop_note", "window": "600s", "remaining": "240s"}
        show.open(f"{self.daemon.url}/#/t/reports")
        for more, text in (
            ({}, "no use has been seen. The window of 10 min ends in 4 min."),
            ({"evidence": unknown}, "pg_stat_statements cannot be read on db-2:5432"),
            ({"evidence": [called], "evidenceOmitted": 3}, "1,234 calls by role reports"),
        ):
            self.report("reports", hold={**hold, **more})
            show.wait_text('[data-hold="0043"]', text)
        self.assertEqual(show.all(".evidence code"), [statement])
        self.assertEqual(show.all("img"), [])
        self.assertIn("In use", show.text('[data-attention="WAITS"] [data-target="reports"]'))

        show.screen(390, 800)
        self.addCleanup(show.screen, 1280, 900)
        self.report("reports", hold={**hold, "evidence": [called], "ended": True})
        show.wait_text('[data-hold="0043"]', "Run the same migrate command again")
        self.assertFalse(show.run("return document.documentElement.scrollWidth > innerWidth;"))
        self.report("reports", holdReleased=True)
        wait_until("the hold is gone", lambda: not show.all('[data-hold], [data-target="reports"]'))


if __name__ == "__main__":
    unittest.main()
