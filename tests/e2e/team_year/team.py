"""What a team does, in seeded random order. Each event asserts that its jobs end as the manual says."""

import random
import re
import time
from collections import Counter
from itertools import count
from pathlib import Path

from ..support.processes import wait_until
from . import advice
from .environment import APPLIED_BUT_WITHDRAWN, FAILING_CONSTRAINT, HOLD, Environment, Mishap, Region, World
from .outage import Outages
from .recipes import Recipe, Result
from .repository import Migration, Release, Repository

WEIGHTS = {
    "merge": 10,
    "undeployed_commit": 5,
    "schedule": 4,
    "scale": 8,
    "rollback": 7,
    "retry": 4,
    "hotfix": 3,
    "revert": 3,
    "failing_pre_deploy": 1,
    "failing_post_deploy": 1,
    "new_environment": 1,
    "failed_canary": 1,
    "long_idle": 1,
    "idle_turmoil": 2,
    "rollback_without_pipeline": 1,
    "old_cron_job": 1,
    "outage": 2,
    "catch_up": 4,
}
CANCELLATIONS = (Mishap.CANCELLED_WHEN_ELECTED, Mishap.CANCELLED_BEFORE_ROLLOUT, Mishap.CANCELLED_AFTER_ROLLOUT)
CANCELLED_SHARE = 0.12
RECENT = 3  # how many jobs back a rollback or a retry reaches


