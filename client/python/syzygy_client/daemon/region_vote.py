"""Decides from the daemon's view of a target whether a post-deploy run votes, and what it can apply if it does not. Pure.

The rules are those of src/workflow/run/region_vote.cpp. Both run tests/vote_vectors.txt.
"""

from typing import List, Mapping, NamedTuple, Optional, Sequence

from . import round_rules
from .http_client import Message, printable
from .plan import PRE_DEPLOY, UP, Plan


class Rollout(NamedTuple):
    has_reports: bool = False  # an instance of the target has reported at some time
    obstacle: str = ""  # why the region may not vote for its release


class Ready(NamedTuple):
    """Migrations of one round that have their votes, including this region's, and that the gate lets pass."""

    steps: List[str]
    region: Message  # with the vote that they rely on
    quorum: Message  # for the join


def rollout_of(view: Message, party: str, release: str, deployed: bool = False) -> Rollout:
    """`deployed` is --deployed."""
    if not any(one.get("hasReported") for one in view.get("regions", [])):
        return Rollout()
    region, live = _region(view, party), _live_releases(view, party)
    barred = release in region.get("barredReleases", [])
    # Without --deployed, a run beside its release may only remove migrations from the region's vote. The daemon sees to that.
    if region.get("needsDeployed") and not deployed and (barred or release not in live):
        is_counted = _has_current_vote(view, region) and region.get("voteRelease") == release and _is_latest_pipeline(region, release)
        return Rollout(True, f"{party} has already voted for {release}" if is_counted and not barred else _needs_deployed(party, release))
    if barred:
        return Rollout(
            True,
            f"a later pipeline ended the vote of {party} for {release}, and the release last seen running there lacks its migrations. "
            f"If {party} has deployed {release} again, rerun this command once an instance of it has started there",
        )
    if release in live or (deployed and release and _is_latest_pipeline(region, release)):
        return Rollout(True)
    if deployed and release:
        return Rollout(
            True,
            f"the latest pipeline in {party} was for {printable(str(region.get('release') or 'another release'))}, and no instance of "
            f"{release} is running there. To deploy {release} in {party}, run its whole pipeline, which begins with migrate --pre-deploy",
        )
    later = f"A later run votes once {party} is running {release}"
    if live:
        return Rollout(True, f"{party} is running {printable(', '.join(live))}, not {release}. {later}")
    return Rollout(
        True,
        f"no instance in {party} is reporting. {later}. If {party} can scale to zero, pass --deployed in the pipeline that deploys it, "
        "but not on a schedule",
    )


def why_uncounted(view: Message, round_: Message, party: str, release: str) -> str:
    """For a run that has joined the round. Empty if the region's vote counts, or the region does not need --deployed."""
    if not _region(view, party).get("needsDeployed") or round_.get("electedAt"):
        return ""
    standings = {one.get("standing") for one in round_.get("members", []) if one.get("party") == party}
    is_expected = party in ((round_.get("quorum") or {}).get("roster") or [party])
    is_missing = is_expected and not standings & {"STANDING_COUNTED", "STANDING_EXCUSED"}
    return _needs_deployed(party, release) if is_missing or party in (round_.get("gate") or {}).get("suspended", []) else ""


def may_be_unseen_rollback(view: Message, party: str, release: str) -> bool:
    """Whether `release` may have been deployed without its --pre-deploy reaching the daemon."""
    region = _region(view, party)
    return not _is_latest_pipeline(region, release) and region.get("release") not in _live_releases(view, party)


def other_releases(view: Message, release: str) -> List[str]:
    """Those with a live or silent instance. None if the release gate is not enforced."""
    if view.get("gateMode") in ("GATE_MODE_WARN", "GATE_MODE_OFF"):
        return []
    return sorted({printable(str(one.get("release"))) for one in view.get("running", []) if one.get("release") != release})


