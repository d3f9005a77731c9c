"""The operator. It knows what each region has deployed, and otherwise does only what a message says."""

import re
from typing import Callable

from ..support.processes import wait_until
from .environment import APPLIED_BUT_WITHDRAWN, Environment, Region
from .recipes import Recipe
from .repository import Release, Repository

ATTEMPTS = 4


def with_reason(command: str) -> str:
    return command.replace('"..."', "'the message says so'")


def run_as_printed(environment: Environment, release: Release, command: str) -> str:
    environment.world.log(f"  the operator runs, in {release}: {command}")
    done = environment.shell(release, with_reason(command))
    environment.world.log("\n".join(f"    {line}" for line in (done.out + done.err).splitlines()))
    environment.check_promises()
    return done.out + done.err


def follow_job(environment: Environment, recipe: Recipe, region: Region, run: Callable[[], str]) -> None:
    """Runs something that ends with a `migrate --post-deploy` in the region, and acts on what that says."""
    said, deployed = run(), region.deployed.commit
    if region.scaled_to_zero and (exempt := re.search(r"no instances on purpose, first run: (.*)", said)):
        run_as_printed(environment, region.deployed, exempt[1])
    elif environment.has_lost_store and (confirm := re.search(r"syzygy presence confirm-gone --unreported.*", said)):
        run_as_printed(environment, region.deployed, confirm[0])
    elif re.search(rf"To deploy {deployed} in {region.name}, run its whole pipeline", said):
        follow_job(environment, recipe, region, lambda: environment.deploy(recipe, region, region.deployed).output)
    elif f"rerun this command once an instance of {deployed} has started there" in said:
        environment.wake(region)
        run()


def repair_database(environment: Environment, release: Release, said: str) -> bool:
    """Undoes a drop that was applied although the release withdraws it. False if the job has failed for another reason."""
    if APPLIED_BUT_WITHDRAWN not in said:
        return False
    column, command = re.search(r"_drop_(\w+)\.sql: .*\n.*Undo its changes here by hand.* Then run: (.*)", said).groups()
    environment.database.execute(f"ALTER TABLE parcels ADD COLUMN {column} int")
    run_as_printed(environment, release, command)
    return True


def follow_check(repository: Repository, said: str, applied: set[str]) -> None:
    """For a branch that has deleted or edited merged migrations: withdraws or corrects those that are pending, and restores the others."""
    for id, problem in re.findall(r"migrations/(\d+)_\w+\.sql: error: this migration is already on main(.*(?:\n  .*)+)", said):
        command = re.search(r"git checkout [^)\n]*\.sql" if id in applied else r"syzygy withdraw .*", problem)
        assert command, f"check does not say what to do about {id}:\n{said}"
        done = repository.shell(with_reason(command[0]))
        assert done.code == 0, f"{command[0]}:\n{done.out}{done.err}"


def follow_status(environment: Environment, recipe: Recipe, head: Release) -> None:
    """Runs each command that `status` prints for a region, if its condition is true."""
    said = run_as_printed(environment, head, "syzygy status")
    for name, condition, command in re.findall(r"^  (\w+) (.*) in that release's checkout:\n +(.*)", said, re.MULTILINE):
        region = environment.region(name)
        command = command.replace("RELEASE", region.deployed.commit)
        if region.deployed.commit not in command:
            continue
        if "has started there" in condition:
            environment.wake(region)
        follow_job(environment, recipe, region, lambda: run_as_printed(environment, region.deployed, command))


def run_schedule(environment: Environment, recipe: Recipe, region: Region, head: Release) -> None:
    follow_job(environment, recipe, region, lambda: environment.schedule(recipe, region, head).output)


def await_hold(environment: Environment) -> None:
    wait_until("the hold ends", lambda: not environment.is_on_hold())


def finish_migrations(environment: Environment, recipe: Recipe, release: Release, head: Release) -> None:
    """Every region has deployed `release`. The schedule, which runs on `head`, must now apply the rest of its migrations."""
    for _ in range(ATTEMPTS):
        for region in environment.regions:
            if release.ids <= environment.applied():
                return
            await_hold(environment)
            run_schedule(environment, recipe, region, head)
        if not release.ids <= environment.applied():
            follow_status(environment, recipe, head)
    raise AssertionError(f"{sorted(release.ids - environment.applied())} stay pending, although every region has deployed {release}")
