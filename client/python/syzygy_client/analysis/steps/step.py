"""One online step. The runner acts on its kind and its fields, and does not interpret its SQL."""

import enum
import re
from dataclasses import dataclass, field
from typing import Optional

from .grammar import Backfill, TypedStatement


class Kind(enum.Enum):
    """The values are those of StepKind in the program."""

    TRANSACTION = "transaction"
    CREATE_INDEX = "create-index"  # one CREATE INDEX CONCURRENTLY
    DROP_INDEX = "drop-index"  # one DROP INDEX CONCURRENTLY
    BACKFILL = "backfill"  # Backfill.sql()
    VERIFY = "verify"  # Verification.sql()
    VERIFY_KEY = "verify-key"  # the same, of a foreign key
    ADD_KEY = "add-key"  # the same, but it replaces no constraint


@dataclass(frozen=True)
class Step:
    kind: Kind
    title: str
    sql: str
    down: Optional[str] = None  # None: it cannot be undone
    deferred: bool = False  # it is run by the post-deploy migration that finishes this one
    hint: str = ""  # for a failure
    table: str = ""  # as SQL: the one that it fills or indexes
    index: str = ""  # as SQL: the one that it builds or drops
    statement: Optional[TypedStatement] = field(default=None, compare=False)  # what `sql` was made of; format 1 does not record it


def for_transaction(down: str) -> str:
    """The program writes a down migration for a file of its own, but steps are undone together, in one transaction."""
    return re.sub(r"\bINDEX CONCURRENTLY\b", "INDEX", down)


def typed_step(title: str, statement: TypedStatement, down: Optional[str] = None) -> Step:
    if isinstance(statement, Backfill):
        return Step(Kind.BACKFILL, title, statement.sql(), down, table=statement.table, statement=statement)
    return Step(Kind(statement.kind), title, statement.sql(), down, hint=statement.hint, statement=statement)
