"""What happens to a release. Each function takes the job that would apply a stage, asserts that its event took place, and ends that stage."""

import copy
import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from ..support.daemon import get_json
from ..support.processes import Process, wait_until
from ..support.repository import advice
from ..support.site import LEASE
from .breakpoints import Breakpoint, at_commit, at_second_batch
from .ledger import Ledger
from .releases import BONUS, OLD_ROWS, Change, Release
from .team import PRE_DEPLOY, REGIONS, SCHEDULED, Job, Team

EXIT_REFUSED, EXIT_DATABASE, EXIT_FAILED, EXIT_HELD = 65, 66, 80, 86
PAUSE = ("presence", "gate", "--pause", "--reason", "an incident")
RESUME = ("presence", "gate", "--resume", "--reason", "it is over")
ROUND_TRIPS_LATER = 20  # fewer than the next tenant's step takes


def _steps(job: Job) -> tuple[str, ...]:
    return job.release.pre_steps if job.arguments == PRE_DEPLOY else job.release.post_steps


def _half_way(team: Team, step: str) -> Breakpoint:
    """At least one tenant has the step, and the last has not begun it."""
    return at_commit(team.fleet, team.rng.choice(team.fleet.tenants[:-1]), step, executed=True)


def _anywhere(team: Team, job: Job) -> Breakpoint:
    step, executed = team.rng.choice(_steps(job)), team.rng.random() < 0.5
    tenant = team.rng.choice(team.fleet.tenants[:-1])
    if job.release.change is Change.BACKFILL and step in job.release.post_steps:
        return at_second_batch(_tenant_with_old_rows(team), executed)
    later = team.rng.randint(1, ROUND_TRIPS_LATER)
    return team.rng.choice(
        [
            at_commit(team.fleet, team.fleet.lead, step, executed),
            at_commit(team.fleet, tenant, step, executed),
            at_commit(team.fleet, tenant, step, executed, later),
        ]
    )


def _tenant_with_old_rows(team: Team) -> str:
    return team.rng.choice([tenant for tenant, ledger in team.application.ledgers.items() if 1 in ledger.rows])


def _assert_half_way(team: Team, step: str) -> list[str]:
    having = team.having(step)
    assert set() < set(having) - {team.fleet.lead} < set(team.fleet.tenants), f"{step} is not half-way: {having} have it"
    return having


def _ends_or_waits(process: Process) -> None:
    wait_until("the command ends, or says that it waits", lambda: not process.running() or "waiting for" in process.output())


def _is_applying(team: Team) -> bool:
    site = team.fleet.site
    target = get_json(f"{site.daemon.url}/v1/targets/{site.target}")["target"]
    return any(round_["state"].endswith("APPLYING") for round_ in target.get("rounds", []))


def undisturbed(team: Team, job: Job) -> None:
    team.run(job)


def killed_applier(team: Team, job: Job) -> None:
    """Both regions then rerun the job at once."""
    with team.stopped(job.plus("--lease", LEASE), _anywhere(team, job)):
        team.application.burst()
        assert _is_applying(team), "the daemon has no applier"
    wait_until("the applier's lease expires", lambda: not _is_applying(team))
    team.check()
    for rerun in [team.start(job), team.start(job.elsewhere())]:
        assert team.wait(rerun) == 0, "a rerun has failed"


def frozen_applier(team: Team, job: Job) -> None:
    """The other region takes over. The first then wakes up, and its delayed message arrives."""
    with team.stopped(job.plus("--lease", LEASE), _anywhere(team, job)) as frozen:
        frozen.freeze()
        team.check()
        if "--post-deploy" in job.arguments:  # a vote does not wait for another region's applier
            wait_until("the applier's lease expires", lambda: not _is_applying(team))
        team.run(job.elsewhere().plus("--on-blocked", "terminate"))
        assert team.having(_steps(job)[-1]) == list(team.fleet.databases), "the other region has not finished the stage"
        frozen.resume()
        assert team.wait(frozen.process) >= 0, "the frozen applier has crashed"


@contextmanager
def _broken_tenant(team: Team) -> Iterator[str]:
    """An event trigger rejects the schema changes of a tenant that is not the last."""
    tenant = team.rng.choice(team.fleet.tenants[:-1])
    team.fleet.administer(
        tenant,
        f"""CREATE FUNCTION public.reject() RETURNS event_trigger LANGUAGE plpgsql AS
              $$ BEGIN IF current_schema() = $name${tenant}$name$ THEN RAISE 'out of order'; END IF; END $$;
            CREATE EVENT TRIGGER reject ON ddl_command_start WHEN TAG IN ('ALTER TABLE', 'CREATE INDEX') EXECUTE FUNCTION public.reject()""",
    )
    yield tenant
    team.fleet.administer(tenant, "DROP FUNCTION public.reject() CASCADE")


