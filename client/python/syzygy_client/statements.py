"""Splits PostgreSQL scripts into statements, and recognises them by their first words. The ``syzygy`` program does the full analysis."""

import re
from typing import List, Sequence

_NO_CODE = re.compile(
    r"""("[^"]*")|--[^\n]*|/\*.*?\*/|\b[Ee]'(?:[^'\\]|\\.|'')*'|'[^']*'|(?<![\w$])(\$(?:[^\W\d]\w*)?\$).*?\2""", re.DOTALL
)
_ENDING = r"\b(?:COMMIT|END|ROLLBACK|ABORT)\b"


def statements(sql: str) -> List[str]:
    """The statements, each on one line, without comments, string literals and function bodies."""
    code = _NO_CODE.sub(lambda match: (match.group(1) or " ").replace(";", "_"), sql)
    code = re.sub(r"(?is)\bBEGIN\s+ATOMIC\b.*?;\s*END\b", " ", code)
    return [" ".join(one.split()) for one in code.split(";") if one.strip()]


def statement_texts(sql: str) -> List[str]:
    """The statements as they are written, without their semicolons."""
    code = _NO_CODE.sub(lambda match: (" " if match.group()[0] in "-/" else "_") * len(match.group()), sql)
    return [sql[match.start() : match.end()].strip() for match in re.finditer("[^;]+", code) if match.group().strip()]


def with_blocks_opened(sql: str) -> List[str]:
    """:func:`statements`, with each DO block of ``syzygy split`` that does not commit replaced by the DDL in it."""

    def ddl(block: "re.Match[str]") -> str:
        inner = statements(re.sub(r"\b(?:BEGIN|THEN)\b", ";", block[1]))
        return block[0] if "COMMIT" in inner else ";".join(one for one in inner if re.match(r"(?:ALTER|CREATE|DROP|LOCK) ", one))

    return statements(re.sub(r"(?s)\bDO \$syzygy\$(.*?)\$syzygy\$", ddl, sql))


def is_plain_query(sql: str) -> bool:
    """A fast test for a single SELECT, INSERT, UPDATE or DELETE, of which a RunPython may send millions."""
    return ";" not in sql and sql[:6] in ("SELECT", "INSERT", "UPDATE", "DELETE")


def ending(statements: Sequence[str]) -> str:
    """Returns "COMMIT" or "ROLLBACK" for the first statement that ends a transaction, or "" if none does."""
    for one in statements:
        if re.fullmatch(rf"(?i){_ENDING}(?: WORK| TRANSACTION)?(?: AND(?: NO)? CHAIN)?", one):
            return "COMMIT" if one[0] in "CcEe" else "ROLLBACK"
    return ""


def ends_transaction(sql: str) -> bool:
    return not is_plain_query(sql) and bool(ending(statements(sql)))


def sets_isolation(statement: str) -> bool:
    return bool(re.match(r"(?i)(?:SET (?:LOCAL |SESSION )?TRANSACTION|(?:BEGIN|START)\b.* ISOLATION )", statement))


def controls_transaction(statements: Sequence[str]) -> bool:
    return any(re.match(rf"(?i){_ENDING}|(?:BEGIN|START|SAVEPOINT|RELEASE)\b", one) or sets_isolation(one) for one in statements)


def handles_errors(sql: str, statements: Sequence[str]) -> bool:
    """A DO block that could swallow a lock timeout, or commit before one."""
    block = any(re.match(r"(?i)DO\b", one) for one in statements)
    return block and bool(re.search(r"(?i)\b(?:OTHERS|lock_not_available|55P03|55000|COMMIT|ROLLBACK|CALL)\b", sql))


def precedes_queries(sql: str) -> bool:
    """SET TRANSACTION, and LOCK above READ COMMITTED, must come before the transaction's first query. The fence sends a RELEASE before them."""
    parts = statements(sql)
    return any(map(sets_isolation, parts)) or all(one.split()[0].upper() in ("SET", "LOCK", "RELEASE") for one in parts)
