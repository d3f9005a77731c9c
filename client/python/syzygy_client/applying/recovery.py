"""An operator's repairs: resolving an interrupted migration, and binding a target to another database.

``syzygy resolve`` and ``syzygy target rebind`` cannot connect to MySQL, and do not write Django's history.
"""

import os
from functools import partial
from typing import Any, Callable, List, Mapping, Optional

from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader

from ..base.command_hints import command as command
from ..daemon import round_rules
from ..daemon.http_client import Daemon, Message, Trouble, segment
from ..daemon.plan import DOWN, UP, Plan, Step
from ..daemon.round_state import Begun, Claim, outcome_json
from ..database.applier_wait import Patience
from ..database.fence import Busy, Claimed, Target
from ..errors import ConfigurationError, Refused, RoundEnded, SyzygyError, Unavailable
from ..settings import RoundSettings
from .executor import names_of, step_of, user_and_host
from .observed.rehearsal import refuse_copy
from .pre_deploy import step_stages

SUCCEEDED, FAILED = "succeeded", "failed"
ASK_SECONDS = 5.0


def interruption_text(mark: Optional[Begun], options: Mapping[str, Any]) -> str:
    """What blocks the target, and how to resolve it. Without a mark, only the round is left."""
    if mark is None:
        return f"the outcome of a round is unknown, but no migration is unfinished\nhint: Run: {command(options, 'syzygyresolve')}"
    backward = ["--backwards"] if mark.direction == DOWN else []
    schema = [f"--schema={options['schema_name']}"] if options.get("schema_name") else []
    sqlmigrate = ["tenant_command", "sqlmigrate", *schema] if schema else ["sqlmigrate"]
    return (
        f"{'reverting ' if backward else ''}{mark.step} was begun outside a transaction and did not finish, so part of it may be committed\n"
        "hint: Make sure that it has stopped, and complete or undo it by hand. Its statements are shown by: "
        f"{command(options, *sqlmigrate, *mark.step.split('.', 1), *backward)}\n"
        f"  If it is complete:    {command(options, 'syzygyresolve', mark.step, '--as', SUCCEEDED, *schema)}\n"
        f"  If it may run again:  {command(options, 'syzygyresolve', mark.step, '--as', FAILED, *schema)}"
    )


