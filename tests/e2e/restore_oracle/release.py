"""Runs the commands of one case, and ships its migration in the wrong stage while the application writes."""

import os
import re
import shlex
import signal
from pathlib import Path

from ..support.daemon import Daemon
from ..support.processes import BOUND, Process, wait_until
from ..support.site import Ended, syzygy
from .cases import BEFORE_COPIES, Case
from .database import Database, Writer, Wrong

_GRANT_ADVICE = re.compile(r"have an administrator run: (.*?;)")
_IGNORE_ADVICE = re.compile(r"-- syzygy:ignore ([a-z-]+) because")
_LINT_WARNING = re.compile(r"syzygy: .*warning: .* \[[a-z-]+\]\n(?:  .*\n)+")
_TRANSIENT = ("division by zero", "was lost; no migration was committed")
_FAILURES_MAX = 5


class Project:
    """No release reports its presence, so the gate stops nothing."""

    def __init__(self, directory: Path, case: Case, database: Database, daemon: Daemon, keeps: bool) -> None:
        self._directory, self._case, self._database = directory, case, database
        self.transcript = ""
        self.kills = 0
        self._migrations = directory / "migrations"
        self._migrations.mkdir()
        self._release = self._migrations / "0002_destroy.sql"
        self._config = directory / "syzygy.toml"
        self._config.write_text('keep_changed = "off"\n' if keeps else 'keep_dropped = "0"\n')
        region = ["--daemon", daemon.grpc, "--target", database.name, "--party", "eu-west", "--quorum", "1"]
        self._migrate = ["migrate", "--dir", str(self._migrations), *(region if case.uses_daemon else ["--local"])]

    def _command(self, arguments: list[str]) -> list[str]:
        return [*arguments, "--config", str(self._config), "--database", self._database.url]

    def _record(self, arguments: list[str], interruption: str, ended: Ended) -> Ended:
        output = _LINT_WARNING.sub("", ended.out + ended.err)
        self.transcript += f"--- syzygy {shlex.join(arguments)} [{interruption}]: exit {ended.code}\n{output}"
        self.kills += ended.code == -signal.SIGKILL
        return ended

    def run(self, arguments: list[str], kill_at: str = "") -> Ended:
        # The short lease lets the next run take over soon.
        env = {"SYZYGY_KILL_AT": kill_at, "SYZYGY_LEASE": "2s"} if kill_at else {}
        return self._record(arguments, kill_at, syzygy(*self._command(arguments), env=env))

    def create_tables(self) -> None:
        (self._migrations / "0001_tables.sql").write_text(self._case.setup)
        if self.run(self._migrate).code != 0:
            raise Wrong("the tables were not created")

    def release(self, writers: list[Writer]) -> None:
        self._release.write_text(self._case.migration)
        if self._case.overrides_stage:
            self._config.write_text(self._config.read_text() + '[stages.override]\n"0002" = "pre_deploy"\n')
        for kill_at in (*self._case.kills, ""):
            for _ in range(_FAILURES_MAX):
                ended = self._attempt(writers, kill_at)
                if ended.code <= 0 or not self._resolve(ended.err):
                    break
            if ended.code not in (0, -signal.SIGKILL if kill_at else 0):
                raise Wrong(f"migrate exited {ended.code}")
        if any(writer.is_intact() for writer in writers):
            raise Wrong("the migration was not applied")

    def _resolve(self, error: str) -> bool:
        """True if the failure is an expected one, after which the same command is rerun."""
        if advice := _GRANT_ADVICE.search(error):
            self._database.execute(advice[1])
        elif "migrate as a role with BYPASSRLS" in error:
            self._database.execute(f"ALTER ROLE {self._database.name} BYPASSRLS")
        elif rules := set(_IGNORE_ADVICE.findall(error.partition("would lose data or expose it")[2])):
            comments = "".join(f"-- syzygy:ignore-file {rule} because the author is mistaken\n" for rule in sorted(rules))
            self._release.write_text(comments + self._release.read_text())
        elif "destroyed other data each time" in error:
            return any(table.rows == 0 for table, _ in self._case.changes)  # its first rows arrived between the attempts
        else:
            return any(text in error for text in _TRANSIENT)
        return True

    def _attempt(self, writers: list[Writer], kill_at: str) -> Ended:
        for writer in writers:
            writer.write()
        arguments = [*self._migrate, "--pre-deploy"]
        return self.run(arguments, kill_at) if kill_at else self._run_with_pause(arguments, writers)

    def _run_with_pause(self, arguments: list[str], writers: list[Writer]) -> Ended:
        env = {**os.environ, "SYZYGY_KILL_AT": self._case.pause, "SYZYGY_KILL_WITH": "STOP"}
        applier = Process([os.environ["SYZYGY"], *self._command(arguments)], str(self._directory / "log"), env=env)
        try:
            events = os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT
            wait_until("the applier pauses or ends", lambda: os.waitid(os.P_PID, applier.popen.pid, events))
            for writer in writers:
                if self._case.pause == BEFORE_COPIES:
                    writer.write()
                elif writer.is_intact():
                    writer.insert(2)
            applier.popen.send_signal(signal.SIGCONT)
            return self._record(arguments, f"pause at {self._case.pause}", Ended(applier.wait(BOUND), "", applier.output()))
        finally:
            applier.stop(signal.SIGKILL)
