"""Django and syzygy_client inside the test process, with migrations that exist only in memory. Import this before syzygy_client."""

import sys
from typing import Any, List

import django
from django.conf import settings
from django.db import migrations
from django.db.migrations.graph import MigrationGraph
from django.db.migrations.loader import MigrationLoader

from .shop import CLIENT

sys.path.insert(0, CLIENT)
settings.configure(
    INSTALLED_APPS=["syzygy_client", "django.contrib.contenttypes", "django.contrib.auth", "tests.e2e.django.project.shop"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": "1", "NAME": "never_connected"}},
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    USE_TZ=True,
)
django.setup()


def loader_of(*steps: List[Any], **last: Any) -> MigrationLoader:
    """shop.0001, shop.0002 and so on with these operations. `last`: attributes of the last migration."""
    loader = MigrationLoader(None, load=False)
    loader.graph, loader.unmigrated_apps = MigrationGraph(), set()
    for number, operations in enumerate(steps, 1):
        migration = migrations.Migration(f"{number:04}", "shop")
        vars(migration).update(operations=operations, **(last if number == len(steps) else {}))
        loader.graph.add_node(("shop", migration.name), migration)
        if number > 1:
            loader.graph.add_dependency(migration, ("shop", migration.name), ("shop", f"{number - 1:04}"))
    return loader