class Team:
    """An event is a method named in `weights`. It returns False if the present state gives no occasion for it, and is then tried
    again after a merge."""

    repository_class = Repository
    weights = WEIGHTS

    def __init__(self, world: World, recipes: list[Recipe], seed: int) -> None:
        self.world, self.repository, self.recipes = world, world.repository, recipes
        self.random = random.Random(seed)
        self.outages = Outages(seed)
        self.production = Environment(world, "production")
        self.latest = self.repository.release()  # the newest commit of main that has had a pipeline
        self.last_change = ""  # the merge that a revert would undo
        self.releases = 0
        self.happened = Counter()
        self._numbers = count(1)

    def play(self, releases: int, events: list[str]) -> None:
        """Plays each event once, and then more until there have been that many releases."""
        self.pipeline(self.production, self.latest, self.production.regions)
        if "outage" in events:
            self.world.interrupt = self.outages.maybe_stop_daemon
        self.merge()
        for event in self.random.sample(events, len(events)):
            self.happen(event)
        while self.releases < releases:
            self.happen(*self.random.choices(events, [self.weights[event] for event in events]))
        self.catch_up()

    def happen(self, event: str) -> None:
        self.world.log(event)
        while getattr(self, event)() is False:
            self.merge()
        self.happened[event] += 1

    # Jobs

    def recipe(self) -> Recipe:
        return self.random.choice(self.recipes)

    def mishap(self) -> Mishap:
        return self.random.choice(CANCELLATIONS) if self.random.random() < CANCELLED_SHARE else Mishap.NONE

    def job(self, environment: Environment, region: Region, release: Release, mishap: Mishap = Mishap.NONE) -> Result:
        result = environment.deploy(self.recipe(), region, release, mishap)
        self.happened["cancelled job"] += result.cancelled
        return result

    def pipeline(self, environment: Environment, release: Release, regions: list[Region], may_be_cancelled: bool = False) -> None:
        for region in regions:
            result = self.job(environment, region, release, self.mishap() if may_be_cancelled else Mishap.NONE)
            while not result.passed and not result.cancelled and advice.repair_database(environment, release, result.output):
                self.happened["repaired database"] += 1
                result = self.job(environment, region, release)
            if result.cancelled:
                return
            assert result.passed, f"{release} does not get out to {region.name}:\n{result.output}"

    def ship(self, everywhere: bool = False) -> None:
        """Runs the pipeline of main. Unless `everywhere`, it may be cancelled, or the later regions wait for a reviewer."""
        self.latest = self.repository.release()
        self.releases += 1
        regions = self.production.regions[: None if everywhere else self.random.choice((1, 2, 3))]
        self.pipeline(self.production, self.latest, regions, may_be_cancelled=not everywhere)

    def earlier_job(self, suits):
        """A region, and another release that it has recently deployed."""
        jobs = [(region, release) for region in self.production.regions for release in region.completed[-RECENT:]]
        jobs = [(region, release) for region, release in jobs if release != region.deployed and suits(region, release)]
        return self.random.choice(jobs) if jobs else (None, None)

    def rerun(self, region: Region, release: Release, mishap: Mishap) -> None:
        """The job of an earlier release must pass, unless a post-deploy migration that it lacks is applied."""
        result = self.job(self.production, region, release, mishap)
        applied, lacked = self.production.applied(), self.repository.release().migrations - release.migrations
        too_late = any(migration.is_post_deploy and migration.id in applied for migration in lacked)
        too_late |= APPLIED_BUT_WITHDRAWN in result.output
        assert result.passed or result.cancelled or too_late, f"{release} cannot return to {region.name}:\n{result.output}"

    def pending(self, release: Release) -> set[Migration]:
        applied = self.production.applied()
        return {migration for migration in release.migrations if migration.is_post_deploy and migration.id not in applied}

    def can_tell_retry(self, region: Region) -> bool:
        """If no instance has run since a rollback, a retried job looks exactly like another deployment."""
        return self.pending(region.last_seen) <= region.deployed.migrations

    # Commits

    def add_column(self, options: str = "") -> Path:
        column = f"c{next(self._numbers)}"
        self.repository.use(column)
        return self.repository.new_migration(f"add_{column}", f"ALTER TABLE parcels ADD COLUMN {column} int{options};")

    def drop_column(self, column: str) -> None:
        declaration = "-- syzygy:ignore dropped-data because it is unused"
        self.repository.new_migration(f"drop_{column}", f"{declaration}\nALTER TABLE parcels DROP COLUMN {column};")
        self.repository.stop_using(column)

    def pull_request(self, subject: str) -> None:
        self.repository.commit(subject)
        checked = self.repository.shell("syzygy check --base main")
        assert checked.code == 0, f"check refuses {subject!r}:\n{checked.out}{checked.err}"
        self.repository.merge("change")
        self.last_change = ""

    def amending_pull_request(self, subject: str) -> None:
        """Of a branch that deletes or edits merged migrations."""
        refused = self.repository.shell("syzygy check --base main")
        self.world.log(refused.out + refused.err)
        assert refused.code == 65, f"check accepts {subject!r} without a statement"
        advice.follow_check(self.repository, refused.out, self.production.applied())
        self.pull_request(subject)

    def merge_change(self) -> None:
        self.repository.git("switch", "-qc", "change")
        columns = sorted(self.repository.release().columns - {"id"})
        drops = columns and self.random.random() < 0.75
        if not drops or self.random.random() < 0.6:
            self.add_column()
        if drops:
            self.drop_column(self.random.choice(columns))
        self.pull_request("Change parcels")
        self.last_change = self.repository.git("rev-parse", "HEAD")

    def merge_drop(self) -> tuple[Release, Region, list[Region]]:
        """Brings main to every region, and merges a drop. Returns the release that they run, one of them, and the others."""
        self.repository.git("switch", "-qc", "change")
        self.add_column()
        self.pull_request("Add a column")
        before = self.latest = self.repository.release()
        self.catch_up()
        for region in self.production.regions:
            if region.scaled_to_zero:
                self.production.wake(region)
        self.repository.git("switch", "-qc", "change")
        self.drop_column(self.random.choice(sorted(before.columns - {"id"})))
        self.pull_request("Drop a column")
        self.latest = self.repository.release()
        self.releases += 2
        region, *others = self.random.sample(self.production.regions, len(self.production.regions))
        return before, region, others

    def leave_idle(self, region: Region, other: Region) -> None:
        """`region` is on the previous release and scales to zero. The schedule must not drop what that release needs."""
        self.production.scale_to_zero(region)
        advice.await_hold(self.production)
        self.production.schedule(self.recipe(), other, self.latest)
        self.catch_up()

    # Events

    def merge(self) -> None:
        self.merge_change()
        self.ship()

    def undeployed_commit(self) -> None:
        if self.random.random() < 0.3:
            self.merge_change()
        self.repository.commit("Bump the version [skip ci]")

    def schedule(self) -> None:
        advice.run_schedule(self.production, self.recipe(), self.random.choice(self.production.regions), self.repository.release())

    def scale(self) -> None:
        region = self.random.choice(self.production.regions)
        (self.production.wake if region.scaled_to_zero else self.production.scale_to_zero)(region)

    def rollback(self):
        """A region returns to a release that lacks a pending drop. The others stay, or go on to the release that it has left."""
        region, release = self.earlier_job(lambda region, release: self.pending(region.deployed) - release.migrations)
        if not region:
            return False
        left = region.deployed
        others = [other for other in self.production.regions if other is not region and other.deployed.migrations < left.migrations]
        steps = [
            lambda: self.rerun(region, release, self.mishap()),
            lambda: self.production.scale_to_zero(region),
            lambda: self.can_tell_retry(region) and self.rerun(region, left, Mishap.NO_ROLLOUT),
        ]
        for step in self.random.sample(steps, len(steps)):
            if step is steps[0] or self.random.random() < 0.6:
                step()
        if self.random.random() < 0.6:
            self.pipeline(self.production, left, others)
            advice.await_hold(self.production)
            self.schedule()

    def retry(self):
        """An earlier job runs again, whole or as in a pipeline whose two `migrate` commands are jobs of their own."""
        region, release = self.earlier_job(lambda region, release: True)
        if not region:
            return False
        self.rerun(region, release, Mishap.NO_ROLLOUT if self.can_tell_retry(region) and self.random.random() < 0.7 else Mishap.NONE)

    def hotfix(self):
        """Branches from the release of a region that is behind, and deploys there first."""
        regions, head = self.production.regions, self.repository.release()
        behind = [region for region in regions if region.deployed.migrations < head.migrations and max(head.ids) not in region.deployed.ids]
        ahead = [region for region in regions if region.deployed.migrations == head.migrations and (region.instance or region.has_voted)]
        if not behind or not ahead:
            return False
        region = self.random.choice(behind)
        self.repository.git("switch", "-qc", "hotfix", region.deployed.commit)
        self.add_column()
        self.repository.commit("Fix parcels")
        self.releases += 1
        refused = self.job(self.production, region, fix := self.repository.release("hotfix"))
        assert not refused.passed, f"{fix} was deployed although another release has a migration with its number"
        assert re.search("(?i)give .* number", refused.output), f"the refusal of {fix} does not say what to do:\n{refused.output}"
        ((id, name, _),) = fix.migrations - region.deployed.migrations
        self.repository.git("mv", f"migrations/{id}_{name}.sql", f"migrations/{int(max(head.ids)) + 1:04}_{name}.sql")
        self.repository.commit("Renumber the migration")
        self.pipeline(self.production, self.repository.release("hotfix"), [region])
        self.repository.merge("hotfix")
        self.last_change = ""
        self.ship()

    def revert(self):
        """Of the last change, while its drop is pending. The schedule may still apply that drop before the revert is deployed."""
        if not self.last_change:
            return False
        before, head = self.repository.release(f"{self.last_change}^"), self.repository.release()
        if not self.pending(head) - before.migrations:
            return False
        self.repository.git("switch", "-qc", "change")
        self.repository.git("revert", "--no-edit", "--mainline", "1", self.last_change)
        self.amending_pull_request("Revert the change")
        if self.random.random() < 0.3:
            advice.await_hold(self.production)
            advice.run_schedule(self.production, self.recipe(), self.production.regions[0], head)
        self.ship()

    def failing_pre_deploy(self) -> None:
        self.repository.git("switch", "-qc", "change")
        file = self.add_column(" DEFAULT 1 / 0")
        self.pull_request("Add a column")
        self.releases += 1
        failed = self.job(self.production, self.production.regions[0], release := self.repository.release())
        if advice.repair_database(self.production, release, failed.output):
            failed = self.job(self.production, self.production.regions[0], release)
        assert not failed.passed and "division by zero" in failed.output, failed.output
        self.repository.git("switch", "-qc", "change")
        file.write_text(file.read_text().replace("1 / 0", "0"))
        self.amending_pull_request("Correct the default")
        self.ship()

    def failing_post_deploy(self) -> None:
        """A row violates a new constraint. That must not keep the next release from any region."""
        self.catch_up()
        id = -next(self._numbers)
        self.production.database.execute("INSERT INTO parcels (id) VALUES (%s)", [id])
        self.repository.git("switch", "-qc", "change")
        file = self.repository.new_migration(
            "forbid_id", f"ALTER TABLE parcels ADD CONSTRAINT {FAILING_CONSTRAINT}_{-id} CHECK (id <> {id});"
        )
        self.pull_request("Add a constraint")
        self.ship(everywhere=True)
        advice.await_hold(self.production)
        self.merge_change()
        self.ship(everywhere=True)
        advice.await_hold(self.production)
        failed = self.production.schedule(self.recipe(), self.production.regions[0], self.latest)
        assert not failed.passed, f"the schedule does not report the failure:\n{failed.output}"
        if self.random.random() < 0.5:
            self.production.database.execute("DELETE FROM parcels WHERE id = %s", [id])
        else:
            self.repository.git("switch", "-qc", "change")
            file.write_text(file.read_text().replace(";", " NOT VALID;"))
            self.amending_pull_request("Exempt the existing rows")
            self.ship(everywhere=True)
        self.catch_up()

    def new_environment(self) -> None:
        """A preview is built with a long hold, which must not delay it, and then gets one release."""
        preview = Environment(self.world, f"preview{next(self._numbers)}")
        try:
            preview.variables["SYZYGY_HOLD"] = "2h"
            self.pipeline(preview, self.latest, preview.regions)
            assert self.latest.ids <= preview.applied(), "a new environment has pending migrations"
            del preview.variables["SYZYGY_HOLD"]
            self.merge()
            self.pipeline(preview, self.latest, preview.regions)
            advice.finish_migrations(preview, self.recipe(), self.latest, self.latest)
        finally:
            preview.close()

    def failed_canary(self) -> None:
        """The schedule runs while the canary is up."""
        _, region, others = self.merge_drop()
        self.pipeline(self.production, self.latest, others)
        self.production.fail_canary(
            self.recipe(), region, self.latest, lambda: self.production.schedule(self.recipe(), region, self.latest)
        )
        self.leave_idle(region, others[0])

    def rollback_without_pipeline(self) -> None:
        before, region, others = self.merge_drop()
        self.pipeline(self.production, self.latest, [region])
        self.world.log(f"  an operator returns {region.name} to {before}")
        self.production.roll_out(region, before)
        self.pipeline(self.production, self.latest, others)
        self.leave_idle(region, others[0])

    def idle_turmoil(self) -> None:
        """An idle region fails to take a drop in every way, in random order, while the others are ready and schedules run.

        Each rollback runs a pipeline or an instance, and precedes the drop. Otherwise nothing promises that the old release can start.
        """
        production = self.production
        before, region, others = self.merge_drop()
        self.pipeline(production, self.latest, others)

        def schedule(where: Region, share: float = 1) -> None:
            if self.random.random() < share:
                production.schedule(self.recipe(), where, self.latest)

        def canary(scheduled: float) -> None:
            production.fail_canary(self.recipe(), region, self.latest, lambda: schedule(region, scheduled))

        def deploy_and_roll_back(with_pipeline: bool) -> None:
            self.pipeline(production, self.latest, [region])
            if not self.pending(self.latest):
                return
            if with_pipeline:
                self.pipeline(production, before, [region])
            else:
                self.world.log(f"  an operator returns {region.name} to {before}")
                production.roll_out(region, before)
                production.run_cron_job(region, before)
            if self.random.random() < 0.5:
                production.scale_to_zero(region)
                canary(0.5)

        moves = [lambda: canary(0), lambda: canary(1), lambda: deploy_and_roll_back(False), lambda: deploy_and_roll_back(True)]
        for move in self.random.sample(moves, len(moves)):
            if not self.pending(self.latest):
                break
            if self.random.random() < 0.3:
                production.wake(region)
            production.scale_to_zero(region)
            move()
            advice.await_hold(production)
            schedule(self.random.choice(production.regions))
            schedule(others[0])
        self.catch_up()

    def long_idle(self) -> None:
        """Nothing has run for longer than the hold when a drop is deployed. A rollback must still be possible for that long."""
        _, last, others = self.merge_drop()
        for region in self.production.regions:
            self.production.scale_to_zero(region)
        until = time.monotonic() + HOLD
        wait_until("the application has been idle for a whole hold", lambda: time.monotonic() > until)
        self.pipeline(self.production, self.latest, others)
        self.pipeline(self.production, self.latest, [last])
        if not self.pending(self.latest):
            (age,) = self.production.database.execute("SELECT clock_timestamp() - max(at) FROM syzygy.history").fetchone()
            window = time.monotonic() - age.total_seconds() - last.rolled_out_at
            assert window >= HOLD, f"the drop ran {window:.2f} s after the deployment, although the hold is {HOLD} s"
        self.catch_up()

    def old_cron_job(self) -> None:
        """It still has the previous image, and so restarts the hold. The operator must be able to find it."""
        before, region, _ = self.merge_drop()
        self.production.variables["SYZYGY_HOLD"] = "2h"
        self.pipeline(self.production, self.latest, self.production.regions)
        self.production.run_cron_job(region, before)
        said = advice.run_as_printed(self.production, self.latest, "syzygy status")
        assert re.search(rf"{before.commit[:7]}.* in {region.name}\b", said), f"status does not name what restarts the hold:\n{said}"
        del self.production.variables["SYZYGY_HOLD"]
        self.pipeline(self.production, self.latest, self.production.regions)
        self.catch_up()

    def outage(self) -> None:
        """The store is lost at a random moment of a drop's deployment, while one region may be idle. Each region votes again, and an operator resumes."""
        production = self.production
        _, region, others = self.merge_drop()
        regions = [region, *others]
        if self.random.random() < 0.5:
            production.scale_to_zero(self.random.choice(regions))
        moments, chosen = count(), self.random.randrange(2 * len(regions))

        def interrupt(environment: Environment) -> None:
            if next(moments) == chosen:
                self.outages.stop_daemon(environment, loses_store=True)

        usual, self.world.interrupt = self.world.interrupt, interrupt
        self.pipeline(production, self.latest, regions)
        self.world.interrupt = usual
        production.has_lost_store = True
        self.pipeline(production, self.latest, regions)
        resumed = production.shell(self.latest, "syzygy presence gate --resume --store-lost --reason 'nothing was paused'")
        assert resumed.code == 0, resumed.err
        self.catch_up()
        production.has_lost_store = False

    def catch_up(self) -> None:
        """The latest release reaches every region, and its migrations are applied."""
        regions = self.production.regions
        self.pipeline(self.production, self.latest, [region for region in regions if region.deployed != self.latest])
        advice.finish_migrations(self.production, self.recipe(), self.latest, self.repository.release())
        self.repository.remove_checkouts(but={self.latest})
