"""What PostgreSQL statements say that they destroy, in the form that "plan copies" of plan_copies.sql takes. Pure: no database, no Django.

It recognises statements by their first words. In a transaction, the server's check finds what it misses.
"""

import re
import string
from typing import Any, Dict, List, NamedTuple, Optional, Tuple

from .statements import items, with_blocks_opened

Loss = Dict[str, Any]

WORD = r'(?:(?:"[^"]+")+|[^\W\d][\w$]*)'
NAME = rf"{WORD}(?: ?\. ?{WORD})*"
_CLASSES = {"TABLE": None, "TYPE": "type", "DOMAIN": "type", "SCHEMA": "schema", "EXTENSION": "extension"}
_TYPE_ALIASES = {"int": "integer", "decimal": "numeric", "bool": "boolean", "float": "double precision"}
_FOLDED = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)
_SETS_PATH = r"(?i)\bSET\s+(?:LOCAL\s+|SESSION\s+)?search_path\s*(?:=|TO\b)\s*([^;]*)"
_REWRITES = (
    r"(?i)ADD .*\b(?:DEFAULT\b.*\(|GENERATED\b|(?:SMALL|BIG)?SERIAL\d?\b)"
    rf"|SET (?:(?:UN)?LOGGED|TABLESPACE|ACCESS METHOD)\b|ALTER (?:COLUMN )?{WORD} SET EXPRESSION\b"
)


class _Name(NamedTuple):
    schema: Optional[str]
    name: str
    path: Optional[Tuple[str, ...]]  # the search path, if the statements have set one


