"""One database and its regions: what each has deployed and runs, its jobs, and the promises that must hold after every job."""

import signal
import subprocess
import time
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from typing import Callable, Optional

import psycopg

from ..support.daemon import Daemon, get_json
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, wait_until
from ..support.site import Ended
from .recipes import Job, Recipe, Result, run_job
from .repository import REGIONS, SERVING, Release, Repository

HOLD = 0.5  # seconds
FAILING_CONSTRAINT = "forbidden_id"  # begins the name of each constraint that production's rows violate
APPLIED_BUT_WITHDRAWN = "this database has applied the earlier text"


class Mishap(Enum):
    NONE = ""
    CANCELLED_WHEN_ELECTED = "cancelled when it is elected"
    CANCELLED_BEFORE_ROLLOUT = "cancelled before the rollout"
    CANCELLED_AFTER_ROLLOUT = "cancelled after the rollout"
    NO_ROLLOUT = "retried without its rollout"


@dataclass
class Region:
    name: str
    deployed: Optional[Release] = None
    instance: Optional[Process] = None  # of the deployed release
    scaled_to_zero: bool = False
    has_voted: bool = False  # its last job has told the daemon what it has deployed
    last_seen: Optional[Release] = None
    rolled_out_at: float = 0  # by time.monotonic()
    completed: list[Release] = field(default_factory=list)  # the releases whose job ran to its end, newest last


@dataclass
class World:
    """What the environments share."""

    root: Path
    env: dict[str, str]
    postgres: Postgres
    daemon: Daemon
    repository: Repository
    log: Callable[[str], None]
    interrupt: Callable[["Environment"], None] = lambda _: None  # called before and after each job's rollout


