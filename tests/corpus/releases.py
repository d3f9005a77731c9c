"""Ships one migration as a release: through check, split where that is advised, and both stages."""

import enum
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from .checkout import Checkout
from .databases import Comparison, Database, Snapshot, temporary
from .formats import Migration
from .program import REFUSED, Answer, Fault, Program

STAGES = ("post_deploy", "pre_deploy")
REFUSAL_OF_GUARD = re.compile(r"ERROR: (.*) HINT: .*restore the original file")
MAX_SPLITS = 24  # for one migration; each answer can lead to another question


class Outcome(enum.Enum):
    AS_WRITTEN = "as written"
    AFTER_SPLIT = "after split"
    DECISION = "decision"  # ships with flags of split, or with a stage that the user sets
    REFUSED = "refused"  # no flag or stage suffices, or the SQL that split wrote refuses to run


@dataclass
class Release:
    """`migration` is the last of the checkout and not committed. `database` has the earlier ones, and in the end this one as it was written."""

    syzygy: Program
    checkout: Checkout
    database: Database
    comparison: Comparison
    migration: Migration
    id: str
    refusal: str = ""
    has_post_deploy: bool = False  # according to the last check

    def ship(self) -> Outcome:
        problems = self._problems()
        if not problems:
            self._deploy(self.database)
            return Outcome.AS_WRITTEN
        self.refusal = problems[0]["message"]
        with temporary(self.database.copy("original")) as original:
            self._migrate(original)
            expected = original.snapshot()
            flags = self._split(original)
        if flags is not None:
            applies = self._split_applies(expected)
            self._migrate(self.database)
            return Outcome.REFUSED if not applies else Outcome.DECISION if flags else Outcome.AFTER_SPLIT
        for stage in STAGES:
            with self._staged(stage):
                # Where split refuses, the user also accepts the lock with an ignore comment.
                if all(problem["reason"] == "STEPS_MISSING" for problem in self._problems()):
                    self._deploy(self.database)
                    return Outcome.DECISION
        self._migrate(self.database)
        return Outcome.REFUSED

    def _problems(self) -> list[dict[str, Any]]:
        verdict = self.syzygy.run("check", "--base", "HEAD", "--output", "json", codes=(0, REFUSED)).json()
        self.has_post_deploy = bool(verdict.get("post_deploy"))
        return [verdict["error"]] if "error" in verdict else verdict["problems"]

    def _migrate(self, database: Database, *flags: str) -> None:
        self.syzygy.run("migrate", "--local", "--database", database.url, *flags)

    def _deploy(self, database: Database) -> None:
        self._migrate(database, "--pre-deploy")
        if self.has_post_deploy:
            self._migrate(database, "--post-deploy")

    def _split(self, original: Database) -> list[str] | None:
        """Follows split's advice until check accepts what it wrote, and returns the flags that this took."""
        attempts: list[list[str]] = [[]]
        for flags in attempts:
            split = self.syzygy.run("split", "--since", "HEAD", *flags, codes=(0, REFUSED))
            if split.code == 0 and not self._problems():
                return flags
            if split.code == 0:
                self.checkout.undo_split()
            else:
                self.refusal = split.message
            attempts += [[*flags, *more] for more in self._answers(split, flags, original)][: MAX_SPLITS - len(attempts)]
        return None

    def _answers(self, split: Answer, given: list[str], original: Database) -> list[list[str]]:
        """The ways to add the flags that the message names."""
        flags = [flag for flag in ("--bridge-renames", "--allow-triggers", "--allow-published") if flag in split.err and flag not in given]
        for name in dict.fromkeys(re.findall(r"--default (\S+)=(?:EXPRESSION|VALUE)", split.err)):
            if not any(flag.startswith(f"--default={name}=") for flag in given):
                flags.append(f"--default={name}={original.value_for(name.split('.')[-1], self.migration.sql)}")
        if flags:
            return [flags]
        if "--stage" in split.err and "--stage" not in given:
            return [["--stage", stage] for stage in STAGES]
        if confirmations := [answer for answer in re.findall(r"If so, pass --stage (\d+=\w+)", split.err) if answer not in given]:
            return [[word for answer in dict.fromkeys(confirmations) for word in ("--stage", answer)]]
        return [["--organize"]] if "--organize" in split.err and "--organize" not in given else []

    def _split_applies(self, expected: Snapshot) -> bool:
        """False if the generated SQL refuses the live table, which is one of split's ways to refuse."""
        try:
            with temporary(self.database.copy("split")) as split:
                self._deploy(split)
                if differences := self.comparison.differences(expected, split.snapshot(), column_order=False):
                    raise Fault(f"the split leaves another database than the original\n{differences}")
        except Fault as fault:
            if not (guard := REFUSAL_OF_GUARD.search(str(fault))):
                raise
            self.refusal = f"split accepts it, but its SQL does not: {guard[1]}"
            return False
        finally:
            self.checkout.undo_split()
        return True

    @contextmanager
    def _staged(self, stage: str) -> Iterator[None]:
        config = self.checkout.root / "syzygy.toml"
        before = config.read_text()
        config.write_text(f'{before}[stages.override]\n"{self.id}" = "{stage}"\n')
        try:
            yield
        finally:
            config.write_text(before)
