"""The steps in a file of format 1. It does not name the table or the index of a step, so those are recognised here, in the SQL.

Users' repositories contain this format: never change it.
"""

import json
import re
from dataclasses import replace
from typing import Iterable, List, Sequence, Tuple

from ..sql.statements import statement_texts
from .step import Kind, Step, for_transaction

NAME = r'(?:"(?:[^"]|"")+"|[^\s".(;]+)'
_QUALIFIED = rf"(?:{NAME}\.)?{NAME}"
_INDEX = "index"  # the kind of a step that builds or drops one
_NEW_INDEX = re.compile(rf"CREATE (?:UNIQUE )?INDEX CONCURRENTLY (?:IF NOT EXISTS )?({NAME}) ON ({_QUALIFIED})")
_OLD_INDEX = re.compile(rf"DROP INDEX CONCURRENTLY (?:IF EXISTS )?({_QUALIFIED})")
_UPDATED_TABLE = re.compile(rf"UPDATE ({_QUALIFIED}) SET ")


def text_of(steps: Sequence[Step]) -> str:
    lines: List[str] = []
    for step in steps:
        lines += ["", f"-- syzygy:step {_INDEX if step.index else step.kind.value} {step.title}", step.sql]
        lines += ["-- syzygy:deferred"] * step.deferred + [f"-- syzygy:hint {json.dumps(step.hint)}"] * bool(step.hint)
        lines += [] if step.down is None else [f"-- syzygy:down\n{step.down}".rstrip()]
    return "".join(f"{line}\n" for line in lines)


def steps_in(markers: Iterable[Tuple[str, str, str]]) -> List[Step]:
    """Each marker comes with its value, and with the SQL after it. Raises ValueError for an unknown marker or kind."""
    steps: List[Step] = []
    for marker, value, sql in markers:
        if marker == "step":
            kind, _, title = value.partition(" ")
            steps.append(_recognised(kind, title, sql))
        elif marker == "deferred":
            steps[-1] = replace(steps[-1], deferred=True)
        elif marker == "hint":
            steps[-1] = replace(steps[-1], hint=json.loads(value))
        elif marker == "down":
            steps[-1] = replace(steps[-1], down=for_transaction(sql))
        else:
            raise ValueError(f"unknown marker syzygy:{marker}")
    return steps


def _recognised(kind: str, title: str, sql: str) -> Step:
    if kind == _INDEX and (new := _NEW_INDEX.match(sql)):
        return Step(Kind.CREATE_INDEX, title, sql, table=new[2], index=new[1])
    if kind == _INDEX and (old := _OLD_INDEX.match(sql)):
        return Step(Kind.DROP_INDEX, title, sql, index=old[1])
    table = _UPDATED_TABLE.findall(statement_texts(sql)[-1])[0] if kind == Kind.BACKFILL.value else ""
    return Step(Kind(kind), title, sql, table=table)
