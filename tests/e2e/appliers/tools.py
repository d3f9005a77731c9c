"""The four ways to apply a change: Syzygy's two appliers, psql, and Django without Syzygy."""

import os
import signal
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from ..django.forked import run_forked
from ..django.shop import SETTINGS, Shop
from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, ScratchDirectory
from ..support.site import Site, syzygy
from .changes import BASE, MODELS, Change


@dataclass(frozen=True)
class Place:
    server: Postgres
    daemon: Daemon
    database: str
    role: str


@dataclass(frozen=True)
class Options:
    """The settings of one run. Only `port` means something to the plain tools."""

    patience: float = BOUND / 2  # seconds
    lock_timeout: float = 0.5
    terminates: bool = False
    port: int = 0  # of a proxy that keeps the session


class Tool(Protocol):
    is_syzygy: bool

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        """Writes the migration that creates BASE."""

    def write(self, change: Change) -> None:
        """Adds the change as the next migration."""

    def start(self, options: Options) -> Process:
        """Applies what is pending."""


def _url(place: Place, options: Options) -> str:
    return f"postgresql://{place.role}@127.0.0.1:{options.port or place.server.port}/{place.database}"


class Cli:
    is_syzygy = True

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        self._place, self._site = place, cleanup.enter_context(closing(Site(place.daemon, target=place.database)))
        self._site.write(m0001_base=BASE)

    def write(self, change: Change) -> None:
        self._site.write(m0002_change=("" if change.is_atomic else "-- syzygy:no-transaction\n") + change.sql + "\n")
        if change.is_split and "syzygy:backfill" not in change.sql:  # the CLI runs a marked backfill as it is
            ended = syzygy("split", os.path.join(self._site.dir, "0002_change.sql"), *change.split_flags)
            assert ended.code == 0, ended.err

    def start(self, options: Options) -> Process:
        database = _url(self._place, options) + "?keeps_session=true" * bool(options.port)
        return self._site.start(
            "migrate", *self._site.common("eu-west", quorum=1), "--database", database, "--dir", self._site.dir,
            "--lock-timeout", f"{options.lock_timeout * 1000:.0f}ms", "--lock-patience", f"{options.patience:.0f}s",
            "--timeout", f"{options.patience:.0f}s", "--on-blocked", "terminate" if options.terminates else "wait", name="migrate",
        )  # fmt: skip


class Psql:
    is_syzygy = False

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        self._place, self._cleanup = place, cleanup
        self._directory = Path(cleanup.enter_context(closing(ScratchDirectory("psql"))).path)
        self._runs = 0
        self.write(Change(BASE, "", ""))

    def write(self, change: Change) -> None:
        (self._directory / "change.sql").write_text(f"BEGIN;\n{change.sql}\nCOMMIT;\n" if change.is_atomic else change.sql)

    def start(self, options: Options) -> Process:
        self._runs += 1
        command = [Postgres.program("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", "-f", str(self._directory / "change.sql")]
        process = Process([*command, _url(self._place, options)], str(self._directory / f"{self._runs}.log"))
        self._cleanup.callback(process.stop, signal.SIGKILL)
        return process


class Django:
    """Without a quorum, as `migrate --pre-deploy` usually runs."""

    is_syzygy = True

    def __init__(self, place: Place, cleanup: ExitStack) -> None:
        base = f"migrations.RunSQL({BASE!r}, state_operations=[{MODELS}])"
        self._shop = cleanup.enter_context(closing(Shop(place.daemon, place.server, {"0001_base": base}, place.database, place.database)))
        self._shop.apps = "syzygy_client" if self.is_syzygy else ""
        self._shop.write("settings.py", f'{SETTINGS}DATABASES["default"]["USER"] = "{place.role}"\nSYZYGY_STAGES = True\n')

    def write(self, change: Change) -> None:
        stage = 'stage = "post_deploy"' if "syzygy:backfill" in change.sql else ""
        self._shop.step("0002_change", change.operations, "0001_base", change.is_atomic, stage)
        if change.is_split and self.is_syzygy:
            done = run_forked(["manage.py", "syzygysplit", "shop.0002"], self._shop.scratch.path, self._shop.environment("eu-west"))
            assert "steps.sql" in done.stdout, done.stdout + done.stderr

    def start(self, options: Options) -> Process:
        proxy = {"SHOP_PORT": str(options.port), "SYZYGY_KEEPS_SESSION": "true"} if options.port else {}
        return self._shop.migrate(
            "eu-west",
            quorum=0,
            SYZYGY_LOCK_TIMEOUT=str(options.lock_timeout),
            SYZYGY_LOCK_PATIENCE=str(options.patience),
            SYZYGY_ON_BLOCKED="terminate" if options.terminates else "wait",
            **proxy,
        )


class PlainDjango(Django):
    is_syzygy = False
