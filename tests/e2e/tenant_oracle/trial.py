"""Chooses the releases and their disturbances from a seed, and ships them to one fleet."""

import random
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from typing import NamedTuple

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.site import Site
from ..tenants.fleet import LEAD, Fleet
from .disturbances import AFTER_DEPLOYMENT, BEFORE_DEPLOYMENT, killed_worker
from .ledger import Ledger
from .releases import Change, first_release, next_release
from .team import POST_DEPLOY, PRE_DEPLOY, REGIONS, Job, Team

RELEASES_PER_FLEET = 3
FLEETS_PER_DECK = -(-len(AFTER_DEPLOYMENT) // RELEASES_PER_FLEET)


class Episode(NamedTuple):
    change: Change
    before: Callable[[Team, Job], None]
    after: Callable[[Team, Job], None]

    def __str__(self) -> str:
        return f"{self.change.value}: {self.before.__name__}, then {self.after.__name__}"


def lead_of(seed: int) -> str:
    """A lead in `public` stays on every tenant's search path, where a careless step would find its tables."""
    return "public" if seed % 2 else LEAD


def episodes_of(seed: int) -> list[Episode]:
    """FLEETS_PER_DECK successive seeds, from a multiple of that number on, together have every disturbance."""
    deck, hand = divmod(seed, FLEETS_PER_DECK)
    rng = random.Random(deck)
    unpaired = [(rng.choice(after.changes), after.play) for after in AFTER_DEPLOYMENT]
    unrestricted = [before for before in BEFORE_DEPLOYMENT if before.changes == tuple(Change)]
    befores = [*BEFORE_DEPLOYMENT, *rng.choices(unrestricted, k=len(unpaired) - len(BEFORE_DEPLOYMENT))]
    episodes = []
    for before in sorted(befores, key=lambda before: len(before.changes)):
        change, after = rng.choice([(change, after) for change, after in unpaired if change in before.changes])
        unpaired.remove((change, after))
        episodes.append(Episode(change, before.play, after))
    rng.shuffle(episodes)
    return episodes[hand::FLEETS_PER_DECK]


def play(seed: int, episodes: Sequence[Episode], tenants: int, log: Callable[[str], None], kind: type[Team] = Team) -> Counter[str]:
    """Returns what has happened, or raises AssertionError."""
    with ExitStack() as stack:
        home, far = (stack.enter_context(closing(Postgres())) for _ in range(2))
        daemon = stack.enter_context(closing(Daemon("--kill-after", "500ms", "--lock-delay", "1s", "--decline", "500ms")))
        site = stack.enter_context(closing(Site(daemon, home)))
        team = kind(Fleet(site, home, REGIONS, lead_of(seed)), far, seed, log)
        stack.callback(team.application.close)
        _launch(team, tenants, columns=len(episodes) + 1)
        for episode in episodes:
            log(f"--- {episode}")
            _ship(team, episode)
        team.application.burst()
        return team.happened + Counter(requests=team.application.requests)


def _launch(team: Team, tenants: int, columns: int) -> None:
    names = [team.list_tenant() for _ in range(tenants)]
    team.write(first_release(columns))
    team.merge()
    for region in REGIONS:
        team.pipeline(team.new, region)
    for name in names:
        team.application.open_tenant(Ledger(name))


def _ship(team: Team, episode: Episode) -> None:
    first, second = team.rng.sample(REGIONS, 2)
    release = next_release(team.new, episode.change, team.rng)
    team.application.insert_old_rows()
    team.write(release)
    team.merge()
    episode.before(team, Job(release, first, PRE_DEPLOY))
    team.application.roll_out(release, first)
    team.run(Job(release, first, POST_DEPLOY))
    team.run(Job(release, second, PRE_DEPLOY))
    team.check()
    assert not team.having(release.post_steps[0]), "a post-deploy step has run beside the old release"
    team.application.roll_out(release, second)
    episode.after(team, Job(release, second, POST_DEPLOY))
    if episode.change is Change.BACKGROUND:
        killed_worker(team, Job(release, first, ("backfill", "run")))
    team.check_finished()
    team.happened.update([episode.change.value, f"pre-deploy {episode.before.__name__}", f"post-deploy {episode.after.__name__}"])
