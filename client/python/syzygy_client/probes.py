"""For a readiness probe that is written in Python."""

from django.core.management.base import BaseCommand
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.executor import MigrationExecutor


def is_schema_ready(database: str = DEFAULT_DB_ALIAS) -> bool:
    """Whether this release's pre-deploy migrations are applied, as ``migrate --check --pre-deploy`` tells. It writes nothing.

    Raises :class:`~syzygy_client.errors.SyzygyError` if the stages of the pending migrations cannot be determined.
    """
    from .applying import migrating, pre_deploy  # these need the loaded apps

    options = {"database": database, "check_unapplied": True, "verbosity": 0}
    if migrating.STAGED:
        from syzygy.management.commands.migrate import PreDeployMigrationExecutor

        planning = migrating.watching(PreDeployMigrationExecutor, BaseCommand(), options)
    else:
        planning = pre_deploy.pre_deploy_executor(migrating.watching(MigrationExecutor, BaseCommand(), options), None, only_reads=True)
    executor = planning(connections[database])
    return not executor.migration_plan(executor.loader.graph.leaf_nodes())
