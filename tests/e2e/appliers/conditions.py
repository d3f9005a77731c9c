"""What happens around a migration. Each condition starts the tool at least once, and holds it at known points instead of racing it."""

import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from ..support.pooler import Pooler
from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import SLOWNESS, ScratchDirectory, wait_until
from .changes import PARTITIONS
from .scene import STALL_SECONDS, Outcome, Scene

Condition = Callable[[Scene], None]

READ = "SELECT FROM orders"
WRITE = "UPDATE orders SET buyer = buyer WHERE id = 100"
ROLE_TIMEOUT = 2 * SLOWNESS  # seconds
_BRIEFLY = "PERFORM pg_sleep(0.03 + random() * 0.04)"


def quiet(scene: Scene) -> None:
    scene.start()


# ---- vacuum


def _start_slow_vacuum(scene: Scene, options: str = "") -> None:
    """The worker would take minutes. So would an ANALYZE that the table's first rows have made due, and the vacuum would wait for that."""
    scene.execute(
        "ALTER TABLE orders SET (autovacuum_analyze_threshold = 1000000, "
        f"fillfactor = 10, autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1{options}); "
        "INSERT INTO orders SELECT n, 1, n FROM generate_series(101, 20000) n"
    )


def _vacuum_workers(scene: Scene) -> list[int]:
    workers = "SELECT pid FROM pg_stat_progress_vacuum WHERE datname = current_database() AND relid = 'orders'::regclass"
    return list(wait_until("autovacuum works on the table", lambda: scene.administer(workers)))


def autovacuum(scene: Scene) -> None:
    _start_slow_vacuum(scene)
    _vacuum_workers(scene)
    scene.serve(f"PERFORM FROM orders WHERE id = 1; COMMIT; {_BRIEFLY}")
    scene.start()


def wraparound_vacuum(scene: Scene) -> None:
    _start_slow_vacuum(scene, ", autovacuum_enabled = false, autovacuum_freeze_max_age = 100000")
    scene.administer("DO $$ BEGIN WHILE txid_current() < 100100 LOOP COMMIT; END LOOP; END $$")
    scene.administer("UPDATE pg_class SET relfrozenxid = '3' WHERE oid = 'orders'::regclass")
    (worker,) = _vacuum_workers(scene)
    run = scene.start()
    scene.until_waiting()
    scene.request(READ)
    if scene.tool.is_syzygy:
        wait_until("the tool names the cause, or ends", lambda: "wraparound" in run.output() or not run.running())
    assert _vacuum_workers(scene) == [worker]
    scene.administer("UPDATE pg_class SET reloptions = NULL WHERE oid = 'orders'::regclass")
    scene.administer(f"SELECT pg_terminate_backend({worker})")


# ---- the application's locks


def never_idle(scene: Scene) -> None:
    scene.serve(*[f"PERFORM FROM orders; {_BRIEFLY}"] * 3)
    scene.start()


def requests_read_and_then_write(scene: Scene) -> None:
    """A request writes only at the worst moment: while the tool waits for the table. That makes the outcome certain."""
    is_awaited = "EXISTS (SELECT FROM pg_locks WHERE relation = 'orders'::regclass AND mode = 'AccessExclusiveLock' AND NOT granted)"
    scene.serve(
        *[f"PERFORM FROM orders; {_BRIEFLY}; IF {is_awaited} THEN UPDATE orders SET buyer = 1 WHERE id = {n}; END IF" for n in (1, 2, 3)]
    )
    scene.start()


def opposite_order(scene: Scene) -> None:
    scene.set_for_owner(deadlock_timeout="1min")  # so the victim of a deadlock is always a request
    scene.set_for_application("deadlock_timeout", f"{STALL_SECONDS / 2}s")
    scene.serve(*[f"PERFORM FROM customers; {_BRIEFLY}; PERFORM FROM orders"] * 3)
    scene.start()


