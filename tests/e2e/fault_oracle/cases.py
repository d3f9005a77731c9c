"""A case is a kind of step, a route, a fault and a point. Its name, such as index/pooled/cut/reply-12, replays it."""

import enum
import random
from dataclasses import dataclass

from .plans import DIRECTIVE_KINDS, PLANS, Phase


class Route(enum.StrEnum):
    DIRECT = "direct"
    POOLED = "pooled"  # the relay is between the applier and PgBouncer


class Fault(enum.StrEnum):
    CUT = "cut"  # open connections are closed
    STALE = "stale"  # open connections go silent, and new ones work
    SILENCE = "silence"  # all connections go silent
    DELAY = "delay"  # all connections go silent for longer than the lease, and then deliver what they held
    FREEZE = "freeze"  # the applier gets SIGSTOP
    CRASH = "crash"  # the server crashes and recovers
    FAILOVER = "failover"  # the server crashes, and an asynchronous standby takes its address
    KILL = "kill"  # the applier gets SIGKILL


class Moment(enum.StrEnum):
    REQUEST = "request"  # before the request of round trip N reaches the server
    REPLY = "reply"  # after the server has answered round trip N, before the applier hears it
    STATEMENT = "statement"  # while the step runs and holds its locks
    PERCENT = "percent"  # after N percent of the large file


class Loss(enum.Enum):
    """What the standby lacks when it is promoted."""

    NOTHING = enum.auto()
    STEPS = enum.auto()
    CLAIM_AND_STEPS = enum.auto()


@dataclass(frozen=True)
class Case:
    kind: str
    route: Route
    fault: Fault
    moment: Moment
    number: int
    seed: int

    @classmethod
    def parse(cls, name: str, seed: int) -> "Case":
        """Raises ValueError for a malformed name."""
        kind, route, fault, point = name.split("/")
        moment, number = point.split("-")
        if kind not in PLANS:
            raise ValueError(f"{kind!r} is not one of {', '.join(PLANS)}")
        return cls(kind, Route(route), Fault(fault), Moment(moment), int(number), seed)

    @property
    def name(self) -> str:
        return f"{self.kind}/{self.route}/{self.fault}/{self.moment}-{self.number}"

    @property
    def has_successor(self) -> bool:
        """Whether a second party, with a working connection, joins when the fault begins."""
        return self.fault is not Fault.FAILOVER and self._random().random() < 0.5

    @property
    def loss(self) -> Loss:
        return self._random().choices(list(Loss), weights=(1, 4, 1))[0]

    @property
    def first_lost_round_trip(self) -> int:
        """For a backfill with Loss.STEPS. The standby keeps the earlier batches, so the applier's own cursor is ahead of the table."""
        return self.number - self._random().randint(1, 6)

    def _random(self) -> random.Random:
        return random.Random(f"{self.seed} {self.name}")


def cases_of(kind: str, route: Route, round_trips: range, seed: int) -> list[Case]:
    points = [(moment, number) for number in round_trips for moment in (Moment.REQUEST, Moment.REPLY)] + [(Moment.STATEMENT, 1)]
    if kind == "large":
        points = [(Moment.PERCENT, number) for number in (1, 50, 99)]
    if kind == Phase.QUEUE:
        points.remove((Moment.STATEMENT, 1))  # no batch runs
    # For the other kinds, kill_loop.py covers SIGKILL.
    faults = [fault for fault in Fault if fault is not Fault.KILL or kind in DIRECTIVE_KINDS]
    # The relay still delivers the request of a frozen or killed applier, so that stopping it at the reply would repeat the case.
    repeats = {(Fault.FREEZE, Moment.REPLY), (Fault.KILL, Moment.REPLY)}
    return [Case(kind, route, fault, *point, seed) for fault in faults for point in points if (fault, point[0]) not in repeats]


def sample(cases: list[Case], count: int, seed: int) -> list[Case]:
    """Spreads `count` cases evenly over the faults, kinds, moments and routes."""
    remaining = random.Random(seed).sample(cases, len(cases))
    chosen: list[Case] = []

    def similarity(case: Case) -> int:
        return sum(
            (case.fault == other.fault) + (case.kind == other.kind) + (case.moment == other.moment) + (case.route == other.route)
            for other in chosen
        )

    while remaining and len(chosen) < count:
        chosen.append(min(remaining, key=similarity))
        remaining.remove(chosen[-1])
    return chosen
