"""The public schema, as the tenants of one command see it. Every method works whichever schema the connection is in."""

from contextlib import suppress
from functools import cached_property
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Set

from django.apps import apps
from django.core.management.base import BaseCommand
from django.db import connections

from ..applying.executor import names_of
from ..applying.observed.report import StepReport
from ..applying.pre_deploy import step_stages
from ..base.command_hints import command as manage_command
from ..daemon.deployment_end import is_paused
from ..daemon.http_client import Daemon, Trouble, printable
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY, step_key
from ..daemon.progress import Progress
from ..daemon.round_state import Claim
from ..database.applier_wait import Patience, Wait, patience_of
from ..database.backends import Postgres
from ..database.fence import Busy, FencedOut, Name, Target
from ..database.ledger import Ledger
from ..errors import Unavailable
from ..settings import RoundSettings
from .errors import ReleaseTooOld
from .files import Files, Goal
from .notes import Note, Notes
from .schemas import History, Tenant, having_table, is_tenant_app, public, query, quoted

# A sign-up shares it from its last comparison with the lead until its commit. The lead needs it to record what tenants must have.
_SIGN_UPS = "pg_catalog.hashtextextended('syzygy sign-ups', 0)"


class Applier(NamedTuple):
    """The run on whose behalf the tenants are migrated."""

    claim: Optional[Claim] = None
    guards_old_code: bool = False
    tell: Callable[[Progress], None] = lambda _: None


