"""The stages of a migration.

This module does not import Django, so that ``settings.py`` can import :class:`Stage`.
"""

import enum


class Stage(str, enum.Enum):
    """When a migration runs. The plain strings are accepted wherever a member is."""

    PRE_DEPLOY = "pre_deploy"
    POST_DEPLOY = "post_deploy"
