"""A team's pipelines and operator commands. Every command and its output goes to the log."""

import random
import shlex
import subprocess
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from typing import NamedTuple

from ..support.postgres import Postgres
from ..support.processes import Process
from ..support.repository import Repository
from ..support.site import Ended
from ..tenants.fleet import Fleet
from . import invariants
from .application import Application
from .breakpoints import Breakpoint, StoppedCommand
from .ledger import Ledger
from .releases import BATCH_ROWS, Release

REGIONS = ("eu", "us")
PRE_DEPLOY = ("migrate", "--pre-deploy")
POST_DEPLOY = ("migrate", "--post-deploy", "--deployed")
SCHEDULED = ("migrate", "--post-deploy")
SETTINGS = {"steps_files": True, "steps_format": 2, "keep_dropped": "7d", "keep_changed": "try", "batch_rows": BATCH_ROWS}
NAMES = ("acme{}", "Birch-{}", "o'hara {}")


class Job(NamedTuple):
    release: Release
    region: str
    arguments: Sequence[str]

    def plus(self, *flags: str) -> "Job":
        return self._replace(arguments=(*self.arguments, *flags))

    def elsewhere(self) -> "Job":
        return self._replace(region=REGIONS[1 - REGIONS.index(self.region)])

    def __str__(self) -> str:
        return f"{self.region} {self.release.name}$ syzygy {shlex.join(self.arguments)}"


class Team:
    def __init__(self, fleet: Fleet, second_server: Postgres, seed: int, log: Callable[[str], None]) -> None:
        self.fleet, self.second_server, self.log = fleet, second_server, log
        self.rng = random.Random(seed)
        self.releases: list[Release] = []
        self.migrations: dict[str, str] = {}  # as they count now, by ID
        self.steps: list[str] = []
        self.undone: dict[str, Counter[str]] = defaultdict(Counter)
        self.happened: Counter[str] = Counter()
        self._shards = (None, fleet.add_shard("far", second_server), fleet.add_shard("near"))
        self._replay = fleet.add_shard("replay")
        self.application = Application(fleet, seed)

    @property
    def new(self) -> Release:
        return self.releases[-1]

    @property
    def old(self) -> Release:
        return self.releases[-2]

    def attempt(self, job: Job, **env: str) -> Ended:
        self.log(str(job))
        try:
            ended = self.fleet.run(job.release.name, *job.arguments, region=job.region, **env)
        except subprocess.TimeoutExpired as expired:
            raise AssertionError(f"{job} does not end:\n{(expired.stderr or b'').decode()}") from None
        self.log(f"{ended.out}{ended.err}exit {ended.code}")
        return ended

    def run(self, job: Job, code: int = 0) -> Ended:
        ended = self.attempt(job)
        assert ended.code == code, f"exit {ended.code} instead of {code} from {job}"
        return ended

    def operate(self, *arguments: str) -> Ended:
        return self.run(Job(self.new, REGIONS[0], arguments))

    def follow(self, printed: str) -> Ended:
        self.happened["advice followed"] += 1
        return self.operate(*shlex.split(printed.replace('"..."', "advised"))[1:])

    def start(self, job: Job) -> Process:
        self.log(f"{job} &")
        return self.fleet.start(job.release.name, *job.arguments, region=job.region)

    def wait(self, process: Process) -> int:
        code = process.wait()
        self.log(f"a background command has ended:\n{process.output()}exit {code}")
        return code

    @contextmanager
    def stopped(self, job: Job, point: Breakpoint) -> Iterator[StoppedCommand]:
        """The end of the block kills the command, unless it has ended."""
        self.log(f"{job} &  # stops {point.description}")
        with closing(StoppedCommand(self.fleet, point, job.release.name, job.region, job.arguments)) as command:
            self.log(command.process.output())
            yield command

    def write(self, release: Release) -> None:
        files = {f"m{migration}_users": text + "\n" for migration, text in release.migrations.items()}
        self.fleet.release(release.name, self.new.name if self.releases else "", **files)
        self.fleet.configure(release.name, **SETTINGS)
        self.releases.append(release)
        self.migrations.update(release.migrations)
        self.steps += [*release.pre_steps, *release.post_steps]

    def merge(self) -> None:
        if len(self.releases) > 1:
            self.operate("split")
        Repository(self.fleet.checkout(self.new.name)).commit()

    def pipeline(self, release: Release, region: str) -> None:
        self.run(Job(release, region, PRE_DEPLOY))
        self.application.roll_out(release, region)
        self.run(Job(release, region, POST_DEPLOY))

    def list_tenant(self) -> str:
        """Successive tenants are in different databases."""
        number = self.happened["tenants"]
        self.happened["tenants"] += 1
        tenant = self.rng.choice(NAMES).format(number)
        shard = self._shards[number % len(self._shards)]
        self.log(f"new tenant {tenant} in {(shard or self.fleet.home).name}")
        self.fleet.add_tenant(tenant, shard)
        return tenant

    def sign_up_job(self, release: Release, tenant: str) -> Job:
        self.happened[f"sign-ups from the {'new' if release is self.new else 'old'} release"] += 1
        return Job(release, self.rng.choice(REGIONS), ("migrate", "--tenant", tenant))

    def sign_up(self, release: Release) -> None:
        tenant = self.list_tenant()
        self.run(self.sign_up_job(release, tenant))
        self.application.open_tenant(Ledger(tenant))

    def having(self, step: str) -> list[str]:
        return [schema for schema in self.fleet.databases if step in self.fleet.applied(schema)]

    def check(self) -> list[Release]:
        """Requires that no migration makes progress. Returns the recent releases that the daemon or the database approves."""
        self.application.burst()
        approved = []
        for release in self.releases[-2:]:
            job = Job(release, REGIONS[0], ("can-deploy",))
            codes = {self.attempt(job.plus("--dir", "migrations"), **env).code for env in ({}, {"SYZYGY_DATABASE": ""})}
            if 0 in codes:
                invariants.check_works_everywhere(self.fleet, self.application, release)
                approved.append(release)
            is_running = any(instance.release is release for instance in self.application.instances)
            assert codes == {0} or not is_running, f"can-deploy refuses {release.name}, which is running"
            self.happened["approvals tested" if 0 in codes else "refusals"] += 1
        return approved

    def check_finished(self) -> None:
        self.check()
        invariants.check_schemas(self.fleet, self._replay, list(self.migrations.values()))
        invariants.check_histories(self.fleet, self.steps, self.undone)
        with self.application.lock:
            for tenant, ledger in self.application.ledgers.items():
                ledger.backfills += self.new.has_backfill
                ledger.check_backfills(lambda statement: self.fleet.sql(tenant, statement))
