"""The quorum backend: what ``manage.py migrate --quorum N`` of django-syzygy calls, by settings alone.

::

    MIGRATION_QUORUM_BACKEND = {
        "backend": "syzygy_client.quorum.SyzygyQuorum",
        "url": "http://127.0.0.1:7410",
        "prefix": "staging/orders",
        "party": "eu-west",
    }

django-syzygy gathers its parties twice around a plan: at ``pre:DATABASE:HASH`` before the one whose ``join`` was the last applies it,
and at ``post:DATABASE:HASH`` afterwards, which that one severs if it failed. Each of these is a barrier of the daemon, which counts
generations: when one is over, the next to enter starts the next. Takeover, progress and the fence need rounds: the setting ``SYZYGY``.
"""

import atexit
import hashlib
import logging
import os
import sys
import threading
import uuid
from dataclasses import dataclass, replace
from typing import ClassVar, Dict, Optional, Tuple

from . import settings as settings_
from .barrier import OPEN, SEVERED, Answer, BarrierClient
from .errors import SyzygyError

try:
    from syzygy.quorum.backends.base import QuorumBase
    from syzygy.quorum.exceptions import QuorumDisolved
except ImportError:  # without django-syzygy: the same three methods, and an exception of the same name

    class QuorumBase:  # type: ignore[no-redef]
        """Stands in for django-syzygy's base class where that is not installed."""

    class QuorumDisolved(Exception):  # type: ignore[no-redef]
        """The quorum was severed: nobody will reach it."""


__all__ = ("QuorumDisolved", "SyzygyQuorum")

log = logging.getLogger("syzygy_client")

GATHERING_LEASE = 15.0  # who is gone is not counted for longer
RELEASED_LEASE = 3600.0  # who was released has done its part, and may die while the migration runs


@dataclass(frozen=True)
class _Entry:
    """One entry into one generation of a barrier, and the last that was heard of it."""

    barrier: str
    incarnation: str
    answer: Answer


_Key = Tuple[settings_.Settings, str]  # whose, and of which namespace


