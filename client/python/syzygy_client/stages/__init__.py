"""Pre-deploy and post-deploy stages of Django migrations, for projects without django-syzygy.

The entry points are ``planning`` for ``migrate``, ``writing`` for ``makemigrations`` and ``checks``.

- ``inference`` decides the stage of a migration, from ``config``, ``operations``, ``fields`` and ``sql``.
- ``findings`` decides whether it can ship in that stage, from ``reviewer`` and ``constraints``. ``removals`` advises on one refusal.
- ``losses`` asks what no stage answers, from ``drops``, ``history`` and ``data_code``. ``asking`` prompts for the answers.
  It also asks about ``shared_defaults``, and about ``missed_writes``, which uses ``reads``, ``sql_reads`` and ``missed_advice``.
- ``order`` advises on a pre-deploy migration behind a post-deploy one, with ``temporary_defaults``.
- ``split`` writes migrations that can ship, from ``halves``, ``renames``, ``footprints`` and ``waiting``.

This module does not import Django, so that ``settings.py`` can import :class:`Stage`.
"""

import enum


class Stage(str, enum.Enum):
    """When a migration runs. The plain strings are accepted wherever a member is."""

    PRE_DEPLOY = "pre_deploy"
    POST_DEPLOY = "post_deploy"
