"""Why a copy cannot be kept, and the ways forward. No text here contains a value of a row."""

import shlex
from typing import Any, List, NamedTuple, Optional

from django.db import DatabaseError

from ...analysis.stage.config import OVERRIDE
from ...daemon.coded_message import coded
from ...daemon.http_client import Message, printable
from ...errors import SyzygyError
from ..backends import state_of
from ..fence import words_of
from .config import LIMIT, UNITS
from .store import TOO_LARGE, Copy


class NotKept(SyzygyError):
    """A step was not run, or was rolled back, because it would destroy data without a copy."""

    def __init__(self, summary: str, hint: str, coded_message: Message) -> None:
        self.summary, self.coded_message = summary, coded_message
        super().__init__(f"{summary}\nhint: {hint}")


class Problem(NamedTuple):
    cause: str
    remedy: str


def listed(objects: List[str]) -> str:
    return printable(", ".join(objects))


def foreseen(copy: Copy, limit: int) -> Optional[Problem]:
    """From the plan alone, whose size is an estimate."""
    return _obstacle(copy) or (_too_large(copy, limit) if copy["bytes"] > limit else None)


def hint_for(copy: Copy, problem: Problem) -> str:
    names = shlex.quote(printable(",".join(copy["objects"])))
    return f"{problem.remedy} To go on without this copy, pass --discard-dropped {names}"


def copy_failed(step: str, copy: Copy, limit: int, error: DatabaseError) -> NotKept:
    known = _too_large(copy, limit) if state_of(error) == TOO_LARGE else _obstacle(copy)
    problem = known or Problem(words_of(error), "Fix the error and rerun this command.")
    objects = listed(copy["objects"])
    # The daemon redacts a database's message only if it arrives as `error`.
    cause, words, state = (known.cause, "", "") if known else ("the database refused it", problem.cause, state_of(error))
    return NotKept(
        f"{step} was not run, because no copy of {objects} could be kept: {problem.cause}",
        hint_for(copy, problem),
        coded("COPY_FAILED", object=objects, cause=cause, error=words, sql_state=state),
    )


def unsteady(step: str, cause: str) -> NotKept:
    return NotKept(
        f"{step} was not run, because no copy of what it destroys could be kept: {cause}",
        "Rerun this command while nothing else changes these tables.",
        coded("COPY_FAILED", cause=cause),
    )


def undeclared(migration: Any, objects: List[str]) -> NotKept:
    if getattr(migration, "stage", None) is None:
        choice = f'add "{migration}": "post_deploy" to {OVERRIDE} in every region, or "pre_deploy" if no release is affected'
    else:  # the attribute that makemigrations wrote takes precedence over the setting
        choice = 'set stage = "post_deploy" in its class, or delete generated_stage there if no release is affected'
    return NotKept(
        f"a transaction of {migration} was rolled back: it drops {listed(objects)}, which its operations do not show, and its pre-deploy stage was only inferred",
        f"The running release may still use that. To run the migration after the deployment, {choice}.",
        coded("DROP_UNDECLARED", objects=listed(objects)),
    )


def _obstacle(copy: Copy) -> Optional[Problem]:
    role, table = copy["role"], copy["table"]
    if copy["obstacle"] == "privilege":
        cause, grant = "this role may not read the table", f"GRANT SELECT ON {table} TO {role}"
    elif copy["obstacle"] == "row security":
        cause, grant = "row-level security would hide rows from the copy", f"ALTER ROLE {role} BYPASSRLS"
    elif copy["obstacle"] == "schema":
        cause = "this role may not create tables in the schema syzygy_dropped"
        grant = (
            f"GRANT CREATE ON SCHEMA syzygy_dropped TO {role}"
            if copy["has_schema"]
            else f"CREATE SCHEMA syzygy_dropped AUTHORIZATION {role}"
        )
    else:
        return None
    return Problem(cause, f"Migrate as another role, or have an administrator run: {printable(grant)};")


def _too_large(copy: Copy, limit: int) -> Problem:
    estimate = f" (about {_size(copy['bytes'])})" if copy["bytes"] > limit else ""
    return Problem(f"the copy{estimate} would exceed the limit of {_size(limit)}", advice_to_raise_limit(max(copy["bytes"], limit)))


def advice_to_raise_limit(needed: int) -> str:
    return f"If the server has room for it, raise {LIMIT}, or pass --keep-dropped-limit {2 * needed // UNITS['GB'] + 1}GB."


def _size(count: int) -> str:
    unit = max((unit for unit, factor in UNITS.items() if factor <= count), key=UNITS.__getitem__)
    return f"{round(count / UNITS[unit], 1):g} {unit}"
