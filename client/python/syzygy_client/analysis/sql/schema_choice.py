"""Finds PostgreSQL code that chooses its schemas without regard to the search path. The ``syzygy`` program has the same rules."""

import re
from typing import Collection, List, Set

from .statements import is_block, literals, statement_texts, without_comments

_ROUTINE = re.compile(r"(?i)\b(?:CREATE|REPLACE|ALTER)\s+(?:FUNCTION|PROCEDURE|ROUTINE)\b")
_ROUTINE_STATEMENT = re.compile(r"(?i)(?:CREATE(?:\s+OR\s+REPLACE)?|ALTER)\s+(?:FUNCTION|PROCEDURE|ROUTINE)\b")
_NAME = r"""(?:'[^']*'|"[^"]*"|\w+)"""
_SET_PATH = re.compile(rf"""(?i)\bSET\s+(?:(?:LOCAL|SESSION)\s+)?"?search_path"?\s*(?:=|TO\b)\s*({_NAME}(?:\s*,\s*{_NAME})*)""")
_SET_CONFIG = re.compile(r"(?i)\bset_config\s*\(\s*'search_path'\s*,\s*'([^']*)'\s*,")

_SEARCH = re.compile(
    r"(?is)\bFROM\b.*\b(?:information_schema\s*\.\s*(?!schemata|applicable_roles|enabled_roles|foreign_servers)\w+|pg_(?:attribute|class"
    r"|constraint|enum|indexes|matviews|policies|policy|proc|publication_tables|rules|sequences|stat_user_indexes|stat_user_tables"
    r"|statistic_ext|tables|trigger|type|views))\b"
)
_FOLLOWS_PATH = re.compile(
    r"(?i)\b(?:current_schemas?|pg_get_serial_sequence|pg_my_temp_schema|pg_typeof|(?:to_)?reg(?:class|proc|procedure|type)|tg_relid"
    r"|tg_table_schema|\w+_is_visible)\b"
)
_SCHEMA_COLUMN = r"(?:nspname|schemaname|\w+_schema)\b"
_COMPARED_SCHEMA = re.compile(
    rf"(?i)\b{_SCHEMA_COLUMN}\s*(?:=|IN\s*\()\s*(?!\w+\.{_SCHEMA_COLUMN})('[^']*'|[\w$%]+)|('[^']*')\s*(?:::\s*regnamespace|=\s*[\w.]*{_SCHEMA_COLUMN})"
    r"|to_regnamespace\s*\(\s*('[^']*'|\w+)"
)
_ASSIGNED = re.compile(r"(?i)\b(\w+)\s*:=|(?<!INSERT )\b(?:FOR|INTO(?:\s+STRICT)?)\s+(\w+(?:\s*,\s*\w+)*)")
_CLAUSE_END = re.compile(r"(?i)'[^']*'|([()])|(;|\b(?:DECLARE|BEGIN|THEN|LOOP)\b)")


def fixed_path_of_routine(statement: str) -> str:
    """The first schema, other than the server's own, of a search_path that it fixes for a function or procedure; otherwise ""."""
    code = without_comments(statement).strip()
    return _fixed_path(code, in_routine=False) if is_block(code) or _ROUTINE_STATEMENT.match(code) else ""


def _fixed_path(code: str, in_routine: bool) -> str:
    for text in statement_texts(without_comments(code)):
        outline = re.sub(r"(?s)(\$\w*\$).*?\1", " ", text)
        is_of_routine = in_routine or bool(_ROUTINE.search(re.sub(r"'[^']*'", " ", outline)))
        for path in (_SET_PATH.findall(outline) + _SET_CONFIG.findall(outline)) if is_of_routine else ():
            names = (name.strip("'\"") if name[0] in "'\"" else name.lower() for name in re.findall(_NAME, path))
            if schema := next((name for name in names if name not in ("", "default") and not name.startswith("pg_")), ""):
                return schema
        inner = (_fixed_path(literal, is_of_routine) for literal in literals(text) if "search_path" in literal.lower())
        if schema := next(filter(None, inner), ""):
            return schema
    return ""


def searches_all_schemas(statement: str, peers: Collection[str]) -> bool:
    """Whether a block or routine that changes something searches the catalog in every schema, or in one of `peers`."""
    restricted: Set[str] = set()  # the variables that hold what a restricted search has found
    declares = False
    for clause in _clauses(_changing_code(statement)):
        compared = ("".join(groups) for groups in _COMPARED_SCHEMA.findall(clause))
        words = re.findall(r"(?<![.\w])\w+", re.sub(r"'[^']*'", " ", clause).lower())
        if words in (["declare"], ["begin"]):
            declares = words == ["declare"]
        elif _FOLLOWS_PATH.search(clause) or restricted.intersection(words) or any(name.strip("'") not in peers for name in compared):
            restricted.update(words[:declares], *(re.findall(r"\w+", "".join(names).lower()) for names in _ASSIGNED.findall(clause)))
        elif _SEARCH.search(re.sub(r"'[^']*'", " ", clause)):
            return True
    return False


def _changing_code(statement: str) -> str:
    """A routine that takes an OID leaves the choice of the object to its caller."""
    text = without_comments(statement).strip()
    body = max(literals(text), key=len, default="")
    is_routine = _ROUTINE_STATEMENT.match(text)
    if not (is_block(text) or is_routine) or re.search(
        r"(?i)\b(?:oid|regclass|regtype|event_trigger)\b|\$syzygy\$", text.replace(body, "")
    ):
        return ""
    changes = "ALTER|CREATE|DROP|EXECUTE" + ("" if is_routine else "|INSERT|UPDATE|DELETE|MERGE|TRUNCATE|GRANT|COMMENT|CALL")
    code = without_comments(body)
    return code if re.search(rf"(?i)\b(?:{changes})\b", re.sub(r"'[^']*'", " ", code)) else ""


def _clauses(code: str) -> List[str]:
    """The parts between the semicolons and PL/pgSQL's keywords, and those separators."""
    parts: List[str] = []
    depth = start = 0
    for token in _CLAUSE_END.finditer(code):
        depth += (token[1] == "(") - (token[1] == ")")
        if token[2] and depth <= 0:
            parts += [code[start : token.start()], token[2]]
            start = token.end()
    return [*parts, code[start:]]
