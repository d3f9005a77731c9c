"""The stages of a migration.

This module does not import Django, so that ``settings.py`` can import :class:`Stage`.
"""

import enum
from typing import List

__path__: List[str] = []  # this was a package in 0.6.0, and Python looks for its old modules only if it has a path


class Stage(str, enum.Enum):
    """When a migration runs. The plain strings are accepted wherever a member is."""

    PRE_DEPLOY = "pre_deploy"
    POST_DEPLOY = "post_deploy"
