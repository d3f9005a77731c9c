"""Guesses which PostgreSQL statements change rows, and in which table. The server's counters check the guess."""

import re
from typing import List, NamedTuple, Optional, Tuple

from .statements import is_plain_query, statement_texts, statements

_WORD = r'(?:(?:"[^"]+")+|[^\W\d][\w$]*)'
_NAME = rf"{_WORD}(?:\.{_WORD})?"
_TARGET = re.compile(rf"(?i)(UPDATE|DELETE FROM|INSERT INTO) (?:ONLY )?({_NAME})")
_ASSIGNED = re.compile(rf"(?i)(?: SET|,) ({_WORD}) ?=")
_LOCKING = re.compile(rf"(?i)SELECT .*? FROM ({_NAME})")
_LOCKS_ROWS = re.compile(r"(?i) FOR (?:NO KEY )?UPDATE\b")
_WRITES = re.compile(r"(?i)(?:INSERT|UPDATE|DELETE|MERGE|WITH|COPY|DO|CALL|PREPARE|EXECUTE|EXPLAIN|CREATE (?:UNLOGGED )?TABLE [^(]* AS)\b")
_CALL = re.compile(r'(?:"[^" ]+"|\b\w+) ?\(')
_BLOCK = re.compile(r"(?i)DO\b")
_READS = re.compile(r'(?i) FROM (?:pg_|"?syzygy_)|\bpg_catalog\.')  # as Django's introspection and this package do
_HARMLESS_CALL = re.compile(r"(?i)(?:pg_\w+|to_reg\w+|current_\w+|set_config|setval|count|min|max|coalesce|exists|in|select) ?\(")
_BOOKKEEPING = re.compile(r'"?(?:django_migrations\b|syzygy_)')


class Write(NamedTuple):
    """An element of "writes" for the statement "forecast changes"."""

    table: str
    event: str
    columns: Tuple[str, ...] = ()


class Intent(NamedTuple):
    """What SQL seems about to change. Statements that differ only in their values have equal intents."""

    writes: Tuple[Write, ...] = ()
    code: Tuple[str, ...] = ()  # for the server to search


def may_write(sql: str) -> bool:
    """Django's history and this package's tables do not count."""
    return any(map(_may_write, parts_of(sql)))


def only_reads(sql: str) -> bool:
    """It neither changes nor locks anything."""
    return all(part.split()[0].upper() in ("SELECT", "SET", "SHOW") for part in parts_of(sql)) and not any(intent_of(sql))


def intent_of(sql: str) -> Intent:
    parts = parts_of(sql)
    code = [clue for part in filter(_may_write, parts) for clue in _clues(part)]
    if any(map(_BLOCK.match, parts)):  # its body is a literal, which `parts` omit
        code += (text for text in statement_texts(sql) if any(map(_BLOCK.match, statements(text))))
    return Intent(tuple(dict.fromkeys(filter(None, map(_write_of, parts)))), tuple(dict.fromkeys(code)))


def overwrites_of(sql: str) -> Intent:
    """Unlike :func:`intent_of`, it leaves INSERT and every SELECT for the server to judge."""
    parts = parts_of(sql)
    writes = [_write_of(part) for part in parts if part[:6].upper() in ("UPDATE", "DELETE")]
    code = [sql] if may_write(sql) else [part for part in parts if part[:6].upper() == "SELECT"]
    return Intent(tuple(dict.fromkeys(filter(None, writes))), tuple(code))


def parts_of(sql: str) -> List[str]:
    """:func:`statements`, without the cost of splitting each statement of the ORM."""
    return [sql] if is_plain_query(sql) and "\n" not in sql and "'" not in sql else statements(sql)


def _may_write(statement: str) -> bool:
    if target := _TARGET.match(statement):
        return not _BOOKKEEPING.match(target[2])
    if statement[:6].upper() == "SELECT":
        is_read = _is_of_orm(statement) or _READS.search(statement)
        return not is_read and not all(map(_HARMLESS_CALL.match, _CALL.findall(statement)))
    return bool(_WRITES.match(statement))


def _is_of_orm(query: str) -> bool:
    """It quotes each table, qualifies each column, and writes most functions in upper case."""
    return ' FROM "' in query and ('"."' in query or all(call.isupper() for call in _CALL.findall(query)))


def _clues(statement: str) -> List[str]:
    """The pieces that may name further tables. Words in upper case before a parenthesis are keywords or built-in functions of the ORM."""
    if _TARGET.match(statement):
        return [call for call in _CALL.findall(statement) if not call.isupper()]
    return [re.sub(r"(?<=[ (,=<>])\d+\b", "0", statement)]


def _write_of(statement: str) -> Optional[Write]:
    """Inserting and locking rows count as updates: afterwards, another connection may be unable to add the table's trigger."""
    if target := _TARGET.match(statement):
        columns = (word[1:-1].replace('""', '"') if word[0] == '"' else word.lower() for word in _ASSIGNED.findall(statement))
        write = Write(target[2], "delete" if target[1][0] in "Dd" else "update", tuple(columns))
        return None if _BOOKKEEPING.match(write.table) else write
    locking = _LOCKING.match(statement) if _LOCKS_ROWS.search(statement) else None
    return Write(locking[1], "update") if locking else None
