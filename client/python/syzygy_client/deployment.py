"""Whether a deployment is over, for the changes that wait for that but are not steps of a plan, and so cannot be held by the release gate."""

from typing import List, Optional
from urllib.parse import quote

from .daemon import Daemon, Message, printable, segment
from .errors import Refused

ASK_SECONDS = 5.0


def instances_of(daemon: Daemon, target: str) -> List[Message]:
    """The instances that are running or silent. Raises Trouble or SyzygyError."""
    instances: List[Message] = []
    after = ""
    while True:
        try:
            _, page = daemon.ask(f"/v1/targets/{segment(target)}/presences?afterInstance={quote(after, safe='')}", patience=ASK_SECONDS)
        except Refused as refused:
            if refused.status == 404:  # nothing has reported to this target
                return instances
            raise
        instances += page.get("instances", [])
        after = str(page.get("nextAfter") or "")
        if not after:
            return instances


def is_paused(daemon: Daemon, target: str) -> bool:
    """Whether an operator has paused the release gate. Raises Trouble or SyzygyError."""
    try:
        _, answer = daemon.ask(f"/v1/targets/{segment(target)}", patience=ASK_SECONDS)
    except Refused as refused:
        if refused.reason == "TARGET_UNKNOWN":
            return False
        raise
    return "paused" in (answer.get("target") or {})


def why_unfinished(instances: List[Message], release: str, quorum: int, holds: bool, passed_gate: bool) -> Optional[str]:
    """None if no old code runs. `holds`: --hold was given. `passed_gate`: this process has just applied a post-deploy round."""
    others = sorted({printable(str(one.get("release"))) for one in instances if one.get("release") != release})
    if others:
        return f"release {', '.join(others)} is running"
    if passed_gate:
        return None
    if holds:
        return "--hold allows a rollback"
    parties = {one.get("party") for one in instances}
    return "other regions may still run old code" if quorum > 1 and len(parties) < quorum else None
