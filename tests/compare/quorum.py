"""django-syzygy's quorum on a cache, and as a round of Syzygy, in the same situations: one table, printed by ./dev compare.

Every party is a `manage.py migrate` process on a real PostgreSQL. What is told of each situation is read from the exit codes and from the
database. Four faults are counted:

- TWICE: a migration took effect more than once
- LIE: a process ended well, and what it was to apply is not there
- early: something was applied though a party was missing
- late: a process failed, or ran into its timeout, though all that it needed was there
"""

import signal
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Callable, Dict, Iterable, List, NamedTuple, Tuple, Type, Union

from tests.e2e.django.shop import FILL, INITIAL, PARTIES, STEPS, Shop
from tests.e2e.support.daemon import Daemon
from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import Process
from tests.e2e.support.redis import Redis

PATIENCE = "30"  # seconds that a party waits before its pipeline gives up
AT_ONCE = 6  # situations: more than that, and processes start so late that it is another situation
SLOW = {"SHOP_SQL": "SELECT pg_sleep(3)"}
Processes = Union[Dict[str, Process], Iterable[Process]]


class Place:
    """Where the parties of one situation meet."""

    def __init__(self, postgres: Postgres) -> None:
        self.postgres, self.daemon, self.redis = postgres, Daemon(), Redis()

    def close(self) -> None:
        self.redis.close()
        self.daemon.close()


class Contestant(Shop):
    name = "rounds of Syzygy"

    def __init__(self, place: Place, steps: "Dict[str, str] | None" = None, database: str = "", target: str = "") -> None:
        super().__init__(place.daemon, place.postgres, steps, database, target)
        self.place = place

    def migrate(self, party: str, *arguments: str, quorum: int = 3, before: "tuple[str, ...]" = (), **environment: str) -> Process:
        waits = ("--quorum-timeout", PATIENCE) if quorum else ()
        return super().migrate(party, *arguments, *waits, quorum=quorum, before=before, **environment)

    def another(self, steps: "Dict[str, str] | None" = None, **more: str) -> "Contestant":
        return type(self)(self.place, steps, **more)

    def restart_the_meeting_place(self) -> None:
        self.place.daemon.kill()
        time.sleep(1)  # it stays away for a while: what is compared
        self.place.daemon.start()


class Cache(Contestant):
    name = "CacheQuorum on Redis"
    waiting, elected = "Waiting for pre-migrate quorum", "Reached pre-migrate quorum, proceeding"

    def environment(self, party: str) -> Dict[str, str]:
        return {**super().environment(party), "SHOP_APPS": "syzygy", "SHOP_CACHE": self.place.redis.url}

    def restart_the_meeting_place(self) -> None:
        self.place.redis.kill()
        time.sleep(1)
        self.place.redis.start()


class Seen(NamedTuple):
    text: str
    faults: List[str]


