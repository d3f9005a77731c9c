"""PostgreSQL servers that start from a copy of one data directory, which is quicker than initdb and lets one be the standby of another."""

import os
import signal
import subprocess

from .postgres import SUPERUSER, Postgres
from .processes import wait_until
from .relay import Relay


class Image(Postgres):
    """A server that was shut down. `data` can be copied until close()."""

    def __init__(self) -> None:
        super().__init__()
        self._process.stop(signal.SIGINT)


class Server(Postgres):
    """Starts from a copy of `image`, the data directory of an Image. `settings` are lines of postgresql.conf."""

    def __init__(self, image: str, *settings: str) -> None:
        self.image = image
        self._settings = ("wal_keep_size = 128MB", "jit = off", *settings)
        super().__init__()

    def _create_data(self, initdb: list[str]) -> None:
        subprocess.run(["cp", "-a", self.image, self.data], check=True)
        with open(os.path.join(self.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.writelines(f"{setting}\n" for setting in self._settings)

    def value(self, query: str) -> object:
        """Asks as the superuser, who can watch and control the replication."""
        return self.administer(query)[0][0]

    def shut_down(self) -> None:
        self._process.stop(signal.SIGINT)

    def crash(self) -> None:
        """Loses the WAL that is still in memory. start() recovers."""
        self._process.stop(signal.SIGQUIT)

    def close(self) -> None:
        self.crash()  # an orderly shutdown would wait for a standby that is cut off
        super().close()


class Standby(Server):
    """A hot standby of `primary`. Silencing `link` stalls the replication."""

    NAME = "analytics_standby"

    def __init__(self, primary: Server, *settings: str) -> None:
        self._primary = primary
        self.link = Relay(primary.port)
        source = f"primary_conninfo = 'host=127.0.0.1 port={self.link.port} user={SUPERUSER} application_name={self.NAME}'"
        super().__init__(primary.image, source, "wal_retrieve_retry_interval = 100ms", *settings)

    def _create_data(self, initdb: list[str]) -> None:
        super()._create_data(initdb)
        open(os.path.join(self.data, "standby.signal"), "w").close()

    def catch_up(self) -> None:
        """Waits until everything that the primary has committed is replayed."""
        self._primary.value("SELECT pg_logical_emit_message(true, 'flush', '')")  # flushes asynchronous commits
        position = self._primary.value("SELECT pg_current_wal_flush_lsn()")
        wait_until("the standby catches up", lambda: self.value(f"SELECT pg_last_wal_replay_lsn() >= '{position}'"))

    def promote(self) -> None:
        self.link.close()
        self.value("SELECT pg_promote(wait => false)")
        wait_until("the standby is promoted", lambda: not self.value("SELECT pg_is_in_recovery()"))

    def close(self) -> None:
        self.link.close()
        super().close()
