"""What ``SYZYGY["regions"]`` implies for ``migrate``, as ``regions`` in syzygy.toml does for the ``syzygy`` command."""

import time
from typing import Any, Dict, Mapping, NamedTuple

from . import rules
from .daemon import Daemon, Message, printable, segment
from .errors import ConfigurationError, Refused, RoundEnded
from .release_check import INCOMPATIBLE
from .settings import RoundSettings, Settings

ROLLOUT_POLL_SECONDS = 1.0


class Default(int):
    """The default of an option, which the command line has not replaced."""


class Rollout(NamedTuple):
    has_reports: bool = False  # an instance of the target has reported at some time
    obstacle: str = ""  # why the region may not vote for its release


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


def rollout_of(view: Message, region: str, release: str) -> Rollout:
    running = view.get("running", [])
    if not running and not any(one.get("hasReported") for one in view.get("regions", [])):
        return Rollout()
    releases = [str(one.get("release")) for one in running if one.get("party") == region and rules.number(one, "live")]
    if releases:
        return Rollout(True, "" if release in releases else f"{region} is running {printable(', '.join(releases))}, not {release}")
    exempt = any(one.get("party") == region for one in view.get("exempt", []))
    if exempt or view.get("gateMode") in ("GATE_MODE_WARN", "GATE_MODE_OFF"):
        return Rollout(True)
    return Rollout(True, f"no instance in {region} is reporting (if it has none on purpose, see syzygy presence exempt --help)")


def await_rollout(link: Settings, target: str, release: str, timeout: float) -> Rollout:
    """Returns as soon as there is no obstacle, or after `timeout`. Raises SyzygyError if no daemon answers."""
    deadline = time.monotonic() + timeout
    daemon = Daemon(link)
    while True:
        rollout = rollout_of(_view_of(daemon, target), link.party or "", release)
        if rollout.obstacle and not release:
            raise ConfigurationError(f"{link.named('release')} is missing: the instances of this target report theirs, so a vote needs one")
        if not rollout.obstacle or time.monotonic() >= deadline:
            return rollout
        time.sleep(ROLLOUT_POLL_SECONDS)


def _view_of(daemon: Daemon, target: str) -> Message:
    patience = daemon.settings.connect_timeout
    until = (daemon.clock() + patience, patience)
    try:
        _, answer = daemon.insist(f"/v1/targets/{segment(target)}", None, "could not ask which release is running", lambda: until)
    except Refused as refused:
        if refused.reason == "TARGET_UNKNOWN":
            return {}
        raise
    return dict(answer.get("target") or {})


def refuse_incompatible(link: Settings, target: str, release: str, manifest: Message) -> None:
    """Raises RoundEnded if the release cannot run on the schema, and Trouble or SyzygyError if the daemon cannot tell."""
    body = {"release": release, "manifest": manifest}
    _, answer = Daemon(link).ask(f"/v1/targets/{segment(target)}/check-release", body)
    found = answer.get("compatibility") or {}
    if found.get("kind") in INCOMPATIBLE:
        step = printable(str(found.get("step", "")))
        raise RoundEnded(f"do not deploy: {printable(str(found.get('text', '')))}. Deploy a release that contains {step}", rules.EXIT_PLAN)
