"""Applies a release with `syzygy migrate`, and runs the split oracle's old and new code around its stages."""

import itertools
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from random import Random

from ..split_oracle.cases import Migrator
from ..split_oracle.compare import schema_differences
from ..split_oracle.history.applications import Code
from ..split_oracle.history.exemptions import Exemptions
from ..split_oracle.migrations import File, as_one_transaction, run_statements
from ..split_oracle.results import Trace, Violation
from ..split_oracle.servers import Database, start_postgres
from ..split_oracle.snapshot import read_catalog
from ..split_oracle.tables import APPLICATION
from ..support.postgres import SUPERUSER
from .advice import Draft
from .author import Checkout
from .subjects import Subject

_MIGRATOR = Migrator(SUPERUSER, "UTC", "ISO, MDY")  # the subjects include statements that only a superuser may run
_STATEMENTS_OF_EACH_RELEASE = 12
_FIRST_NUMBER = 1000
_WIDENED_SEQUENCE = re.compile(r"_seq\"? is 'bigint .*, expected 'integer ")  # with its serial column, as docs/split.md says
# A waiver declares a harm during the rollout if it says which release may suffer it.
_NAMES = {
    "old code": re.compile(r"old (or new )?code|running code|(both|either|one) release|old release"),
    "new code": re.compile(r"new code|running code|(both|either|one) release|old code (writes|wrote)|a write of \S+ is rejected"),
}
_LOST_WRITE = "a write is lost"
_LOSS = re.compile(r"\b(lost|lose|miss(es|ed)|miss (their inputs' )?later changes|discarded|overwrites|converts)\b")
# The values in the end also differ, with no write lost, if a statement that changes them runs before instead of after a write.
_CHANGED_VALUES = re.compile(r"(updates|inserts|deletes) rows .* may depend on|keep the old default")
_LATE_UPDATE = re.compile(r"(?s)(updates|deletes) rows .* may depend on.*stage (\d+=)?(post_deploy|both)\n?(?! --)")


def _declares(waiver: str, harm: Violation) -> bool:
    if harm.aspect == _LOST_WRITE:
        if _LATE_UPDATE.search(waiver):
            return "new code has written" in waiver
        return bool(_LOSS.search(waiver) or _CHANGED_VALUES.search(waiver))
    names = _NAMES.get(harm.aspect.split(":")[0])
    return bool(names and (names.search(waiver) or (not harm.aspect.endswith("fails") and _LOSS.search(waiver))))


class _CannotJudge(Exception):
    """PostgreSQL rejects the original migration, even on empty tables, it gives each database other values, or it skips hidden rows."""


class Server:
    """A PostgreSQL server, with a template for each history that subjects have."""

    def __init__(self) -> None:
        self._postgres = start_postgres("")
        self._names = (f"copy_{number}" for number in itertools.count())
        self._templates: dict[tuple[object, ...], str] = {}
        self._admin = self._postgres.connect("postgres", SUPERUSER)
        self._admin.execute(f"ALTER ROLE {APPLICATION} SUPERUSER; CREATE ROLE clerk")

    def template_for(self, subject: Subject, checkout: Checkout) -> str:
        """Empty if the earlier migrations cannot be applied. Overwrites the checkout's directory."""
        if (key := (subject.format, *subject.earlier)) not in self._templates:
            with closing(Database(self._postgres, next(self._names))) as database:
                checkout.write_earlier()
                applied = checkout.syzygy("migrate", "--local", "--database", database.url(_MIGRATOR.role)).code == 0
            self._templates[key] = database.name if applied else ""
        return self._templates[key]

    def copy(self, template: str, stack: ExitStack) -> Database:
        database = Database(self._postgres, next(self._names), template)
        stack.callback(self._admin.execute, f"DROP DATABASE {database.name} WITH (FORCE)")
        return stack.enter_context(closing(database))

    def close(self) -> None:
        self._admin.close()
        self._postgres.close()


