"""Runs `syzygy split`, and applies the files that it generates."""

import os
import re
from dataclasses import dataclass

import psycopg

from ..support.site import Ended, syzygy
from .cases import Case
from .servers import Database, Servers, server_error

SETUP_FILE, CHANGE_FILE = "0001_setup.sql", "0002_change.sql"
REFUSED = 65
_RAISE, _CHECK_VIOLATION = "P0001", "23514"
_COMMENT = r"--[^\n]*|/\*.*?\*/"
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

    @property
    def is_post_deploy(self) -> bool:
        return bool(re.search(r"^-- syzygy:stage post_deploy", self.text, re.MULTILINE))

    @property
    def in_transaction(self) -> bool:
        return not re.search(r"^-- syzygy:no-transaction", self.text, re.MULTILINE)

    def statements(self) -> list[str]:
        ends = [token.end() for token in _TOKEN.finditer(self.text) if token.group() == ";"]
        pieces = (self.text[start:end] for start, end in zip([0, *ends], [*ends, len(self.text)], strict=True))
        return [piece for piece in pieces if re.sub(_COMMENT, "", piece, flags=re.DOTALL).strip()]


def split(servers: Servers, case: Case, database: Database | None) -> tuple[Ended, list[str]]:
    """Reruns `split` with each flag that a refusal asks for. Returns the last result and its flags."""
    flags = ["--bridge-renames"] if case.change.renamed or case.change.new_table_name else []
    answers = {"--allow-triggers": [], "--stage": [case.stage]}
    for definition, value in (edit.default_flag for edit in case.change.edits if edit.default_flag):
        answers["--default"] = [f"{definition.split()[0]}={value}"]
    source = ["--database", database.url(case.migrator.role)] if database else []
    while True:
        ended = syzygy("split", os.path.join(servers.directory, CHANGE_FILE), *source, *flags)
        asked = [flag for flag in answers if flag in ended.err and flag not in flags]
        if ended.code != REFUSED or not asked:
            return ended, flags
        flags += [asked[0], *answers[asked[0]]]


def run_statements(database: Database, case: Case, file: File) -> Failure | None:
    """Like a migration tool that knows nothing of Syzygy: a new session, which stops at the first error."""
    database.new_session(case.migrator)
    statements = file.statements()
    try:
        for statement in ["BEGIN", *statements, "COMMIT"] if file.in_transaction else statements:
            database.migrator.execute(statement)
    except psycopg.Error as error:
        server_error(error)
        database.migrator.rollback()
        deliberate = error.sqlstate in (_RAISE, _CHECK_VIOLATION) or error.diag.source_function == "exec_stmt_raise"
        return Failure(error.sqlstate or "", error.diag.message_primary or "", deliberate)
    return None


def run_migrate(servers: Servers, case: Case, file: File) -> Failure | None:
    position = servers.log_position()
    ended = servers.migrate(servers.migrated, case.migrator.role, file.name.split("_")[0])
    if ended.code == 0:
        return None
    # `migrate` does not print the SQLSTATE, so the error that it quotes is looked up in the server's log.
    output = " ".join(ended.err.split())
    for state, message in reversed(servers.errors_since(position)):
        if " ".join(message.split()) in output:
            return Failure(state, message, state in (_RAISE, _CHECK_VIOLATION))
    return Failure("", f"migrate exits {ended.code}: {output.replace(servers.directory, '')}", deliberate=False)
