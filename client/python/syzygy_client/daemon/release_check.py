"""Records which migrations a release ships without joining a round, and asks whether the release can run on the current schema."""

from ..errors import Refused, SyzygyError
from ..settings import Settings
from .http_client import Daemon, Message, Trouble, printable, segment

PATIENCE_SECONDS = 2.0

# A migration that is still pending is not among them: the caller reads that from the database, which is more current.
INCOMPATIBLE = ("KIND_CHECKSUM_DIFFERS", "KIND_LACKS_APPLIED")


def record_release(link: Settings, target: str, release: str, manifest: Message) -> str:
    """Asks each daemon once. Returns a warning, or "" if there is none; a daemon that cannot be used raises nothing."""
    body = {"release": release, "manifest": manifest, "record": True, "mayLackIndexes": True}
    try:
        _, answer = Daemon(link).ask(f"/v1/targets/{segment(target)}/check-release", body, patience=PATIENCE_SECONDS)
    except (Trouble, SyzygyError) as error:
        if isinstance(error, Refused) and error.status == 404:  # a target that has had no round yet
            return ""
        return f"could not report the migrations of release {release} to the daemon: {error}"
    found = answer.get("compatibility") or {}
    if found.get("kind") not in INCOMPATIBLE:
        return ""
    return (
        f"{printable(str(found.get('text', '')))}. Queries may fail; deploy a release that contains {printable(str(found.get('step', '')))}"
    )