class Lead:
    def __init__(self, command: BaseCommand, options: Dict[str, Any], rounds: RoundSettings, reports: List[StepReport]) -> None:
        self.command, self.options, self.rounds, self.reports = command, options, rounds, reports
        self.connection = connections[options["database"]]
        self.db = Postgres(self.connection, rounds.application)
        self.name = rounds.target(options["database"])
        self.patience = patience_of(rounds, options)
        self.target = Target(self.db, self.name, self.names, lambda blocked: self.say(blocked.note), self.patience)
        self.files, self.notes = Files(), Notes(self.db)
        self.applier = Applier()
        self.stages: Dict[str, str] = {}  # by step
        self.has_checked_boundary = False  # of the pending migrations
        self._warned: Set[str] = set()

    def names(self, step: str) -> Any:
        return names_of(self.files.disk, step)

    def prepare(self) -> None:
        self.target.prepare()
        wait = self.target.wait("the migration that another process runs in the public schema", self.brief_patience)
        while not self.notes.exists():
            with suppress(Busy), self.target.holding(None, 0):
                return self.notes.create()
            wait.pause()

    @property
    def brief_patience(self) -> Patience:
        """For the waits that a request can meet while it creates a tenant."""
        return Patience(self.patience.seconds)

    @cached_property
    def requested(self) -> Goal:
        app = self.options.get("app_label")
        return Goal(()) if app and self.options.get("run_syncdb") else self.files.requested(app, self.options.get("migration_name"))

    def goal(self) -> Goal:
        """The part of the request that the lead has carried out."""
        order, reverting = lead_history(self.connection), self.notes.read(Note.REVERTING)
        settled = {key for key in order if ".".join(key) not in reverting}
        wanted = set(self.requested.add)
        add = tuple(key for key in order if key in wanted and self.files.is_applied(key, settled))
        return Goal(add, self.requested.remove - settled)

    def has(self, key: Name) -> bool:
        """Whether tenants may apply that record's migration."""
        # The note first: it is removed after the record.
        sql = f"SELECT 1 FROM {quoted(public().schema)}.django_migrations WHERE app = %s AND name = %s"
        return not self.notes.has(Note.REVERTING, ".".join(key)) and bool(query(self.connection, sql, *key))

    def require_claim(self) -> None:
        """Raises :class:`FencedOut` if another process has taken over the round."""
        claim = self.applier.claim
        if claim:
            fence = Ledger(self.db).fence()
            current = fence.claim if fence else Claim()
            if (current.token, current.incarnation) != (claim.token, claim.incarnation):
                raise FencedOut(current.token)

    def stage_of(self, migration: Any) -> str:
        """Of a migration that the lead has applied. Its file may have become pre-deploy since, by a take-back."""
        step = str(migration)
        if step not in self.stages:
            is_early = self._recorded_stages.get(step_key(step)) == PRE_DEPLOY
            is_early = is_early or step_stages(self.connection, [(migration, False)]) == [PRE_DEPLOY]
            self.stages[step] = PRE_DEPLOY if is_early else POST_DEPLOY
        return self.stages[step]

    @cached_property
    def _recorded_stages(self) -> Dict[str, str]:
        return {key: row.stage for key, row in Ledger(self.db).applied().items()}

    @cached_property
    def obsolete(self) -> History:
        """The records without a file that are not those of a later release."""
        return frozenset(lead_history(self.connection)) - self.files.known - set(of_later_releases(self.db, self.files.known))

    def obeys_gate(self) -> bool:
        return self.has_gate() and not self.options.get("ignore_gate")

    def has_gate(self) -> bool:
        rounds, options = self.rounds, self.options
        is_asked = rounds.presence or rounds.regions or any(options.get(name) for name in ("release", "vote", "hold"))
        return bool(is_asked or (options.get("quorum") or 1) > 1)

    def is_paused(self) -> bool:
        try:
            return self.obeys_gate() and is_paused(Daemon(self.rounds.link), self.name)
        except Trouble as trouble:
            raise Unavailable(
                f"could not ask whether the release gate is paused, so the remaining tenants stay behind: {trouble}. Rerun this command"
            ) from None

    def join_sign_ups(self) -> None:
        """Until the transaction ends."""
        query(self.connection, f"SELECT pg_catalog.pg_advisory_xact_lock_shared({_SIGN_UPS})")

    def exclude_sign_ups(self) -> bool:
        """Until the transaction ends. It never waits, because a sign-up may need a table that the transaction has locked."""
        return bool(query(self.connection, f"SELECT pg_catalog.pg_try_advisory_xact_lock({_SIGN_UPS})")[0][0])

    def await_sign_ups(self) -> None:
        """Afterwards, every tenant that has compared itself with the lead can be listed."""
        obstacle = "the transaction that creates a new tenant"
        wait = Wait(obstacle, self.brief_patience)
        while not self.exclude_sign_ups():
            self.warn_once(f"waiting for {obstacle}")
            wait.pause()

    def suggest(self, *words: str) -> str:
        return manage_command(self.options, *words)

    def say(self, text: str) -> None:
        if self.options["verbosity"]:
            self.command.stdout.write(f"syzygy: {text}")
            self.command.stdout.flush()

    def warn_once(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            self.command.stderr.write(f"syzygy: warning: {text}")


def lead_history(connection: Any) -> List[Name]:
    """In the order of application."""
    schema = public().schema
    if not having_table(connection, "django_migrations", [schema]):
        return []
    rows = query(connection, f"SELECT app, name FROM {quoted(schema)}.django_migrations ORDER BY id")
    return list(dict.fromkeys(map(tuple, rows)))


def of_later_releases(db: Postgres, known: History) -> List[Name]:
    """The lead's migrations that tenants need, and that this release does not have yet.

    Django also keeps the records of deleted files and removed apps. Those precede a migration that this release has."""
    order = lead_history(db.connection)
    if known.issuperset(order) or not db.has_ledger():
        return []
    last_known = {key[0]: index for index, key in enumerate(order) if key in known}
    first = {app: index for index, (app, _) in reversed(list(enumerate(order)))}
    run = Ledger(db).applied()  # a squashed migration is recorded without being run
    only_shared = Notes(db).read(Note.ONLY_SHARED)
    # A held migration of this release may have run after those of the next.
    held = {step for step, row in run.items() if row.stage == POST_DEPLOY}
    deployed_at = max((index for index, key in enumerate(order) if key in known and step_key(".".join(key)) not in held), default=-1)

    def is_later(index: int, app: str) -> bool:
        if app in last_known:
            return index > last_known[app] and is_tenant_app(app)
        return first[app] > deployed_at and app not in only_shared

    return [key for index, key in enumerate(order) if key not in known and step_key(".".join(key)) in run and is_later(index, key[0])]


def require_files(db: Postgres, known: History, tenant: Tenant, history: History) -> None:
    """Raises :class:`ReleaseTooOld` if this release cannot bring the tenant level with the lead."""
    lacking = [key for key in of_later_releases(db, known) if key not in history]
    if lacking:
        raise ReleaseTooOld(f"this release cannot set up tenant {tenant}, {because_it_lacks(lacking[0])}")


def because_it_lacks(key: Name) -> str:
    app, name = map(printable, key)
    forget = f"run: python manage.py migrate {app} --prune" if app in apps.app_configs else "delete its row from django_migrations."
    return (
        f"because it lacks the applied migration {app}.{name}\n"
        "detail: The release that has it would fail on such a tenant.\n"
        "hint: Create tenants from that release. After a rollback, revert the migration from that release.\n"
        f"hint: If the migration has been deleted for good, {forget}"
    )
