"""Whether a deployment is over, for the changes that wait for that but are not steps of a plan, and so cannot be held by the release gate.

The gate's conditions are therefore read from the daemon's view and events. Those do not list a release's migrations, so every other release
counts as old code. The functions that take a daemon raise Trouble or SyzygyError; the others are pure.
"""

from datetime import datetime, timezone
from typing import Dict, List, NamedTuple, Optional, Sequence, Set
from urllib.parse import quote

from ..errors import Refused
from . import round_rules
from .http_client import Daemon, Message, printable, segment

ASK_SECONDS = 5.0
EVENTS_PER_PAGE = 1000
STORE_LOSS_STEP = "*"  # the only step of the pause that follows a lost store; it holds only what rests on votes
RETRY_SECONDS = 25.0  # how long an instance can take to report after an outage of the daemon


class Terms(NamedTuple):
    """What the command asks of the release gate."""

    release: str
    regions: Sequence[str]  # empty: any `quorum` regions
    quorum: int
    votes: bool  # False: only a region's instances show that it has deployed
    hold: float  # seconds


def why_unfinished(daemon: Daemon, target: str, terms: Terms, passed_gate: bool) -> Optional[str]:
    """None if no old code can run. `passed_gate`: this process has just applied a post-deploy round."""
    clock = _clock_of(daemon, target) if terms.hold and not passed_gate else 0.0  # first, so that the view is no older
    view = _view_of(daemon, target)
    why = why_closed(view, terms.release)
    if why or passed_gate:
        return why
    if terms.votes and "paused" in view:
        return "the release gate is paused, because the daemon's store was lost or restored"
    why = why_undeployed(view, terms)
    deployers = [one for one in view.get("regions", []) if one.get("needsDeployed") and _has_deployed(view, one, terms.release)]
    if why or not (terms.hold or deployers):
        return why
    now = max(clock, _seconds(view["now"]))
    since = min([now - max(terms.hold, RETRY_SECONDS), *(_seconds(one["votedAt"]) for one in deployers)])
    events = _events_since(daemon, target, round_rules.number(view, "revision"), since)
    if suspended := _parties([one for one in deployers if is_suspended(view, one, events)]):
        return f"another release has run alone in {_listed(suspended)}, which must run migrate --deployed again"
    end = end_of_hold(view, _instances_of(daemon, target), events, terms) if terms.hold else now
    return f"the hold ends at {datetime.fromtimestamp(end, timezone.utc):%Y-%m-%d %H:%M:%S} UTC" if end > now else None


def is_paused(daemon: Daemon, target: str) -> bool:
    """Whether the release gate is paused for an incident, or after a revert."""
    return _is_paused(_view_of(daemon, target))


def _is_paused(view: Message) -> bool:
    return "paused" in view and view["paused"].get("steps") != [STORE_LOSS_STEP]


def why_closed(view: Message, release: str) -> Optional[str]:
    """The conditions of the release gate, apart from the votes and the hold."""
    if _is_paused(view):
        return "the release gate is paused"
    if "resync" in view:
        return "the daemon's store was restored or reset"
    if old := {str(one.get("release")) for one in view.get("running", []) if _is_old(view, one.get("release", ""), release)}:
        return f"release {_listed(old)} is running"
    regions = view.get("regions", []) if _is_enforced(view) else []
    has_reports = any(one.get("hasReported") for one in regions)
    unseen = [one for one in regions if one.get("rejected") or (has_reports and _has_vote(view, one) and not one.get("hasReported"))]
    if parties := _parties(unseen) - _parties(view.get("exempt", [])):
        return f"the daemon has no reports from the instances in {_listed(parties)}"
    return None


def why_undeployed(view: Message, terms: Terms) -> Optional[str]:
    """None if enough regions have deployed the release."""
    if not terms.votes:
        running = _parties([one for one in view.get("running", []) if one.get("release") == terms.release])
        if terms.quorum > 1 and len(running) < terms.quorum:
            return "other regions may still run old code"
        return "the hold starts with a running instance, or with a vote that names its release" if terms.hold and not running else None
    deployed = _parties([one for one in view.get("regions", []) if _has_deployed(view, one, terms.release)])
    quorum = view.get("pin") or {"roster": terms.regions, "parties": terms.quorum}
    if roster := quorum.get("roster"):
        missing = set(roster) - deployed - _parties(view.get("excuses", []))
        return f"{_listed(missing)} must still deploy {terms.release} and run migrate --deployed" if missing else None
    needed = round_rules.number(quorum, "parties")
    return f"{len(deployed)} of {needed} regions have voted for {terms.release}" if len(deployed) < needed else None


def is_suspended(view: Message, region: Message, events: List[Message]) -> bool:
    """Whether old code has run alone in the region since its vote. The view says so only while a migration is pending."""
    release, voted_at = region["voteRelease"], _seconds(region["votedAt"])
    running = {one["release"] for one in region.get("running", [])}
    for event in reversed(events):  # undoes them
        if event.get("party") != region["party"] or _seconds(event["at"]) < voted_at:
            continue
        if event.get("kind") == "EVENT_KIND_RELEASE_GONE":
            running.add(event["text"])
        elif event.get("kind") == "EVENT_KIND_RELEASE_CAME":
            running.discard(event["text"])
        if release not in running and any(_is_old(view, other, release) for other in running):
            return True
    return False