class Reader:
    """Reads scripts in the order in which they run. `losses` names each object as it was named before the first of them."""

    def __init__(self) -> None:
        self.losses: List[Loss] = []
        self._path: Optional[Tuple[str, ...]] = None
        # The earlier name of what a name now stands for. None: it was renamed, so whatever has that name now is new.
        self._tables: Dict[_Name, Optional[_Name]] = {}
        self._columns: Dict[Tuple[_Name, str], Optional[str]] = {}

    def read(self, sql: str) -> None:
        without_literal_paths = re.sub(_SETS_PATH, lambda found: found[0].replace("'", '"'), sql)
        for statement in with_blocks_opened(without_literal_paths):
            self._statement(statement)

    def lose_key(self, table: str, column: str) -> None:
        """Notes that the column will no longer identify a row. Both are spelled as in SQL."""
        self.lose("rekey", table, column)

    def _statement(self, text: str) -> None:
        if found := re.fullmatch(rf"(?i)DROP ({'|'.join(_CLASSES)}) (?:IF EXISTS )?(.*?)( CASCADE| RESTRICT)?", text):
            for name in re.findall(NAME, found[2]):
                self.lose("drop", name, "", cascade=_cascades(text), **{"class": _CLASSES[found[1].upper()]})
        elif found := re.fullmatch(r"(?i)TRUNCATE (?:TABLE )?(.*?)( (?:RESTART|CONTINUE) IDENTITY)?( CASCADE| RESTRICT)?", text):
            for only, name in re.findall(rf"(?i)(ONLY )?({NAME})", found[1]):
                self.lose("truncate", name, cascade=_cascades(text), only=bool(only))
        elif found := re.fullmatch(rf"(?i)ALTER TABLE (?:IF EXISTS )?(ONLY )?({NAME})(?: ?\*)? (.*)", text):
            for action in items(found[3]):
                self._action(found[2], action, only=bool(found[1]))
        elif found := re.match(rf"(?i)UPDATE (?:ONLY )?({NAME})(?: AS)?(?: {WORD})?? SET (.*)", text):
            for assignment in items(found[2]):
                for column in re.findall(WORD, assignment.partition("=")[0]):
                    self.lose_key(found[1], column)
        elif found := re.match(rf"(?i)(?:CLUSTER|VACUUM FULL) (?:VERBOSE )?({NAME})", text):
            self.lose("rewrite", found[1])
        elif found := re.fullmatch(_SETS_PATH, text):
            self._path = None if found[1].upper() == "DEFAULT" else tuple(map(identifier, re.findall(WORD, found[1])))
        elif re.fullmatch(r"(?i)RESET (?:search_path|ALL)", text):
            self._path = None

    def _action(self, table: str, text: str, only: bool) -> None:
        if found := re.match(rf"(?i)DROP CONSTRAINT (?:IF EXISTS )?({WORD})", text):
            self.lose("rekey", table, found[1])
        elif found := re.match(rf"(?i)DROP (?:COLUMN )?(?:IF EXISTS )?({WORD})", text):
            self.lose("drop", table, found[1], cascade=_cascades(text), only=only)
        elif found := re.fullmatch(
            rf"(?i)ALTER (?:COLUMN )?({WORD}) (?:SET DATA )?TYPE (.*?)(?: COLLATE {NAME})?(?: USING\b ?(.*))?", text
        ):
            casts = [] if found[3] is None else casts_in(found[3], identifier(found[1]))
            self.lose("convert", table, found[1], types=None if casts is None else [type_name(one) for one in (*casts, found[2])])
        elif found := re.fullmatch(rf"(?i)RENAME TO ({WORD})", text):
            self._rename(self._name(table), self._name(table)._replace(name=identifier(found[1])))
        elif found := re.fullmatch(rf"(?i)SET SCHEMA ({WORD})", text):
            self._rename(self._name(table), _Name(identifier(found[1]), self._name(table).name, None))
        elif found := re.fullmatch(rf"(?i)RENAME (?:COLUMN )?({WORD}) TO ({WORD})", text):
            if owner := self._earlier(self._name(table)):
                old, new = identifier(found[1]), identifier(found[2])
                self._columns.update({(owner, new): self._columns.get((owner, old), old), (owner, old): None})
        elif re.match(_REWRITES, text):
            self.lose("rewrite", table)

    def _rename(self, old: _Name, new: _Name) -> None:
        self._tables.update({old: None, new: self._earlier(old)})

    def _earlier(self, table: _Name) -> Optional[_Name]:
        return self._tables.get(table, table)

    def _name(self, spelled: str) -> _Name:
        *qualifiers, name = map(identifier, re.findall(WORD, spelled))
        return _Name(qualifiers[-1], name, None) if qualifiers else _Name(None, name, self._path)

    def lose(self, kind: str, name: str, part: str = "", **more: object) -> None:
        owner = self._earlier(self._name(name))
        if owner is None:
            return
        earlier = self._columns.get((owner, identifier(part)), identifier(part))
        if earlier is not None:
            loss = {"kind": kind, **owner._asdict(), "part": earlier, **more}
            self.losses.append({key: value for key, value in loss.items() if value})


def destroys(losses: List[Loss]) -> bool:
    """The other kinds only affect how a copy is taken, and what the server's check accepts."""
    return any(loss["kind"] in ("drop", "truncate", "convert") for loss in losses)


def _cascades(text: str) -> bool:
    return text.upper().endswith(" CASCADE")


def identifier(word: str) -> str:
    return word[1:-1].replace('""', '"') if word.startswith('"') else word.translate(_FOLDED)


def casts_in(expression: str, column: str) -> Optional[List[str]]:
    """The types in `column::type::type`. None for any other expression, whose values count as computed."""
    first, *casts = (part.strip() for part in expression.split("::"))
    a_type = rf"(?i){NAME}(?: varying| precision)?(?: ?\([\d, -]+\))?(?: with(?:out)? time zone)?(?:\[\d*\])*"
    is_plain = re.fullmatch(WORD, first) and identifier(first) == column and all(re.fullmatch(a_type, one) for one in casts)
    return casts if is_plain else None


def type_name(spelled: str) -> str:
    plain = spelled if '"' in spelled else re.sub(r" (?=\()|(?<=\[)\d+", "", spelled.translate(_FOLDED))
    return re.sub(r"^(?:int|decimal|bool|float(?!\())\b", lambda found: _TYPE_ALIASES[found[0]], plain)