def busy_partitions(scene: Scene) -> None:
    """Each partition is free within the lock timeout, but all of them in turn take longer than a request may wait."""
    awaited = "EXISTS (SELECT FROM pg_locks WHERE relation = 'events_{}'::regclass AND NOT granted)"
    readers = (
        f"PERFORM FROM events_{n}; PERFORM pg_sleep(0.1); IF {awaited.format(n)} THEN PERFORM pg_sleep({STALL_SECONDS / 5}); END IF"
        for n in range(PARTITIONS)
    )
    scene.serve(*readers, f"PERFORM FROM events WHERE id = 1; COMMIT; {_BRIEFLY}")
    scene.start(lock_timeout=STALL_SECONDS / 3, patience=2 * STALL_SECONDS)


def _start_behind_obstacle(scene: Scene) -> None:
    scene.start()
    scene.until_waiting()
    scene.request(READ)


def long_report(scene: Scene) -> None:
    with scene.transaction(READ):
        _start_behind_obstacle(scene)


def pg_dump(scene: Scene) -> None:
    """The dump stands still while nobody reads its output."""
    scene.execute("UPDATE orders SET note = repeat('x', 50000)")
    url = scene.server.url_of(scene.database, SUPERUSER)
    with subprocess.Popen([Postgres.program("pg_dump"), url], stdout=subprocess.PIPE) as dump:
        assert dump.stdout is not None and dump.stdout.read(1)
        _start_behind_obstacle(scene)
        dump.communicate()
    assert dump.returncode == 0


def endless_report(scene: Scene) -> None:
    with scene.transaction(READ):
        scene.run(patience=5 * SLOWNESS)


def writes_during_build(scene: Scene) -> None:
    with scene.at_gate():
        scene.request("UPDATE events SET id = id")


# ---- the role's settings


def idle_timeouts(scene: Scene) -> None:
    scene.set_for_owner(idle_in_transaction_session_timeout=f"{ROLE_TIMEOUT}s", idle_session_timeout=f"{ROLE_TIMEOUT}s")
    with scene.transaction(READ):
        _start_behind_obstacle(scene)
        if scene.harm is Outcome.HOLDS:
            scene.administer(f"SELECT pg_sleep({ROLE_TIMEOUT + 0.5})")


def _outlast(scene: Scene, setting: str, port: int = 0) -> None:
    scene.set_for_owner(**{setting: f"{ROLE_TIMEOUT}s"})
    with scene.at_gate(port=port):
        scene.until("outlasts the timeout", f"wait_event = 'PgSleep' AND query_start < now() - interval '{ROLE_TIMEOUT + 0.5}s'")


def statement_timeout(scene: Scene) -> None:
    _outlast(scene, "statement_timeout")


def transaction_timeout(scene: Scene) -> None:
    _outlast(scene, "transaction_timeout")
    assert "was lost" not in scene.runs[-1].output() or not scene.tool.is_syzygy, scene.said()


def statement_timeout_behind_a_proxy(scene: Scene) -> None:
    """Like Neon's proxy, PgBouncer in session mode announces a process ID of its own."""
    users = Path(scene.cleanup.enter_context(closing(ScratchDirectory("users"))).path, "users")
    users.parent.chmod(0o755)
    users.write_text(f'"{scene.owner}" ""\n')
    proxy = scene.cleanup.enter_context(closing(Pooler(scene.server, pool_mode="session", auth_file=str(users))))
    _outlast(scene, "statement_timeout", proxy.port)


def lock_timeout(scene: Scene) -> None:
    scene.set_for_owner(lock_timeout="100ms")
    with scene.transaction(WRITE):
        scene.start()
        scene.until_waiting()


def repeatable_read(scene: Scene) -> None:
    scene.set_for_owner(default_transaction_isolation="repeatable read")
    with scene.at_gate():
        scene.request(WRITE)


def connection_limit(scene: Scene) -> None:
    scene.administer(f"ALTER ROLE {scene.owner} CONNECTION LIMIT 0")
    scene.start()
    refusal = f'too many connections for role "{scene.owner}"'
    wait_until("a connection is refused", lambda: refusal in Path(scene.server.log).read_text(errors="replace"))
    scene.administer(f"ALTER ROLE {scene.owner} CONNECTION LIMIT -1")


def no_privilege_for_the_fence(scene: Scene) -> None:
    scene.administer(f"DROP SCHEMA IF EXISTS syzygy CASCADE; REVOKE CREATE ON DATABASE {scene.database} FROM {scene.owner}")
    long_report(scene)


