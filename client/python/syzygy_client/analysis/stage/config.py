"""The Django settings that concern stages. Invalid values raise :class:`ConfigurationError`."""

import os
import re
from typing import Any, Dict, Optional, Tuple

from django.apps import apps
from django.conf import settings

from ...errors import ConfigurationError
from ...stages import Stage
from .verdict import Verdict, given, pre

Key = Tuple[str, str]

ENABLED = "SYZYGY_STAGES"
AFTER = "SYZYGY_STAGES_AFTER"
ACCEPTED = "SYZYGY_ACCEPTED_LOSSES"
OVERRIDE = "MIGRATION_STAGES_OVERRIDE"
FALLBACK = "MIGRATION_STAGES_FALLBACK"
THIRD_PARTY_FALLBACK = "MIGRATION_THIRD_PARTY_STAGES_FALLBACK"


def uses_django_syzygy() -> bool:
    return bool(apps.is_installed("syzygy"))


def enabled() -> bool:
    """Whether the project has turned the built-in stages on. django-syzygy takes precedence."""
    value = getattr(settings, ENABLED, False)
    if not isinstance(value, bool):
        raise ConfigurationError(f"{ENABLED} must be True or False, not {value!r}")
    return value and not uses_django_syzygy()


def parse_stage(value: Any, where: str) -> Stage:
    """Also accepts django-syzygy's enum, which existing migrations and settings may still import."""
    name = getattr(value, "name", value)
    if isinstance(name, str) and name.upper() in Stage.__members__:
        return Stage[name.upper()]
    raise ConfigurationError(f'{where} must be "pre_deploy", "post_deploy" or a member of syzygy_client.stages.Stage, not {value!r}')


def is_installed_package(label: str) -> bool:
    try:
        path = apps.get_app_config(label).path
    except LookupError:
        return True
    return not {"site-packages", "dist-packages"}.isdisjoint(path.split(os.sep))


def is_third_party(label: str) -> bool:
    """A project may itself be installed as a package, so apps in the package of the settings module are its own."""
    project = (getattr(settings, "SETTINGS_MODULE", None) or "").partition(".")[0]
    return is_installed_package(label) and apps.get_app_config(label).name.partition(".")[0] != project


class Config:
    def __init__(self) -> None:
        self.stages = {
            setting: {name: parse_stage(value, f'{setting}["{name}"]') for name, value in _dictionary(setting).items()}
            for setting in (OVERRIDE, FALLBACK)
        }
        self.after: Dict[str, int] = {}
        for app, name in _dictionary(AFTER).items():
            number = number_of(str(name))
            if number is None:
                raise ConfigurationError(f'{AFTER}["{app}"] must be the number of a migration, such as "0042", not {name!r}')
            self.after[app] = number
        self.accepted = getattr(settings, ACCEPTED, ())
        if not isinstance(self.accepted, (list, tuple, set)) or not all(isinstance(name, str) for name in self.accepted):
            raise ConfigurationError(f'{ACCEPTED} must be a list of migrations, such as ["shop.0007_drop_note"], not {self.accepted!r}')
        self.sets_third_party = hasattr(settings, THIRD_PARTY_FALLBACK)
        third_party = getattr(settings, THIRD_PARTY_FALLBACK, Stage.PRE_DEPLOY)
        self.third_party = None if third_party is None else parse_stage(third_party, THIRD_PARTY_FALLBACK)

    def override(self, key: Key) -> Optional[Verdict]:
        return self._entry(OVERRIDE, key) or (pre(f"is covered by {AFTER}") if self.is_historical(key) else None)

    def is_historical(self, key: Key) -> bool:
        number = number_of(key[1])
        return number is not None and number <= self.after.get(key[0], -1)

    def fallback(self, key: Key) -> Optional[Verdict]:
        return self._entry(FALLBACK, key)

    def third_party_fallback(self, key: Key) -> Optional[Verdict]:
        if self.third_party is None or not is_third_party(key[0]):
            return None
        return given(self.third_party, f"takes its stage from {THIRD_PARTY_FALLBACK}")

    def _entry(self, setting: str, key: Key) -> Optional[Verdict]:
        stage = self.stages[setting].get(".".join(key)) or self.stages[setting].get(key[0])
        return given(stage, f"takes its stage from {setting}") if stage else None


def _dictionary(setting: str) -> Dict[str, Any]:
    value = getattr(settings, setting, {})
    if not isinstance(value, dict) or not all(isinstance(name, str) for name in value):
        raise ConfigurationError(f"{setting} must be a dictionary with strings as keys, not {value!r}")
    return value


def number_of(name: str) -> Optional[int]:
    """A squashed migration counts as the last one that it replaces."""
    match = re.search(r"_squashed_(\d+)", name) or re.match(r"(\d+)", name)
    return int(match.group(1)) if match else None
