"""A relay to PostgreSQL that stops the applier after each statement, so that code can write in the middle of a step without a race.

The applier sends a transaction as one message (src/database/db/postgres/message.h). The relay sends its statements one by one, and the
applier sees the same replies. Unlike a trigger, this changes nothing that the steps' guards could notice. It cannot stop inside a DO block.
The position in an error counts from the single statement, so the applier may name another one.
"""

import re
import socket
import struct
import threading
from collections.abc import Callable
from contextlib import closing, suppress

_SEPARATOR = b"\n;\n"
_COMMENTS = re.compile(rb"^--.*\n", re.MULTILINE)

# Gets the statement, and whether its transaction is still open.
Observer = Callable[[str, bool], None]


class _Peer:
    def __init__(self, connection: socket.socket) -> None:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._connection, self._stream = connection, connection.makefile("rb")
        self.send = connection.sendall

    def read(self, header_bytes: int = 5) -> bytes:
        header = self._stream.read(header_bytes)
        if len(header) < header_bytes:
            raise EOFError
        return header + self._stream.read(int.from_bytes(header[-4:], "big") - 4)

    def read_until(self, kinds: bytes) -> list[bytes]:
        messages = [self.read()]
        while messages[-1][0] not in kinds:
            messages.append(self.read())
        return messages

    def close(self) -> None:
        self._stream.close()
        self._connection.close()


class Stepper:
    """`observer` runs in the relay's threads, one call at a time. close() raises what it has raised."""

    def __init__(self, server_port: int, observer: Observer) -> None:
        self._server_port, self._observer = server_port, observer
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._lock = threading.Lock()
        self._errors: list[Exception] = []
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._threads[0].start()

    def url(self, database: str) -> str:
        return f"postgresql://postgres@127.0.0.1:{self._listener.getsockname()[1]}/{database}?sslmode=disable&gssencmode=disable"

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        for thread in self._threads:
            thread.join()
        self._listener.close()
        if self._errors:
            raise self._errors[0]

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                self._threads.append(threading.Thread(target=self._serve, args=(_Peer(self._listener.accept()[0]),), daemon=True))
                self._threads[-1].start()

    def _serve(self, client: _Peer) -> None:
        with closing(client), closing(_Peer(socket.create_connection(("127.0.0.1", self._server_port)))) as server:
            try:
                server.send(client.read(header_bytes=4))
                replies = server.read_until(b"Z")
                while True:
                    client.send(b"".join(replies))
                    replies = self._answer(client.read_until(b"QS"), server, _is_open(replies))
            except (EOFError, ConnectionError):
                pass

    def _answer(self, request: list[bytes], server: _Peer, is_open: bool) -> list[bytes]:
        if not request[0].startswith(b"Q"):
            parsed = (message[5:].split(b"\0")[1] for message in request if message.startswith(b"P"))
            return self._run(server, b"".join(request), next(parsed, b""))
        rest = request[0][5:-1]
        replies: list[bytes] = []
        while rest and not any(reply.startswith(b"E") for reply in replies):
            # Without BEGIN, the message itself is the transaction.
            is_divisible = is_open or _COMMENTS.sub(b"", rest).lower().startswith(b"begin")
            statement, _, rest = rest.partition(_SEPARATOR) if is_divisible else (rest, b"", b"")
            replies[-1:] = self._run(server, b"Q" + struct.pack("!I", len(statement) + 5) + statement + b"\0", statement)
            is_open = _is_open(replies)
        return replies

    def _run(self, server: _Peer, request: bytes, statement: bytes) -> list[bytes]:
        server.send(request)
        replies = server.read_until(b"Z")
        with self._lock:
            try:
                self._observer(_COMMENTS.sub(b"", statement).decode(), _is_open(replies))
            except Exception as error:  # the applier would only reconnect
                self._errors.append(error)
        return replies


def _is_open(replies: list[bytes]) -> bool:
    return not replies[-1].endswith(b"I")
