"""Sets up the servers and the repository, and plays a team."""

import os
from collections import Counter
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Callable, Sequence

from ..support.daemon import Daemon
from ..support.manual import ROOT
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from .environment import HOLD, World
from .recipes import github, gitlab
from .team import Team

RECIPES = ROOT / "deploy/ci"
PRESENCE_LEASE = "10s"  # an empty store closes the release gate for this long


def play(
    seed: int, releases: int, log: Callable[[str], None], events: Sequence[str] = (), recipes: Path = RECIPES, kind: type[Team] = Team
) -> Counter:
    """Plays `events`, or else all of the team's. Returns how often each event happened. Raises AssertionError when a promise is broken."""
    with ExitStack() as stack:
        root = Path(stack.enter_context(closing(ScratchDirectory("team"))).path)
        postgres = stack.enter_context(closing(Postgres()))
        postgres.administer("CREATE ROLE reader LOGIN")
        daemon = stack.enter_context(closing(Daemon("--presence-lease", PRESENCE_LEASE)))
        (root / "bin").mkdir()
        (root / "bin/syzygy").symlink_to(os.environ["SYZYGY"])
        (root / "bin/psql").symlink_to(postgres.program("psql"))
        env = {"PATH": f"{root / 'bin'}:{os.environ['PATH']}", "SYZYGY_DAEMON": daemon.grpc}
        env |= {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        world = World(root, env, postgres, daemon, kind.repository_class(root, env, f"{HOLD * 1000:.0f}ms"), log)
        team = kind(world, [github(recipes), gitlab(recipes)], seed)
        stack.callback(team.production.close)
        team.play(releases, list(events or kind.weights))
        return team.happened + Counter(release=team.releases, stopped_daemon=team.outages.count)
