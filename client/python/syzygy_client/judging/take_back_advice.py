"""The commands that messages about a mistaken removal suggest."""

import os
import shlex
from contextlib import suppress

from django.conf import settings

from ..errors import ConfigurationError
from ..settings import ROUNDS, load_rounds

TAKE_BACK = "python manage.py makemigrations --take-back"


def pausing() -> str:
    """A drop that has begun to wait for its lock runs whatever the files say, so this comes first."""
    if command := _gate("--pause", "taking a removal back"):
        return f"If the removal is deployed, its drop may run at any time. Pause drops now: {command}"
    return "If the removal is deployed, do not run that release's post-deploy migrate, which drops the values."


def resuming() -> str:
    command = _gate("--resume", "the removal is taken back")
    return f" Once every region runs that release, resume drops: {command}" if command else ""


def _gate(flag: str, reason: str) -> str:
    """Empty if the project has no daemon."""
    options, target = getattr(settings, ROUNDS, None), "TARGET"
    if not isinstance(options, dict) and not os.environ.get("SYZYGY_TARGET"):
        return ""
    with suppress(ConfigurationError):  # a developer's environment may lack the target
        target = load_rounds(options if isinstance(options, dict) else {}, os.environ).target("default")
    return f'syzygy presence gate {flag} --reason "{reason}" --target {shlex.quote(target)}'
