"""The dashboard shows only what the viewer's token allows now, and says what is wrong with a token."""

import contextlib
import unittest

from ..support.daemon import Daemon
from ..support.processes import wait_until
from ..support.redis import Redis
from ..support.token_file import TokenFile
from .api import Api
from .case import DashboardCase


class Tokens(DashboardCase):
    def setUp(self):
        super().setUp()
        self.tokens = self.enterContext(contextlib.closing(TokenFile()))
        self.token = {role: self.tokens.add(role, role) for role in ("admin", "operator", "viewer")}
        redis = self.enterContext(contextlib.closing(Redis()))
        self.daemon = self.enterContext(contextlib.closing(Daemon("--token-file", self.tokens.path, store=redis.url)))
        self.api = Api(self.daemon.url, self.token["admin"])
        for target in ("orders", "billing"):
            self.api.join(target, "eu-west", ["0001"], {"parties": 2})
        self.api.post("/v1/barriers/release-7/enter", {"quorum": 2, "party": "eu-west", "incarnation": "e"})
        self.browser.open(f"{self.daemon.url}/#/t/orders")
        self.addCleanup(self.browser.open, "about:blank")

    def enter(self, token):
        self.browser.wait_text("#connection", "Token required")
        self.browser.type("#token", token)
        self.browser.click("#sign-in button")

    def sign_in(self, role):
        self.enter(self.token[role])
        self.browser.wait_text('[data-party="eu-west"]', "present")

    def has_no_data(self):
        self.browser.wait_text("#connection", "Token required")
        self.assertNotRegex(self.browser.run("return document.documentElement.outerHTML;"), "orders|billing|release-7|eu-west|redis:")
        self.assertEqual(self.browser.run("return [sessionStorage.length, document.activeElement.id];"), [0, "token"])

    def test_a_removed_token(self):
        self.sign_in("operator")
        self.browser.click('[data-act="sever"]')
        self.tokens.remove("operator")
        self.browser.wait_text("#banner", "The token is invalid or has been revoked.")
        self.has_no_data()
        self.sign_in("viewer")

    def test_a_token_that_loses_a_target(self):
        self.sign_in("viewer")
        self.tokens.set_targets("viewer", "billing")
        wait_until("only its target is listed", lambda: self.browser.all("#targets a .name") == ["billing"])
        self.browser.wait_text('[data-key="problem"]', "billing")
        self.browser.wait_text("#connection", "Live")
        self.assertNotIn("eu-west", self.browser.text("main"))
        self.assertEqual(self.browser.text("#banner"), "")

    def test_a_malformed_token(self):
        for token in (f"“{self.token['viewer']}”", "токен", "two words"):
            self.enter(token)
            self.browser.wait_text("#banner", "This is not a token")
            self.has_no_data()

    def test_signing_out_and_the_sign_of_a_reader(self):
        shown = "return [...document.querySelectorAll('#read-only, #sign-out')].map((node) => !node.hidden);"
        self.sign_in("viewer")
        self.assertEqual(self.browser.run(shown), [True, True])
        self.assertEqual(self.browser.run("return document.activeElement.id;"), "detail")
        self.browser.click("#sign-out")
        self.has_no_data()
        self.assertEqual(self.browser.run(shown), [False, False])
        self.sign_in("operator")
        self.assertEqual(self.browser.run(shown), [False, True])


if __name__ == "__main__":
    unittest.main()
