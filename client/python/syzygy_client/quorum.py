"""The quorum backend for django-syzygy's ``manage.py migrate --quorum N``. It is configured in the settings:

::

    MIGRATION_QUORUM_BACKEND = {
        "backend": "syzygy_client.quorum.SyzygyQuorum",
        "url": "http://127.0.0.1:7410",
        "prefix": "staging/orders",
        "party": "eu-west",
    }

django-syzygy gathers its parties twice for each plan. They first join ``pre:DATABASE:HASH``, and the last to join applies the plan. They then
join ``post:DATABASE:HASH``, which the applier severs if it failed. Each namespace is a barrier in the daemon. When a generation of a barrier
has ended, the next entry starts a new one. Takeover, progress and the fence need rounds, which the setting ``SYZYGY`` turns on.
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
from .daemon.barrier import OPEN, SEVERED, Answer, BarrierClient
from .errors import SyzygyError

try:
    from syzygy.quorum.backends.base import QuorumBase
    from syzygy.quorum.exceptions import QuorumDisolved
except ImportError:  # without django-syzygy: the same three methods, and an exception of the same name

    class QuorumBase:  # type: ignore[no-redef]
        """Stands in for django-syzygy's base class where that is not installed."""

    class QuorumDisolved(Exception):  # type: ignore[no-redef]
        """The quorum was aborted, and can no longer be reached."""


__all__ = ("QuorumDisolved", "SyzygyQuorum")

log = logging.getLogger("syzygy_client")

GATHERING_LEASE = 15.0  # a party that disappears stops counting after this time
RELEASED_LEASE = 3600.0  # a released party keeps counting, even if it exits while the migration runs


@dataclass(frozen=True)
class _Entry:
    """An entry into one generation of a barrier, with the daemon's latest response."""

    barrier: str
    incarnation: str
    answer: Answer


_Key = Tuple[settings_.Settings, str]  # the backend's settings, and the namespace


class SyzygyQuorum(QuorumBase):
    """A :class:`syzygy.quorum.backends.base.QuorumBase` that uses a Syzygy daemon. For the options, see :mod:`syzygy_client.settings`.

    Thread-safe. ``poll`` refers to the calling thread's last ``join``, or to the process's last one if that thread has not joined. Backends
    with equal options share their state, because django-syzygy creates several if threads request the first one concurrently.
    """

    _mine: ClassVar[threading.local] = threading.local()
    _last: ClassVar[Dict[_Key, _Entry]] = {}

    def __init__(self, **options: object) -> None:
        known = settings_.OPTIONS[settings_.BARRIER]
        harmless = {name: value for name, value in options.items() if name in known or isinstance(value, str)}
        self._settings = settings_.load(harmless, os.environ)
        if harmless != options:  # django-syzygy prints the options in its error, and none of them is a secret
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

        If no daemon responds, it logs a warning and returns False. The caller enforces the timeout.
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
        """Aborts the quorum for all its parties, including those that have not joined yet."""
        incarnation = uuid.uuid4().hex
        party = self._party(incarnation)
        self._client.sever(self._barrier(namespace), quorum, party, incarnation, _why(party))

    def _party(self, incarnation: str) -> str:
        return self._settings.party or f"unnamed-{incarnation[:12]}"

    def _tell(self, namespace: str, before: Optional[Answer], now: Answer) -> None:
        """Logs the parties that have joined, so that a waiting pipeline shows its progress. Django's default logging must not hide it."""
        if _stage(namespace) != "post" and now.state not in (OPEN, SEVERED) and (before is None or before.present != now.present):
            log.warning("%d of %d parties are here", now.present, now.quorum)

    def _barrier(self, namespace: str) -> str:
        """The barrier's name at the daemon.

        A plan's hash covers only the names of its migrations, so two projects that upgrade Django have the same one. The name therefore
        includes the database's identity. A post-migrate barrier is also named after the generation of its pre-migrate barrier. Otherwise,
        if a party died before it saw a failure, the first party of the next attempt would take its place at the severed barrier, and fail
        too.
        """
        alias, _, _ = namespace.partition(":")[2].rpartition(":")
        identity = self._identity(alias) if _stage(namespace) else ""
        name = f"{self._settings.prefix}/{namespace}" + (f"@{identity}" if identity else "")
        before = self._recall(f"pre:{namespace.partition(':')[2]}") if _stage(namespace) == "post" else None
        return f"{name}#{before.answer.generation}" if before else name

    def _identity(self, alias: str) -> str:
        """Identifies the database with this alias. Empty without Django."""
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
        """At exit, leaves the barriers at which this process still waits. It stays in a post-migrate barrier, where the other parties need it."""
        for key, entry in list(self._last.items()):
            if key[0] == self._settings and entry.answer.state not in (OPEN, SEVERED) and _stage(key[1]) != "post":
                self._client.leave(entry.barrier, entry.incarnation)
                del self._last[key]


def _stage(namespace: str) -> str:
    """Returns "pre" or "post" for a namespace of django-syzygy, and "" for any other."""
    stage, _, rest = namespace.partition(":")
    return stage if stage in ("pre", "post") and ":" in rest else ""


def _database(alias: str) -> str:
    try:
        from django.core.exceptions import ImproperlyConfigured
        from django.db import connections
        from django.db.utils import ConnectionDoesNotExist

        from .database.fence import database_of

        connection = connections[alias]
    except ImportError:
        return ""
    except (ImproperlyConfigured, ConnectionDoesNotExist):  # the caller is not django-syzygy
        return ""
    database = database_of(connection, "")
    if database is None or connection.vendor == "mysql":  # each region may reach the server at another address
        return f"{connection.vendor} {connection.settings_dict.get('NAME')}"
    here = database.identity()
    if connection.vendor == "sqlite" and os.path.exists(here.database):  # containers that share a file have different host names
        return f"{os.stat(here.database).st_ino} {here.database}"
    if connection.vendor == "postgresql":  # projects may share a database, each in a schema of its own
        return f"{here.system} {here.database} {database.execute('select pg_catalog.current_schema()')[0][0]}"
    return f"{here.system} {here.database}"


def _why(party: str) -> str:
    """The reason to report for a sever. It names only the type of an exception, whose text may contain data or a password."""
    error = sys.exc_info()[0]
    return f"{party} failed with {error.__name__}" if error else f"{party} gave up"
