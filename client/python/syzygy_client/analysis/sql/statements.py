"""Splits PostgreSQL scripts into statements, and recognises them by their first words. The ``syzygy`` program does the full analysis."""

import re
from typing import Iterator, List, Sequence

_NO_CODE = re.compile(
    r"""("[^"]*")|--[^\n]*|/\*.*?\*/|\b[Ee]'(?:[^'\\]|\\.|'')*'|'[^']*'|(?<![\w$])(\$(?:[^\W\d]\w*)?\$).*?\2""", re.DOTALL
)
_IN_BLOCK = re.compile(r"(?i)(?:^|\b(?:BEGIN|THEN|ELSE|LOOP) )(?:(?P<ddl>(?:ALTER|CREATE|DROP|LOCK|REFRESH|TRUNCATE) .*)|EXECUTE\b)")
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


def without_comments(sql: str) -> str:
    """Those within a literal, such as a function's body, remain."""
    return _NO_CODE.sub(lambda match: " " if match.group()[0] in "-/" else match.group(), sql)


def with_blocks_opened(sql: str) -> List[str]:
    """:func:`statements`, with each DO block of ``syzygy split`` that does not commit replaced by the DDL in it."""

    def ddl(block: "re.Match[str]") -> str:
        inner = statements(re.sub(r"\b(?:BEGIN|THEN)\b", ";", block[1]))
        return block[0] if "COMMIT" in inner else ";".join(one for one in inner if re.match(r"(?:ALTER|CREATE|DROP|LOCK) ", one))

    return statements(re.sub(r"(?s)\bDO \$syzygy\$(.*?)\$syzygy\$", ddl, sql))


def items(text: str) -> Iterator[str]:
    """The parts between the commas that are outside parentheses, brackets and quotes."""
    depth = start = 0
    for token in re.finditer(r"""[][(),]|"[^"]*"|'[^']*'""", text):
        depth += (token[0] in "([") - (token[0] in ")]")
        if token[0] == "," and not depth:
            yield text[start : token.start()].strip()
            start = token.end()
    yield text[start:].strip()


def is_block(statement: str) -> bool:
    return bool(re.match(r"(?i)DO\b", statement))


def possible_statements(sql: str) -> Iterator[str]:
    """:func:`statements`, with every DO block replaced by the DDL that any of its branches runs, also from a string literal."""
    for text in statement_texts(sql):
        for one in statements(text):
            if is_block(one):
                yield from (inner for body in literals(text) for inner in _ddl_of_block(body))
            else:
                yield one


def _ddl_of_block(body: str) -> Iterator[str]:
    for text in statement_texts(body):
        found = _IN_BLOCK.search(" ".join(statements(text)))
        if found and found["ddl"]:
            yield found["ddl"]
        elif found:
            yield from (one for literal in literals(text) for one in possible_statements(literal))


def literals(sql: str) -> Iterator[str]:
    """The values of its string literals. Escapes with a backslash stay as they are written."""
    for match in re.finditer(rf"(?:'[^']*')+|{_NO_CODE.pattern}", sql, re.DOTALL):
        if tag := match[2]:
            yield match[0][len(tag) : -len(tag)]
        elif match[0][0] in "Ee'":
            yield match[0].lstrip("Ee")[1:-1].replace("''", "'")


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
    return any(map(is_block, statements)) and bool(
        re.search(r"(?i)\b(?:OTHERS|lock_not_available|55P03|55000|COMMIT|ROLLBACK|CALL)\b", sql)
    )


def precedes_queries(sql: str) -> bool:
    """SET TRANSACTION, and LOCK above READ COMMITTED, must come before the transaction's first query. The fence sends a RELEASE before them."""
    parts = statements(sql)
    return any(map(sets_isolation, parts)) or all(one.split()[0].upper() in ("SET", "LOCK", "RELEASE") for one in parts)
