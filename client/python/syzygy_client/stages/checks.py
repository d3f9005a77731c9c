"""The system check that reports ambiguous migrations. It runs only with SYZYGY_STAGES, and does not query the database."""

from typing import Any, Dict, Iterable, Iterator, List, Optional, Sequence

from django.core import checks
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.exceptions import BadMigrationError, CircularDependencyError, NodeNotFoundError
from django.db.migrations.loader import MigrationLoader

from ..errors import ConfigurationError
from .config import AFTER, enabled
from .inference import Inference, remedy
from .verdict import Kind


def check_stages(app_configs: Optional[Sequence[Any]] = None, **_: Any) -> List[checks.CheckMessage]:
    try:
        return list(_messages(app_configs)) if enabled() else []
    except ConfigurationError as error:
        return [checks.Error(str(error), id="syzygy_client.E101")]


def _messages(app_configs: Optional[Sequence[Any]]) -> Iterator[checks.CheckMessage]:
    try:
        loader = MigrationLoader(None, ignore_no_migrations=True)
    except (BadMigrationError, CircularDependencyError, NodeNotFoundError):
        return  # migrate and makemigrations report a broken graph, and other commands work without one
    if loader.detect_conflicts():
        return  # makemigrations --merge must be able to run
    inference = Inference(loader, connections[DEFAULT_DB_ALIAS])
    labels = None if app_configs is None else {config.label for config in app_configs}
    for key in sorted(key for key in loader.graph.nodes if labels is None or key[0] in labels):
        verdict = inference.verdict(key)
        if verdict.kind is not Kind.AMBIGUOUS:
            continue
        message, name = f"The stage of this migration is ambiguous: it {verdict.why}.", ".".join(key)
        if inference.lacks_program(key):  # not an error, which would stop every command on a machine that only serves
            yield checks.Warning(message, hint=remedy(key), obj=name, id="syzygy_client.W102")
        else:
            hint = f"{remedy(key)} To exempt migrations that every database has applied, set {AFTER}."
            yield checks.Error(message, hint=hint, obj=name, id="syzygy_client.E100")
    known = {*loader.migrated_apps, *(".".join(key) for key in loader.disk_migrations)}
    entries: Dict[str, Iterable[str]] = {**inference.config.stages, AFTER: inference.config.after}
    for setting, names in entries.items():
        for name in sorted(set(names) - known):
            hint = 'Use an app label or a full name, such as "shop.0007_order_number", or remove the entry.'
            yield checks.Warning(f'{setting}["{name}"] matches no migration.', hint=hint, id="syzygy_client.W101")