def ready_migrations(view: Message, party: str, files: Mapping[str, str], listed: Sequence[str]) -> Optional[Ready]:
    """The longest such sequence that is among `files`, the checksums by ID. `listed`: the regions in the settings."""
    region, rounds = _region(view, party), view.get("rounds", [])
    is_busy = any(round_rules.state_of(one) in (round_rules.ELECTED, round_rules.APPLYING, round_rules.INDETERMINATE) for one in rounds)
    if is_busy or region.get("excused") or not region.get("voteRelease") or not _has_current_vote(view, region):
        return None
    waiting = [
        one for one in rounds if round_rules.state_of(one) in (round_rules.GATHERING, round_rules.RECOVERING) and _backs(one, region)
    ]
    found = [Ready(_ready_steps(one, files), region, _quorum(view, one, listed)) for one in waiting]
    return max((one for one in found if one.steps), key=lambda one: len(one.steps), default=None)


def has_voted(view: Message, party: str) -> bool:
    """Whether the daemon remembers a vote of the region, current or not."""
    return bool(_region(view, party).get("votedAt"))


def has_same_vote(view: Message, before: Message) -> bool:
    region = _region(view, str(before.get("party")))
    return _has_current_vote(view, region) and all(region.get(name) == before.get(name) for name in ("voteRelease", "votedAt"))


def _needs_deployed(party: str, release: str) -> str:
    return (
        f"{party} votes only with --deployed. Once {party} has finished deploying {release or 'this release'}, "
        "run there: python manage.py migrate --deployed"
    )


def _region(view: Message, party: str) -> Message:
    return next((one for one in view.get("regions", []) if one.get("party") == party), {})


def _live_releases(view: Message, party: str) -> List[str]:
    return [str(one.get("release")) for one in view.get("running", []) if one.get("party") == party and round_rules.number(one, "live")]


def _is_latest_pipeline(region: Message, release: str) -> bool:
    """Every --pre-deploy and every vote names its release to the daemon, which shows the region's latest."""
    return not (region.get("release") or region.get("votedAt")) or region.get("release") == release


def _has_current_vote(view: Message, region: Message) -> bool:
    seconds = slice(len("2000-01-01T00:00:00"))  # the fraction has a varying length
    return bool(region.get("votedAt")) and str(region.get("voteUntil", ""))[seconds] > str(view.get("now", ""))[seconds]


def _backs(round_: Message, region: Message) -> bool:
    """Whether the region's current vote is known to contain the steps that the round has votes for."""
    if round_rules.state_of(round_) == round_rules.GATHERING and region["party"] in (round_.get("quorum") or {}).get("roster", []):
        return True
    return any(
        (one.get("party"), one.get("release"), one.get("standing")) == (region["party"], region["voteRelease"], "STANDING_COUNTED")
        and one.get("voteUntil")
        for one in round_.get("members", [])
    )


def _ready_steps(round_: Message, files: Mapping[str, str]) -> List[str]:
    plan, gate = Plan.from_json(round_.get("plan") or {}), round_.get("gate") or {}
    gathers = round_rules.state_of(round_) == round_rules.GATHERING
    ready: List[str] = []
    for step in () if plan.stage == PRE_DEPLOY else plan.steps[: round_rules.number(round_, "votedSteps") if gathers else None]:
        if (gathers and gate.get("shut") and gate.get("step") == step.id) or step.direction != UP or files.get(step.id) != step.content:
            break
        ready.append(step.id)
    return ready


def _quorum(view: Message, round_: Message, listed: Sequence[str]) -> Message:
    """This commit may list other regions than the votes did. A round shows its quorum without the excused ones."""
    quorum = round_.get("quorum") or {}
    excused = [str(one.get("party")) for one in view.get("excuses", [])]
    if roster := quorum.get("roster"):
        return {"roster": [*roster, *(party for party in excused if party in listed)]}
    return {"roster": list(listed)} if excused else {"parties": quorum.get("parties", 1)}