# ---- a synchronous standby


@contextmanager
def _without_standby(scene: Scene) -> Iterator[None]:
    """The standby disappears while the migration runs, and returns afterwards. The server's other sessions commit locally."""

    def name_standbys(names: str) -> None:
        scene.administer(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
        scene.administer("SELECT pg_reload_conf()")

    scene.set_for_owner(synchronous_commit="on")
    scene.cleanup.callback(name_standbys, "")
    standby = scene.cleanup.enter_context(closing(ScratchDirectory("wal")))
    receiver = [
        Postgres.program("pg_receivewal"),
        "--synchronous",
        "--no-loop",
        "-D",
        standby.path,
        "-d",
        scene.server.url_of("postgres", SUPERUSER),
    ]
    with subprocess.Popen(receiver, stderr=subprocess.DEVNULL) as process:
        try:
            name_standbys("pg_receivewal")
            wait_until("the standby is synchronous", lambda: scene.administer("SELECT sync_state FROM pg_stat_replication") == ["sync"])
            with scene.at_gate():
                process.kill()
                process.wait()
        finally:
            process.kill()
    scene.until("waits for the standby", "wait_event = 'SyncRep'")
    if not scene.runs[-1].running():  # a failover would lose the change
        scene.harm = Outcome.MISLEADS
    yield
    name_standbys("")


def absent_standby(scene: Scene) -> None:
    with _without_standby(scene):
        scene.request(READ)


def sigterm_without_standby(scene: Scene) -> None:
    with _without_standby(scene):
        scene.interrupt()
    scene.rerun()


# ---- a stopped or frozen tool


def sigterm_in_a_lock_wait(scene: Scene) -> None:
    with scene.transaction(READ):
        scene.start()
        scene.until_waiting()
        scene.interrupt()
    scene.rerun()


def sigterm(scene: Scene) -> None:
    with scene.at_gate():
        scene.interrupt()
    scene.rerun()


def frozen_in_a_transaction(scene: Scene) -> None:
    with scene.at_gate() as run:
        run.popen.send_signal(signal.SIGSTOP)
    scene.request(READ, STALL_SECONDS + 1)
    run.popen.send_signal(signal.SIGCONT)


def frozen_in_an_index(scene: Scene) -> None:
    """A second run may terminate a lost applier, but leaves this one alone until it freezes. A third gives up, and a fourth takes over."""
    with scene.at_gate() as first:
        scene.request(WRITE)
        if not scene.tool.is_syzygy:
            return
        building = scene.sessions("wait_event = 'PgSleep'")
        second = scene.start(terminates=True)
        wait_until("the second run waits", lambda: "waiting" in second.output() or "applying" in second.output() or not second.running())
        scene.interrupt()
        assert scene.sessions("wait_event = 'PgSleep'") == building, scene.said()
        first.popen.send_signal(signal.SIGSTOP)
    assert scene.run(patience=1) != 0, scene.said()
    scene.start(terminates=True)


# ---- rows that the change rejects


def _fail_and_repair(scene: Scene, write: str, repair: str) -> None:
    """After the failure, the running release can still make that write."""
    assert scene.run() != 0, scene.said()
    scene.request(write)
    scene.execute(repair)
    scene.rerun()


def duplicates(scene: Scene) -> None:
    scene.execute("INSERT INTO orders VALUES (101, 1, 1)")
    _fail_and_repair(scene, "INSERT INTO orders VALUES (102, 1, 2)", "DELETE FROM orders WHERE id > 100")


def invalid_index(scene: Scene) -> None:
    """As a killed build leaves it."""
    scene.execute("CREATE UNIQUE INDEX one_total ON orders (total)")
    scene.administer("UPDATE pg_index SET indisvalid = false, indisready = false WHERE indexrelid = 'one_total'::regclass")
    scene.start()


def missing_parent(scene: Scene) -> None:
    _fail_and_repair(scene, "INSERT INTO orders (id, buyer, total) VALUES (101, 1, 1)", "INSERT INTO customers VALUES (2)")
