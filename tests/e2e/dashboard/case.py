"""One browser and one daemon for all tests of a class. With SYZYGY_SCREENSHOTS=DIR, each state that a test waits for is saved there, on a desktop
and on a phone."""

import os
import re
import unittest
from typing import Set

from ..support.daemon import Daemon
from .api import Api
from .browser import Browser

SCREENS = {"desktop": (1280, 900), "phone": (390, 844)}


class DashboardCase(unittest.TestCase):
    browser: Browser
    daemon: Daemon
    api: Api

    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)
        cls.api = Api(cls.daemon.url)

    def setUp(self) -> None:
        self._pages: Set[str] = set()
        self.browser.on_text = self.save_screenshot

    def tearDown(self) -> None:
        self.save_screenshot()

    def unfold_votes(self) -> None:
        self.browser.wait_text("article summary", "Votes: ")
        self.browser.click("article summary")

    def save_screenshot(self) -> None:
        folder = os.environ.get("SYZYGY_SCREENSHOTS")
        if not folder:
            return
        page = re.sub(r"\d+", "", self.browser.text("main, dialog[open], .banner, #sign-in"))  # clocks keep running
        if page in self._pages:
            return
        self._pages.add(page)
        size = self.browser.run("window.focused = document.activeElement; return [innerWidth, innerHeight];")
        for device, (width, height) in SCREENS.items():
            self.browser.screen(width, height)
            self.browser.screenshot(os.path.join(folder, f"{self._testMethodName}.{len(self._pages)}.{device}.png"))
        self.browser.screen(*size)
        self.browser.run("focused.focus({preventScroll: true});")  # a phone hides half of the page