class SyzygyQuorum(QuorumBase):
    """A :class:`syzygy.quorum.backends.base.QuorumBase` on a Syzygy daemon. Options: see :mod:`syzygy_client.settings`.

    May be shared by threads. Each thread is a caller of its own: ``poll`` asks about the last ``join`` of the same thread, or, in a
    thread that joined nothing, about the last one of the process. Backends with the same options are one: django-syzygy makes several
    where threads ask for the first at once.
    """

    _mine: ClassVar[threading.local] = threading.local()
    _last: ClassVar[Dict[_Key, _Entry]] = {}

    def __init__(self, **options: object) -> None:
        known = settings_.OPTIONS[settings_.BARRIER]
        harmless = {name: value for name, value in options.items() if name in known or isinstance(value, str)}
        self._settings = settings_.load(harmless, os.environ)
        if harmless != options:  # django-syzygy says it, with all values: none of them is a secret
            raise TypeError(f"unknown options: {', '.join(sorted(set(options) - set(harmless)))}")
        self._client = BarrierClient(self._settings)
        self._databases: Dict[str, str] = {}
        atexit.register(self._leave)

    def join(self, namespace: str, quorum: int) -> bool:
        """Enters the barrier. True for exactly one of a generation's parties: the one whose entry completed it.

        A barrier that another party has severed already answers False here, and raises ``QuorumDisolved`` at the next ``poll``.
        """
        barrier = self._barrier(namespace)
        incarnation = uuid.uuid4().hex
        lease = RELEASED_LEASE if _stage(namespace) == "post" else GATHERING_LEASE
        answer = self._client.enter(barrier, quorum, self._party(incarnation), incarnation, lease)
        self._remember(namespace, _Entry(barrier, incarnation, answer))
        self._tell(namespace, None, answer)
        return answer.state == OPEN and answer.completed_by_you

    def poll(self, namespace: str, quorum: int) -> bool:
        """Whether the quorum that this caller joined was reached. Raises ``QuorumDisolved`` if it was severed.

        While no daemon answers it returns False, with a warning in the log: it is the caller who has a deadline.
        """
        entry = self._recall(namespace)
        if entry is None:
            raise SyzygyError(f"poll({namespace!r}) was called before join() in this process; call join() first")
        if entry.answer.state not in (OPEN, SEVERED):
            answer = self._client.ask(entry.barrier, entry.answer.generation, entry.incarnation)
            if answer is None:
                return False
            self._tell(namespace, entry.answer, answer)
            entry = replace(entry, answer=answer)
            self._remember(namespace, entry)
        if entry.answer.state == SEVERED:
            why = f"the quorum at {entry.barrier} was abandoned: {entry.answer.reason or 'no reason was given'}"
            log.warning("%s", why)  # django-syzygy does not pass it on
            raise QuorumDisolved(why)
        return entry.answer.state == OPEN

    def sever(self, namespace: str, quorum: int) -> None:
        """Gives the quorum up instead of joining it, for all its parties, also those that are still to come."""
        incarnation = uuid.uuid4().hex
        party = self._party(incarnation)
        self._client.sever(self._barrier(namespace), quorum, party, incarnation, _why(party))

    def _party(self, incarnation: str) -> str:
        return self._settings.party or f"unnamed-{incarnation[:12]}"

    def _tell(self, namespace: str, before: Optional[Answer], now: Answer) -> None:
        """Who is here: at Django's default level, and only of those that gather. It is what a waiting pipeline's log is read for."""
        if _stage(namespace) != "post" and now.state not in (OPEN, SEVERED) and (before is None or before.present != now.present):
            log.warning("%d of %d parties are here", now.present, now.quorum)

    def _barrier(self, namespace: str) -> str:
        """The barrier's name at the daemon.

        A plan's hash knows the names of its migrations alone, and two projects that both upgraded Django have the same: the database's
        identity keeps them apart, too. A post-migrate barrier belongs to the pre-migrate generation that its callers left together, and
        says so in its name. Otherwise a party that died before it heard of a failure would leave its place at the severed barrier to the
        first one of the next attempt, which would fail for no reason of its own.
        """
        alias, _, _ = namespace.partition(":")[2].rpartition(":")
        identity = self._identity(alias) if _stage(namespace) else ""
        name = f"{self._settings.prefix}/{namespace}" + (f"@{identity}" if identity else "")
        before = self._recall(f"pre:{namespace.partition(':')[2]}") if _stage(namespace) == "post" else None
        return f"{name}#{before.answer.generation}" if before else name

    def _identity(self, alias: str) -> str:
        """Of the database behind Django's connection of that name; "" without Django."""
        if alias not in self._databases:
            self._databases[alias] = hashlib.sha256(identity.encode()).hexdigest()[:16] if (identity := _database(alias)) else ""
        return self._databases[alias]

    def _remember(self, namespace: str, entry: _Entry) -> None:
        self._entries()[self._settings, namespace] = self._last[self._settings, namespace] = entry

    def _recall(self, namespace: str) -> Optional[_Entry]:
        key = (self._settings, namespace)
        return self._entries().get(key) or self._last.get(key)

    def _entries(self) -> Dict[_Key, _Entry]:
        if not hasattr(self._mine, "entries"):
            self._mine.entries = {}
        entries: Dict[_Key, _Entry] = self._mine.entries
        return entries

    def _leave(self) -> None:
        """This process ends, and does not wait any more. What it entered after it was released stays: the others count on it."""
        for key, entry in list(self._last.items()):
            if key[0] == self._settings and entry.answer.state not in (OPEN, SEVERED) and _stage(key[1]) != "post":
                self._client.leave(entry.barrier, entry.incarnation)
                del self._last[key]


def _stage(namespace: str) -> str:
    """ "pre" or "post" of django-syzygy's own namespaces; "" of any other."""
    stage, _, rest = namespace.partition(":")
    return stage if stage in ("pre", "post") and ":" in rest else ""


def _database(alias: str) -> str:
    try:
        from django.core.exceptions import ImproperlyConfigured
        from django.db import connections
        from django.db.utils import ConnectionDoesNotExist

        from .fence import database_of

        connection = connections[alias]
    except ImportError:
        return ""
    except (ImproperlyConfigured, ConnectionDoesNotExist):  # called by something else than django-syzygy
        return ""
    database = database_of(connection, "")
    if database is None or connection.vendor == "mysql":  # each cluster may know its server by another address
        return f"{connection.vendor} {connection.settings_dict.get('NAME')}"
    here = database.identity()
    if connection.vendor == "sqlite" and os.path.exists(here.database):  # containers share a file, and not their host's name
        return f"{os.stat(here.database).st_ino} {here.database}"
    if connection.vendor == "postgresql":  # projects may share a database, each in a schema of its own
        return f"{here.system} {here.database} {database.execute('select pg_catalog.current_schema()')[0][0]}"
    return f"{here.system} {here.database}"


def _why(party: str) -> str:
    """The reason for a sever. Of an exception its type only: its text may quote data or a password."""
    error = sys.exc_info()[0]
    return f"{party} failed with {error.__name__}" if error else f"{party} gave up"
