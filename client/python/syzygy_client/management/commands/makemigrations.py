"""``manage.py makemigrations``, which splits new migrations into stages and can lint them.

If django-syzygy is installed, this command extends its command and leaves the splitting to it. Otherwise ``SYZYGY_STAGES = True`` turns
splitting on. ``MIGRATION_LINTER_OVERRIDE_MAKEMIGRATIONS = True`` implies ``--lint``.
"""

import os
from importlib import invalidate_caches
from typing import Any, Dict, List, Set

from django.conf import settings
from django.core.management.base import CommandError, CommandParser
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import InteractiveMigrationQuestioner
from django.db.migrations.writer import MigrationWriter

from syzygy_client.analysis.migration_source import shown_path
from syzygy_client.analysis.migration_sql import Key
from syzygy_client.analysis.stage.config import enabled, uses_django_syzygy
from syzygy_client.authoring.lint.options import Invalid, add_shared, complete
from syzygy_client.authoring.lint.project import Project
from syzygy_client.authoring.lint.report import render
from syzygy_client.authoring.step_saving import remove_steps
from syzygy_client.authoring.take_back.command import TakeBack
from syzygy_client.authoring.writing import SplitsMigrations
from syzygy_client.base import other_commands
from syzygy_client.base.program import Failed
from syzygy_client.judging.checks import without_verdicts
from syzygy_client.judging.inference import Inference
from syzygy_client.online.binding import stale_steps

if uses_django_syzygy():
    from syzygy.management.commands import makemigrations as base
else:
    from django.core.management.commands import makemigrations as base

QUESTION = """
Migrations with errors, and those that depend on them, will be deleted. Keep them instead, so that you can fix them or suppress their findings? [y/N]"""


class Command(base.Command, SplitsMigrations):
    has_taken_back = False

    def __new__(cls, *args: Any, **named: Any) -> Any:
        return object.__new__(other_commands.makemigrations_command(cls) if cls is Command and not (args or named) else cls)

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--lint", action="store_true", help="Lint the new migrations, and delete those with errors.")
        add_shared(parser)
        if not uses_django_syzygy():
            parser.add_argument(
                "--no-split",
                "--disable-syzygy",
                action="store_true",
                dest="disable_syzygy",
                help="Write the migrations as plain Django does.",
            )
            answer = parser.add_mutually_exclusive_group()
            answer.add_argument(
                "--take-back", action="store_true", help="For a removed field or model that is back: undo its removal, and keep its values."
            )
            answer.add_argument("--no-take-back", action="store_true", help="Add such a field or model as a new, empty one.")

    def check(self, *args: Any, **named: Any) -> None:
        with without_verdicts():
            super().check(*args, **named)
        for warning in other_commands.hidden_commands("makemigrations"):
            if not warning.is_silenced():
                self.stderr.write(str(warning))

    def handle(self, *args: Any, **options: Any) -> None:
        self.lint = options if options["lint"] or getattr(settings, "MIGRATION_LINTER_OVERRIDE_MAKEMIGRATIONS", False) else None
        self.splits = enabled() and not options["disable_syzygy"]
        if options.get("take_back") and not self.splits:
            raise CommandError("--take-back needs SYZYGY_STAGES = True, and cannot be combined with --no-split")
        if self.splits and not (options["empty"] or options["merge"] or options.get("no_take_back")):
            self.has_taken_back = TakeBack(self, options).run(args)
        super().handle(*args, **options)

    def log(self, msg: str) -> None:
        super().log(msg.replace("No changes detected", "No other changes detected") if self.has_taken_back else msg)

    def handle_merge(self, loader: MigrationLoader, conflicts: Dict[str, List[str]]) -> None:
        super().handle_merge(loader, conflicts)
        keys = [key for key, migration in loader.graph.nodes.items() if key[0] in conflicts and hasattr(migration, "steps")]
        for stale in stale_steps(Inference(loader, connections[DEFAULT_DB_ALIAS]), keys) if keys else ():
            self.stderr.write(f"warning: {stale.message()}.\nhint: {stale.hint()}")

    def write_migration_files(self, changes: Dict[str, List[Any]], *more: Any, **named: Any) -> None:
        if self.splits:
            changes = self.branched(changes) if self.empty else self.staged(changes)
        super().write_migration_files(changes, *more, **named)
        if enabled():
            self.write_stages(changes)
        if self.lint is None or self.dry_run:
            return
        written: Dict[Key, Any] = {
            (migration.app_label, migration.name): migration for migrations in changes.values() for migration in migrations
        }
        invalidate_caches()
        try:
            options = complete(
                self.lint, getattr(settings, "MIGRATION_LINTER_OPTIONS", {}), lambda text: self.stderr.write(f"syzygylint: warning: {text}")
            )
            report = Project(options).lint(set(written))
        except (Invalid, Failed) as error:
            raise CommandError(
                f"the migrations were written, but could not be linted: {error}\nhint: fix the error, then run manage.py syzygylint.",
                returncode=2,
            ) from None
        if self.verbosity >= 1:
            self.stdout.write(render(report, "text", set()), ending="")
        bad = {key for key in written if any(one.severity == "error" and one.migration == ".".join(key) for one in report.shown())}
        if bad and self.update:  # the files also contain earlier operations
            raise CommandError("the updated migrations have errors and were kept; fix them, or suppress their findings")
        if bad and not (self.interactive and InteractiveMigrationQuestioner()._boolean_input(QUESTION, False)):
            for key in _with_dependents(bad, written):
                path = MigrationWriter(written[key]).path
                os.remove(path)
                remove_steps(path)
                if self.verbosity >= 1:
                    self.stdout.write(f"Deleted {self.style.MIGRATE_LABEL(shown_path(path))}")


def _with_dependents(bad: Set[Key], written: Dict[Key, Any]) -> List[Key]:
    gone, before = set(bad), 0
    while len(gone) != before:
        before = len(gone)
        gone |= {key for key, migration in written.items() if any(tuple(needed) in gone for needed in migration.dependencies)}
    return sorted(gone)