def failing_tenant(team: Team, job: Job) -> None:
    step, *later = _steps(job)
    with _broken_tenant(team) as tenant:
        assert re.search(rf"{re.escape(tenant)}.*out of order", team.run(job, EXIT_FAILED).err), f"the error does not name {tenant}"
        assert set(team.fleet.tenants) - set(team.having(step)) == {tenant}, "not every other tenant was tried"
        assert tenant in team.run(job.elsewhere(), EXIT_FAILED).err, f"the other region is not told of {tenant}"
        assert not any(map(team.having, later)), "a later step has run"
        usable = team.old if job.arguments == PRE_DEPLOY else team.new
        assert team.check() == [usable], f"can-deploy should approve only {usable.name}"
        team.run(Job(usable, job.region, PRE_DEPLOY))
        team.sign_up(usable)
    team.run(job)


def retreat_after_failure(team: Team, job: Job) -> None:
    """The team takes back a step that only some tenants have, as the error advises. It then tries again."""
    step = _steps(job)[0]
    with _broken_tenant(team):
        failed = team.run(job, EXIT_FAILED)
    for schema in _assert_half_way(team, step):
        team.undone[schema][step] += 1
    team.follow(advice(failed, "syzygy (?:abandon|migrate --revert-to)"))
    assert not team.having(step), f"{step} was not taken back everywhere"
    team.check()
    team.run(job)


def abandon_beside_frozen_applier(team: Team, job: Job) -> None:
    """Every tenant has a step of the rename, and its commit in the lead arrives after `abandon`."""
    migration = job.release.pre_steps[0]
    with team.stopped(
        job.plus("--lease", LEASE), at_commit(team.fleet, team.fleet.lead, team.rng.choice(_steps(job)), executed=False)
    ) as frozen:
        frozen.freeze()
        for step in _steps(job):
            for schema in team.having(step):
                team.undone[schema][step] += 1
        assert set(team.having(migration)) >= set(team.fleet.tenants), "the lead is not the last"
        team.operate("abandon", migration, "--ignore-gate", "--reason", "the pipeline hangs")
        frozen.deliver()
    team.sign_up(team.old)
    assert not team.having(migration), "an abandoned step is applied"
    assert team.check() == [team.old], "the abandoned release is approved"
    team.run(job)


def sign_up_during_run(team: Team, job: Job) -> None:
    """The applier has listed the tenants before this one exists."""
    step = _steps(job)[-1]
    point = team.rng.choice([_half_way(team, step), at_commit(team.fleet, team.fleet.lead, step, executed=False)])
    with team.stopped(job, point) as applier:
        tenant = team.list_tenant()
        sign_up = team.start(team.sign_up_job(team.application.instances[0].release, tenant))
        _ends_or_waits(sign_up)
        applier.resume()
        assert team.wait(sign_up) == 0, "the sign-up has failed"
        team.application.open_tenant(Ledger(tenant))
        assert team.wait(applier.process) == 0, "the applier has failed"


def run_during_sign_up(team: Team, job: Job) -> None:
    """The sign-up has read the lead before the stage begins."""
    tenant = team.list_tenant()
    point = at_commit(team.fleet, tenant, team.rng.choice(team.fleet.applied(team.fleet.lead)), executed=team.rng.random() < 0.5)
    with team.stopped(team.sign_up_job(team.application.instances[0].release, tenant), point) as sign_up:
        applier = team.start(job)
        _ends_or_waits(applier)
        sign_up.resume()
        assert team.wait(sign_up.process) == 0, "the sign-up has failed"
    team.application.open_tenant(Ledger(tenant))
    assert team.wait(applier) == 0, "the applier has failed"


def killed_sign_up(team: Team, job: Job) -> None:
    """The stage finds a tenant that lacks steps of earlier releases."""
    tenant = team.list_tenant()
    sign_up = team.sign_up_job(team.old, tenant)
    with team.stopped(sign_up, at_commit(team.fleet, tenant, team.rng.choice(team.fleet.applied(team.fleet.lead)), executed=False)):
        assert team.fleet.applied(tenant) != team.fleet.applied(team.fleet.lead), "the sign-up has finished"
    team.run(job)
    team.run(sign_up)
    team.application.open_tenant(Ledger(tenant))


