"""The part of ``makemigrations`` that writes pre-deploy and post-deploy migrations. It is active only with SYZYGY_STAGES."""

import re
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.writer import MigrationWriter

from .config import enabled, parse_stage
from .operations import Judge
from .split import CannotSplit, Changes, halves_of, split
from .verdict import Kind


class SplitsMigrations(BaseCommand):
    """A mixin for ``makemigrations``. It works on the autodetector's result, so other packages can still replace the autodetector."""

    def staged(self, changes: Changes) -> Changes:
        """The migrations to write instead of `changes`."""
        if self.empty or not enabled():
            return changes
        loader = MigrationLoader(None, ignore_no_migrations=True)
        if self.update:
            _refuse_mixed_update(changes, loader)
            return changes
        try:
            return split(changes, loader.project_state(), connections[DEFAULT_DB_ALIAS], self.migration_name or "")
        except CannotSplit as error:
            self.stderr.write(
                f"warning: the changes were not split into stages: {error}.\nhint: delete the new migrations and make the changes in two "
                "releases, or set the stage of each migration that manage.py check reports."
            )
            return changes

    def write_stages(self, changes: Changes) -> None:
        """Adds the ``stage`` attributes, which Django's writer omits, to the written files."""
        for migration in (one for migrations in changes.values() for one in migrations):
            if enabled() and not self.dry_run and getattr(migration, "stage", None) is not None:
                _insert_stage(migration)


def _refuse_mixed_update(changes: Changes, loader: Any) -> None:
    """With ``--update``, `changes` holds the last migration of each app, extended by the new operations."""
    rewritten = {key for app in changes for key in loader.graph.leaf_nodes(app)}
    state = loader.project_state([key for key in loader.graph.nodes if key not in rewritten])
    for app, (migration,) in changes.items():
        judge = Judge(state, connections[DEFAULT_DB_ALIAS])
        final = migration.mutate_state(state)
        kinds = {judge.apply(app, half).kind for whole in migration.operations for half in halves_of(app, whole, judge, final)}
        if getattr(migration, "stage", None) is not None:
            kinds.add(Kind[parse_stage(migration.stage, f"the stage of {migration}").name])
        if kinds >= {Kind.PRE_DEPLOY, Kind.POST_DEPLOY}:
            raise CommandError(
                f"the last migration of {app} would be both pre-deploy and post-deploy; nothing was written. Run makemigrations without "
                "--update."
            )


def _insert_stage(migration: Any) -> None:
    stage = parse_stage(migration.stage, f"the stage of {migration}")
    with open(MigrationWriter(migration).path, "r+", encoding="utf-8") as file:
        text = re.sub(r"(?m)^class Migration\(.*\n", rf'\g<0>    stage = "{stage.value}"\n', file.read(), count=1)
        file.seek(0)
        file.write(text)