class Environment:
    def __init__(self, world: World, name: str) -> None:
        self.world, self.name = world, name
        world.postgres.create_database(name)
        self.database = world.postgres.connect(name)
        self.url = world.postgres.url.removesuffix("postgres") + name
        self.regions = [Region(region) for region in REGIONS]
        self.variables = {"DATABASE_URL": self.url, "SYZYGY_TARGET": name}
        self.has_lost_store = False  # and has not caught up since
        self._instances_started = 0
        self._can_start: set[tuple[str, int]] = set()  # a commit, and the length of the history with which it was checked

    def close(self) -> None:
        for region in self.regions:
            self._stop(region)
        self.database.close()

    def region(self, name: str) -> Region:
        return self.regions[REGIONS.index(name)]

    def applied(self) -> set[str]:
        return {step for (step,) in self.database.execute("SELECT step FROM syzygy.history")}

    def grant_reader(self) -> str:
        """Runs the manual's grant, and returns that role's URL."""
        self.database.execute("GRANT USAGE ON SCHEMA syzygy TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO reader")
        return self.url.replace("postgres@", "reader@")

    def is_on_hold(self) -> bool:
        """Includes the time that the instances get to report after an outage."""
        rounds = get_json(f"{self.world.daemon.url}/v1/targets/{self.name}")["target"].get("rounds", [])
        gates = [one.get("gate", {}) for one in rounds]
        return any(gate.get("onHold") or "not had time to report" in gate.get("text", "") for gate in gates)

    def shell(self, release: Release, command: str, **variables: str) -> Ended:
        env, checkout = {**self.world.env, **self.variables, **variables}, self.world.repository.checkout(release)
        done = subprocess.run(["bash", "-ec", command], cwd=checkout, env=env, capture_output=True, text=True, timeout=BOUND)
        return Ended(done.returncode, done.stdout, done.stderr)

    # Jobs

    def deploy(self, recipe: Recipe, region: Region, release: Release, mishap: Mishap = Mishap.NONE) -> Result:
        def roll_out() -> bool:
            if mishap not in (Mishap.CANCELLED_BEFORE_ROLLOUT, Mishap.NO_ROLLOUT):
                self.world.interrupt(self)
                self.roll_out(region, release)
                self.world.interrupt(self)
            return mishap not in (Mishap.CANCELLED_BEFORE_ROLLOUT, Mishap.CANCELLED_AFTER_ROLLOUT)

        self.world.log(f"  {recipe.name} deploys {release} to {self.name}/{region.name} {mishap.value}")
        result = self._run(recipe.deploy, region, release, roll_out, "elected" if mishap is Mishap.CANCELLED_WHEN_ELECTED else "")
        assert not result.warned or FAILING_CONSTRAINT in result.output, f"the post-deploy stage failed:\n{result.output}"
        if result.passed and mishap is not Mishap.NO_ROLLOUT:
            region.completed.append(release)
        region.has_voted = result.passed and mishap is Mishap.NONE and "not voting" not in result.output
        return result

    def fail_canary(self, recipe: Recipe, region: Region, release: Release, meanwhile: Callable[[], object]) -> None:
        """The job starts one instance beside those of the deployed release, removes it, and ends before its post-deploy stage."""

        def roll_out() -> bool:
            canary = self._start(region, release)
            meanwhile()
            canary.stop(signal.SIGTERM)
            return False

        self.world.log(f"  {recipe.name} deploys a canary of {release} to {self.name}/{region.name}, which fails")
        self._run(recipe.deploy, region, release, roll_out)

    def schedule(self, recipe: Recipe, region: Region, head: Release) -> Result:
        self.world.log(f"  {recipe.name}'s schedule runs {head} in {self.name}/{region.name}")
        result = self._run(recipe.schedule, region, head, lambda: False)
        explained = FAILING_CONSTRAINT in result.output or APPLIED_BUT_WITHDRAWN in result.output
        assert result.passed or explained, f"the schedule failed:\n{result.output}"
        return result

    def _run(self, job: Job, region: Region, release: Release, roll_out: Callable[[], bool], cancel_at: str = "") -> Result:
        variables = {name: value.format(region=region.name, commit=release.commit) for name, value in job.variables.items()}
        env = {**self.world.env, **self.variables, **variables}
        result = run_job(job, self.world.repository.checkout(release), env, roll_out, cancel_at)
        self.world.log("\n".join(f"    {line}" for line in result.output.splitlines()))
        self.check_promises()
        return result

    # Instances

    def scale_to_zero(self, region: Region) -> None:
        self.world.log(f"  {self.name}/{region.name} scales to zero")
        self._stop(region)
        region.scaled_to_zero = True

    def wake(self, region: Region) -> None:
        self.world.log(f"  {self.name}/{region.name} gets traffic")
        region.scaled_to_zero = False
        self.roll_out(region, region.deployed)

    def run_cron_job(self, region: Region, release: Release, **variables: str) -> None:
        self.world.log(f"  a cron job in {self.name}/{region.name} runs {release}")
        done = self.shell(release, "syzygy run -- true", SYZYGY_REGION=region.name, SYZYGY_RELEASE=release.commit, **variables)
        assert done.code == 0, f"the cron job does not start:\n{done.err}"

    def roll_out(self, region: Region, release: Release) -> None:
        if not region.scaled_to_zero:
            instance = self._start(region, release)
            self._stop(region)
            region.instance, region.last_seen = instance, release
        region.deployed, region.rolled_out_at = release, time.monotonic()

    def _start(self, region: Region, release: Release) -> Process:
        self._instances_started += 1
        log = self.world.root / f"{self.name}-{self._instances_started}.log"
        env = {**self.world.env, **self.variables, "SYZYGY_REGION": region.name, "SYZYGY_RELEASE": release.commit}
        instance = Process(
            ["env", "-C", str(self.world.repository.checkout(release)), "syzygy", "run", "--", "./server"], str(log), env=env
        )
        wait_until(f"{release} starts in {region.name}", lambda: SERVING in instance.output() or not instance.running())
        assert instance.running(), f"{release} does not start in {region.name}:\n{instance.output()}"
        return instance

    def _stop(self, region: Region) -> None:
        if region.instance:
            region.instance.stop(signal.SIGTERM)
            region.instance, stopped = None, region.instance
            assert "ERROR" not in stopped.output(), f"a query failed in {region.name}:\n{stopped.output()[-500:]}"

    # Promises

    def check_promises(self) -> None:
        for region in self.regions:
            if region.instance:
                assert region.instance.running(), f"the instance in {region.name} has exited:\n{region.instance.output()[-500:]}"
            if region.deployed:
                self._check_can_start(region)

    def query_error(self, release: Release) -> str:
        """Empty if the release's query works."""
        try:
            self.database.execute(f"SELECT {', '.join(release.columns)} FROM parcels")
        except psycopg.ProgrammingError as error:
            return error.diag.message_primary
        return ""

    def _check_can_start(self, region: Region) -> None:
        """Starts no instance, because the daemon would see it."""
        release = region.deployed
        problem = f"{region.name} has deployed {release}, which can no longer start"
        error = self.query_error(release)
        assert not error, f"{problem}: {error}"
        if (state := (release.commit, len(self.applied()))) not in self._can_start:
            verdict = self.shell(release, 'syzygy can-deploy --dir migrations --database "$DATABASE_URL"')
            assert verdict.code == 0, f"{problem}: {verdict.out}{verdict.err}"
            self._can_start.add(state)
