"""The changed rows of one ``migrate`` command: which migrations keep them, what it says about them, and what earlier runs have left."""

import json
import os
import shlex
from contextlib import contextmanager
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional

from django.conf import settings
from django.db import DatabaseError, InterfaceError, migrations
from django.db.migrations.state import ProjectState

from ...base.command_hints import target_flags
from ...database.backends import Postgres
from ...database.changed.forecast import added_columns, forecast
from ...database.changed.log import ChangeLog, Terms
from ...database.changed.reads import read_texts
from ...database.changed.triggers import Triggers, in_use_key
from ...database.changed.watch import Watch
from ...database.dropped import config
from ...database.dropped.forecast import keeps_no_copy
from ...database.dropped.problems import listed
from ...database.fence import words_of
from ...database.first_deployment import application_tables
from ...database.shared_statements import query
from ...errors import ConfigurationError
from ...settings import ROUNDS, RoundSettings, lock_patience

_REASSIGN_NAMES = (migrations.RenameField, migrations.RenameModel, migrations.SeparateDatabaseAndState)


class ChangeKeeper:
    """Raises ConfigurationError for an invalid option."""

    def __init__(
        self,
        connection: Any,
        options: Mapping[str, Any],
        rounds: Optional[RoundSettings],
        say: Callable[[str], None],
        warn: Callable[[str], None],
    ) -> None:
        defaults = rounds or RoundSettings
        self._connection, self._rounds, self._say, self._warn = connection, rounds, say, warn
        self._db, self._config = Postgres(connection, defaults.application), config.load(options)
        patience = defaults.lock_patience
        if rounds is None and self._config.keeps_changes:
            patience = lock_patience(getattr(settings, ROUNDS, None) or {}, os.environ)
        self._terms = Terms(self._config, defaults.lock_timeout or RoundSettings.lock_timeout, patience, warn)
        self._keeps: Optional[bool] = None  # decided at the first migration
        self._has_tidied = self._has_idle_triggers = False
        self._previous: Any = None  # the migration that this command has last applied
        self._fresh: List[Dict[str, str]] = []  # the columns that it has added

    @contextmanager
    def keeping(self, executor: Any, migration: Any, backward: bool, state: ProjectState) -> Iterator[Optional[Watch]]:
        """Encloses every attempt and the commit. None if the migration keeps nothing."""
        self.remove_leftovers()
        if self._keeps is None:
            self._keeps = self._decide(executor)
        if self._keeps and not backward:
            self._note_fresh_columns(migration, state)
        if not self._keeps or keeps_no_copy(migration):
            yield None
            return
        log = ChangeLog(self._db, self._terms, migration, backward, self._fresh)
        log.read_texts = read_texts(migration, backward, state, self._connection)
        watch = Watch(self._db, log, migration, backward, forecast(migration, backward, state, self._connection))
        watch.drops_idle_triggers = self._has_idle_triggers
        try:
            yield watch
        except Exception:  # after a signal, the next run closes the log
            self._close(log, migration, is_finished=False)
            raise
        else:
            self._close(log, migration, is_finished=True)
        finally:
            log.release()

    def remove_leftovers(self) -> None:
        """Once, and also if the setting is gone. It never fails."""
        if self._has_tidied or self._connection.vendor != "postgresql" or not self._db.is_between_transactions():
            return
        self._has_tidied = True
        db, triggers = self._db, Triggers(self._db, self._terms.lock_timeout, self._warn, self._terms.lock_patience)
        try:
            if not db.value("select pg_catalog.to_regnamespace('syzygy_dropped') is not null"):
                return
            logs = json.loads(db.value(query("open change logs", {"application": db.application})))
            if any(log["is_in_use"] for log in logs) or not db.value(
                f"select pg_catalog.pg_try_advisory_xact_lock({in_use_key(db.application)})"
            ):
                return
            for log in logs:
                triggers.disarm(log["log"])
                triggers.close_log(log["log"], is_finished=False)
            self._has_idle_triggers = not triggers.drop_idle()
        except (DatabaseError, InterfaceError) as error:
            self._warn(f"could not remove the keeping triggers of an earlier run; the next migrate tries again: {words_of(error)}")

    def _decide(self, executor: Any) -> bool:
        is_possible = self._connection.vendor == "postgresql" and self._config.seconds > 0
        is_wanted = self._config.keeps_changes and (is_possible or config.KEEP_CHANGED in self._config.given)
        if not is_wanted or not (executor.loader.applied_migrations or application_tables(self._connection)):
            return False
        if self._connection.vendor != "postgresql":  # as in development, so "require" only warns too
            self._warn(f"{config.KEEP_CHANGED} needs PostgreSQL, so no changed rows are kept")
            return False
        if not self._config.seconds:
            need = f'{config.KEEP_CHANGED} needs an expiry, such as {config.KEEP} = "7d"'
            if self._config.requires_changes:
                raise ConfigurationError(need)
            self._warn(f"{need}; no changed rows are kept")
            return False
        self._db.has_ledger()  # finds its schema
        return True

    def _note_fresh_columns(self, migration: Any, state: ProjectState) -> None:
        previous, self._previous = self._previous, migration
        if any(isinstance(operation, _REASSIGN_NAMES) for operation in migration.operations):
            self._previous, self._fresh = None, []
        elif previous:
            self._fresh += added_columns(previous.operations, previous.app_label, state, self._connection)

    def _close(self, log: ChangeLog, migration: Any, is_finished: bool) -> None:
        if kept := log.close(is_finished):
            target = target_flags(self._rounds, self._connection.alias)
            target += ["--app", self._db.application] if self._db.application != RoundSettings.application else []
            command = shlex.join(["syzygy", "dropped", "restore", kept.name, "--database", "URL", *target])
            rows = f"{kept.rows:,} changed row{'s' * (kept.rows != 1)}"
            self._say(f"{migration}: kept {rows} of {listed(kept.tables)} until {kept.expires_at}. To undo the changes, run: {command}")
