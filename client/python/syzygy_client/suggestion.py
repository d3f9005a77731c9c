"""The commands that messages suggest."""

import shlex
from typing import Any, Mapping

from django.db import DEFAULT_DB_ALIAS


def command(options: Mapping[str, Any], *words: str) -> str:
    """A management command for the project and the database that `options` select."""
    chosen = {name: options.get(name) for name in ("settings", "pythonpath", "database")}
    flags = (f"--{name}={value}" for name, value in chosen.items() if value and (name, value) != ("database", DEFAULT_DB_ALIAS))
    return shlex.join(["python", "manage.py", *words, *flags])
