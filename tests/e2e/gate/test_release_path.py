"""The whole path: one file and four commands ship a breaking change through three regions, while an application serves requests."""

import os
import random
import re
import signal
import subprocess
import sys
import threading
import unittest
import urllib.error
from pathlib import Path

from ..support.cli import commands_of, flags_in, help_of
from ..support.daemon import get_json, post_json
from ..support.manual import code_blocks, page
from ..support.processes import BOUND, SLOWNESS, wait_until
from ..support.regions import REGIONS, Shop
from ..support.site import CliTest, nobody, syzygy

DEMO = Path(__file__).parents[3] / "demo"
SERVER = str(Path(__file__).parents[1] / "fixtures" / "shop_server.py")
CONTACT = """\
ALTER TABLE customers RENAME COLUMN name TO full_name;

ALTER TABLE customers ADD COLUMN domain text;
UPDATE customers SET domain = split_part(email, '@', 2);
ALTER TABLE customers ALTER COLUMN domain SET NOT NULL;

-- syzygy:ignore dropped-data because it is unused
ALTER TABLE customers DROP COLUMN fax;
"""


class Traffic:
    """Creates a customer in one region, and reads that one and an older one in others, until it is stopped."""

    def __init__(self):
        self.routes = {}  # the URL of each region's instance
        self.lock = threading.Lock()  # held during each customer's requests
        self.customers = []
        self.errors = []
        self._random = random.Random(int(os.environ.get("SYZYGY_SEED", "1")))
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        while not self._stopped.wait(0.01):
            with self.lock:
                try:
                    if self.routes:
                        self._serve_customer()
                except urllib.error.HTTPError as error:
                    self.errors.append(error.read())
                except Exception as error:
                    self.errors.append(repr(error))

    def _serve_customer(self):
        urls = list(self.routes.values())
        customer = {"name": f"customer {len(self.customers)}", "email": f"mail@{len(self.customers)}.example"}
        (key,) = post_json(self._random.choice(urls), customer)
        self.customers.append((key, customer))
        for key, written in (self.customers[-1], self._random.choice(self.customers)):
            read = get_json(f"{self._random.choice(urls)}/{key}")
            assert read[:2] == [written["name"], written["email"]], (written, read)

    def flow(self):
        enough = len(self.customers) + 10
        wait_until("requests are served", lambda: len(self.customers) >= enough or self.errors)

    def stop(self):
        self._stopped.set()
        self._thread.join()


