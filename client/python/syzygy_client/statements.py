"""A glance at SQL of PostgreSQL: what its statements begin with. Judging it is the business of the ``syzygy`` program."""

import re
from typing import List

_NO_CODE = re.compile(
    r"""("[^"]*")|--[^\n]*|/\*.*?\*/|\b[Ee]'(?:[^'\\]|\\.|'')*'|'[^']*'|(?<![\w$])(\$(?:[^\W\d]\w*)?\$).*?\2""", re.DOTALL
)
_ENDING = r"\b(?:COMMIT|END|ROLLBACK|ABORT)\b"


def statements(sql: str) -> List[str]:
    """Each on one line, without its comments, texts and bodies of functions."""
    code = _NO_CODE.sub(lambda match: (match.group(1) or " ").replace(";", "_"), sql)
    code = re.sub(r"(?is)\bBEGIN\s+ATOMIC\b.*?;\s*END\b", " ", code)
    return [" ".join(one.split()) for one in code.split(";") if one.strip()]


def ends_transaction(sql: str) -> bool:
    if ";" not in sql and sql[:6] in ("SELECT", "INSERT", "UPDATE", "DELETE"):  # as a RunPython sends them by the million
        return False
    return any(re.fullmatch(rf"(?i){_ENDING}(?: WORK| TRANSACTION)?(?: AND(?: NO)? CHAIN)?", one) for one in statements(sql))
