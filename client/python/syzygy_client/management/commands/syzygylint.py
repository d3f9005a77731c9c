"""``manage.py syzygylint``: reports migrations that break running code, block queries, rewrite tables or lose data."""

import gc
import os
import sys
from typing import Any, List

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError, CommandParser

from syzygy_client.authoring.lint.options import Invalid, add_selection, add_shared, complete
from syzygy_client.authoring.lint.project import Project
from syzygy_client.authoring.lint.report import OUTPUTS, Report, read_baseline, render, write_baseline
from syzygy_client.authoring.lint.selection import choose
from syzygy_client.base.program import Failed
from syzygy_client.base.tenants_backend import has_tenants


class Command(BaseCommand):
    help = "Finds migrations that break running code, block queries, rewrite tables or lose data. Exit codes: 0 clean, 1 findings, 2 error."
    requires_system_checks: List[str] = []

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "labels",
            nargs="*",
            metavar="APP[.MIGRATION]",
            help="The apps or migrations to check [all migrations of the project's own apps].",
        )
        add_selection(parser)
        add_shared(parser)
        parser.add_argument("--output", choices=OUTPUTS, default="text")
        parser.add_argument(
            "-q",
            "--quiet",
            nargs="+",
            choices=("ok", "ignore", "warning", "error"),
            metavar="WHAT",
            help="Do not print warnings, or errors. The exit code is unchanged.",
        )
        parser.add_argument("--baseline", metavar="FILE", help="Ignore the findings listed in this file.")
        parser.add_argument("--write-baseline", metavar="FILE", help="Write all findings to this file, and exit 0.")
        parser.add_argument(
            "--write", metavar="DIR", help="Keep the SQL of all migrations in this directory, which must be empty or absent."
        )

    def run_from_argv(self, argv: List[str]) -> None:
        if hasattr(gc, "freeze"):  # Django's objects are never freed, and scanning them takes as long as linting one migration
            gc.freeze()
        super().run_from_argv(argv)

    def handle(self, *args: str, **options: Any) -> None:
        try:
            options = complete(options, getattr(settings, "MIGRATION_LINTER_OPTIONS", {}), self._warn)
            report = self._lint(options)
            if options["write_baseline"]:
                count = write_baseline(options["write_baseline"], report)
                self.stdout.write(
                    f"wrote {count} finding{'' if count == 1 else 's'} to {options['write_baseline']}; pass --baseline {options['write_baseline']} from now on"
                )
                return
            if options["baseline"]:
                report.leave_out(read_baseline(options["baseline"]))
        except (Invalid, Failed) as error:
            raise CommandError(str(error), returncode=2) from None
        except OSError as error:
            raise CommandError(f"{error.filename}: {error.strerror}", returncode=2) from None
        if options["verbosity"] > 0:
            self.stdout.write(render(report, options["output"], set(options["quiet"] or ())), ending="")
        if report.count("error"):
            sys.exit(1)

    def _lint(self, options: Any) -> Report:
        directory = options["write"]
        if directory and os.path.isdir(directory) and os.listdir(directory):
            raise Failed(f"--write {directory}: the directory is not empty; choose another")
        project = Project(options)
        if has_tenants(project.connection):
            from syzygy_client.tenants.boundary import as_finding  # it needs django-tenants

            project.find_crossing = as_finding
        return project.lint(choose(project.loader, options, self._warn, project.edited), directory)

    def _warn(self, text: str) -> None:
        self.stderr.write(f"syzygylint: warning: {text}")
