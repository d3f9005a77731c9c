"""Two regions with a daemon each on one store, and the programs of the last release or the new ones."""

import contextlib
import os
import sqlite3
import subprocess
from dataclasses import dataclass
from pathlib import Path

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, wait_until
from ..support.redis import Redis
from ..support.site import Ended, Site

MIGRATIONS = {
    "m0001_parcels": "CREATE TABLE parcels (id int, fax text);",
    "m0002_colour": "ALTER TABLE parcels ADD COLUMN colour text;",
    "m0003_fax": "ALTER TABLE parcels DROP COLUMN fax;",
}


def released(name: str) -> str:
    """The path of the last release's `syzygy`, `syzygyd` or `python` package. $SYZYGY_RELEASED names the first; the others are beside it."""
    return str(Path(os.environ["SYZYGY_RELEASED"]).absolute().with_name(name))


def run(*command: str) -> Ended:
    done = subprocess.run(command, capture_output=True, text=True, timeout=BOUND, cwd="/", check=False)
    return Ended(done.returncode, done.stdout, done.stderr)


@dataclass(frozen=True)
class Region:
    """A client program and the daemon that it calls. Release vN has the first N migrations."""

    site: Site
    party: str
    program: str
    daemon: Daemon

    def names(self) -> list[str]:
        return ["--target", self.site.target, "--daemon", self.daemon.grpc]

    def run(self, *arguments: str) -> Ended:
        return run(self.program, *arguments, *self.names())

    def start(self, *arguments: str) -> Process:
        name = f"{self.party}-{len(self.site.runs)}"
        self.site.runs[name] = Process([self.program, *arguments, *self.names()], self.site.path(f"{name}.log"))
        return self.site.runs[name]

    def migrate(self, release: str, *more: str, quorum: int = 1) -> list[str]:
        where = ["--database", self.site.database, "--dir", self.site.path(release)]
        return ["migrate", "--party", self.party, "--quorum", str(quorum), *where, *more]

    def vote(self, release: str, *more: str) -> list[str]:
        return self.migrate(release, "--post-deploy", "--vote", "--release", release, *more, quorum=2)

    def pod(self, release: str) -> Process:
        ready = self.site.path(f"ready-{len(self.site.runs)}")
        sidecar = self.start("sidecar", "--party", self.party, "--release", release, "--probe-file", ready)
        wait_until(f"{release} may start in {self.party}", lambda: os.path.exists(ready))
        return sidecar


class Fleet(contextlib.ExitStack):
    """It begins with only us, whose daemon and client are those of the last release."""

    def __init__(self, store: str) -> None:
        super().__init__()
        with contextlib.ExitStack() as undo:
            undo.push(self)
            self.store = self.enter_context(contextlib.closing(Postgres() if store == "postgresql" else Redis())).url
            daemon = self.start_daemon(released("syzygyd"))
            self.site = self.enter_context(contextlib.closing(Site(daemon)))
            self.us = Region(self.site, "us", released("syzygy"), daemon)
            for count in range(1, len(MIGRATIONS) + 1):
                os.mkdir(self.site.path(f"v{count}"))
                self.site.write(self.site.path(f"v{count}"), **dict(list(MIGRATIONS.items())[:count]))
            undo.pop_all()

    def start_daemon(self, program: str) -> Daemon:
        return self.enter_context(contextlib.closing(Daemon("--poll", "200ms", store=self.store, program=program)))

    def add_upgraded_region(self) -> Region:
        return Region(self.site, "eu", os.environ["SYZYGY"], self.start_daemon(os.environ["SYZYGYD"]))

    def columns(self) -> list[str]:
        with contextlib.closing(sqlite3.connect(self.site.path("target.db"))) as database:
            return [name for (name,) in database.execute("SELECT name FROM pragma_table_info('parcels')")]
