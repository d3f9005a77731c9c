"""What ``SYZYGY["regions"]`` implies for ``migrate``, as ``regions`` in syzygy.toml does for the ``syzygy`` command."""

import os
import socket
import time
from typing import Any, Callable, Dict, Mapping, Optional, Tuple

from ..errors import ConfigurationError, Refused
from ..settings import RoundSettings, Settings
from .http_client import Daemon, Message, segment
from .region_vote import Rollout, rollout_of

ROLLOUT_POLL_SECONDS = 1.0


class Default(int):
    """The default of an option, which the command line has not replaced."""


def implied_options(rounds: RoundSettings, options: Mapping[str, Any], pre_deploy: bool) -> Dict[str, Any]:
    """The options that the regions add to a command that applies migrations. Raises ConfigurationError for an unknown region."""
    if not rounds.link.party:
        raise ConfigurationError(
            f"{rounds.link.named('region')} is missing: set it to one of {', '.join(rounds.regions)}. "
            "For a development database, pass --ignore-gate"
        )
    if unlisted := rounds.unlisted():
        raise ConfigurationError(unlisted)
    if pre_deploy:
        return {"checks_release": True}
    implied: Dict[str, Any] = {}
    if isinstance(options["quorum"], Default):
        implied.update(quorum=len(rounds.regions), roster=rounds.regions)
    if options["hold"] is None:
        implied["hold"] = rounds.hold
    if not options.get("migration_name") and not options.get("fake"):  # those are an operator's commands, and may revert
        implied.update(vote=True, checks_rollout=True, exits_when_pending=isinstance(options["quorum_timeout"], Default))
    return implied


def checked_rollout(link: Settings, view: Message, release: str, deployed: bool) -> Rollout:
    rollout = rollout_of(view, link.party or "", release, deployed)
    if rollout.obstacle and not release:
        raise ConfigurationError(f"{link.named('release')} is missing: the instances of this target report theirs, so a vote needs one")
    return rollout


def await_rollout(
    link: Settings, target: str, release: str, deployed: bool, timeout: float, meanwhile: Callable[[Message], bool]
) -> Rollout:
    """Returns as soon as there is no obstacle, or after `timeout`. Raises SyzygyError if no daemon answers.

    Until then, `meanwhile` gets each view of the target, and returns whether there is still a reason to wait.
    """
    deadline = time.monotonic() + timeout
    while True:
        view = view_of(link, target, deadline - time.monotonic())
        rollout = checked_rollout(link, view, release, deployed)
        if not rollout.obstacle or not meanwhile(view) or time.monotonic() >= deadline:
            return rollout
        time.sleep(ROLLOUT_POLL_SECONDS)


def view_of(link: Settings, target: str, store_timeout: float = 0.0) -> Message:
    """Empty if the daemon does not know the target."""
    try:
        _, answer = _insist(link, f"/v1/targets/{segment(target)}", None, "could not ask which release is running", store_timeout)
        return dict(answer.get("target") or {})
    except Refused as refused:
        if refused.reason == "TARGET_UNKNOWN":
            return {}
        raise


def end_vote_for_others(link: Settings, target: str, manifest: Message, store_timeout: float = 0.0) -> None:
    """Ends the region's vote for the migrations that `manifest` lacks. It names no release, or it would count as the latest pipeline."""
    path = f"/v1/targets/{segment(target)}/join"
    body = {**visit(link), "manifest": manifest, "preDeploy": True}
    _insist(link, path, body, "could not end the region's vote", store_timeout)


def visit(link: Settings) -> Message:
    """A join without a plan. It does not stay, so it must not be elected to settle a lost run."""
    return {
        "request": {"incarnation": os.urandom(16).hex(), "sequence": "1"},
        "party": link.party,
        "host": socket.gethostname(),
        "voterOnly": True,
    }


def _insist(link: Settings, path: str, body: Optional[Message], what: str, store_timeout: float) -> Tuple[object, Message]:
    daemon = Daemon(link)
    until = (daemon.clock() + link.connect_timeout, link.connect_timeout)
    return daemon.insist(path, body, what, lambda: until, store_timeout)
