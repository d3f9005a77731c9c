"""``manage.py lintmigrations``: django-migration-linter's command if that app is installed, and otherwise an alias of ``syzygylint``."""

from django.apps import apps

if apps.is_installed("django_migration_linter"):
    from django_migration_linter.management.commands.lintmigrations import Command
else:
    from syzygy_client.management.commands.syzygylint import Command

__all__ = ["Command"]
