"""A TCP relay on the loopback that counts PostgreSQL round trips, adds latency, and fails on request.

A round trip begins when a connected client sends after it has received something, so a pipeline is one round trip. Counting needs a connection
without TLS. Like a stuck proxy, a silent relay still acknowledges packets. The TCP handshake is not delayed. Uses only the standard library,
because the benchmarks import it. All methods may be called from any thread.
"""

import queue
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

_READY_FOR_QUERY = b"Z\0\0\0\5"  # followed by one status byte
_TERMINATE = b"X\0\0\0\4"


@dataclass(frozen=True)
class Chunk:
    """Bytes that the relay is about to forward."""

    connection: int
    round_trip: int  # counted from 1 over all connections; 0 while this connection starts up
    is_request: bool
    data: bytes

    @property
    def ends_reply(self) -> bool:
        return not self.is_request and self.data[-6:-1] == _READY_FOR_QUERY


class _Connection:
    def __init__(self, number: int, client: socket.socket, server: socket.socket) -> None:
        self.number, self.client, self.server = number, client, server
        self.flowing = threading.Event()
        self.started = False
        self.answered = False
        self.round_trip = 0

    def cut(self) -> None:
        for end in (self.client, self.server):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
        self.flowing.set()


class Relay:
    """Listens on `port` until close(). `observer` sees each chunk first, on a thread of the relay, and holds it back by not returning."""

    def __init__(self, destination: int, round_trip_seconds: float = 0, observer: Callable[[Chunk], None] = lambda _: None) -> None:
        self.destination = destination  # the port for new connections
        self.round_trips = 0
        self._delay = round_trip_seconds / 2
        self._observer = observer
        self._lock = threading.Lock()
        self._connections: list[_Connection] = []
        self._silences_new = False
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def set_round_trip(self, seconds: float) -> None:
        self._delay = seconds / 2

    def cut(self) -> None:
        """Closes the open connections and drops what they have not delivered."""
        with self._lock:
            for connection in self._connections:
                connection.cut()

    def silence(self, new_connections: bool = True) -> None:
        """Holds back data and disconnects until resume()."""
        with self._lock:
            self._silences_new = new_connections
            for connection in self._connections:
                connection.flowing.clear()

    def resume(self) -> None:
        """Delivers what was held back, even if its sender is gone."""
        with self._lock:
            self._silences_new = False
            for connection in self._connections:
                connection.flowing.set()

    def close(self) -> None:
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.cut()

    def _accept(self) -> None:
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            try:
                server = socket.create_connection(("127.0.0.1", self.destination))
            except OSError:
                client.close()
                continue
            with self._lock:
                connection = _Connection(len(self._connections), client, server)
                self._connections.append(connection)
                if not self._silences_new:
                    connection.flowing.set()
            threading.Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection: _Connection) -> None:
        threads = []
        for source, sink in ((connection.client, connection.server), (connection.server, connection.client)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            in_flight: queue.SimpleQueue[tuple[float, Chunk]] = queue.SimpleQueue()
            threads.append(threading.Thread(target=self._receive, args=(connection, source, in_flight), daemon=True))
            threads.append(threading.Thread(target=self._deliver, args=(connection, sink, in_flight), daemon=True))
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        with self._lock:
            connection.client.close()
            connection.server.close()

    def _receive(self, connection: _Connection, source: socket.socket, in_flight: "queue.SimpleQueue[tuple[float, Chunk]]") -> None:
        is_request = source is connection.client
        while True:
            try:
                data = source.recv(1 << 16)
            except OSError:
                data = b""
            with self._lock:
                if is_request and connection.started and connection.answered and data not in (b"", _TERMINATE):
                    self.round_trips += 1
                    connection.round_trip, connection.answered = self.round_trips, False
                chunk = Chunk(connection.number, connection.round_trip, is_request, data)
            in_flight.put((time.monotonic() + self._delay, chunk))
            if not data:
                return

    def _deliver(self, connection: _Connection, sink: socket.socket, in_flight: "queue.SimpleQueue[tuple[float, Chunk]]") -> None:
        while True:
            due, chunk = in_flight.get()
            time.sleep(max(0, due - time.monotonic()))
            if chunk.data not in (b"", _TERMINATE):
                self._observer(chunk)
            connection.flowing.wait()
            if not chunk.data:
                with suppress(OSError):
                    sink.shutdown(socket.SHUT_WR)
                return
            if not chunk.is_request:
                with self._lock:
                    connection.started = connection.started or chunk.ends_reply
                    connection.answered = True
            with suppress(OSError):
                sink.sendall(chunk.data)