def deleted_tenant(team: Team, job: Job) -> None:
    """The applier has listed the last tenant, which is deleted before its turn, or just before the request that would commit its step."""
    team.sign_up(team.application.instances[0].release)
    tenant, step = team.fleet.tenants[-1], team.rng.choice(_steps(job))
    points = [_half_way(team, step), at_commit(team.fleet, tenant, step, executed=False)]
    with team.stopped(job, team.rng.choice(points)) as applier:
        team.application.close_tenant(tenant)
        team.fleet.delete_tenant(tenant)
        applier.resume()
        assert team.wait(applier.process) == 0, "a deleted tenant has failed the release"


def stopped_shard(team: Team, job: Job) -> None:
    """The second server is down. That holds the stage, but not the pipeline of the release that runs."""
    away = [tenant for tenant in team.fleet.tenants if team.fleet.databases[tenant].server is team.second_server]
    ledgers = [team.application.close_tenant(tenant) for tenant in away]
    team.second_server.stop()
    running = Job(team.application.instances[0].release, job.region, PRE_DEPLOY)
    assert away[0] in team.run(running).err, f"there is no warning about {away[0]}"
    assert "Repair" not in team.run(job, EXIT_DATABASE).err, "an outage is blamed on a tenant"
    assert _steps(job)[0] not in team.fleet.applied(team.fleet.lead), "the lead has gone on without the shard"
    team.run(running.elsewhere())
    team.application.burst()
    team.second_server.start()
    team.application.reconnect()
    for ledger in ledgers:
        team.application.open_tenant(ledger)
    team.check()
    team.run(job)


def rollback_between_stages(team: Team, job: Job) -> None:
    team.pipeline(team.new, job.region)
    team.sign_up(team.new)
    team.pipeline(team.old, job.region)
    assert all(instance.release is team.old for instance in team.application.instances)
    team.sign_up(team.old)
    team.run(job._replace(arguments=SCHEDULED))
    assert team.check() == [team.old, team.new], "a release is refused between the stages"
    team.run(job)


def straggler(team: Team, job: Job) -> None:
    """Every region has voted, but an instance of the old release still runs."""
    instance = team.application.start(team.old, job.region)
    team.run(job)
    team.check()
    assert not team.having(_steps(job)[0]), "a post-deploy step has run beside the old release"
    team.application.stop(instance)
    team.run(job)


def hold(team: Team, job: Job) -> None:
    assert "The hold ends" in team.run(job.plus("--hold", "2h")).err
    team.sign_up(team.new)
    team.run(job.elsewhere()._replace(arguments=SCHEDULED))
    assert not team.having(_steps(job)[0]), "a post-deploy step has run during the hold"
    assert team.old in team.check(), "the old release is refused during the hold"
    team.run(job.plus("--hold", "0"))


def _pause_half_way(team: Team, job: Job, step: str) -> list[str]:
    """Returns the schemas that have the step."""
    with team.stopped(job, _half_way(team, step)) as applier:
        having = _assert_half_way(team, step)
        team.operate(*PAUSE)
        applier.resume()
        assert team.wait(applier.process) == 0, "a pause has failed the pipeline"
    team.run(job.elsewhere()._replace(arguments=SCHEDULED))
    team.run(job._replace(arguments=PRE_DEPLOY))
    assert team.having(step) == having, f"{step} has run during the pause"
    return having


def pause(team: Team, job: Job) -> None:
    _pause_half_way(team, job, team.rng.choice(_steps(job)))
    team.sign_up(team.new)
    team.check()
    team.operate(*RESUME)
    team.run(job._replace(arguments=SCHEDULED))


def rollback_during_drop(team: Team, job: Job) -> None:
    """As docs/undo.md describes it. The revert may be killed too. In the end, the drop ships after all."""
    (drop,) = _steps(job)
    if team.rng.random() < 0.5:
        _pause_half_way(team, job, drop)
    else:
        with team.stopped(job.plus("--lease", LEASE), _half_way(team, drop)):
            pass
    having = _assert_half_way(team, drop)
    assert team.check() == [team.new], "the old release is approved during the drop"
    revert = job._replace(arguments=(*PRE_DEPLOY, "--revert-to", job.release.pre_steps[-1]))
    if team.rng.random() < 0.5:
        with team.stopped(revert.plus("--lease", LEASE), at_commit(team.fleet, having[1], drop, executed=True)):
            team.happened["killed reverts"] += 1
        team.run(job.elsewhere()._replace(arguments=SCHEDULED), EXIT_HELD)
        assert having[1] not in team.having(drop), "a scheduled run has repeated the drop"
        assert team.check() == [team.new], "the old release is approved during the revert"
    reverted = team.run(revert)
    assert not team.having(drop), "the revert has left a schema out"
    for schema in having:
        team.undone[schema][drop] += 1
    for restore in re.findall(r"syzygy dropped restore .*", reverted.err):
        team.follow(restore)
    assert team.old in team.check(), "the old release is refused after the revert"
    for region in REGIONS:
        team.pipeline(team.old, region)
    team.sign_up(team.old)
    team.operate(*RESUME)
    for region in REGIONS:
        team.run(job._replace(arguments=SCHEDULED))
        assert not team.having(drop), "the drop has run again beside the old release"
        team.pipeline(team.new, region)


