"""Applies migration files to the subject: statement by statement, or with `syzygy migrate`."""

import re
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass

import psycopg

from .cases import Case, Migrator
from .locks import LockMeter
from .servers import Database, Servers, is_idle, server_error
from .snapshot import query
from .workspace import Files

_RAISE, _CHECK_VIOLATION = "P0001", "23514"
_COMMENT = r"--[^\n]*|/\*.*?\*/"
_NEEDS_AUTOCOMMIT = re.compile(r"\b(CONCURRENTLY|COMMIT|VACUUM)\b", re.IGNORECASE)
_TOKEN = re.compile(rf"""{_COMMENT}|\b[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|(\$\w*\$).*?\1|;""", re.DOTALL)


@dataclass(frozen=True)
class Failure:
    state: str  # SQLSTATE; empty if `syzygy migrate` failed without a database error
    message: str
    deliberate: bool  # a guard or a verification, as opposed to SQL that cannot run


@dataclass(frozen=True)
class File:
    name: str
    text: str
    atomic: bool = True  # False if its format says so in another way than Syzygy's directive

    @property
    def in_transaction(self) -> bool:
        return self.atomic and not re.search(r"^-- syzygy:no-transaction", self.text, re.MULTILINE)

    def statements(self) -> list[str]:
        ends = [token.end() for token in _TOKEN.finditer(self.text) if token.group() == ";"]
        pieces = (self.text[start:end] for start, end in zip([0, *ends], [*ends, len(self.text)], strict=True))
        return [piece for piece in pieces if _code(piece)]


def steps_in(name: str, text: str, stage: str) -> list[File]:
    """The steps of one stage in the text of a steps file."""
    steps = re.findall(r"^-- syzygy:step (\d+)\n(.*?)^-- syzygy:(?:undo|irreversible)", text, re.MULTILINE | re.DOTALL)
    return [File(f"{name}, step {number}", step) for number, step in steps if f"\n-- syzygy:stage {stage}\n" in step]


def as_one_transaction(file: File) -> str:
    """Its statements in a form that can be rolled back."""
    statements = (text for text in file.statements() if not re.match(r"(BEGIN|COMMIT|END|VACUUM)\b", _code(text), re.IGNORECASE))
    return "".join(re.sub(r"(?i)\bCONCURRENTLY\b", "", text) + "\n;" for text in statements)


def _code(statement: str) -> str:
    return re.sub(_COMMENT, "", statement, flags=re.DOTALL).strip()


def _with_transactions(file: File) -> list[str]:
    """A statement that would commit by itself gets an explicit transaction if it allows one, so that its locks can be seen."""
    if any(re.match(r"BEGIN\b", _code(statement), re.IGNORECASE) for statement in file.statements()):
        return file.statements()
    if file.in_transaction:
        return ["BEGIN", *file.statements(), "COMMIT"]
    return [part for text in file.statements() for part in ([text] if _NEEDS_AUTOCOMMIT.search(_code(text)) else ["BEGIN", text, "COMMIT"])]


def run_statements(
    database: Database, migrator: Migrator, file: File, meter: LockMeter | None = None, after_commit: Callable[[], None] = lambda: None
) -> Failure | None:
    """Like a migration tool that knows nothing of Syzygy: a new session, which stops at the first error."""
    database.new_session(migrator)
    for statement in _with_transactions(file):
        if failure := _run_statement(database, statement, meter):
            return failure
        if is_idle(database.migrator):
            after_commit()
    return None


def _run_statement(database: Database, statement: str, meter: LockMeter | None) -> Failure | None:
    code = _code(statement)
    try:
        with meter.watching(code) if meter and not is_idle(database.migrator) and not code.startswith("COMMIT") else nullcontext():
            query(database.migrator, statement)
    except psycopg.Error as error:
        server_error(error)
        database.migrator.rollback()
        deliberate = error.sqlstate in (_RAISE, _CHECK_VIOLATION) or error.diag.source_function == "exec_stmt_raise"
        return Failure(error.sqlstate or "", error.diag.message_primary or "", deliberate)
    return None


def run_migrate(servers: Servers, case: Case, files: Files, stage: str) -> Failure | None:
    position = servers.log_position()
    ended = servers.workspace.migrate(files, servers.migrated.url(case.migrator.role), stage)
    if ended.code == 0:
        return None
    # `migrate` does not print the SQLSTATE, so the error that it quotes is looked up in the server's log.
    output = " ".join(ended.err.split())
    for state, message in reversed(servers.errors_since(position)):
        if " ".join(message.split()) in output:
            return Failure(state, message, state in (_RAISE, _CHECK_VIOLATION) or "allow-filtered-rows" in output)
    return Failure("", f"migrate exits {ended.code}: {output}", deliberate=False)