def end_of_hold(view: Message, instances: List[Message], events: List[Message], terms: Terms) -> float:
    """`events`: the newest ones, oldest first. Anything may have happened before the first."""
    started: Dict[str, float] = {}  # by region: its oldest instance of the release
    for one in instances:
        if one.get("release") == terms.release:
            started[one["party"]] = min(_seconds(one["since"]), started.get(one["party"], float("inf")))
    starts: List[float] = [_seconds(events[0]["at"] if events else view["now"]), *(() if terms.votes else started.values())]
    heard = 0.0
    for event in events:
        kind, party, at = event.get("kind"), event.get("party", ""), _seconds(event["at"])
        is_daemons = kind == "EVENT_KIND_GATE_SET" and _is_enforced(view) and not (event.get("actor") or event.get("roundId"))
        if kind == "EVENT_KIND_RELEASE_GONE" and _is_old(view, event.get("text", ""), terms.release):
            starts.append(at)
        elif kind == "EVENT_KIND_VOTE_STANDS" and event.get("incarnation") and not event.get("roundId"):  # a changed vote
            starts.append(at)
        elif kind == "EVENT_KIND_PARTY_JOINED":  # a vote with pending migrations, which a schedule may only have repeated
            starts.append(min(at, started.get(party, at)))
        elif is_daemons and party:  # its reports were rejected until then
            starts.append(at)
        elif is_daemons:  # such as the end of an outage
            heard = at + RETRY_SECONDS
    return max(max(starts) + terms.hold, heard)


def _is_enforced(view: Message) -> bool:
    return view.get("gateMode") not in ("GATE_MODE_WARN", "GATE_MODE_OFF")


def _is_old(view: Message, other: str, release: str) -> bool:
    compatible = [str(one.get("release")) for one in view.get("compatible", []) if one.get("allSteps")]
    is_compatible = any(other.startswith(name[:-1]) if name.endswith("*") else other == name for name in compatible)
    return other != release and _is_enforced(view) and not is_compatible


def _has_vote(view: Message, region: Message) -> bool:
    return "voteUntil" in region and _seconds(region["voteUntil"]) > _seconds(view["now"])


def _has_deployed(view: Message, region: Message, release: str) -> bool:
    """A rollback shows in the region's latest pipeline, or in what ran there last."""
    names = {region.get("voteRelease"), region.get("release"), region.get("idleRelease", release)}
    return _has_vote(view, region) and names == {release}


def _parties(messages: List[Message]) -> Set[str]:
    return {str(one.get("party")) for one in messages}


def _listed(names: Set[str]) -> str:
    return printable(", ".join(sorted(names)))


def _seconds(timestamp: str) -> float:
    """Before Python 3.11, fromisoformat() refuses the zone and some lengths of the fraction."""
    whole, _, fraction = timestamp.rstrip("Z").partition(".")
    return datetime.fromisoformat(f"{whole}+00:00").timestamp() + float(f"0.{fraction}")


def _clock_of(daemon: Daemon, target: str) -> float:
    """The store's time. A view has only the time of the target's last change, so an idle target's hold would never end."""
    _, answer = daemon.ask(f"/v1/targets?prefix={quote(target, safe='')}&pageSize=1", patience=ASK_SECONDS)
    return _seconds(answer["now"]) if "now" in answer else 0.0


def _view_of(daemon: Daemon, target: str) -> Message:
    try:
        _, answer = daemon.ask(f"/v1/targets/{segment(target)}", patience=ASK_SECONDS)
    except Refused as refused:
        if refused.reason == "TARGET_UNKNOWN":
            return {}
        raise
    return dict(answer.get("target") or {})


def _instances_of(daemon: Daemon, target: str) -> List[Message]:
    """The instances that are running or silent."""
    instances: List[Message] = []
    after = ""
    while True:
        _, page = daemon.ask(f"/v1/targets/{segment(target)}/presences?afterInstance={quote(after, safe='')}", patience=ASK_SECONDS)
        instances += page.get("instances", [])
        after = str(page.get("nextAfter") or "")
        if not after:
            return instances


def _events_since(daemon: Daemon, target: str, revision: int, since: float) -> List[Message]:
    """Begins at or before `since`, unless the daemon keeps no event that old. `revision` is the target's."""

    def page_after(after: int, size: int) -> Message:
        return daemon.ask(f"/v1/targets/{segment(target)}/events?after={after}&pageSize={size}", patience=ASK_SECONDS)[1]

    span = 1
    while span < revision and not any(_seconds(one["at"]) <= since for one in page_after(revision - span, 1).get("events", [])):
        span *= 2
    page = page_after(max(revision - span, 0), EVENTS_PER_PAGE)
    events: List[Message] = page.get("events", [])
    while page.get("more"):
        page = page_after(round_rules.number(events[-1], "revision"), EVENTS_PER_PAGE)
        events += page.get("events", [])
    return events
