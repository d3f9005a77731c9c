"""Which tables the data changes in a script read, by their words. An UPDATE, a DELETE and a MERGE also read their own table."""

import re
from typing import AbstractSet, Set

from .statements import statement_texts, statements

UNKNOWN_TABLE = ""  # what a routine reads

NAME = r'(?:(?:\w+|"[^"]+"|`[^`]+`)\.)?(\w+|"[^"]+"|`[^`]+`)'
BLOCK_SYNTAX = re.compile(r"(?i)\$\w*\$|'|\b(?:BEGIN|THEN|ELSE|LOOP)\b")
_CHANGE = re.compile(
    r"(?i)(?:INSERT|UPDATE|DELETE|MERGE|WITH)\b|CREATE (?:\w+ )?TABLE .*\bAS \(?(?:SELECT|WITH|TABLE)\b|SELECT\b.*\bINTO\b"
)
_TARGET = re.compile(rf"(?i)\b(?:INSERT INTO|CREATE (?:\w+ )?TABLE(?: IF NOT EXISTS)?|(?<!MERGE )INTO) {NAME}")
_SOURCE = re.compile(
    rf'(?i)\b(?:FROM|JOIN|USING|TABLE|MERGE INTO|(?<!FOR )(?<!KEY )(?<!DO )(?<!THEN )UPDATE) (?:ONLY )?{NAME}(?![\w."]| ?\()'
)
_OTHER_FROM = re.compile(
    r"(?i)\bDISTINCT FROM\b|\b(?:EXTRACT|SUBSTRING|TRIM|OVERLAY) ?\([^()]*?\bFROM\b|\b(?:FROM|JOIN) information_schema\."
)
_COMMON_TABLE = re.compile(rf"(?i)(?:\bWITH(?: RECURSIVE)?|,) {NAME} ?(?:\([^()]*\) )?AS (?:NOT )?(?:MATERIALIZED )?\(")
_CALL = re.compile(
    rf"(?i)CALL\b|(?:SELECT|PERFORM) (?:\* FROM )?(?!pg_|set(?:val|_config)|nextval|count|max|min|coalesce|exists){NAME} ?\("
)


def tables_read(sql: str, known: AbstractSet[str], with_queries: bool = False) -> Set[str]:
    """In lower case, without their schema. The `known` tables are found wherever they are named, as in a list after FROM.

    `with_queries`: a program runs the script, and may store what a query returns.
    """
    found: Set[str] = set()
    for text in statement_texts(sql):
        parts = statements(text)
        if re.match(r"(?i)DO\b", "".join(parts)):
            parts = statements(BLOCK_SYNTAX.sub(";", text))
        found.update(UNKNOWN_TABLE for part in parts if _CALL.match(part))
        if with_queries or any(map(_CHANGE.match, parts)):  # a block may pass the result of any query to that statement
            for part in (part for part in parts if _CHANGE.match(part) or re.search(r"(?i)\bSELECT\b", part)):
                found |= _sources(part, known)
    return found


def tables_filled(sql: str) -> Set[str]:
    return {plain(name) for statement in statements(sql) for name in _TARGET.findall(statement)}


def _sources(statement: str, known: AbstractSet[str]) -> Set[str]:
    code = _OTHER_FROM.sub("x.", _TARGET.sub(" ", statement))
    named = {*map(plain, _SOURCE.findall(code)), *(word for word in re.findall(r'\b\w+\b(?!"?\.)', code.lower()) if word in known)}
    return {name for name in named - set(map(plain, _COMMON_TABLE.findall(code))) if not name.startswith(("pg_", "sqlite_"))}


def plain(name: str) -> str:
    return name.strip('"`').lower()
