"""The link between a migration that has post-deploy steps and the one that runs them. No checksum covers its two attributes."""

from typing import Any


def finisher_of(loader: Any, migration: Any) -> str:
    """The name of the migration whose `finishes` names it, or empty. That attribute runs the steps, even if its file was renamed."""
    app = migration.app_label
    names = [key[1] for key, one in loader.disk_migrations.items() if key[0] == app and getattr(one, "finishes", "") == migration.name]
    finished_by: str = getattr(migration, "finished_by", "")
    return finished_by if finished_by in names else max(names, default="")


def is_squashed(loader: Any, app: str, name: str) -> bool:
    return any((app, name) == tuple(key) for one in loader.disk_migrations.values() for key in one.replaces)