class ReleasePath(CliTest):
    def setUp(self):
        super().setUp()
        self.shop = Shop(self.site(postgres=True))
        self.sql = self.enterContext(self.postgres.connect(self.shop.site.database.rsplit("/", 1)[1])).execute
        self.instances = {}
        self.traffic = Traffic()
        self.addCleanup(self.traffic.stop)

    def syzygy(self, region, release, *arguments):
        run = self.shop.run(region, release, *arguments)
        self.assertEqual(run.code, 0, run.out + run.err)
        return run.err

    def git(self, release, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run(["git", *identity, *arguments], cwd=self.shop.checkout(release), check=True, capture_output=True)

    def commit(self, release):
        self.git(release, "add", "--all")
        self.git(release, "commit", "-m", release)

    def deploy(self, region, release):
        self.syzygy(region, release, "migrate", "--pre-deploy")
        instance = self.shop.start(region, release, "run", "--", sys.executable, SERVER)
        port = wait_until("the server listens", lambda: re.search(r"port (\d+)\.", instance.output()))[1]
        with self.traffic.lock:
            self.traffic.routes[region] = f"http://127.0.0.1:{port}"
        if old := self.instances.get(region):
            old.stop(signal.SIGTERM)
            self.assertEqual(old.wait(), 0, old.output())
        self.instances[region] = instance
        self.syzygy(region, release, "migrate", "--post-deploy")
        self.traffic.flow()

    def columns(self):
        query = "SELECT column_name, is_nullable FROM information_schema.columns WHERE table_name = 'customers'"
        return dict(self.sql(query).fetchall())

    def test_a_rename_a_required_column_and_a_drop_survive_a_rollback(self):
        shop = self.shop
        shop.release("v1", m0001_customers=(DEMO / "v1/migrations/0001_customers.sql").read_text())
        shop.configure("v1", hold=f"{2 * SLOWNESS}s")
        self.git("v1", "init", "--initial-branch", "main")
        self.commit("v1")
        for region in REGIONS:
            self.deploy(region, "v1")

        shop.release("v2", "v1", m0002_contact=CONTACT)
        self.git("v2", "checkout", "-b", "v2")
        self.assertEqual(shop.run("", "v2", "check").code, 65)
        self.syzygy("", "v2", "split", "migrations/0002_contact.sql", "--bridge-renames", "--fill", "follow")
        self.commit("v2")
        self.syzygy("", "v2", "check")

        for region, release in (("eu", "v2"), ("us", "v2"), ("us", "v1"), ("ap", "v2")):
            self.deploy(region, release)
        for region in REGIONS:  # the schedule still has v2, although us has gone back
            self.assertIn("pending", self.syzygy(region, "v2", "migrate", "--post-deploy"))
        self.assertLessEqual({"name", "fax"}, set(self.columns()))

        self.deploy("us", "v2")
        wait_until("a scheduled run applies the rest", lambda: "later run" not in self.syzygy("ap", "v2", "migrate", "--post-deploy"))
        self.traffic.flow()
        self.traffic.stop()
        self.assertEqual(self.traffic.errors, [])
        self.assertEqual(self.columns(), {"id": "NO", "full_name": "NO", "email": "NO", "domain": "NO"})
        expected = [(key, one["name"], one["email"].split("@")[1]) for key, one in self.traffic.customers]
        self.assertEqual(self.sql("SELECT id, full_name, domain FROM customers ORDER BY id").fetchall(), expected)
        for too_late in (("migrate", "--pre-deploy"), ("run", "--", "true")):
            self.assertEqual(shop.run("us", "v1", *too_late).code, 65)


class Demo(unittest.TestCase):
    def test_it_ships_its_release(self):
        command = [DEMO / "run", os.environ["SYZYGY"], os.environ["SYZYGYD"]]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=3 * BOUND)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, r"Of [1-9]\d+ requests, 0 failed")
        self.assertIn("0002_contact.sql\n0002_contact.steps\n", done.stdout)

    def test_the_guide_works_in_its_shell_without_any_setup(self):
        http, grpc = nobody(), nobody()
        guide = "".join(block.content for block in code_blocks(page("docs/guide.md")) if block.language == "sh")
        typed = f"export SYZYGY_HTTP={http} SYZYGY_GRPC={grpc} SYZYGY_DAEMON={grpc}\n{guide}"
        command = [DEMO / "run", os.environ["SYZYGY"], os.environ["SYZYGYD"], "--shell"]
        env = {"PATH": "/usr/bin:/bin", "DATABASE_URL": "sqlite:production.db"}
        done = subprocess.run(command, input=typed, env=env, capture_output=True, text=True, start_new_session=True, timeout=3 * BOUND)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, "(?s)exit code 65.*shop: Rolling out.*shop: Idle.*0 queries failed, 4 instances served", done.stderr)


class Help(unittest.TestCase):
    def test_the_short_pages_are_excerpts_of_the_complete_ones(self):
        program = os.environ["SYZYGY"]
        commands = set(re.findall(r"^  ([a-z-]+)  ", syzygy("--help").out, re.MULTILINE))
        self.assertEqual(len(commands), 8)
        self.assertLess(commands, commands_of(help_of(program)))
        for command, count in (("migrate", 14), ("check", 5), ("run", 6), ("split", 9)):
            flags = flags_in(syzygy(command, "--help").out) - {"--help-all"}
            self.assertEqual(len(flags), count, command)
            self.assertLess(flags, flags_in(help_of(program, command)))

    def test_every_command_has_a_complete_page_with_exit_codes(self):
        todo = [[]]
        for words in todo:
            text = help_of(os.environ["SYZYGY"], *words)
            todo += [[*words, name] for name in commands_of(text)]
            self.assertIn("Exit codes: ", text, words)
            self.assertNotRegex(text, r"(?<![-\w])part(y|ies)\b", words)
            short = syzygy(*words, "--help").out
            self.assertIn(" --help-all for all ", short, words)
            self.assertNotIn("--key-file", short, words)
        self.assertIn(["presence", "gate"], todo)


if __name__ == "__main__":
    unittest.main()