class Operator:
    """Performs the repairs for one command. Both can be repeated after an error."""

    def __init__(self, rounds: RoundSettings, options: Mapping[str, Any], say: Callable[[str], None]) -> None:
        self._options, self._regions, self._say = options, rounds.regions, say
        self._connection = connections[options["database"]]
        self._name = rounds.target(options["database"], DEFAULT_DB_ALIAS)
        self._daemon, self._path = Daemon(rounds.link), f"/v1/targets/{segment(self._name)}"
        self._disk = MigrationLoader(None).disk_migrations
        self._who, self._reason = user_and_host(), str(options["reason"])
        self._incarnation, self._sequence = os.urandom(16).hex(), 0
        names, patience = partial(names_of, self._disk), Patience(rounds.lock_patience)
        target = Target.of(self._connection, rounds.application, self._name, names, lambda blocked: say(blocked.note), patience)
        if target is None:
            raise ConfigurationError(f"the database {options['database']} has no fence, so there is nothing to repair")
        refuse_copy(self._connection, options)
        self._target = target
        target.prepare()

    def rebind(self) -> None:
        try:
            self._target.rebind(
                lambda binding: self._post("set", actor=self._who, reason=self._reason, rebind=binding), self._who, self._reason
            )
        except Busy:
            raise RoundEnded("another process is migrating; rerun this command when it has ended", round_rules.EXIT_ELSEWHERE) from None
        self._say(f"the target {self._name} is now {self._target.describe()}")

    def open_marks(self) -> List[Begun]:
        return self._target.open_marks()

    def resolve(self, step: Optional[str], verdict: Optional[str], has_rounds: bool = True) -> None:
        """`has_rounds`: False for a tenant, whose interrupted migration fails the round instead of blocking it."""
        self._target.refuse_other_name(self._target.snapshot().target)
        mark = self._mark(step, verdict)
        view = self._view() if has_rounds else {}
        round_ = next((one for one in view.get("rounds", []) if round_rules.state_of(one) == round_rules.INDETERMINATE), None)
        completed = self._step(mark, view) if mark and verdict == SUCCEEDED else None
        token = self._claim(round_, view) if round_ else 0
        if mark:
            self._settle(mark, completed)
        if round_:
            self._finish(round_, token)
        self._say("resolved; run migrate again" if mark or round_ else "nothing to resolve")

    def _mark(self, step: Optional[str], verdict: Optional[str]) -> Optional[Begun]:
        marks = self._target.open_marks()
        named = next((mark for mark in marks if mark.step == step), None)
        if marks and not (named and verdict):
            raise ConfigurationError(interruption_text(named or marks[0], self._options))
        return named

    def _view(self) -> Message:
        try:
            return dict(self._daemon.ask(self._path, patience=ASK_SECONDS)[1].get("target") or {})
        except Trouble as trouble:
            self._say(f"no daemon answers ({trouble}). If migrate still exits 84 once it is back, rerun this command")
        except Refused as refused:
            if refused.reason != "TARGET_UNKNOWN":
                raise
        return {}

    def _step(self, mark: Begun, view: Message) -> Step:
        """The step as it appears in its round's plan, so that the round's remaining steps can follow it."""
        app, _, name = mark.step.partition(".")
        migration = self._disk.get((app, name))
        if migration is None:
            raise ConfigurationError(f"this release has no migration {mark.step}; run this command in the release that began it")
        planned = Plan.from_json((round_rules.find_round(view, mark.round) or {}).get("plan") or {}).steps
        known = next((step for step in planned if step.id == mark.step), None)
        if known:
            return known
        backward = mark.direction == DOWN
        (stage,) = step_stages(self._connection, [(migration, backward)])
        return step_of(migration, backward, False, False, stage)

    def _claim(self, round_: Message, view: Message) -> int:
        """Waits until the lost run's session has ended. Returns the token."""
        if (round_.get("plan") or {}).get("opaque"):
            raise ConfigurationError(f"the round ran another tool; see syzygy status --target {self._name} for how to resolve it")
        token = round_rules.number(self._resolve(round_, phase="PHASE_BEGIN", revision=view["revision"]), "token")
        if not isinstance(self._target.claim(Claim(token, self._incarnation, round_["id"])), Claimed):
            raise SyzygyError("another process has claimed the fence; rerun this command")
        return token

    def _settle(self, mark: Begun, completed: Optional[Step]) -> None:
        try:
            self._target.settle(mark, completed, self._who, self._reason)
        except Busy:
            blocker = self._target.database.blocker()
            session = blocker.session if blocker else "another process"
            raise RoundEnded(
                f"{mark.step} may still be running in {session}. When that has ended, check the database and rerun this command",
                round_rules.EXIT_ELSEWHERE,
            ) from None
        self._say(
            f"recorded {mark.step} as {'applied' if mark.direction == UP else 'reverted'}" if completed else f"{mark.step} may run again"
        )

    def _finish(self, round_: Message, token: int) -> None:
        """A round with steps left ends as failed, because a success would tell the waiting processes that they are applied."""
        snapshot = self._target.snapshot(round_["id"])
        is_done = all(snapshot.stands(step.id) == (step.direction == UP) for step in Plan.from_json(round_["plan"]).steps)
        found = {"found": outcome_json(snapshot.outcome)} if snapshot.outcome else {}
        verdict = f"ROUND_STATE_{round_rules.SUCCEEDED if is_done else round_rules.FAILED}"
        answer = self._resolve(round_, phase="PHASE_FINISH", token=str(token), verdict=verdict, claimed=True, attestStopped=True, **found)
        ended = round_rules.find_round(answer.get("target") or {}, round_["id"]) or {}
        if round_rules.state_of(ended) == round_rules.FAILED:  # otherwise the next run in each region would only report this failure
            for party in sorted({*self._regions, *(one["party"] for one in round_.get("members", []))}):
                self._post("leave", party=party, reason="the round was resolved", acknowledge=ended["outcome"]["revision"])

    def _resolve(self, round_: Message, **fields: object) -> Message:
        return self._post("resolve", roundId=round_["id"], actor=self._who, reason=self._reason, **fields)

    def _post(self, verb: str, **fields: object) -> Message:
        self._sequence += 1
        body = {"request": {"incarnation": self._incarnation, "sequence": str(self._sequence)}, **fields}
        try:
            return self._daemon.ask(f"{self._path}/{verb}", body, patience=ASK_SECONDS)[1]
        except Trouble as trouble:
            raise Unavailable(f"no Syzygy daemon answered: {trouble}. Rerun this command") from None
