"""Deploys a draft that `check` has passed, while the ledgers write between and during its steps."""

import re
from collections import Counter
from contextlib import closing

import psycopg

from ..split_oracle.results import Violation
from ..support.postgres import Postgres
from .branch import Branch, Files, Verdict
from .changes import Schedule
from .ledger import Ledger, Writers
from .stated import stated_losses
from .stepper import Stepper

_DATABASE = "release"
_ACCEPT = re.compile(r"(--accept-data-loss) (\S+)")
_BATCHES = ("--batch-rows", "400", "--batch-time", "10s")  # so that their sizes do not depend on the clock
# The migrations are in upper case.
_BOOKKEEPING = re.compile(r'\s*(select |with recursive |(do|with) /\* syzygy |(insert into|update) "syzygy")')
_REPEATS_MAX = 2  # of one statement; a fill searches for as long as rows are inserted
_SHOWN_CHARACTERS = 50  # of a statement


def deploy(branch: Branch, verdict: Verdict, postgres: Postgres, counts: Counter[str]) -> None:
    """Raises Violation."""
    postgres.create_database(_DATABASE)
    try:
        with postgres.connect(_DATABASE) as connection:
            _Deployment(branch, verdict, postgres, counts).run(connection)
    finally:
        postgres.drop_database(_DATABASE)


class _Deployment:
    def __init__(self, branch: Branch, verdict: Verdict, postgres: Postgres, counts: Counter[str]) -> None:
        self._branch, self._verdict, self._postgres, self._counts = branch, verdict, postgres, counts
        self._changes = branch.release.changes
        self._ledgers: dict[str, Ledger] = {}  # by owner
        self._touched: set[str] = set()  # the owners that the applier's transaction has named
        self._seen: Counter[str] = Counter()

    def run(self, connection: psycopg.Connection) -> None:
        connection.prepare_threshold = None
        connection.execute("SET lock_timeout = 1")
        self._require(self._migrate(self._branch.base, "earlier"))
        self._ledgers = {change.owner: Ledger(connection, change, self._periods()) for change in self._changes}
        try:
            self._ship()
        finally:
            rejected = sum(ledger.rejected for ledger in self._ledgers.values())
            self._counts.update(deployments=1, writes=sum(ledger.writes for ledger in self._ledgers.values()), rejected=rejected)
        if self._branch.release.is_sound and not self._verdict.draft.answers and rejected:
            raise Violation("a sound release rejects writes", f"{rejected} of them")

    def _periods(self) -> list[tuple[str, ...]]:
        first = self._changes[0]
        earlier = [("oldest", "old"), ("old",)] if first.earlier else []
        return [*earlier, *[("oldest", "new")] * (first.schedule is Schedule.TOGETHER), ("old", "new"), ("new",)]

    def _ship(self) -> None:
        first, files = self._changes[0], self._verdict.draft.files
        if first.schedule is Schedule.TOGETHER and not self._is_stopped(self._release(files, "oldest", "new")):
            return self._compare_finished(is_together=True)
        if first.earlier:  # which is also the advice of that refusal
            self._require(self._release(self._branch.earlier, "oldest", "old"))
        refusal = self._release(files, "old", "new")
        if first.schedule is Schedule.IN_PARTS and refusal:
            self._fail_on(self._ledgers[first.owner].losses(Writers.NONE, first.target))
            if self._is_stopped(refusal) and (hint := _ACCEPT.search(refusal)):
                self._require(self._release(files, "old", "new", *hint.groups()))
            return None
        self._require(refusal)
        return self._compare_finished(is_together=False)

    def _is_stopped(self, refusal: str) -> bool:
        self._counts["stopped"] += bool(refusal)
        return bool(refusal)

    def _require(self, refusal: str) -> None:
        if refusal:
            raise Violation("migrate refuses what check has passed", refusal)

    def _compare_finished(self, is_together: bool) -> None:
        for change, ledger in zip(self._changes, self._ledgers.values(), strict=True):
            ledger.migrate()
            stated = stated_losses(change, self._verdict, is_together)
            self._fail_on(ledger.losses(stated, change.target))
            self._counts["stated"] += bool(stated and ledger.losses(Writers.NONE, change.target))

    def _fail_on(self, losses: list[str]) -> None:
        if losses:
            raise Violation("writes are lost", "\n".join(losses))

    def _release(self, files: Files, old: str, new: str, *flags: str) -> str:
        """Returns the refusal, if the release does not begin."""
        if refusal := self._migrate(files, old, "--pre-deploy", *flags):
            return refusal
        for ledger in self._ledgers.values():
            ledger.run_period(old, new)
        self._require(self._migrate(files, new, "--post-deploy", *flags))
        for ledger in self._ledgers.values():
            ledger.run_period(new)
        return ""

    def _migrate(self, files: Files, code: str, *flags: str) -> str:
        self._branch.check_out(files)
        with closing(Stepper(self._postgres.port, lambda statement, is_open: self._write(code, statement, is_open))) as stepper:
            ended = self._branch.run("migrate", "--local", "--database", stepper.url(_DATABASE), *_BATCHES, *flags)
        return ended.err if ended.code else ""

    def _write(self, code: str, statement: str, is_open: bool) -> None:
        """After each statement that names one of an owner's objects, and after the end of its transaction."""
        self._seen[statement] += 1
        is_skipped = _BOOKKEEPING.match(statement) or self._seen[statement] > _REPEATS_MAX
        named = {owner for owner in self._ledgers if owner in statement and not is_skipped}
        self._touched |= named
        for owner in sorted(named if is_open else self._touched):
            ledger, before = self._ledgers[owner], self._ledgers[owner].writes
            ledger.run_moment(code, f"after {' '.join(statement.split())[:_SHOWN_CHARACTERS]}")
            self._counts["within"] += (ledger.writes - before) * is_open
        if not is_open:
            self._touched.clear()
