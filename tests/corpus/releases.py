"""Ships one migration as a release: through check, split where that is advised, and both stages."""

import enum
import re
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from tests.e2e.support.diagnostics import Diagnostic, diagnostics_in

from .answers import COUNTED_RULES, STAGES, Answers
from .catalogue import read_catalogue
from .checkout import Checkout
from .contract import Contract
from .databases import Comparison, Database, PostgresDatabase, Snapshot, temporary
from .formats import Migration
from .gaps import watching_for_gaps
from .program import REFUSED, Fault, Program
from .rehearsal import Rehearsal
from .workload import Nulls

REFUSAL_OF_GUARD = re.compile(r"ERROR: (.*) HINT: Remove the cause and rerun this migration, or ")
MAX_ATTEMPTS = 24  # for one migration; each answer can lead to another question


class Outcome(enum.Enum):
    AS_WRITTEN = "as written"
    AFTER_SPLIT = "after split"
    DECISION = "decision"  # ships with flags of split, ignore comments, or a stage that the user sets
    REFUSED = "refused"  # no answer suffices, or the SQL that split wrote refuses to run


class Rows(enum.Enum):
    """Whether a release has run on generated rows."""

    FILLED = "filled"
    NO_TABLE = "no table"  # it changes no existing table that accepts generated rows
    ORIGINAL_FAILS = "original fails"
    NOT_TRIED = "not tried"  # it needs a decision


@dataclass
class Shipment:
    outcome: Outcome = Outcome.REFUSED
    questions: list[str] = field(default_factory=list)
    refusal: str = ""
    diagnostics: dict[str, Diagnostic] = field(default_factory=dict)  # the first for each problem that check or split has reported
    rows: Rows = Rows.NOT_TRIED
    requests: int = 0  # of old and new code between the stages
    faults: list[str] = field(default_factory=list)  # on generated rows; they leave the outcome as it is
    is_watched: bool = False  # it has steps, and the catalogue was compared after each
    gaps: list[str] = field(default_factory=list)


def _summary(refusal: Diagnostic) -> str:
    return f"{refusal.file}:{refusal.line}:{refusal.column}: {refusal.problem}" if refusal.line else refusal.problem