def seen(shop: Contestant, processes: Processes, apply: bool = True, expected: "Iterable[int] | None" = None, database: str = "") -> Seen:
    """`apply`: all who are needed were there. `expected`: codes that are right where a failure is."""
    codes = sorted(process.wait() for process in (processes.values() if isinstance(processes, dict) else processes))
    there = bool(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'", database))
    fills = shop.fills(database) if there else 0
    recorded = len(set(shop.recorded(database))) if there else 0
    faults = ["TWICE"] if fills > 1 else []
    if 0 in codes and not fills:
        faults.append("LIE")
    if fills and not apply:
        faults.append("early")
    if apply and (sorted(expected) != codes if expected is not None else any(codes)):
        faults.append("late")
    state = f"applied {fills} times" if fills > 1 else "applied" if fills else f"stands at step {recorded}" if recorded else "not applied"
    return Seen(f"exit {' '.join(map(str, codes))}, {state}", faults)


def both(*parts: Seen) -> Seen:
    return Seen("; then ".join(part.text for part in parts), [fault for part in parts for fault in part.faults])


def normal(shop: Contestant) -> Seen:
    """three clusters, before and after the deployment"""
    return both(seen(shop, shop.together("--pre-deploy")), seen(shop, shop.together()))


def killed(shop: Contestant) -> Seen:
    """the applier is killed in step 2 of 4, its statement goes on; then all again"""
    clusters = shop.together(**SLOW)
    clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
    return both(seen(shop, clusters), seen(shop, shop.together()))


def terminated(shop: Contestant) -> Seen:
    """the applier gets SIGTERM; then all again"""
    clusters = shop.together(**SLOW)
    clusters.pop(shop.applier(clusters)).stop(signal.SIGTERM)
    return both(seen(shop, clusters), seen(shop, shop.together()))


def fails(shop: Contestant) -> Seen:
    """a migration fails; mended, and all again"""
    clusters = shop.together(SHOP_SQL="SELECT 1 / 0")
    codes = sorted(process.wait() for process in clusters.values())
    told = sum("division by zero" in process.output() for process in clusters.values())
    first = Seen(f"exit {' '.join(map(str, codes))}, {told} of 3 told why", [] if 0 not in codes else ["LIE"])
    return both(first, seen(shop, shop.together()))


def fourth(shop: Contestant) -> Seen:
    """a fourth party at the same time, a fifth during the migration, a sixth after it"""
    clusters = shop.together(parties=(*PARTIES, "sa-east"), **SLOW)
    shop.applier(clusters)
    return seen(shop, [*clusters.values(), shop.migrate("af-south"), *_after(shop, clusters, "me-central")])


def _after(shop: Contestant, clusters: Dict[str, Process], party: str) -> List[Process]:
    for process in clusters.values():
        process.wait()
    return [shop.migrate(party)]


def restarts_before(shop: Contestant) -> Seen:
    """a waiting pod restarts, the third cluster is not there"""
    waiting = shop.together(parties=PARTIES[:2])
    for process in waiting.values():
        shop.waits(process)
    waiting["eu-west"].stop(signal.SIGKILL)
    return seen(shop, [waiting["us-east"], shop.migrate("eu-west")], apply=False)


def restarts_during(shop: Contestant) -> Seen:
    """a waiting pod restarts during the migration, and once more after it"""
    clusters = shop.together(**SLOW)
    applier = shop.applier(clusters)
    waiting = next(party for party in PARTIES if party != applier)
    clusters.pop(waiting).stop(signal.SIGKILL)
    again = shop.migrate(waiting)
    return seen(shop, [*clusters.values(), again, *_after(shop, {**clusters, waiting: again}, waiting)])


def without_quorum(shop: Contestant) -> Seen:
    """two wait, the third forgot --quorum"""
    waiting = shop.together(parties=PARTIES[:2])
    for process in waiting.values():
        shop.waits(process)
    return seen(shop, [*waiting.values(), shop.migrate(PARTIES[2], quorum=0)])


def without_quorum_during(shop: Contestant) -> Seen:
    """one without --quorum comes while a quorum's migration runs"""
    clusters = shop.together(**SLOW)
    shop.applier(clusters)
    return seen(shop, [*clusters.values(), shop.migrate("sa-east", quorum=0)])


def older_image(shop: Contestant) -> Seen:
    """the third has an older image, with fewer migrations"""
    older = shop.another(
        {name: operation for name, operation in STEPS.items() if name < "0004"}, database=shop.database, target=shop.target
    )
    processes = [*shop.together(parties=PARTIES[:2]).values(), older.migrate(PARTIES[2])]
    result = seen(shop, processes, apply=False)
    told = sum("plan differs from" in process.output() for process in processes)
    older.close()
    return Seen(f"{result.text}, {told} of 3 told why", result.faults)


def other_number(shop: Contestant) -> Seen:
    """one says --quorum 2 by mistake and is stopped; then all with 3"""
    wrong = shop.migrate(PARTIES[0], quorum=2)
    shop.waits(wrong)
    wrong.stop(signal.SIGINT)
    return seen(shop, shop.together())


def meeting_place(shop: Contestant) -> Seen:
    """the daemon, or Redis, is killed for 1 s while one applies"""
    clusters = shop.together(**SLOW)
    shop.applier(clusters)
    shop.restart_the_meeting_place()
    return seen(shop, clusters)


def two_databases(shop: Contestant) -> Seen:
    """two databases, one after the other"""
    other = f"{shop.database}_other"
    shop.postgres.create_database(other)
    return both(
        seen(shop, shop.together(SHOP_OTHER=other)), seen(shop, shop.together("--database", "other", SHOP_OTHER=other), database=other)
    )


def two_projects(shop: Contestant) -> Seen:
    """two projects under one name by mistake: two parties of one, one of the other"""
    blog = shop.another(target=shop.target)
    mine, others = shop.together(parties=PARTIES[:2]), blog.together(parties=PARTIES[2:])
    result = both(seen(shop, mine, apply=False), seen(blog, others, apply=False))
    blog.close()
    return result


def outside(shop: Contestant) -> Seen:
    """atomic = False, the applier is killed, its statement goes on; then all again"""
    shop = shop.another({"0001_initial": INITIAL, "0002_fill!": FILL})
    clusters = shop.together(**SLOW)
    clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
    first = seen(shop, clusters, expected=[84, 84])  # nobody can know: somebody has to look
    result = both(first, seen(shop, shop.together(), expected=[84, 84, 84]))
    shop.close()
    return result


SITUATIONS: List[Callable[[Contestant], Seen]] = [
    normal, killed, terminated, fails, fourth, restarts_before, restarts_during, without_quorum, without_quorum_during, older_image, other_number, meeting_place,
    two_databases, two_projects, outside,
]  # fmt: skip


def play(kind: Type[Contestant], situation: Callable[[Contestant], Seen], postgres: Postgres) -> Seen:
    """With a meeting place of its own, which it may kill."""
    place = Place(postgres)
    try:
        shop = kind(place)
        try:
            return situation(shop)
        except AssertionError as error:  # it did not come as far as the situation
            return Seen(f"did not get there: {(str(error).strip().splitlines() or ['?'])[0]}", ["late"])
        finally:
            shop.close()
    finally:
        place.close()


Playing = List[Tuple[str, "Future[Seen]", "Future[Seen]"]]  # what happens, and how theirs and ours fares


def begin(threads: ThreadPoolExecutor, postgres: Postgres, names: Iterable[str] = ()) -> Playing:
    situations = [one for one in SITUATIONS if not names or one.__name__ in names]
    return [
        (one.__doc__ or "", threads.submit(play, Cache, one, postgres), threads.submit(play, Contestant, one, postgres))
        for one in situations
    ]


def table(situations: Playing) -> bool:
    """Prints it. False: Syzygy has a fault somewhere."""
    right = True
    print(
        f"| three clusters, `manage.py migrate --quorum 3`, each waits {PATIENCE} s | {Cache.name} | {Contestant.name} |\n|---|---|---|",
        flush=True,
    )
    for what, theirs, ours in situations:
        print(f"| {what} | {_cell(theirs.result())} | {_cell(ours.result())} |", flush=True)
        right = right and not ours.result().faults
    return right


def main(names: Iterable[str]) -> int:
    postgres = Postgres(connections=300)
    try:
        with ThreadPoolExecutor(AT_ONCE) as threads:  # most of the time all they do is wait
            return 0 if table(begin(threads, postgres, names)) else 1
    finally:
        postgres.close()


def _cell(told: Seen) -> str:
    return told.text + (f" **{', '.join(dict.fromkeys(told.faults))}**" if told.faults else "")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
