"""Starts presence reporting in a WSGI or ASGI server, a Celery worker, Celery beat, or a ``manage.py`` command that keeps running.

Any other long-running process, such as a queue consumer, must call :func:`begin` itself.
"""

import os
import sys
from typing import Any, Mapping, Optional

from django.conf import settings
from django.core import mail
from django.core.exceptions import MiddlewareNotUsed

from . import workers
from .daemon import presence
from .database.release_locks import ReleaseLocks
from .settings import ROUNDS, RoundSettings, load_rounds


def asked(environ: Mapping[str, str]) -> bool:
    options = getattr(settings, ROUNDS, None)
    value = options.get("presence") if isinstance(options, dict) else None
    value = environ.get("SYZYGY_PRESENCE") if value is None else value
    return str(value or "").strip().lower() not in ("", "0", "false", "no", "off")


def wanted(environ: Mapping[str, str]) -> Optional[RoundSettings]:
    """The settings, or None if presence is off."""
    if not asked(environ):
        return None
    rounds = load_rounds(getattr(settings, ROUNDS, None) or {}, environ)
    return rounds if rounds.presence else None


def begin(**_: Any) -> None:
    """Starts reporting this process's release. It does nothing in tests, or without the setting ``presence``."""
    _begin_as("")


def _begin_as(command: str) -> None:
    if not hasattr(mail, "outbox"):
        presence.begin(lambda: wanted(os.environ), command, ReleaseLocks)


class Begins:
    """A middleware that starts the reporting when a server creates its handler, and then removes itself from the chain."""

    sync_capable = async_capable = True

    def __init__(self, _: Any) -> None:
        if "django.core.management.commands.runserver" not in sys.modules:
            begin()
        raise MiddlewareNotUsed


def watch() -> None:
    settings.MIDDLEWARE = [f"{__name__}.{Begins.__name__}", *settings.MIDDLEWARE]
    workers.watch(_begin_as)
    if "celery" in sys.modules:
        from celery import signals

        for signal in (signals.worker_init, signals.beat_init):
            signal.connect(begin, weak=False)
