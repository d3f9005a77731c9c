"""After each random change or fault, an open page agrees with `syzygy status` or is marked as stale.

A page that is always stale would satisfy that, so it must also agree whenever no fault lasts. SYZYGY_SEED replays a run.
"""

import contextlib
import itertools
import json
import os
import random
import signal
import unittest
import urllib.error

from ..support.daemon import Daemon
from ..support.processes import SLOWNESS, ScratchDirectory, wait_until
from ..support.redis import Redis
from ..support.relay import Relay
from ..support.site import syzygy
from .api import Api, new_request
from .case import DashboardCase

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
TARGETS = ("billing", "mail", "orders", "search")
NOTICED_WITHIN = 20 * SLOWNESS  # twice what the manual promises, for a busy machine

READ_PAGE = """
const rows = [...document.querySelectorAll('#targets a')].map((row) => [row.dataset.target, {
  attention: `ATTENTION_${row.closest('[data-attention]').dataset.attention}`,
  text: row.querySelector('.text').textContent,
  paused: [...row.querySelectorAll('.pill')].some((pill) => pill.textContent === 'Paused'),
}]);
const card = document.querySelector('[data-key=cause]');
return {
  stale: document.body.hasAttribute('data-stale'),
  all_is_well: document.getElementById('needs').textContent.includes('No action required'),
  targets: Object.fromEntries(rows),
  chosen: card && {
    attention: `ATTENTION_${card.dataset.attention}`,
    paused: card.querySelector('[data-pause]') !== null,
    pending: [...document.querySelectorAll('[data-pending]')].map((item) => item.dataset.pending),
  },
};"""


class Oracle(DashboardCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(SEED)
        self.numbers = itertools.count(1)
        self.history = []
        self.scratch = self.enterContext(contextlib.closing(ScratchDirectory("oracle")))
        self.redis = self.enterContext(contextlib.closing(Redis()))
        # A short resynchronisation, so that targets change again after a loss.
        flags = ("--lease", "3s", "--lease-unfenced", "3s", "--lease-max", "4s", "--lock-delay", "1s", "--kill-after", "500ms")
        self.daemon, self.other = (self.enterContext(contextlib.closing(Daemon(*flags, store=self.redis.url))) for _ in range(2))
        self.proxy = self.enterContext(contextlib.closing(Relay(int(self.daemon.http.split(":")[1]))))
        self.chosen = TARGETS[0]
        self.browser.open(f"http://127.0.0.1:{self.proxy.port}/#/t/{self.chosen}")
        self.addCleanup(self.browser.open, "about:blank")

    def status(self, *more):
        """Through the daemon that the page does not use. None if it fails."""
        ended = syzygy("status", "--daemon", self.other.grpc, "--output", "json", *more)
        return json.loads(ended.out) if ended.code == 0 else None

    def expected_page(self):
        listed = self.status()
        if listed is None:
            return None
        summaries = listed.get("targets", [])
        targets = {one["name"]: {**{key: one["cause"][key] for key in ("attention", "text")}, "paused": one["paused"]} for one in summaries}
        needs_care = [one for one in summaries if one["paused"] or one["storeLost"] or "NEEDS" in one["cause"]["attention"]]
        chosen = self.status("--target", self.chosen) if self.chosen in targets else None
        if chosen:
            pending = [one["id"] for one in chosen["releaseStatus"].get("pending", [])]
            chosen = {"attention": chosen["cause"]["attention"], "paused": "paused" in chosen, "pending": pending[:5]}
        return {"stale": False, "all_is_well": bool(targets) and not needs_care, "targets": targets, "chosen": chosen}

    def agrees(self):
        seen = {}

        def compare():
            seen.update(status=self.expected_page(), page=self.browser.run(READ_PAGE))
            return seen["status"] == seen["page"]

        try:
            wait_until("the page agrees", compare, NOTICED_WITHIN)
        except AssertionError:
            self.maxDiff = None
            self.assertEqual(seen["page"], seen["status"], f"SYZYGY_SEED={SEED}, after {self.history}")

    def is_stale(self):
        wait_until(
            f"the page is stale; SYZYGY_SEED={SEED}, after {self.history}", lambda: self.browser.run(READ_PAGE)["stale"], NOTICED_WITHIN
        )
        self.assertFalse(self.browser.run(READ_PAGE)["all_is_well"])

    def change(self, daemon=None):
        """Through either daemon."""
        api = Api((daemon or self.random.choice((self.daemon, self.other))).url)
        target = self.random.choice((self.chosen, *TARGETS))
        kind = self.random.choice(("succeed", "succeed", "fail", "fail", "wait", "abort", "pause", "resume", "choose"))
        name = f"{next(self.numbers):04}"
        self.history.append(f"{kind} {target}")
        # Some changes do not apply, such as an abort of nothing.
        with contextlib.suppress(urllib.error.HTTPError):
            if kind == "choose":
                self.chosen = target
                self.browser.run("location.hash = arguments[0];", f"#/t/{target}")
            elif kind == "abort":
                api.post(f"/v1/targets/{target}/sever", {"request": new_request(), "actor": "Ada", "reason": "a test"})
            elif kind in ("pause", "resume"):
                api.set_gate(target, **{kind: True})
            else:
                joined = api.join(target, "eu", [name], {"parties": 2 if kind == "wait" else 1}, request=new_request(), lease="4s")
                if joined["target"]["rounds"][0]["state"] == "ROUND_STATE_ELECTED":
                    api.apply(target, joined).finish(name, "syntax error" if kind == "fail" else "")

    # ---- faults: each begins one, checks the page, and ends it ----

    def frozen_daemon(self):
        self.daemon.process.popen.send_signal(signal.SIGSTOP)
        try:
            self.change(self.other)
            self.is_stale()
        finally:
            self.daemon.process.popen.send_signal(signal.SIGCONT)

    def killed_daemon(self):
        self.daemon.kill()
        self.change(self.other)
        self.is_stale()
        self.daemon.start()

    def emptied_store(self):
        self.redis.ask("FLUSHALL")

    def emptied_store_and_restart(self):
        for daemon in (self.daemon, self.other):
            daemon.kill()
        self.redis.ask("FLUSHALL")
        self.is_stale()
        self.other.start()
        self.change(self.other)
        self.daemon.start()

    def restored_store(self):
        backup = os.path.join(self.scratch.path, str(next(self.numbers)))
        self.redis.copy_data(backup)
        self.agrees()
        self.change()
        self.change()
        self.agrees()
        self.redis.put_back(backup)

    def evicted_record(self):
        self.redis.ask("DEL", f"{{syzygy}}:record:t/{self.chosen}", f"{{syzygy}}:history:t/{self.chosen}")

    def killed_store(self):
        self.redis.kill()
        self.is_stale()
        self.redis.start()

    def silent_proxy(self):
        self.proxy.silence()
        self.change()
        self.is_stale()
        self.proxy.resume()

    def cut_connections(self):
        self.proxy.cut()
        self.change()

    def test_the_page_agrees_with_status_or_is_stale(self):
        faults = [self.frozen_daemon, self.killed_daemon, self.emptied_store, self.emptied_store_and_restart, self.restored_store]
        faults += [self.evicted_record, self.killed_store, self.silent_proxy, self.cut_connections]
        for fault in self.random.sample(faults, len(faults)):
            for _ in range(self.random.randint(2, 5)):
                self.change()
                self.agrees()
            self.history.append(fault.__name__)
            fault()
            self.agrees()


if __name__ == "__main__":
    unittest.main()
