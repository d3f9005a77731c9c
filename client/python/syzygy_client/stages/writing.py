"""The part of ``makemigrations`` that writes pre-deploy and post-deploy migrations. It is active only with SYZYGY_STAGES."""

import re
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.writer import MigrationWriter

from .config import enabled, parse_stage
from .split import CannotSplit, Changes, split


class SplitsMigrations(BaseCommand):
    """A mixin for ``makemigrations``. It works on the autodetector's result, so other packages can still replace the autodetector."""

    def staged(self, changes: Changes) -> Changes:
        """The migrations to write instead of `changes`."""
        if self.empty or not enabled():
            return changes
        loader = MigrationLoader(None, ignore_no_migrations=True)
        rewritten = {key for app in changes for key in loader.graph.leaf_nodes(app)} if self.update else set()
        state = loader.project_state([key for key in loader.graph.nodes if key not in rewritten]) if rewritten else loader.project_state()
        try:
            result = split(changes, state, connections[DEFAULT_DB_ALIAS], self.migration_name or "")
        except CannotSplit as error:
            self.stderr.write(
                f"warning: the changes were not split into stages: {error}.\nhint: delete the new migrations and make the changes in two "
                "releases, or set the stage of each migration that manage.py check reports."
            )
            return changes
        if not self.update:
            return result
        for app, migrations in result.items():
            if len(migrations) > 1:
                raise CommandError(
                    f"the last migration of {app} would have both pre-deploy and post-deploy operations; nothing was written. Run "
                    "makemigrations without --update."
                )
        return changes

    def write_stages(self, changes: Changes) -> None:
        """Adds the ``stage`` attributes, which Django's writer omits, to the written files."""
        for migration in (one for migrations in changes.values() for one in migrations):
            if enabled() and not self.dry_run and getattr(migration, "stage", None) is not None:
                _insert_stage(migration)


def _insert_stage(migration: Any) -> None:
    stage = parse_stage(migration.stage, f"the stage of {migration}")
    with open(MigrationWriter(migration).path, "r+", encoding="utf-8") as file:
        text = re.sub(r"(?m)^class Migration\(.*\n", rf'\g<0>    stage = "{stage.value}"\n', file.read(), count=1)
        file.seek(0)
        file.write(text)
