"""A webhook receiver on the loopback that records what is posted, and answers with given bytes."""

import http.server
import ssl
import threading
import time
from typing import Any, Callable, Dict, List, NamedTuple

OK = b"HTTP/1.1 204 No Content\r\n\r\n"


class Posted(NamedTuple):
    path: str
    headers: Dict[str, str]
    body: str
    at: float  # time.monotonic()


class Webhook:
    """`answer` gives the raw reply to the n-th request, counted from 1. `certificate`: a PEM file with the key, for HTTPS."""

    def __init__(self, answer: Callable[[int], bytes] = lambda n: OK, certificate: str = "") -> None:
        self.posted: List[Posted] = []
        posted = self.posted

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                posted.append(Posted(self.path, dict(self.headers), body, time.monotonic()))
                self.wfile.write(answer(len(posted)))

            def log_message(self, *_: Any) -> None:
                pass

        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        self.port = self._server.server_address[1]
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()
