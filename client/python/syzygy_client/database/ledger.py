"""Runs the statements of ledger.sql on a Django connection.

A function that writes must be called in a transaction that has locked the fence row. No function begins or ends a transaction.
"""

import json
import re
import uuid
from contextlib import contextmanager
from typing import Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

from ..daemon.plan import DOWN, UP, Step, step_key
from ..daemon.round_state import Applied, Begun, Claim, Fence, Identity
from ..errors import SyzygyError
from .backends import CONDITIONS, Conditions, Database, Row
from .sql_files import read_statements

LAYOUT = 2  # the newest version of the tables that this package supports

_SQL = {**read_statements("shared_sql/ledger.sql"), **read_statements("database/steps.sql")}


class Entry(NamedTuple):
    """A row of the statement "entry"."""

    claim: Claim  # only its token and incarnation
    is_marked: bool  # the step is marked as begun
    is_applied: bool  # according to Syzygy's history
    has_history: bool  # of the step before
    recorded: Set[Tuple[str, str]]  # by Django
    conditions: Conditions


class Ledger:
    def __init__(self, database: Database) -> None:
        self._db = database
        self._sql = database.dialect(_SQL)
        self._read: Dict[str, List[Row]] = {}  # by reading_ahead()

    def _run(self, name: str, *params: object, suffix: str = "") -> List[Row]:
        """The application is passed as the first parameter, followed by `params`."""
        if name in self._read and not (params or suffix):
            return self._read[name]
        return self._query(self._sql[name] + suffix, [self._db.application, *params])

    @contextmanager
    def reading_ahead(self, *names: str) -> Iterator[None]:
        """On PostgreSQL, one statement reads for all of these. REQUIRES: a transaction that reads from one snapshot."""
        if self._db.vendor == "postgresql":
            parts = (f"(select coalesce(pg_catalog.json_agg(one), '[]')::text from ({self._sql[name]}) one)" for name in names)
            (texts,) = self._query(f"select {', '.join(parts)}", [self._db.application])
            self._read = {
                name: json.loads(text, object_pairs_hook=lambda row: [value for _, value in row]) for name, text in zip(names, texts)
            }
        try:
            yield
        finally:
            self._read = {}

    def _send(self, name: str, *params: object, suffix: str = "") -> None:
        self._db.send(*self._bound(self._sql[name] + suffix, [self._db.application, *params]))

    def _query(self, sql: str, params: List[object]) -> List[Row]:
        return self._db.execute(*self._bound(sql, params))

    def _bound(self, sql: str, params: List[object]) -> Tuple[str, List[object]]:
        return self._filled(re.sub(r"\$[0-9]+", "%s", sql)), [params[int(n) - 1] for n in re.findall(r"\$([0-9]+)", sql)]

    def _filled(self, sql: str) -> str:
        names = {**self._db.names(), "target": "target"}
        return re.sub(r"\{([a-z]+)\}", lambda match: names[match.group(1)], sql)

    # ---- the tables themselves

    def version(self) -> int:
        """The layout version, or 0 if Syzygy's tables do not exist."""
        if not self._db.has_ledger():
            return 0
        rows = self._query(self._sql["version"], [])
        version = int(rows[0][0]) if rows else 0
        if version > LAYOUT:
            raise SyzygyError(
                f"{self._db.describe()}: Syzygy's tables have version {version}, but this package supports versions up to "
                f"{LAYOUT}; upgrade syzygy-client"
            )
        return version

    def prepare(self, here: Identity) -> None:
        """Creates the missing tables and rows, and resets a fence row that was copied from another database. REQUIRES: a transaction, and
        lock_for_prepare().
        """
        stands = self.version()
        if stands == 0 and self._db.has_ledger():  # a schema-only copy has the tables without their rows
            stands = 2 if self._db.has_target_column() else 1
            self._query(self._sql["restore version"], [str(stands)])
        elif stands == 0:
            self._db.create_schema()
        for version in range(stands + 1, LAYOUT + 1):
            for statement in self._sql[f"layout {version}"].split(";"):
                if statement.strip():
                    self._query(statement, [])
        if stands != LAYOUT:
            self._query(self._sql["write version"], [str(LAYOUT)])
        minted = new_id(here)
        self._run("write row", minted)
        fence = self.fence(self._db.row_lock(True))
        if fence is not None and here.copied(fence.id):
            self.begin_anew(minted)
            detail = f"copied, restored or moved from the target {fence.target or 'without a name'}, id {fence.id}; new id {minted}"
            self.audit("copied", "", detail, "syzygy", "detected while preparing the fence", fence.claim.token)

    def begin_anew(self, minted: str) -> None:
        """Gives the row another id, no target and no claim."""
        self._run("begin anew", minted)
        self.write_claim(Claim(), Claim())
        self._run("forget tokens")

    def audit(self, what: str, step: str, detail: str, who: str, reason: str, token: int) -> None:
        self._run("audit", what, step, detail, who, reason, str(token))

    def id(self) -> str:
        """The ID in this application's fence row, or "" if the row is missing."""
        rows = self._run("id")
        return str(rows[0][0]) if rows else ""

    # ---- reads

    def fence(self, lock: str = "") -> Optional[Fence]:
        rows = self._run("fence", suffix=lock)
        if not rows:
            return None
        row = rows[0]
        return Fence(str(row[0]), _claim(row[1:6]), _claim(row[6:11]), str(row[13]))

    def enter(self, step: str, seq: int, before: str, table: str, names: Optional[List[str]]) -> Optional[Entry]:
        """Locks and touches the fence row, and reads what a step must check, in one message. `names` narrows the rows of Django's `table`.
        The reading is a statement of its own, so that its snapshot is taken after the lock. REQUIRES: a batch."""
        self._send("fence", suffix=self._db.row_lock(True))
        self._send("touch")
        sql = self._sql["entry"].replace("{recorded}", table).replace("{conditions}", CONDITIONS)
        rows = self._query(sql, [self._db.application, step_key(step), str(seq), before, names])
        if not rows:
            return None
        token, incarnation, is_marked, is_applied, has_history, apps, migrations, *conditions = rows[0]
        return Entry(Claim(token, incarnation), is_marked, is_applied, has_history, set(zip(apps, migrations)), Conditions(*conditions))

    def applied(self) -> Dict[str, Applied]:
        """By step_key()."""
        return {step_key(str(row[0])): Applied(str(row[2]), str(row[6]), str(row[1])) for row in self._run("applied")}

    def recent(self) -> List[Step]:
        return [Step(str(row[0]), str(row[3]), str(row[1]), str(row[2])) for row in self._run("recent")]

    def is_applied(self, step: str) -> bool:
        return bool(self._run("is applied", step_key(step)))

    def has_history(self, seq: int, step: str) -> bool:
        return bool(self._run("has history", str(seq), step))

    def begun(self) -> Dict[str, Begun]:
        """By step_key()."""
        return {step_key(str(row[0])): _begun(row) for row in self._run("begun")}

    def begun_step(self, step: str) -> Optional[Begun]:
        rows = self._run("begun step", step_key(step))
        return _begun(rows[0]) if rows else None

    def last_outcome(self) -> Optional[Tuple[str, int, str]]:
        return _outcome(self._run("last outcome"))

    def outcome_of(self, round_id: str) -> Optional[Tuple[str, int, str]]:
        return _outcome(self._run("outcome", round_id))

    # ---- writes

    def write_claim(self, claim: Claim, previous: Claim) -> None:
        self._run("claim", *_params(claim), *_params(previous))

    def write_target(self, name: str) -> None:
        self._run("name target", name)

    def write_begun(self, step: Step, claim: Claim) -> None:
        self._run("begin step", step_key(step.id), step.id, step.direction, claim.round, str(claim.token), claim.incarnation)

    def forget_begun(self, step: str) -> None:
        self._run("forget begun", step_key(step))

    def write_begun_ended(self, step: str, words: str) -> None:
        self._run("begun ended", step_key(step), words)

    def correct_history(self, step: Step, who: str) -> None:
        """Corrects Syzygy's history if it disagrees with Django's records, which take precedence. Call it before running the step."""
        self.forget_begun(step.id)
        if step.direction == UP and self.is_applied(step.id):
            self._write(Step(step.id, "", DOWN, ""), Claim(), who, 0, adopted=True)

    def write_history(self, step: Step, claim: Claim, who: str, took_ms: int) -> int:
        """Returns the row's seq."""
        return self._write(step, claim, who, took_ms, adopted=False)

    def _write(self, step: Step, claim: Claim, who: str, took_ms: int, adopted: bool) -> int:
        key = step_key(step.id)
        row = (
            step.id,
            key,
            step.direction,
            step.stage,
            step.content,
            who,
            str(took_ms),
            claim.round,
            str(claim.token),
            "1" if adopted else "0",
        )
        ((seq,),) = self._run("history", *row) or self._run("last seq")  # MySQL has no RETURNING
        if step.direction == DOWN:
            self._run("revert", key, str(seq))
        return int(seq)

    def touch(self) -> None:
        self._send("touch")

    def flush(self, seq: int, step: str) -> bool:
        """Returns False if that history row no longer exists."""
        return bool(self._run("flush", str(seq), step))

    def write_succeeded(self, claim: Claim) -> None:
        self._run("write outcome", claim.round, str(claim.token), "succeeded")


def new_id(here: Identity) -> str:
    return uuid.uuid4().hex + (f"@{here.place}" if here.place else "")


def _begun(row: Row) -> Begun:
    return Begun(str(row[0]), str(row[2]), str(row[5]), str(row[1]))


def _claim(row: Row) -> Claim:
    return Claim(int(row[0]), str(row[1]), str(row[2]), bool(row[3]), bool(row[4]))


def _params(claim: Claim) -> Tuple[str, ...]:
    return str(claim.token), claim.incarnation, claim.round, "1" if claim.fenced else "0", "1" if claim.ended else "0"


def _outcome(rows: List[Row]) -> Optional[Tuple[str, int, str]]:
    return (str(rows[0][0]), int(rows[0][1]), str(rows[0][2])) if rows else None
