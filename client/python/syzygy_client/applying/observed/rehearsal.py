"""Keeps a rehearsal and production apart. A copy has production's settings and rows, and a physical clone also its identity."""

from contextlib import contextmanager
from dataclasses import replace
from functools import lru_cache
from typing import Any, ContextManager, Iterator, Mapping, Sequence

from django.core.management.base import CommandError
from django.db import DatabaseError, InterfaceError

from ...analysis.python.functions import place_in_migration
from ...analysis.sql.writes import only_reads
from ...base.command_hints import command
from ...daemon.round_rules import EXIT_DATABASE
from ...database.backends import Postgres, state_of
from ...database.fence import words_of
from ...database.lock_wait import LockNotGranted
from ...database.shared_statements import statement
from ...errors import ConfigurationError, RoundEnded, SyzygyError
from ...settings import RoundSettings
from .aliases import before_other_aliases
from .report import StepReport

MARK = "syzygy_rehearsal"
_CONFLICTS = {"plan": "--plan", "check_unapplied": "--check", "prune": "--prune", "fake": "--fake", "wait": "--wait"}


def is_marked(connection: Any) -> bool:
    return connection.vendor == "postgresql" and bool(Postgres(connection, "").value(statement("is a rehearsal copy")))


def refuse_copy(connection: Any, options: Mapping[str, Any]) -> None:
    """For a command that is about to contact a daemon."""
    if is_marked(connection):
        raise RoundEnded(
            f"{Postgres(connection, '').describe()} is marked as a copy by the schema {MARK}; nothing was applied\n"
            "detail: This command reports to the daemon, which would take the copy for production.\n"
            f"hint: To migrate the copy, run: {command(options, 'migrate', '--rehearse')}\n"
            f"hint: If this database is not a copy, remove the mark: DROP SCHEMA {MARK};",
            EXIT_DATABASE,
        )


def require_copy(connection: Any, options: Mapping[str, Any]) -> None:
    for name, flag in _CONFLICTS.items():
        if options.get(name):
            raise ConfigurationError(f"--rehearse runs the migrations, so it cannot be combined with {flag}; remove one of them")
    if connection.vendor != "postgresql":
        raise ConfigurationError(f"--rehearse needs PostgreSQL, and the database {connection.alias} is {connection.display_name}")
    name = Postgres(connection, "").describe()
    try:
        if is_marked(connection):
            return
    except (DatabaseError, InterfaceError) as error:
        raise RoundEnded(f"{name}: {words_of(error)}", EXIT_DATABASE) from error
    raise RoundEnded(
        f"{name} is not marked as a copy; nothing was applied\n"
        "detail: --rehearse commits both stages, without asking the release gate.\n"
        f"hint: Point DATABASES at a copy that you can discard, and mark that copy with: CREATE SCHEMA {MARK};",
        EXIT_DATABASE,
    )


def without_daemon(rounds: RoundSettings) -> RoundSettings:
    return replace(rounds, link=replace(rounds.link, party=None, endpoints=()), release="", presence=False, regions=())


def confined_to_copies(rehearsed: Any) -> ContextManager[None]:
    is_copy = lru_cache(maxsize=None)(is_marked)

    def guard(connection: Any, sql: str) -> None:
        if not only_reads(sql) and not is_copy(connection):
            raise RoundEnded(
                f"the rehearsal was stopped before a write to the database {connection.alias}, which is not marked as a copy\n"
                f"hint: Point that alias at a copy with the schema {MARK}, or write with using(schema_editor.connection.alias).",
                EXIT_DATABASE,
            )

    return before_other_aliases(rehearsed, guard)


@contextmanager
def withholding_errors(steps: Sequence[StepReport]) -> Iterator[None]:
    """The message of an error may quote a row. `steps` grows meanwhile."""
    try:
        yield
    except SyzygyError:
        raise
    except LockNotGranted as error:
        raise SyzygyError(str(error)) from None
    except Exception as error:
        failed = steps[-1].id if steps and not steps[-1].applied else ""
        state, place = state_of(error), place_in_migration(error)
        is_of_planning = isinstance(error, (CommandError, ImportError, SyntaxError)) or type(error).__module__.endswith(
            "migrations.exceptions"
        )
        if is_of_planning and not failed:
            raise
        raise SyzygyError(
            f"{failed or 'migrate'} failed with {type(error).__name__}{state and f' (SQLSTATE {state})'}{place and f' at {place}'}\n"
            "hint: The error's message is not shown, because it may quote a row. To see it, rerun this command with --traceback."
        ) from error
