"""Whether a new database runs the steps that only avoid locks. A test database does, so that tests run what production will."""

from typing import Any

from django.conf import settings
from django.db.backends.base.creation import TEST_DATABASE_PREFIX

from ..errors import ConfigurationError
from .binding import recorded_binding

SETTING = "SYZYGY_TEST_STEPS"


def is_test_database(connection: Any) -> bool:
    """By its name, which is all that Django's runner and pytest-django have in common."""
    name = str(connection.settings_dict["NAME"])
    return name.startswith(TEST_DATABASE_PREFIX) or name == connection.settings_dict["TEST"].get("NAME")


def tests_steps(migration: Any, connection: Any) -> bool:
    """Without the setting, not those that may not fit a new database: those older than 0.3.0, or of ``--inspect``."""
    if not is_test_database(connection):
        return False
    chosen = getattr(settings, SETTING, None)
    if chosen is not None and not isinstance(chosen, bool):
        raise ConfigurationError(f"{SETTING} must be True or False, not {chosen!r}")
    if chosen is not None:
        return chosen
    binding = recorded_binding(migration)
    return binding is not None and not binding.inspected