class Judge:
    """Of the releases of one subject."""

    def __init__(self, server: Server, subject: Subject, checkout: Checkout, trace: Trace) -> None:
        self._server, self._name, self._checkout, self._trace = server, subject.name, checkout, trace
        self._template = server.template_for(subject, checkout)
        self.kept = self.waived = 0  # releases that keep the contract, and those that do a harm which their waiver named

    def __call__(self, draft: Draft, waivers: tuple[str, ...]) -> None:
        try:
            with ExitStack() as stack:
                harms = list(_Trial(self._server, self._template, stack, draft, Random(self._name), self._trace).run(self._checkout))
        except _CannotJudge:
            return self._trace("not judged")
        except Violation as violation:
            # The author has overruled a prediction that was right, and migrate has noticed in time.
            if "This run has changed no row" in violation.detail and any("seen your database accept" in waiver for waiver in waivers):
                return self._trace("refused, as check had predicted")
            raise
        for harm in harms:
            if not any(_declares(waiver, harm) for waiver in waivers):
                raise harm
            self._trace(f"waived: {harm.aspect}: {harm.detail}")
        self.waived += bool(harms)
        self.kept += not harms


class _Trial:
    def __init__(self, server: Server, template: str, stack: ExitStack, draft: Draft, rng: Random, trace: Trace) -> None:
        if not template or re.search(r"\brandom\(\)", draft.sql):
            raise _CannotJudge
        self._server, self._stack, self._rng, self._trace = server, stack, rng, trace
        self._original = File("original", "".join(draft.migrations))
        self._script = as_one_transaction(self._original)
        self._numbers: Iterator[int] = itertools.count(_FIRST_NUMBER)
        self._reference = server.copy(template, stack)  # for old code, and after the original migration for new code
        self._old = Code(True, self._reference, self._script, rng, self._numbers)
        self._fill_tables()

    def _original_succeeds(self) -> bool:
        return self._reference.would_succeed(_MIGRATOR, self._script)

    def _fill_tables(self) -> None:
        self._old.fill()
        for table in reversed(self._old.tables):
            if not self._original_succeeds():
                self._reference.client.execute(f"TRUNCATE {table.sql} CASCADE")

    def _copy(self) -> Database:
        self._reference.close()  # a template must have no sessions
        copy = self._server.copy(self._reference.name, self._stack)
        self._reference.connect()
        return copy

    def _apply_original(self, database: Database) -> None:
        if not self._original_succeeds() or run_statements(database, _MIGRATOR, self._original):
            raise _CannotJudge

    def run(self, checkout: Checkout) -> Iterator[Violation]:
        """Continues after a harm, so that a waived failure hides no lost write."""
        migrated = self._copy()
        self._apply_original(migrated)
        catalog = read_catalog(migrated.client)
        self._old.exemptions = Exemptions(self._script, read_catalog(self._reference.client), catalog)
        self._old.allow_rows_added_in(migrated)
        subject = self._copy()

        _migrate(checkout, subject, "--pre-deploy")
        for _ in range(_STATEMENTS_OF_EACH_RELEASE):
            yield from _harm_of(self._old.run, subject, self._trace, self._original_succeeds)
        yield from _harm_of(self._old.compare, subject, "the pre-deploy stage")

        self._apply_original(self._reference)
        new = Code(False, self._reference, self._script, self._rng, self._numbers)
        new.exemptions = self._old.exemptions
        yield from _harm_of(new.compare, subject, "the pre-deploy stage")
        for _ in range(_STATEMENTS_OF_EACH_RELEASE):
            yield from _harm_of(new.run, subject, self._trace)

        _migrate(checkout, subject, "--post-deploy")
        for harm in _harm_of(new.compare, subject, "the post-deploy stage", in_the_end=True):
            yield Violation(_LOST_WRITE, harm.detail)
        for difference in schema_differences(read_catalog(subject.client), catalog):
            if not _WIDENED_SEQUENCE.search(difference.detail):
                raise Violation(f"in the end: wrong {difference.aspect}", difference.detail)


def _harm_of(action: Callable[..., None], *arguments: object, **options: object) -> Iterator[Violation]:
    try:
        action(*arguments, **options)
    except Violation as violation:
        yield violation


def _migrate(checkout: Checkout, database: Database, stage: str) -> None:
    ended = checkout.syzygy("migrate", "--local", "--database", database.url(_MIGRATOR.role), stage)
    if "would be affected by row-level security policy" in ended.err:
        raise _CannotJudge
    if ended.code != 0:
        raise Violation(f"migrate {stage} exits {ended.code}", ended.err)
