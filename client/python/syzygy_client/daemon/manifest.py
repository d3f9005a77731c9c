"""The two lists from which the daemon decides the release gate: the migrations that a release ships, and those that are applied.

The daemon redefines a release whose set changes, which closes the gate for its running instances. The IDs and checksums of a manifest
therefore depend only on the migration files; only the stages, which are hints, depend on the database. Pure.
"""

from dataclasses import dataclass
from typing import Container, Dict, Iterable, Mapping, Optional, Sequence, Set, Tuple

from .http_client import Message
from .plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN

STEPS_MAX = 10_000  # the daemon refuses a longer list, so it is left out
ID_BYTES_MAX = 200  # a longer ID cannot be in a plan, and would make the daemon refuse the whole list
CHECKSUM_DIGITS = 16


@dataclass(frozen=True)
class MigrationFile:
    """`content` is the checksum that plans use. `replaces` has the IDs that a squashed migration replaces."""

    id: str
    content: str
    replaces: Tuple[str, ...] = ()


def manifest_of(files: Sequence[MigrationFile], pending: Mapping[str, str], faked: Container[str] = ()) -> Optional[Message]:
    """`pending`: the stage of each pending migration. Returns None above the limit.

    An empty checksum matches any. It is used for a replaced migration whose file is gone, and for those in `faked`, whose steps have
    another checksum than their files.
    """
    checksums = {part: "" for file in files for part in file.replaces}
    checksums.update((file.id, "" if file.id in faked else file.content[:CHECKSUM_DIGITS]) for file in files)
    return _listing(checksums, _with_squashes(pending, {file.id: file.replaces for file in files if file.replaces}))


def applied_of(stages: Mapping[str, str]) -> Optional[Message]:
    """`stages`: each applied migration with its stage in the ledger, or "". Returns None above the limit.

    Checksums are empty, because Django projects edit applied migrations. A migration without a stage was applied without Syzygy or was
    recorded for a squash, so a release that lacks it is not reported as incompatible.
    """
    return _listing(dict.fromkeys(stages, ""), {step: stage or PRE_DEPLOY for step, stage in stages.items()})


def _with_squashes(pending: Mapping[str, str], replaces: Mapping[str, Iterable[str]]) -> Dict[str, str]:
    """Django plans either a squashed migration or its parts, but the manifest lists both."""
    stages = dict(pending)
    for squash in replaces:
        parts = _parts(squash, replaces)
        if squash in pending:
            stages.update(dict.fromkeys(parts, pending[squash]))
        elif found := {pending[part] for part in parts if part in pending}:
            stages[squash] = found.pop() if len(found) == 1 else UNKNOWN
    return stages


def _parts(squash: str, replaces: Mapping[str, Iterable[str]]) -> Set[str]:
    """Includes the parts of a part that is itself squashed."""
    parts: Set[str] = set()
    todo = [squash]
    while todo:
        new = set(replaces.get(todo.pop(), ())) - parts
        parts |= new
        todo += new
    return parts


def _listing(checksums: Mapping[str, str], stages: Mapping[str, str]) -> Optional[Message]:
    if len(checksums) > STEPS_MAX:
        return None
    ids = sorted(step for step in checksums if len(step.encode()) <= ID_BYTES_MAX)
    return {"steps": [_listed(step, checksums[step], stages.get(step, UNKNOWN)) for step in ids]}


def _listed(step: str, checksum: str, stage: str) -> Message:
    out: Message = {"id": step}
    if checksum:
        out["checksum"] = checksum
    if stage in (PRE_DEPLOY, POST_DEPLOY):
        out["stage"] = f"STAGE_{stage.upper()}"
    return out
