"""The commands that messages suggest."""

import shlex
from typing import Any, List, Mapping, Optional

from django.db import DEFAULT_DB_ALIAS

from ..settings import NO_TARGET, RoundSettings


def command(options: Mapping[str, Any], *words: str) -> str:
    """A management command for the project and the database that `options` select."""
    chosen = {name: options.get(name) for name in ("settings", "pythonpath", "database")}
    flags = (f"--{name}={value}" for name, value in chosen.items() if value and (name, value) != ("database", DEFAULT_DB_ALIAS))
    return shlex.join(["python", "manage.py", *words, *flags])


def target_flags(rounds: Optional[RoundSettings], alias: str) -> List[str]:
    """For a command of the ``syzygy`` program."""
    return ["--target", rounds.target(alias)] if rounds and rounds.targets != NO_TARGET else []
