"""Shows the release of an instance that no daemon has accepted in its databases, and lets ``migrate`` look for such instances.

PostgreSQL only. shared_sql/release_locks.sql describes the locks.
"""

import logging
import os
import re
import socket
import threading
from contextlib import suppress
from enum import Enum
from typing import Any, List, Optional

from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections

from ..daemon.relay import Shown
from ..settings import ROUNDS, RoundSettings, keeps_session
from .backends import Postgres
from .sql_files import read_statements

log = logging.getLogger("syzygy_client")

_SQL = {name: re.sub(r"\$[1-3]", "%s", sql) for name, sql in read_statements("shared_sql/release_locks.sql").items()}
_LIMITS = {"connect_timeout": 5, "tcp_user_timeout": 10_000}  # the same thread reports to the daemon
_inherited: List[Any] = []  # connections of the parent process, which a child must neither use nor close


def shown_releases(connection: Any, target: str) -> Optional[List[Shown]]:
    """None on a standby, which does not have the primary's locks."""
    shown = [Shown(*map(str, row)) for row in Postgres(connection, "").raw(_SQL["release locks"], [target], fetch=True)]
    return shown if all(one.id for one in shown) else None


class ReleaseLocks:
    """One for each database that has a target. No error reaches the caller."""

    def __init__(self, rounds: RoundSettings) -> None:
        aliases = dict.fromkeys(alias or DEFAULT_DB_ALIAS for alias in rounds.targets)
        self._locks = [_ReleaseLock(alias, rounds) for alias in aliases]
        self._busy = threading.Lock()  # after a fork, the previous reporting thread may still be in a call

    def show(self) -> bool:
        """Takes the locks that are free, and checks those that it holds. Returns False if no later call can succeed."""
        if self._busy.acquire(blocking=False):
            try:
                self._locks = [lock for lock in self._locks if lock.hold()]
            finally:
                self._busy.release()
        return bool(self._locks)

    def is_shown(self) -> bool:
        return any(lock.is_connected for lock in self._locks)

    def hide(self) -> None:
        for lock in self._locks:
            lock.release()

    def forked(self) -> None:
        self._busy = threading.Lock()
        for lock in self._locks:
            lock.forked()


class _Obstacle(Enum):
    """Why the lock cannot be held in a database."""

    POOLER = "the connection goes through a pooler, where its lock would outlive this instance"
    STANDBY = "it is a standby, whose locks the applier does not see"


class _ReleaseLock:
    def __init__(self, alias: str, rounds: RoundSettings) -> None:
        self._alias = alias
        self._label = [rounds.target(alias, DEFAULT_DB_ALIAS), rounds.link.party, rounds.release]
        self._connection: Any = None  # of the driver; open only while it holds the lock
        self._has_warned = False

    @property
    def is_connected(self) -> bool:
        return self._connection is not None

    def hold(self) -> bool:
        """Returns False if no later call can succeed."""
        try:
            if connections[self._alias].vendor != "postgresql":
                return False
            obstacle = None if self._is_held() else self._take()
        except Exception as error:  # the driver's own, or those of a custom backend
            self.release()
            self._warn(str(error).strip())
            return True
        if obstacle:
            self._warn(obstacle.value)
        return obstacle is not _Obstacle.POOLER  # a failover can promote a standby

    def release(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            with suppress(Exception):
                connection.close()

    def forked(self) -> None:
        _inherited.append(self._connection)
        self._connection = None

    def _is_held(self) -> bool:
        with suppress(connections[self._alias].Database.Error):
            if self._connection is not None:
                return bool(self._value("select true"))
        self.release()
        return False

    def _take(self) -> Optional[_Obstacle]:
        wrapper = connections[self._alias].copy()
        wrapper.settings_dict["OPTIONS"].pop("pool", None)
        self._connection = wrapper.get_new_connection({**_LIMITS, **wrapper.get_connection_params()})
        self._connection.autocommit = True
        is_direct = self._connection.info.backend_pid == self._value("select pg_catalog.pg_backend_pid()")
        if not (is_direct or keeps_session(getattr(settings, ROUNDS, None) or {}, os.environ)):
            self.release()
            return _Obstacle.POOLER
        self._value(_SQL["keep release lock"], socket.gethostname())
        state = self._value(_SQL["take release lock"], *self._label)
        if state != "held":
            self.release()
        return _Obstacle.STANDBY if state == "standby" else None

    def _value(self, sql: str, *params: object) -> Any:
        with self._connection.cursor() as cursor:
            cursor.execute(sql, params)
            return cursor.fetchone()[0]

    def _warn(self, why: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            log.warning(
                "a post-deploy migration can run under this instance until it is reported, because it cannot show its release in the "
                "database %r either: %s",
                self._alias,
                why,
            )
