"""Several teams and one daemon: identities, the audit log, notifications; and their examples in the manual.

Run by ctest (e2e_daemon_teams) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import concurrent.futures
import hashlib
import hmac
import http.server
import json
import os
import re
import shutil
import signal
import socket
import sqlite3
import ssl
import subprocess
import threading
import unittest
import urllib.error
import urllib.request
from typing import Any, Callable, Dict, List, Optional, Tuple

from ..support.daemon import Daemon
from ..support.processes import BOUND, Process, ScratchDirectory, free_port, wait_until
from ..support.redis import Redis
from ..support.site import Ended, syzygy

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
SECRET = "a-secret-of-the-test"
SEVER = {"request": {"incarnation": "test", "sequence": "1"}, "reason": "x"}


def syzygyd(*arguments: str) -> Ended:
    done = subprocess.run([os.environ["SYZYGYD"], *arguments], capture_output=True, text=True, timeout=BOUND, cwd="/")
    return Ended(done.returncode, done.stdout, done.stderr)


class Scratch(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = ScratchDirectory("teams")
        self.addCleanup(self.scratch.close)
        self.tokens = self.path("tokens")

    def path(self, name: str) -> str:
        return os.path.join(self.scratch.path, name)

    def write(self, name: str, text: str) -> str:
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return self.path(name)

    def add(self, name: str, *more: str) -> str:
        """The file with the new token."""
        run = syzygyd("token", "add", name, *more, "--token-file", self.tokens)
        self.assertEqual(run.code, 0, run)
        self.assertRegex(run.out, r"^[0-9a-f]{64}\n$")
        with open(self.tokens, encoding="utf-8") as file:
            self.assertNotIn(run.out.strip(), file.read())
        return self.write(f"{name}-{run.out[:8]}.token", run.out)

    def serve(self, *flags: str, **more: Any) -> Daemon:
        daemon = Daemon(*flags, **more)
        self.addCleanup(daemon.close)
        return daemon


class Identities(Scratch):
    def test_each_does_what_its_role_may(self) -> None:
        party = self.add("eu-west", "--role", "party", "--targets", "orders-*")
        operator = self.add("anna", "--role", "operator", "--targets", "*")
        daemon = self.serve("--token-file", self.tokens)

        def run(token: str, *command: str) -> Ended:
            return syzygy(*command, "--daemon", daemon.grpc, "--token-file", token)

        for target in ("orders-a", "billing"):
            self.assertEqual(run(operator, "target", "set", target, "--quorum", "2", "--reason", "two regions").code, 0)
        self.assertIn("orders-a", run(party, "status").out)
        self.assertNotIn("billing", run(party, "status").out)
        self.assertIn("billing", run(operator, "status").out)
        refused = run(party, "sever", "--target", "orders-a", "--reason", "x")
        self.assertEqual(refused.code, 77, refused)
        self.assertIn("eu-west (role party, targets orders-*) may not sever a round: this requires the role operator", refused.err)
        foreign = run(party, "status", "--target", "billing")
        self.assertEqual(foreign.code, 77, foreign)
        self.assertIn("billing", foreign.err)
        self.assertEqual(syzygy("status", "--daemon", daemon.grpc).code, 77)
        # The other port asks the same table.
        self.assertEqual(self.ask(daemon, party, "/v1/targets/orders-a")[0], 200)
        status, problem = self.ask(daemon, party, "/v1/targets/billing")
        self.assertEqual((status, problem["reason"]), (403, "TARGET_FOREIGN"))
        status, problem = self.ask(daemon, party, "/v1/targets/orders-a/sever", SEVER)
        self.assertEqual((status, problem["reason"]), (403, "ROLE_MISSING"))
        self.assertEqual([t["name"] for t in self.ask(daemon, party, "/v1/targets")[1]["targets"]], ["orders-a"])
        # The history has the authenticated name.
        self.assertIn("anna (", run(operator, "history", "--target", "orders-a", "--output", "json").out)

    def ask(self, daemon: Daemon, token: str, path: str, body: Optional[Dict[str, Any]] = None) -> Tuple[int, Any]:
        with open(token, encoding="utf-8") as file:
            headers = {"Authorization": f"Bearer {file.read().strip()}", "Content-Type": "application/json"}
        request = urllib.request.Request(daemon.url + path, None if body is None else json.dumps(body).encode(), headers)
        try:
            with urllib.request.urlopen(request, timeout=BOUND) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def test_a_token_replaces_another_while_the_daemon_serves(self) -> None:
        old = self.add("eu-west", "--role", "viewer", "--targets", "*")
        daemon = self.serve("--token-file", self.tokens)

        def code(token: str) -> int:
            return syzygy("status", "--daemon", daemon.grpc, "--token-file", token).code

        self.assertEqual(code(old), 0)
        new = self.add("eu-west")
        wait_until("the new token is taken", lambda: code(new) == 0)
        self.assertEqual(code(old), 0)
        third = syzygyd("token", "add", "eu-west", "--token-file", self.tokens)
        self.assertEqual((third.code, third.out), (2, ""))
        self.assertIn("--older", third.err)
        self.assertEqual(syzygyd("token", "remove", "eu-west", "--older", "--token-file", self.tokens).code, 0)
        wait_until("the old token is not taken any more", lambda: code(old) == 77)
        self.assertEqual(code(new), 0)
        last = syzygyd("token", "remove", "eu-west", "--token-file", self.tokens)
        self.assertEqual(last.code, 2, last)
        self.assertNotIn(new.split("-")[-1][:8], daemon.log().replace("eu-west", ""))

    def test_the_old_token_may_everything_beside_them(self) -> None:
        old = self.write("old", "an-old-token-without-a-name\n")
        self.write("tokens", "an-old-token-without-a-name\n")
        viewer = self.add("anna", "--role", "viewer", "--targets", "*")
        daemon = self.serve("--token-file", self.tokens)
        for token, code in ((old, 0), (viewer, 77)):
            run = syzygy("target", "set", "orders", "--quorum", "2", "--reason", "x", "--daemon", daemon.grpc, "--token-file", token)
            self.assertEqual(run.code, code, run)

    def test_a_separator_is_no_token_and_does_not_delay_a_removal(self) -> None:
        leaver = self.add("leaver", "--role", "viewer", "--targets", "*")
        keeper = self.add("keeper", "--role", "viewer", "--targets", "*")
        daemon = self.serve("--token-file", self.tokens)
        with open(self.tokens, "a", encoding="utf-8") as file:
            file.write("-" * 20 + "\n")
        removed = syzygyd("token", "remove", "leaver", "--token-file", self.tokens)
        self.assertEqual(removed.code, 0, removed)
        self.assertIn("line 2 is ignored", removed.err)
        wait_until("the removed token is refused", lambda: self.ask(daemon, leaver, "/v1/targets")[0] == 401)
        wait_until("the line is reported", lambda: "line 2 is ignored" in daemon.log())
        dashes = self.write("dashes", "-" * 20)
        self.assertEqual([self.ask(daemon, token, "/v1/targets")[0] for token in (dashes, keeper)], [401, 200])
        alone = syzygyd("--store", "memory:", "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--token-file", dashes)
        self.assertEqual(alone.code, 2, alone)
        self.assertIn("line 1 is ignored", alone.err)

    def names(self, path: str) -> List[str]:
        return sorted(line.split()[0] for line in syzygyd("token", "list", "--token-file", path).out.splitlines()[1:])

    def test_a_change_through_a_symbolic_link_reaches_the_file(self) -> None:
        os.mkdir(self.path("shared"))
        real = self.path("shared/tokens")
        os.symlink("shared/tokens", self.path("link"))  # dangling until the first add
        os.symlink("link", self.tokens)
        for name in ("keeper", "leaver"):
            self.add(name, "--role", "viewer", "--targets", "*")
        os.chmod(real, 0o640)
        self.assertEqual(syzygyd("token", "remove", "leaver", "--token-file", self.tokens).code, 0)
        self.assertEqual(self.names(real), ["keeper"])
        self.assertEqual((os.readlink(self.tokens), os.stat(real).st_mode & 0o777), ("link", 0o640))
        self.assertEqual(os.listdir(self.path("shared")), ["tokens"])

    def test_concurrent_changes_are_all_kept(self) -> None:
        old, new = [f"old-{n}" for n in range(8)], [f"new-{n}" for n in range(8)]
        for name in ("keeper", *old):
            self.add(name, "--role", "viewer", "--targets", "*")
        commands = [("remove", name) for name in old] + [("add", name, "--role", "viewer", "--targets", "*") for name in new]
        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            runs = list(pool.map(lambda command: syzygyd("token", *command, "--token-file", self.tokens), commands))
        self.assertEqual({run.code for run in runs}, {0}, runs)
        self.assertEqual(self.names(self.tokens), ["keeper", *new])

    def test_a_change_that_would_not_take_effect_fails(self) -> None:
        for name in ("keeper", "leaver"):
            self.add(name, "--role", "viewer", "--targets", "*")
        for more in (("#ops",), ("ops", "--certificate", "ops\n0123456789abcdef")):
            run = syzygyd("token", "add", *more, "--role", "viewer", "--targets", "*", "--token-file", self.tokens)
            self.assertEqual((run.code, run.out), (2, ""), run)
        self.assertIn('"x7a\\x0ab"', syzygyd("token", "add", "x7a\nb", "--token-file", self.tokens).err)
        os.link(self.tokens, self.path("hard"))
        run = syzygyd("token", "remove", "leaver", "--token-file", self.tokens)
        self.assertEqual((run.code, self.names(self.tokens)), (2, ["keeper", "leaver"]), run)
        os.remove(self.path("hard"))
        with open(self.tokens, "a", encoding="utf-8") as file:
            file.write("not an entry\n")
        run = syzygyd("token", "remove", "leaver", "--token-file", self.tokens)
        self.assertEqual((run.code, self.names(self.tokens)), (2, ["keeper"]), run)
        self.assertRegex(run.err, "keeps accepting the token .* line 2")

    def openssl(self, *arguments: str) -> None:
        subprocess.run(["openssl", *arguments], check=True, capture_output=True, cwd=self.scratch.path)

    def authority(self, name: str) -> None:
        self.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", f"/CN={name}", "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-keyout", f"{name}.key", "-out", f"{name}.crt")  # fmt: skip

    def certificate(self, file: str, name: str, authority: str) -> Tuple[str, str]:
        self.openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}", "-keyout", f"{file}.key", "-out", f"{file}.csr")  # fmt: skip
        self.openssl("x509", "-req", "-in", f"{file}.csr", "-CA", f"{authority}.crt", "-CAkey", f"{authority}.key", "-CAcreateserial", "-days", "2", "-copy_extensions", "copyall", "-out", f"{file}.crt")  # fmt: skip
        return self.path(f"{file}.crt"), self.path(f"{file}.key")

    def test_a_certificate_says_who_somebody_is(self) -> None:
        self.authority("ours")
        self.authority("theirs")
        server = self.certificate("server", "localhost", "ours")
        known, unknown = self.certificate("known", "eu-west.example", "ours"), self.certificate("unknown", "us-east.example", "ours")
        forged = self.certificate("forged", "eu-west.example", "theirs")
        run = syzygyd(
            "token", "add", "eu-west", "--role", "party", "--targets", "*", "--certificate", "eu-west.example", "--token-file", self.tokens
        )
        self.assertEqual((run.code, run.out), (0, ""), run)
        admin = self.add("root", "--role", "admin", "--targets", "*")
        ca = self.path("ours.crt")
        daemon = self.serve("--token-file", self.tokens, "--tls-cert", server[0], "--tls-key", server[1], "--tls-client-ca", ca)

        def code(pair: Optional[Tuple[str, str]], *command: str) -> int:
            shown = ("--cert-file", pair[0], "--key-file", pair[1]) if pair else ()
            return syzygy(
                *command, "--daemon", daemon.grpc, "--ca-file", ca, "--server-name", "localhost", "--connect-timeout", "2s", *shown
            ).code

        def status(pair: Optional[Tuple[str, str]], path: str, body: Optional[bytes] = None) -> int:
            context = ssl.create_default_context(cafile=ca)
            context.check_hostname = False
            context.verify_flags |= ssl.VERIFY_X509_STRICT  # as Python 3.13 does by itself
            if pair:
                context.load_cert_chain(*pair)
            try:
                with urllib.request.urlopen(
                    urllib.request.Request(daemon.url + path, body, {"Content-Type": "application/json"}), timeout=BOUND, context=context
                ) as answer:
                    return int(answer.status)
            except urllib.error.HTTPError as error:
                return error.code
            except OSError:  # the handshake was refused
                return 0

        sever = ("sever", "--target", "orders", "--reason", "x")
        self.assertEqual(code(known, "status"), 0)
        self.assertEqual(code(known, *sever), 77)
        self.assertEqual((code(unknown, "status"), code(None, "status"), code(forged, "status")), (77, 77, 69))
        self.assertEqual(
            code(known, "target", "set", "orders", "--quorum", "2", "--reason", "x", "--token-file", admin),
            0,
            "a token counts before a certificate",
        )
        self.assertEqual((status(known, "/v1/targets"), status(known, "/v1/targets/orders/sever", json.dumps(SEVER).encode())), (200, 403))
        self.assertEqual((status(unknown, "/v1/targets"), status(None, "/v1/targets"), status(forged, "/v1/targets")), (401, 401, 0))
        self.assertEqual(syzygyd("token", "remove", "eu-west", "--token-file", self.tokens).code, 0)
        wait_until("it is nobody any more", lambda: (code(known, "status"), status(known, "/v1/targets")) == (77, 401))

    def test_a_renewed_certificate_is_shown_when_a_client_comes_back(self) -> None:
        for authority in ("old", "new"):
            self.authority(authority)
            self.certificate(f"{authority}-server", "localhost", authority)
            self.certificate(f"{authority}-party", "eu-west.example", authority)

        def renew(authority: str) -> None:
            for kind in ("server", "party"):
                for end in ("crt", "key"):
                    shutil.copy(self.path(f"{authority}-{kind}.{end}"), self.path(f"{kind}.{end}"))
            shutil.copy(self.path(f"{authority}.crt"), self.path("ca.crt"))

        renew("old")
        ca, mine = self.path("ca.crt"), ("--cert-file", self.path("party.crt"), "--key-file", self.path("party.key"))
        run = syzygyd(
            "token", "add", "eu-west", "--role", "party", "--targets", "*", "--certificate", "eu-west.example", "--token-file", self.tokens
        )
        self.assertEqual(run.code, 0, run)
        daemon = self.serve(
            "--token-file",
            self.tokens,
            "--tls-cert",
            self.path("server.crt"),
            "--tls-key",
            self.path("server.key"),
            "--tls-client-ca",
            ca,
            store="memory:",
        )
        reach = ("--daemon", daemon.grpc, "--ca-file", ca, "--server-name", "localhost", *mine)
        os.mkdir(self.path("migrations"))
        self.write("migrations/0001_users.sql", "CREATE TABLE users (id int);")
        command = [
            "migrate",
            "--target",
            "orders",
            "--party",
            "eu-west",
            "--quorum",
            "2",
            "--database",
            f"sqlite://{self.path('target.db')}",
            "--dir",
            self.path("migrations"),
        ]
        waits = Process([os.environ["SYZYGY"], *command, *reach], self.path("waits.log"))
        self.addCleanup(waits.stop, signal.SIGKILL)

        def is_here() -> bool:
            return "1 of 2 here" in syzygy("status", *reach).out

        wait_until("it waits", is_here)
        daemon.kill()  # whose store is its memory: the party has to come again to be seen
        renew("new")
        daemon.start()
        wait_until("it is back", lambda: is_here() or not waits.running())
        self.assertTrue(waits.running(), waits.output())


class Audit(Scratch):
    def test_it_names_who_and_shows_a_change(self) -> None:
        operator = self.add("anna", "--role", "operator", "--targets", "*")
        admin = self.add("root", "--role", "admin", "--targets", "*")
        state = self.path("state")
        daemon = self.serve("--token-file", self.tokens, store=f"sqlite:{state}")

        def run(token: str, *command: str) -> Ended:
            return syzygy(*command, "--daemon", daemon.grpc, "--token-file", token)

        self.assertIn("empty", run(admin, "audit", "--verify").out)
        self.assertEqual(
            run(operator, "target", "set", "orders", "--quorum", "2", "--reason", "two regions", "--actor", "somebody else").code, 0
        )
        self.assertNotEqual(run(operator, "sever", "--target", "orders", "--round", "none", "--reason", "wrong").code, 0)
        self.assertEqual(run(operator, "audit").code, 77)
        said = run(admin, "audit")
        self.assertRegex(
            said.out,
            r"1  .* UTC  set-target  orders  anna \(given: somebody else\) from 127\.0\.0\.1:\d+; pins 2; reason: two regions; done, revision 1",
        )
        self.assertRegex(said.out, r"3  .* sever .*; refused: ")
        self.assertEqual(run(admin, "audit", "--since", "2999-01-01").out, "")
        self.assertEqual(run(admin, "audit", "--target", "billing").out, "")
        self.assertEqual(json.loads(run(admin, "audit", "--output", "json").out.splitlines()[0])["identity"], "anna")
        whole = run(admin, "audit", "--verify")
        self.assertEqual(whole.code, 0, whole)
        self.assertIn("4 entries", whole.out)

        daemon.kill()
        store = sqlite3.connect(os.path.join(state, "syzygy.db"))
        self.assertEqual(store.execute("DELETE FROM history WHERE key = ? AND revision = 2", (b"audit",)).rowcount, 1)
        store.commit()
        store.close()
        daemon.start()
        broken = run(admin, "audit", "--verify")
        self.assertEqual(broken.code, 1, broken)
        self.assertIn("entry 3 follows entry 1", broken.out)

    def test_a_broken_glass_is_told_by_the_next_join(self) -> None:
        daemon = self.serve()
        migrations = self.path("migrations")
        os.mkdir(migrations)
        self.write("migrations/0001_users.sql", "CREATE TABLE users (id int);")
        database = f"sqlite://{self.path('target.db')}"
        where = (
            "--target",
            "orders",
            "--party",
            "eu",
            "--quorum",
            "1",
            "--database",
            database,
            "--dir",
            migrations,
            "--daemon",
            daemon.grpc,
        )
        self.assertEqual(syzygy("migrate", *where, "--break-glass", "--reason", "INC-1").code, 0)
        self.assertEqual(syzygy("audit", "--daemon", daemon.grpc).out, "")
        for _ in range(2):
            self.assertEqual(syzygy("migrate", *where).code, 0)
        said = syzygy("audit", "--daemon", daemon.grpc).out
        self.assertEqual(len(re.findall("break-glass +orders", said)), 1, said)


class Receiver:
    """On the loopback. `answer` gives the status for the n-th message, or waits."""

    def __init__(self, answer: Callable[[int], int] = lambda n: 200, certificate: str = "") -> None:
        self.messages: List[Tuple[Dict[str, str], bytes]] = []
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                outer.messages.append((dict(self.headers), body))
                status = answer(len(outer.messages))
                self.send_response(status)
                self.send_header("Location", "/elsewhere")
                self.end_headers()

            def log_message(self, *_: Any) -> None:
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_address[1]}/hook"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def bodies(self) -> List[Dict[str, str]]:
        return [json.loads(body) for _, body in self.messages]

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


class Notifications(Scratch):
    def receive(self, answer: Callable[[int], int] = lambda n: 200, certificate: str = "") -> Receiver:
        receiver = Receiver(answer, certificate)
        self.addCleanup(receiver.close)
        return receiver

    def ends(self, daemon: Daemon, target: str, command: str) -> int:
        """One round, from its beginning to its end."""
        return syzygy(
            "exec", "--target", target, "--party", "eu", "--quorum", "1", "--plan-hash", "v1", "--daemon", daemon.grpc, "--", command
        ).code

    def metric(self, daemon: Daemon, name: str) -> int:
        with urllib.request.urlopen(f"{daemon.url}/metrics", timeout=BOUND) as answer:
            found = re.search(rf"^{name} (\d+)", answer.read().decode(), re.MULTILINE)
        assert found is not None, name
        return int(found[1])

    def test_right_failing_refusing_slow_and_gone(self) -> None:
        release = threading.Event()
        self.addCleanup(release.set)
        right, failing, refusing = self.receive(), self.receive(lambda n: 503 if n < 3 else 204), self.receive(lambda n: 302)
        slow = self.receive(lambda n: 200 if release.wait(BOUND) else 200)
        gone = f"http://127.0.0.1:{free_port()}/"
        secret = self.write("secret", SECRET + "\n")
        config = f'[[notify]]\nurl = "{right.url}"\nkinds = ["failed", "applied"]\ntargets = ["orders-*"]\nsecret_file = "{secret}"\n'
        config += "".join(f'[[notify]]\nurl = "{url}"\n' for url in (failing.url, refusing.url, slow.url, gone))
        daemon = self.serve("--config", self.write("syzygyd.toml", config))
        self.assertEqual(self.ends(daemon, "billing", "true"), 0)
        for target in ("orders-a", "orders-b"):
            self.assertEqual(self.ends(daemon, target, "false"), 1)
        wait_until("the right one has both", lambda: len(right.messages) >= 2)
        first = right.bodies()[0]
        self.assertEqual((first["kind"], first["target"][:7]), ("failed", "orders-"))
        self.assertIn("ailed", first["text"])
        headers, body = right.messages[0]
        self.assertEqual(headers["Syzygy-Signature"], "sha256=" + hmac.new(SECRET.encode(), body, hashlib.sha256).hexdigest())
        wait_until("the failing one is asked until it takes them", lambda: self.metric(daemon, "syzygy_notifications_sent_total") == 4)
        self.assertEqual(len(failing.messages), 4)
        self.assertEqual(len({message["id"] for message in failing.bodies()}), 2)
        wait_until("the refusing one is given up", lambda: self.metric(daemon, "syzygy_notifications_failed_total") == 2)
        self.assertEqual(len(refusing.messages), 2)
        self.assertIn("redirects are not followed", daemon.log())
        self.assertNotIn("/hook", daemon.log())
        self.assertNotIn(SECRET, daemon.log())
        self.assertEqual(len(right.messages), 2)

    def test_a_long_wait_is_news(self) -> None:
        receiver = self.receive()
        daemon = self.serve(
            "--config", self.write("syzygyd.toml", f'[[notify]]\nurl = "{receiver.url}"\nformat = "slack"\nwaits_longer_than = "1s"\n')
        )
        run = subprocess.Popen([os.environ["SYZYGY"], "exec", "--target", "orders", "--party", "eu", "--quorum", "2", "--plan-hash", "v1", "--daemon", daemon.grpc, "--", "true"],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)  # fmt: skip
        self.addCleanup(run.wait)
        self.addCleanup(run.kill)
        wait_until("it is told", lambda: receiver.messages)
        self.assertIn("*orders* is waiting: Waiting for ", receiver.bodies()[0]["text"])

    def test_three_daemons_on_one_store_send_once(self) -> None:
        redis = Redis()
        self.addCleanup(redis.close)
        receiver = self.receive()
        config = self.write("syzygyd.toml", f'[[notify]]\nurl = "{receiver.url}"\nkinds = ["applied"]\n')
        daemons = [self.serve("--config", config, store=redis.url) for _ in range(3)]
        targets = [f"orders-{n}" for n in range(6)]
        for n, target in enumerate(targets):
            self.assertEqual(self.ends(daemons[n % 3], target, "true"), 0)
        wait_until("each was sent", lambda: {m["target"] for m in receiver.bodies()} == set(targets))
        for daemon in daemons:  # each has seen the last one, and works in order
            wait_until("the last round is known", lambda: re.search(r"target=orders-5 .*state=SUCCEEDED", daemon.log()))
        wait_until("they agree", lambda: sum(self.metric(daemon, "syzygy_notifications_sent_total") for daemon in daemons) == 6)
        self.assertEqual(len(receiver.messages), 6)

    def test_the_test_message(self) -> None:
        key, certificate = self.path("tls.key"), self.path("tls.crt")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-out", certificate, "-days", "2",
                        "-subj", "/CN=receiver", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)  # fmt: skip
        with open(key, encoding="utf-8") as a, open(certificate, encoding="utf-8") as b:
            both = self.write("both.pem", a.read() + b.read())
        receiver = self.receive(certificate=both)
        trusted = self.write("a.toml", f'[[notify]]\nurl = "{receiver.url}"\nca_file = "{certificate}"\n')
        run = syzygyd("notify", "--test", "--config", trusted)
        self.assertEqual(run.code, 0, run)
        self.assertEqual(receiver.bodies()[0]["kind"], "test")
        run = syzygyd("notify", "--test", "--config", self.write("b.toml", f'[[notify]]\nurl = "{receiver.url}"\n'))
        self.assertEqual(run.code, 1, run)
        self.assertIn("certificate verification failed", run.out)
        self.assertEqual(len(receiver.messages), 1)

    def test_what_answers_otherwise_is_told(self) -> None:
        answers = (b"\0 no http\r\n\r\n", "the response is not HTTP"), (b"", "the connection was closed without a response")
        for answer, told in answers:
            with self.subTest(told=told), socket.create_server(("127.0.0.1", 0)) as server:

                def serve(server: socket.socket = server, answer: bytes = answer) -> None:
                    connection = server.accept()[0]
                    connection.recv(65_536)
                    connection.sendall(answer)
                    connection.close()

                thread = threading.Thread(target=serve, daemon=True)
                thread.start()
                run = syzygyd(
                    "notify",
                    "--test",
                    "--config",
                    self.write("c.toml", f'[[notify]]\nurl = "http://127.0.0.1:{server.getsockname()[1]}/"\n'),
                )
                thread.join(BOUND)
                self.assertEqual(run.code, 1, run)
                self.assertIn(told, run.out)


class Documented(Scratch):
    """The examples in docs/operating, each section in an empty directory."""

    def section(self, title: str, page: str = "access.md") -> str:
        with open(os.path.join(ROOT, "docs", "operating", page), encoding="utf-8") as file:
            text = re.split(r"\n##+ ", file.read())
        (found,) = [part for part in text if part.startswith(title + "\n")]
        return found

    def typed(self, script: str) -> str:
        here = self.path("here")
        os.makedirs(here, exist_ok=True)
        for name in ("SYZYGY", "SYZYGYD"):
            if not os.path.exists(self.path(name.lower())):
                os.symlink(os.environ[name], self.path(name.lower()))
        http, grpc = (f"127.0.0.1:{free_port()}" for _ in range(2))
        env = {
            **os.environ,
            "PATH": f"{self.scratch.path}:{os.environ['PATH']}",
            "SYZYGY_HTTP": http,
            "SYZYGY_GRPC": grpc,
            "SYZYGY_DAEMON": grpc,
        }
        run = subprocess.Popen(["bash", "-c", f"set -em; trap 'kill %1; wait %1 || true' EXIT\n{script}\n"], cwd=here, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)  # fmt: skip
        said, _ = run.communicate(timeout=BOUND)
        self.assertEqual(run.returncode, 0, said)
        return said

    def test_identities(self) -> None:
        said = self.typed("\n".join(re.findall(r"```\n(.*?)```", self.section("Identities"), re.DOTALL)))
        self.assertIn("migrates", said)
        self.assertIn("excuse", said)

    def test_certificates(self) -> None:
        strictly = "openssl verify -x509_strict -CAfile ca.crt localhost.crt eu-west.example.crt"  # as Python 3.13 does
        self.typed("\n".join([*re.findall(r"```\n(.*?)```", self.section("Client certificates"), re.DOTALL), strictly]))

    def test_audit(self) -> None:
        said = self.typed("\n".join(re.findall(r"```\n(.*?)```", self.section("The audit log"), re.DOTALL)))
        self.assertIn("The audit log is intact: 2 entries", said)

    def test_notifications(self) -> None:
        section = self.section("Notifications", "watching.md")
        receiver = Receiver()
        self.addCleanup(receiver.close)
        (config,) = re.findall(r"```toml\n(.*?)```", section, re.DOTALL)
        os.makedirs(self.path("here"))
        self.write("here/notify.secret", SECRET + "\n")
        self.write("here/syzygyd.toml", re.sub(r'"https://[^"]*"', f'"{receiver.url}"', config))
        (command,) = re.findall(r"```\n(syzygyd notify.*?)```", section, re.DOTALL)
        said = self.typed("sleep 60 &\n" + command)
        self.assertEqual(said.count(": delivered"), 2, said)
        self.assertEqual(len(receiver.messages), 2)


if __name__ == "__main__":
    unittest.main()