def withdrawal(team: Team, job: Job) -> None:
    """The team rolls back, and withdraws a drop that is pending, or a rename that it must first abandon."""
    good, faulty = team.old, team.new
    migration = max(faulty.migrations)
    team.operate(*PAUSE)
    team.run(job)
    for region in REGIONS:
        team.pipeline(good, region)
    team.write(Release(faulty.number + 1, good.columns, {}))
    team.operate("withdraw", migration, "--reason", "the old column is still needed")
    team.merge()
    del team.migrations[migration]
    team.steps = [step for step in team.steps if not step.startswith(f"{migration}+")]
    if faulty.change is Change.RENAME:
        refused = team.run(Job(team.new, job.region, PRE_DEPLOY), EXIT_REFUSED)
        team.follow(advice(refused, "syzygy abandon"))
        assert not team.having(migration), "abandon has left a schema out"
        for schema in team.fleet.databases:
            team.undone[schema].update(faulty.pre_steps)
    team.sign_up(good)
    for region in REGIONS:
        team.pipeline(team.new, region)
    team.operate(*RESUME)
    team.operate(*SCHEDULED)
    assert team.fleet.having(faulty.old_column) == list(team.fleet.databases), "the withdrawn migration has run"


def restored_tenant(team: Team, job: Job) -> None:
    """After the stage, one schema is replaced by its dump from before. Its ledger goes back with it."""
    tenant = _tenant_with_old_rows(team)
    database, last_step = team.fleet.databases[tenant], team.fleet.applied(tenant)[-1]
    with team.application.lock:
        ledger = copy.deepcopy(team.application.ledgers[tenant])
        dump = subprocess.check_output([database.server.program("pg_dump"), "--schema", f'"{tenant}"', database.url])
    team.run(job)
    team.application.close_tenant(tenant)
    team.fleet.sql(tenant, f'DROP SCHEMA "{tenant}" CASCADE')
    subprocess.check_output([database.server.program("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", database.url], input=dump)
    refused = team.run(job, EXIT_REFUSED)
    team.follow(advice(refused, "syzygy history adopt").replace("--at ID", f"--at {last_step}"))
    team.undone[tenant].update(_steps(job))
    team.run(job)
    team.application.open_tenant(ledger)


def killed_worker(team: Team, worker: Job) -> None:
    tenant = _tenant_with_old_rows(team)
    with team.stopped(worker.plus("--lease", LEASE), at_second_batch(tenant, executed=team.rng.random() < 0.5)):
        states = team.fleet.sql(tenant, f"SELECT DISTINCT points / {BONUS} FROM users WHERE id <= {OLD_ROWS}")
        assert len(states) == 2, f"the backfill of {tenant} is not half-way"
        team.application.burst()
    team.run(worker.elsewhere())


class Disturbance(NamedTuple):
    play: Callable[[Team, Job], None]
    changes: tuple[Change, ...] = tuple(Change)  # to which it applies


_FOREGROUND = (Change.RENAME, Change.DROP, Change.BACKFILL)
_DESTRUCTIVE = (Change.RENAME, Change.DROP)
_IN_BOTH_STAGES = (
    killed_applier,
    frozen_applier,
    sign_up_during_run,
    run_during_sign_up,
    killed_sign_up,
    restored_tenant,
    deleted_tenant,
    stopped_shard,
)
BEFORE_DEPLOYMENT = (
    Disturbance(abandon_beside_frozen_applier, (Change.RENAME,)),
    *map(Disturbance, (*_IN_BOTH_STAGES, failing_tenant, retreat_after_failure, rollback_between_stages)),
)
AFTER_DEPLOYMENT = (
    *(Disturbance(play, _FOREGROUND) for play in (*_IN_BOTH_STAGES, pause)),
    Disturbance(killed_applier, (Change.BACKFILL,)),
    Disturbance(undisturbed, (Change.BACKGROUND,)),
    Disturbance(hold),
    Disturbance(straggler),
    Disturbance(failing_tenant, _DESTRUCTIVE),
    Disturbance(rollback_during_drop, (Change.DROP,)),
    Disturbance(withdrawal, (Change.DROP,)),
    Disturbance(withdrawal, (Change.RENAME,)),
)
