"""What an open page shows is either current or marked as stale, whatever happens to the daemon, its store or a proxy."""

import contextlib
import http.server
import signal
import threading
import unittest

from ..support.daemon import Daemon
from ..support.processes import SLOWNESS, wait_until
from ..support.redis import Redis
from ..support.relay import Relay
from .api import Api
from .case import DashboardCase
from .sentinel import Sentinel

NOTICED_WITHIN = 20 * SLOWNESS  # twice what the manual promises, for a busy machine


class BadGateway(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(502)

    def log_message(self, *_):
        pass


class LoginPage(BadGateway):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<html>Log in</html>")


class Freshness(DashboardCase):
    def start(self, store=None):
        """A daemon with a target that has succeeded three times."""
        self.store = self.enterContext(contextlib.closing(store or Redis()))
        self.daemon = self.enterContext(contextlib.closing(Daemon(store=self.store.url)))
        self.api = Api(self.daemon.url)
        for name in ("0001", "0002", "0003"):
            self.api.run_alone("orders", name)

    def show(self, url=""):
        self.browser.open(f"{url or self.daemon.url}/#/t/orders")
        self.addCleanup(self.browser.open, "about:blank")
        self.is_all_well()

    def behind_a_proxy(self):
        self.start()
        proxy = self.enterContext(contextlib.closing(Relay(int(self.daemon.http.split(":")[1]))))
        self.show(f"http://127.0.0.1:{proxy.port}")
        return proxy

    def freeze(self, process):
        process.popen.send_signal(signal.SIGSTOP)
        self.addCleanup(process.popen.send_signal, signal.SIGCONT)

    def listed(self):
        return self.browser.run("return [...document.querySelectorAll('#targets a')].map((a) => a.dataset.target).sort();")

    def is_all_well(self):
        self.browser.wait_text("#needs", "No action required")
        self.browser.wait_text(".head .pill", "Succeeded")
        self.assertEqual(self.browser.text("#connection"), "Live")
        self.assertEqual(self.browser.text("#banner"), "")

    def is_stale(self, cause):
        wait_until("the page is stale", lambda: self.browser.all("body[data-stale]"), NOTICED_WITHIN)
        self.browser.wait_text("#banner", cause)
        self.assertRegex(self.browser.text("#banner"), r"This page is stale\. It shows the state at \d\d:\d\d:\d\d, \d+ s ago")
        self.assertNotRegex(self.browser.text("header"), "Live|No action required")
        self.assertEqual(self.browser.run("return document.title;"), "Stale · Syzygy")
        self.assertEqual(self.browser.run("return getComputedStyle(document.getElementById('layout')).filter;"), "grayscale(1)")
        self.assertIn("orders", self.listed(), "what was known stays")

    def test_an_emptied_store_with_a_restart(self):
        self.start()
        self.api.run_alone("billing", "0001")
        self.show()
        self.daemon.kill()
        self.is_stale("cannot be reached")
        self.store.ask("FLUSHALL")
        self.daemon.start()
        self.browser.wait_text("#detail", "the daemon's store has lost it")
        self.api.run_alone("orders", "0004", "syntax error")
        self.browser.wait_text("#needs", "1 requires action")
        self.browser.wait_text('[data-target="orders"] .pill', "Failed")
        self.browser.wait_text(".cause", "Migration 0004 failed in eu.")
        self.browser.wait_text(".events", "The run failed")
        self.assertEqual(self.listed(), ["orders"])
        self.assertNotIn("succeeded", self.browser.text("main").lower())
        self.assertIn("store was emptied or replaced", self.browser.text("#banner"))

    def test_an_emptied_store_without_a_restart(self):
        self.start()
        others = [f"other-{number}" for number in range(8)]  # so that every thread of the engine has one
        for name in others:
            self.api.run_alone(name, "0001")
        self.api.set_gate("orders", pause=True)
        self.browser.open(f"{self.daemon.url}/#/t/orders")
        self.addCleanup(self.browser.open, "about:blank")
        self.browser.wait_text("#needs", "1 paused")
        self.browser.wait_text(".cause", "Post-deploy migrations are paused")
        self.store.ask("FLUSHALL")
        self.browser.wait_text("#needs", "9 targets may have lost a pause")
        self.browser.wait_text(".cause", "Resynchronising")
        self.browser.wait_text("#banner", "Resynchronising targets: 9")
        self.browser.wait_text("[data-pause]", "the daemon's store was lost or restored")
        self.assertNotIn("Succeeded", self.browser.run("return document.querySelector('nav').textContent;"))

    def test_a_stopped_daemon(self):
        self.start()
        self.show()
        self.freeze(self.daemon.process)
        self.is_stale("The daemon is not responding.")
        self.daemon.process.popen.send_signal(signal.SIGCONT)
        self.is_all_well()

    def test_a_store_that_is_down(self):
        self.start()
        self.show()
        self.store.kill()
        self.is_stale("The daemon is not ready: ")
        self.store.start()
        self.is_all_well()

    def test_a_store_that_hangs(self):
        self.start()
        self.show()
        self.freeze(self.store.process)
        self.is_stale("The daemon is not ready: ")
        self.store.process.popen.send_signal(signal.SIGCONT)
        self.is_all_well()

    def test_a_page_that_is_opened_during_an_outage_keeps_one_explanation(self):
        self.start()
        self.store.kill()
        self.browser.open(f"{self.daemon.url}/#/t/orders")
        self.addCleanup(self.browser.open, "about:blank")
        self.browser.wait_text("#connection", "Not ready")
        self.browser.run(
            """window.changes = 0;
            new MutationObserver(() => ++changes).observe(document.getElementById('connection-text'), {childList: true});"""
        )
        lists = "return performance.getEntriesByType('resource').filter((entry) => entry.name.includes('v1/targets')).length;"
        before = self.browser.run(lists)
        wait_until("the page has retried", lambda: self.browser.run(lists) >= before + 3)
        self.assertEqual(self.browser.run("return changes;"), 0)
        self.store.start()
        self.is_all_well()

    def test_a_sentinel_failover_that_loses_writes(self):
        self.start(Sentinel())
        self.show()
        self.store.stop_replicating()
        self.api.set_gate("orders", pause=True)
        self.browser.wait_text("#needs", "1 paused")
        self.store.primary.kill()
        self.is_stale("The daemon is not ready: ")
        self.browser.wait_text("#needs", "1 target may have lost a pause")
        self.browser.wait_text(".cause", "the store was rolled back")
        self.assertEqual(self.browser.text("#connection"), "Live")
        self.browser.wait_text("[data-pause]", "the daemon's store was lost or restored")

    def test_a_proxy_that_stalls_only_the_open_connections(self):
        proxy = self.behind_a_proxy()
        proxy.silence(new_connections=False)
        self.api.run_alone("orders", "0004", "syntax error")
        self.browser.wait_text("#needs", "1 requires action")

    def test_a_proxy_that_answers_by_itself(self):
        proxy = self.behind_a_proxy()
        daemon = proxy.destination
        for handler, cause in ((BadGateway, "A proxy in front of the daemon returned HTTP 502."), (LoginPage, "is not from the daemon")):
            server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.addCleanup(server.shutdown)
            proxy.destination = server.server_port
            proxy.cut()
            self.is_stale(cause)
            self.assertNotIn("<", self.browser.text("#banner"))
        proxy.destination = daemon
        self.is_all_well()

    def test_a_policy_that_begins_to_evict(self):
        self.start()
        self.show()
        self.store.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.browser.wait_text("#banner", "maxmemory-policy allkeys-lru")
        self.assertNotIn("No action required", self.browser.text("#needs"))
        self.store.ask("CONFIG", "SET", "maxmemory-policy", "noeviction")
        self.is_all_well()

    def test_a_hidden_tab_gives_up_its_stream_and_still_counts_failures(self):
        self.start()
        self.show()
        hide = """Object.defineProperty(document, 'hidden', {value: arguments[0], configurable: true});
            document.dispatchEvent(new Event('visibilitychange'));"""
        self.browser.run(hide, True)
        wait_until("the stream is closed", lambda: self.api.metric("syzygy_http_streams") == 0)
        self.api.run_alone("billing", "0001", "syntax error")
        wait_until("the title counts it", lambda: self.browser.run("return document.title;").startswith("(1) "), 3 * 60 * SLOWNESS)
        self.browser.run(hide, False)
        wait_until("the stream is open again", lambda: self.api.metric("syzygy_http_streams") == 1)


if __name__ == "__main__":
    unittest.main()
