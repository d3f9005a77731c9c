"""A Redis primary and its replica behind one Sentinel."""

import contextlib
import os
import signal

from ..support.processes import Process, ScratchDirectory, free_port, wait_until
from ..support.redis import Redis


class Sentinel:
    def __init__(self) -> None:
        with contextlib.ExitStack() as stack:
            self.primary = stack.enter_context(contextlib.closing(Redis()))
            self.replica = stack.enter_context(contextlib.closing(Redis()))
            directory = stack.enter_context(contextlib.closing(ScratchDirectory("sentinel")))
            self.primary.ask("CONFIG", "SET", "repl-diskless-sync-delay", "0")
            self.replica.ask("REPLICAOF", "127.0.0.1", str(self.primary.port))
            wait_until("the replica follows", lambda: "master_link_status:up" in self.replica.ask("INFO", "replication"))

            self._port = free_port()
            configuration = os.path.join(directory.path, "sentinel.conf")
            with open(configuration, "w", encoding="utf-8") as file:
                file.write(f"port {self._port}\nbind 127.0.0.1\ndir {directory.path}\n")
                file.write(f"sentinel monitor main 127.0.0.1 {self.primary.port} 1\n")
                file.write("sentinel down-after-milliseconds main 3000\nsentinel failover-timeout main 3000\n")
            process = Process(["redis-server", configuration, "--sentinel"], os.path.join(directory.path, "log"))
            stack.callback(process.stop, signal.SIGKILL)
            wait_until("Sentinel knows the replica", lambda: "+slave" in process.output())
            self._stack = stack.pop_all()

    @property
    def url(self) -> str:
        return f"redis+sentinel://127.0.0.1:{self._port}/?master=main"

    def stop_replicating(self) -> None:
        """Lets the replica catch up, and then keeps it from reconnecting. Sentinel still promotes it for half a minute."""
        self.primary.ask("SET", "replicated", "yes")
        wait_until("the replica has caught up", lambda: "yes" in self.replica.ask("GET", "replicated"))
        self.replica.ask("CONFIG", "SET", "masteruser", "nobody")
        self.replica.ask("CONFIG", "SET", "masterauth", "wrong")
        self.primary.ask("CLIENT", "KILL", "TYPE", "replica")

    def close(self) -> None:
        self._stack.close()
