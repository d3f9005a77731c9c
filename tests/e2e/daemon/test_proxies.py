"""The daemon between other HTTP servers: notifications through an egress proxy and to real-world receivers, and the dashboard behind nginx.

Run by ctest (e2e_daemon_proxies) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import base64
import email.utils
import http.client
import http.server
import json
import os
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import unittest
from pathlib import Path
from typing import Any, List, Optional, Tuple

from ..support.certificates import self_signed
from ..support.daemon import Daemon
from ..support.processes import BOUND, Process, ScratchDirectory, free_port, listens, wait_until
from ..support.site import Ended, syzygy
from ..support.webhook import OK, Webhook

ROOT = Path(__file__).resolve().parents[3]
LOGIN = "Basic " + base64.b64encode(b"ops:open sesame").decode()


class TunnelProxy:
    """Requires LOGIN, and connects every CONNECT to one port of the loopback, whichever host it names."""

    def __init__(self, port: int) -> None:
        self.asked: List[str] = []
        asked = self.asked

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_CONNECT(self) -> None:
                asked.append(self.path)
                if self.headers["Proxy-Authorization"] != LOGIN:
                    self.send_error(407)
                    return
                with socket.create_connection(("127.0.0.1", port)) as upstream:
                    self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
                    other = {self.connection: upstream, upstream: self.connection}
                    try:
                        while ready := select.select(list(other), [], [], BOUND)[0]:
                            if not (data := ready[0].recv(65536)):
                                return
                            other[ready[0]].sendall(data)
                    except ConnectionError:  # the daemon hangs up as soon as it has the status
                        pass

            def log_message(self, *_: Any) -> None:
                pass

        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.place = f"127.0.0.1:{self._server.server_address[1]}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


class Case(unittest.TestCase):
    def setUp(self) -> None:
        scratch = ScratchDirectory("proxies")
        self.addCleanup(scratch.close)
        self.directory = Path(scratch.path)

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return str(self.directory / name)

    def closing(self, server: Any) -> Any:
        self.addCleanup(server.close)
        return server


class Notifications(Case):
    def send_test(self, receiver: str, **variables: str) -> Ended:
        env = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        command = [os.environ["SYZYGYD"], "notify", "--test", "--config", self.write("test.toml", f"[[notify]]\n{receiver}\n")]
        done = subprocess.run(command, capture_output=True, text=True, timeout=BOUND, env={**env, **variables})
        return Ended(done.returncode, done.stdout, done.stderr)

    def fail_round(self, daemon: Daemon, target: str) -> None:
        run = syzygy(
            "exec", "--target", target, "--party", "eu", "--quorum", "1", "--plan-hash", "v1", "--daemon", daemon.grpc, "--", "false"
        )
        self.assertEqual(run.code, 1, run)

    def test_https_goes_through_a_tunnel_and_is_still_verified(self) -> None:
        certificate, key = self_signed(f"{self.directory}/hooks", "hooks.invalid")
        webhook = self.closing(Webhook(certificate=self.write("both.pem", Path(certificate).read_text() + Path(key).read_text())))
        proxy = self.closing(TunnelProxy(webhook.port))
        receiver, address = f'url = "https://hooks.invalid/in"\nca_file = "{certificate}"', f"http://ops:open%20sesame@{proxy.place}"

        run = self.send_test(receiver, HTTPS_PROXY=address)
        self.assertEqual((run.code, proxy.asked), (0, ["hooks.invalid:443"]), run)
        self.assertEqual(webhook.posted[0].path, "/in")
        self.assertNotIn("Proxy-Authorization", webhook.posted[0].headers)

        run = self.send_test(receiver.replace("hooks.invalid/", "other.invalid/"), HTTPS_PROXY=address)
        self.assertIn("certificate verification failed", run.out)
        run = self.send_test(receiver, HTTPS_PROXY=address.replace("open", "shut"))
        self.assertIn(f"the proxy returned 407 for CONNECT (through the proxy {proxy.place})", run.out)
        self.assertNotIn("sesame", run.out + run.err)
        self.assertEqual(len(webhook.posted), 1)

    def test_ca_file_replaces_the_authorities_of_the_system(self) -> None:
        certificate, key = self_signed(f"{self.directory}/hooks", "localhost")
        other, _ = self_signed(f"{self.directory}/other", "other.invalid")
        webhook = self.closing(Webhook(certificate=self.write("both.pem", Path(certificate).read_text() + Path(key).read_text())))
        receiver = f'url = "https://localhost:{webhook.port}/in/sesame"'
        self.assertEqual(self.send_test(receiver, SSL_CERT_FILE=certificate).code, 0)
        for ca_file, said in ((other, "certificate verification failed"), (self.write("notes", "no PEM"), "holds PEM certificates")):
            run = self.send_test(f'{receiver}\nca_file = "{ca_file}"', SSL_CERT_FILE=certificate)
            self.assertIn(said, run.out)
            self.assertNotIn("sesame", run.out + run.err)
        self.assertEqual(len(webhook.posted), 1)

    def test_only_the_documented_variables_choose_a_proxy(self) -> None:
        proxy, local = self.closing(Webhook()), self.closing(Webhook())
        self.assertEqual(self.send_test(f'url = "{local.url}/a/../in"', ALL_PROXY=proxy.url).code, 0)
        self.assertEqual(([one.path for one in local.posted], proxy.posted), (["/a/../in"], []))
        self.assertEqual(self.send_test('url = "http://hooks.invalid/in"', HTTP_PROXY=proxy.url).code, 0)
        self.assertNotIn("Proxy-Authorization", proxy.posted[0].headers)

    def test_plain_http_is_forwarded_except_to_the_loopback(self) -> None:
        proxy, local = self.closing(Webhook()), self.closing(Webhook())
        address = proxy.url.replace("//", "//ops:open%20sesame@")
        for url in ("http://hooks.invalid:8080/in", local.url):
            self.assertEqual(self.send_test(f'url = "{url}"', http_proxy=address).code, 0)
        self.assertEqual(
            [(one.path, one.headers["Proxy-Authorization"]) for one in proxy.posted], [("http://hooks.invalid:8080/in", LOGIN)]
        )
        self.assertEqual(len(local.posted), 1)

    def test_interim_replies_are_skipped_and_the_error_text_is_shown(self) -> None:
        interim = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"
        missing = b"HTTP/1.1 404 Not Found\r\n"
        for reply, said in (
            (interim + OK, "delivered"),
            (interim + missing + b"Content-Length: 17\r\n\r\nchannel_not_found", "HTTP 404: channel_not_found"),
            (missing + b"Transfer-Encoding: chunked\r\n\r\n3\r\nno_\r\n4\r\nteam\r\n0\r\n\r\n", "HTTP 404: no_team"),
            (missing + b"\r\nCannot POST /in/sesame", "HTTP 404: Cannot POST /in/***"),
            (missing + b"Content-Length: 99999999\r\n\r\n" + b"x" * 8000, "HTTP 404: " + "x" * 200),
            (b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n", "delivered"),
            (b"HTTP/1.1 200 OK\r\n" + (b"Link: " + b"a" * 999 + b"\r\n") * 70 + b"\r\n", "headers exceed 64 KiB; check the URL"),
        ):
            with self.subTest(said=said):
                webhook = self.closing(Webhook(lambda n, reply=reply: reply))
                self.assertRegex(self.send_test(f'url = "{webhook.url}/in/sesame"').out, re.escape(said) + "\n$")

    def test_retry_after_pauses_every_message_for_the_receiver(self) -> None:
        limited = b"HTTP/1.1 429 Too Many Requests\r\nRetry-After: 3\r\nContent-Length: 0\r\n\r\n"
        webhook = self.closing(Webhook(lambda n: limited if n == 1 else OK))
        daemon = self.closing(Daemon("--config", self.write("syzygyd.toml", f'[[notify]]\nurl = "{webhook.url}"\n')))
        for target in ("a", "b"):
            self.fail_round(daemon, target)
        wait_until("both are delivered", lambda: len(webhook.posted) == 3)
        self.assertGreaterEqual(webhook.posted[1].at - webhook.posted[0].at, 3)
        self.assertEqual(sorted(json.loads(one.body)["target"] for one in webhook.posted[1:]), ["a", "b"])

    def test_retry_after_may_be_a_date(self) -> None:
        def limited() -> bytes:
            return f"HTTP/1.1 503 Unavailable\r\nRetry-After: {email.utils.formatdate(time.time() + 4, usegmt=True)}\r\n\r\n".encode()

        webhook = self.closing(Webhook(lambda n: limited() if n == 1 else OK))
        self.fail_round(self.closing(Daemon("--config", self.write("syzygyd.toml", f'[[notify]]\nurl = "{webhook.url}"\n'))), "a")
        wait_until("it is delivered", lambda: len(webhook.posted) == 2)
        self.assertGreaterEqual(webhook.posted[1].at - webhook.posted[0].at, 2)

    def test_the_url_file_is_read_for_each_message(self) -> None:
        webhook = self.closing(Webhook())
        url_file = self.write("url", f"{webhook.url}/spring\n")
        daemon = self.closing(Daemon("--config", self.write("syzygyd.toml", f'[[notify]]\nurl_file = "{url_file}"\n')))
        for n, content in enumerate((f"{webhook.url}/spring", f"{webhook.url}/summer", "autumn")):
            self.write("url", content)
            self.fail_round(daemon, f"orders-{n}")
            wait_until("it is delivered", lambda: len(webhook.posted) > n)
        self.assertEqual([one.path for one in webhook.posted], ["/spring", "/summer", "/summer"])
        wait_until("the bad file is reported", lambda: "must begin with https://" in daemon.log())
        refused = self.send_test(f'url_file = "{url_file}"')
        self.assertEqual(refused.code, 2, refused)
        self.assertNotRegex(daemon.log() + refused.err, "spring|summer|autumn")
        self.assertIn("both set", self.send_test(f'url_file = "{url_file}"\nurl = "{webhook.url}"').err)


class Nginx(Case):
    """The server block of docs/operating/access.md, with this test's ports and files."""

    def start(self, without: str = "") -> None:
        token = self.write("token", "0123456789abcdef\n")
        self.daemon = self.closing(Daemon("--token-file", token))
        self.port = free_port()
        self.certificate, _ = self_signed(f"{self.directory}/syzygy", "localhost")
        (block,) = re.findall(r"```nginx\n(.*?)```", (ROOT / "docs/operating/access.md").read_text(), re.DOTALL)
        for documented, ours in (
            ("listen 443", f"listen 127.0.0.1:{self.port}"),
            ("127.0.0.1:7410", self.daemon.http),
            ("/etc/nginx/", f"{self.directory}/"),
            (without, ""),
        ):
            self.assertIn(documented, block)
            block = block.replace(documented, ours)
        paths = "".join(f"{kind}_temp_path {self.directory}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config = f"daemon off; master_process off; pid {self.directory}/pid; events {{}} http {{ access_log off; {paths}\n{block} }}"
        binary = shutil.which("nginx") or "/usr/sbin/nginx"
        nginx = Process([binary, "-e", "stderr", "-c", self.write("nginx.conf", config)], f"{self.directory}/nginx.log")
        self.addCleanup(nginx.stop, signal.SIGTERM)
        wait_until("nginx listens, or ends", lambda: listens(self.port) or not nginx.running())
        self.assertTrue(nginx.running(), nginx.output())

    def browse(self, path: str, body: Optional[Any] = None) -> http.client.HTTPResponse:
        """With the headers that a browser sends from the dashboard."""
        context = ssl.create_default_context(cafile=self.certificate)
        connection = self.closing(http.client.HTTPSConnection("localhost", self.port, timeout=BOUND, context=context))
        headers = {
            "Authorization": "Bearer 0123456789abcdef",
            "Origin": f"https://localhost:{self.port}",
            "Content-Type": "application/json",
        }
        connection.request("GET" if body is None else "POST", f"/syzygy/{path}", None if body is None else json.dumps(body), headers)
        response: http.client.HTTPResponse = connection.getresponse()
        return response

    def pin(self) -> Tuple[int, str]:
        body = {"request": {"incarnation": "browser", "sequence": "1"}, "pin": {"quorum": {"parties": 2}}, "reason": "x"}
        response = self.browse("v1/targets/orders/set", body)
        return response.status, response.read().decode()

    def test_the_page_its_stream_and_its_actions_work(self) -> None:
        self.start()
        self.assertIn('src="dashboard.js"', self.browse("").read().decode())
        self.assertEqual(self.browse("dashboard.js").status, 200)
        stream = self.browse("v1/watch")
        self.assertEqual(stream.status, 200)
        status, said = self.pin()
        self.assertEqual(status, 200, said)
        wait_until("the change arrives on the open stream", lambda: b"orders" in stream.readline())

    def test_without_the_host_header_the_refusal_names_the_missing_line(self) -> None:
        line = "proxy_set_header Host $http_host;"
        self.start(without=line)
        status, said = self.pin()
        self.assertEqual(status, 403, said)
        self.assertIn(line, said)


if __name__ == "__main__":
    unittest.main()