@dataclass
class Release:
    """`migration` is the last of the checkout and not committed. `database` has the earlier ones, and in the end this one as it was written."""

    syzygy: Program
    checkout: Checkout
    database: Database
    comparison: Comparison
    migration: Migration
    id: str
    seed: int
    quick: bool  # compare no schemas, and run no stages after a decision
    shipment: Shipment = field(default_factory=Shipment)
    verdict: dict[str, Any] = field(default_factory=dict)  # of the last check
    counted: set[str] = field(default_factory=set)  # the COUNTED_RULES that any check has reported

    def ship(self) -> Shipment:
        try:
            problems = self._check()
            answers = self._answer(problems) if problems else Answers()
            is_applied = answers is not None and self._try(answers, is_split=bool(problems) and not answers.stage)
        finally:
            self.checkout.restore()
        self.shipment.questions = sorted({*self.shipment.questions, *self.counted})
        if not is_applied:
            self._migrate(self.database)
        return self.shipment

    def _check(self) -> list[Diagnostic]:
        """Its problems."""
        self.verdict = self.syzygy.run("check", "--base", "HEAD", "--output", "json", codes=(0, REFUSED)).json()
        self.counted |= {problem["rule"] for problem in self.verdict.get("problems", ())} & COUNTED_RULES
        problems = [self.verdict["error"]] if "error" in self.verdict else self.verdict["problems"]
        # The text output also has the severity.
        return self._record([diagnostics_in(problem["message"].replace(": ", ": error: ", 1))[0] for problem in problems])

    def _record(self, diagnostics: list[Diagnostic]) -> list[Diagnostic]:
        for one in diagnostics:
            self.shipment.diagnostics.setdefault(one.problem, one)
        return diagnostics

    def _migrate(self, database: Database, *flags: str) -> None:
        self.syzygy.run("migrate", "--local", "--database", database.url, *flags)

    def _post_deploy(self, database: Database) -> None:
        if self.verdict["post_deploy"]:
            self._migrate(database, "--post-deploy")

    def _deploy(self, database: Database) -> None:
        self._migrate(database, "--pre-deploy")
        self._post_deploy(database)

    @contextmanager
    def _watching(self, database: Database) -> Iterator[None]:
        """Adds a fault for each gap in the steps that the block applies. A file without a transaction has gaps of its own."""
        if not (isinstance(database, PostgresDatabase) and self.checkout.has_steps() and self.migration.in_transaction):
            yield
            return
        with watching_for_gaps(database.url) as gaps:
            yield
        self.shipment.is_watched = True
        self.shipment.gaps = [str(gap) for gap in gaps]

    def _answer(self, problems: list[Diagnostic]) -> Answers | None:
        """Follows the advice until check passes, and leaves the checkout so. Only if split cannot help does it set the file's stage."""
        self.shipment.refusal = _summary(problems[0])
        value_for = cache(self._value_for)
        for attempts in ([Answers()], [Answers(stage=stage) for stage in STAGES]):
            for answers in attempts:
                self.checkout.restore()
                self.checkout.edit(answers.edited, {self.id: answers.stage} if answers.stage else {})
                split = None if answers.stage else self.syzygy.run("split", "--since", "HEAD", *answers.flags, codes=(0, REFUSED))
                if split and split.code == REFUSED:
                    said = diagnostics_in(split.err)
                    refusals = self._record([one for one in said if one.severity == "error"] or said)
                    self.shipment.refusal = _summary(refusals[-1])
                    further = answers.with_flags(refusals, value_for) or answers.with_comments(refusals, self.migration.path)
                elif left := self._check() if self.checkout.is_edited() else problems:
                    further = answers.with_comments(left, self.migration.path)
                else:
                    return answers
                attempts += [one for one in further if one not in attempts][: MAX_ATTEMPTS - len(attempts)]
        return None

    def _value_for(self, column: str, is_dropped: bool) -> str:
        if is_dropped:
            return self.database.value_for(column, self.migration.sql)
        with self._replayed() as original:
            return original.value_for(column, self.migration.sql)

    @contextmanager
    def _replayed(self) -> Iterator[Database]:
        with temporary(self.database.copy("original")) as original:
            original.replay([self.migration])
            yield original

    def _try(self, answers: Answers, is_split: bool) -> bool:
        """Runs both stages, and sets the outcome. True if that has applied the migration to `database`."""
        shipment = self.shipment
        shipment.questions = answers.questions
        shipment.outcome = Outcome.DECISION if shipment.questions else Outcome.AFTER_SPLIT if is_split else Outcome.AS_WRITTEN
        try:
            if shipment.questions and self.quick:
                return False
            if not shipment.questions and self._rehearse(is_split):
                return False
            if not is_split and not answers.comments:
                self._deploy(self.database)
                return True
            with self._replayed() as original:
                expected = original.snapshot()
            with temporary(self.database.copy("staged")) as staged:
                with self._watching(staged):
                    self._deploy(staged)
                self._compare(expected, staged.snapshot())
        except Fault as fault:
            if not (guard := REFUSAL_OF_GUARD.search(str(fault))):
                raise
            shipment.outcome, shipment.refusal = Outcome.REFUSED, f"split accepts it, but its SQL does not: {guard[1]}"
        return False

    def _compare(self, expected: Snapshot, found: Snapshot) -> None:
        if differences := self.comparison.differences(expected, found, column_order=False):
            raise Fault(f"the split leaves another database than the original\n{differences}")

    def _rehearse(self, is_split: bool) -> bool:
        """Runs both stages on generated rows. False if it finds no rows on which the original runs, or if a stage fails on them."""
        with closing(self.database.connect()) as session:
            before = read_catalogue(session, self.migration.sql)
        self.shipment.rows = Rows.ORIGINAL_FAILS if before else Rows.NO_TABLE
        for nulls in Nulls if before else ():
            rehearsal = Rehearsal(self.migration, self.comparison, self.seed, nulls, before)
            with ExitStack() as stack:
                # Roles belong to the server, so the replay's database is gone before the stages create them again.
                with temporary(self.database.copy("original")) as original:
                    rehearsal.fill(original)
                    staged = stack.enter_context(temporary(original.copy("staged")))
                    if not rehearsal.replay(original):
                        continue
                    schema = Snapshot(original.schema(), []) if is_split and not self.quick else None
                self.shipment.rows = Rows.FILLED if rehearsal.has_rows() else Rows.NO_TABLE
                if not self._run_stages(rehearsal, staged):
                    return False
                if schema and not self.shipment.faults:
                    self._compare(schema, Snapshot(staged.schema(), []))
                return True
        return False

    def _run_stages(self, rehearsal: Rehearsal, staged: Database) -> bool:
        contract = Contract(self.migration.sql, rehearsal.before, rehearsal.after, self.verdict["findings"])
        faults: list[str] = []
        try:
            with self._watching(staged):
                self._migrate(staged, "--pre-deploy")
                faults += rehearsal.between_stages(staged, contract)
                self._post_deploy(staged)
            faults += rehearsal.after_stages(staged, contract)
            return True
        except Fault as fault:
            if REFUSAL_OF_GUARD.search(str(fault)):
                raise
            faults.append(f"on generated rows, {fault}")
            return False
        finally:
            self.shipment.faults, self.shipment.requests = faults, rehearsal.requests
