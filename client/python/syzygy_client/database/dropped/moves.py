"""Which columns the online steps copy into others, as losses of the kind "move". Pure. It mirrors src/migration/sql/generated/moved_columns.h."""

import re
from typing import Dict, List, Sequence, Set

from ...analysis.sql.drops import NAME, WORD, Loss, Reader, casts_in, identifier, type_name
from ...analysis.sql.statements import items, statement_texts
from ...analysis.steps.step import Kind, Step

_REVERSE = rf"(?s)  syzygy_reverse\.({WORD}) := (.*?);\n"
_LITERAL = r"'[^']*'"


def moves_in(steps: Sequence[Step]) -> List[Loss]:
    """The copies that these steps fill and verify, and do not invalidate afterwards."""
    reverses: Dict[str, str] = {}
    filled: List[Loss] = []
    verified: List[Loss] = []
    for step in steps:
        if step.kind is Kind.VERIFY:
            verified += [move for one in filled for move in _verified(one, step.sql)]
            filled = [one for one in filled if not _verified(one, step.sql)]
            continue
        verified = [one for one in verified if not _invalidates(step.sql, one)]
        for column, value in re.findall(_REVERSE, step.sql):
            reverses[identifier(column)] = re.sub(rf"({_LITERAL})|\bNEW\.", lambda found: found[1] or "", value)
        if step.kind is Kind.BACKFILL:
            filled += _fills(statement_texts(step.sql)[-1], reverses)
    return verified


def _fills(update: str, reverses: Dict[str, str]) -> List[Loss]:
    found = re.match(rf"(?s)UPDATE ({NAME})\s+SET (.*?)\s+WHERE \(?NOT \(", update)
    if not found:
        return []
    reader = Reader()
    for assignment in items(found[2]):
        target, _, value = assignment.partition(" = ")
        for word in dict.fromkeys(re.findall(WORD, re.sub(_LITERAL, "", value))):
            casts = casts_in(value, identifier(word))
            move = {"into": identifier(target), "value": value, "reverse": reverses.get(identifier(word), ""), "is_cast": casts is not None}
            reader.lose("move", found[1], word, types=[type_name(one) for one in casts or ()], move=move)
    return reader.losses


def _verified(fill: Loss, sql: str) -> List[Loss]:
    move, names = fill["move"], _names(sql)
    if "_verify" not in sql or fill["name"] not in names or not names & {move["into"], move["into"] + "_syzygy_state"}:
        return []
    is_cast = move["is_cast"] and f"({move['value']})" in sql
    moves = [{**fill, "move": {**move, "is_cast": is_cast}}]
    first = re.search(rf"CHECK \(({WORD})::", sql)
    if is_cast and "types" not in fill and first and identifier(first[1]) == move["into"]:  # a rename ends by dropping the new column
        moves.append({**fill, "part": move["into"], "move": {"into": fill["part"], "value": first[1], "reverse": "", "is_cast": True}})
    return moves


def _invalidates(sql: str, move: Loss) -> bool:
    reader = Reader()
    reader.read(sql)
    columns = {move["part"], move["move"]["into"]}
    is_changed = any(one["name"] == move["name"] and one.get("part") in columns for one in reader.losses)
    return is_changed or any(_names(renamed) & columns for renamed in re.findall(rf"RENAME (?:COLUMN )?({WORD} TO {WORD})", sql))


def _names(sql: str) -> Set[str]:
    return set(map(identifier, re.findall(WORD, sql)))
