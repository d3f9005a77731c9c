"""Asks whether a release can run on the current schema, and records which migrations it ships without joining a round."""

from typing import NamedTuple

from ..errors import Refused, SyzygyError
from ..settings import Settings
from .http_client import ANSWER_SECONDS, Daemon, Message, Trouble, printable, segment

PATIENCE_SECONDS = 2.0

# A migration that is still pending is not among them: the caller reads that from the database, which is more current.
INCOMPATIBLE = ("KIND_CHECKSUM_DIFFERS", "KIND_LACKS_APPLIED")


class Objection(NamedTuple):
    """All empty if the release is compatible, or the daemon cannot tell."""

    text: str = ""
    step: str = ""
    is_incompatible: bool = False  # otherwise the text is only a warning


def check_release(link: Settings, target: str, release: str, manifest: Message, record: bool = False) -> Objection:
    """Asks each daemon once. Raises Trouble or SyzygyError if none can be used."""
    body = {"release": release, "manifest": manifest, "record": record, "mayLackIndexes": True}
    try:
        patience = PATIENCE_SECONDS if record else ANSWER_SECONDS
        _, answer = Daemon(link).ask(f"/v1/targets/{segment(target)}/check-release", body, patience=patience)
    except Refused as error:
        if error.status == 404:  # a target that has had no round yet
            return Objection()
        raise
    found = answer.get("compatibility") or {}
    text, step = printable(str(found.get("text", ""))), printable(str(found.get("step", "")))
    if found.get("kind") in INCOMPATIBLE:
        return Objection(text, step, is_incompatible=True)
    return Objection(text, step) if step and found.get("kind") == "KIND_COMPATIBLE" else Objection()


def record_release(link: Settings, target: str, release: str, manifest: Message) -> str:
    """Returns a warning, or "" if there is none; a daemon that cannot be used raises nothing."""
    try:
        objection = check_release(link, target, release, manifest, record=True)
    except (Trouble, SyzygyError) as error:
        return f"could not report the migrations of release {release} to the daemon: {error}"
    return f"{objection.text}. Queries may fail; deploy a release that contains {objection.step}" if objection.is_incompatible else ""
