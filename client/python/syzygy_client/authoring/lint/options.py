"""The linter's options. The command line takes precedence over django-migration-linter's configuration, and that over syzygy.toml.

That linter's configuration is read from ``MIGRATION_LINTER_OPTIONS``, from ``[django_migration_linter]`` in .django_migration_linter.cfg,
setup.cfg and tox.ini, and from ``[tool.django_migration_linter]`` in pyproject.toml. From ``syzygy.toml``, the section ``[lint]`` is read.
"""

import configparser
import importlib
import os
import sys
from argparse import ArgumentParser
from contextlib import suppress
from typing import Any, Callable, Dict, List, Optional

from ...base.text_files import read_text

SECTION = "django_migration_linter"
FILES = (f".{SECTION}.cfg", "setup.cfg", "tox.ini")
LISTS = ("ignore_name", "include_name", "include_apps", "exclude_apps", "exclude_migration_tests", "warnings_as_errors", "quiet")
LEVELS = ("off", "note", "warning", "error")


class Invalid(ValueError):
    """An option is invalid. The message is for the user."""


def add_shared(parser: ArgumentParser) -> None:
    """Adds the options that `makemigrations --lint` also accepts."""
    parser.add_argument("--database", help="The database alias to generate SQL for. [default]")
    parser.add_argument("--exclude-migration-tests", nargs="*", metavar="RULE", help="Disable these rules.")
    parser.add_argument("--warnings-as-errors", nargs="*", metavar="RULE", help="Treat warnings as errors (all, or of these rules).")
    parser.add_argument(
        "--severity", action="append", default=[], metavar="RULE=off|note|warning|error", help="Overrides [lint.severity] in syzygy.toml."
    )
    parser.add_argument(
        "--syzygy",
        default=os.environ.get("SYZYGY", "syzygy"),
        metavar="PROGRAM",
        help="Path of the syzygy program. [$SYZYGY, or syzygy in PATH]",
    )
    parser.add_argument(
        "--flag",
        action="append",
        default=[],
        metavar="FLAG",
        help="Passed to syzygy lint, e.g. --flag=--quality --flag=--server-version=16",
    )
    parser.add_argument("--sql-analyser", choices=("postgresql", "sqlite"), help="The SQL dialect. [that of the database]")
    parser.add_argument("--ignore-sqlmigrate-errors", action="store_true", help="Do not report operations whose SQL cannot be generated.")
    parser.add_argument("--ignore-initial-migrations", action="store_true", help="Skip initial migrations.")


def add_selection(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--since",
        "--git-commit-id",
        dest="git_commit_id",
        metavar="REVISION",
        help="Only migrations changed since the merge base with this revision, e.g. origin/main.",
    )
    applied = parser.add_mutually_exclusive_group()
    applied.add_argument(
        "--unapplied",
        "--unapplied-migrations",
        dest="unapplied_migrations",
        action="store_true",
        help="Only unapplied migrations.",
    )
    applied.add_argument(
        "--applied", "--applied-migrations", dest="applied_migrations", action="store_true", help="Only applied migrations."
    )
    apps = parser.add_mutually_exclusive_group()
    apps.add_argument("--include-apps", nargs="*", metavar="APP", help="Only these apps.")
    apps.add_argument("--exclude-apps", nargs="*", metavar="APP", help="Skip these apps.")
    parser.add_argument("--include-name", nargs="*", metavar="NAME", help="Only migrations of exactly these names.")
    parser.add_argument("--ignore-name", nargs="*", metavar="NAME", help="Skip migrations of exactly these names.")
    parser.add_argument("--include-name-contains", metavar="TEXT", help="Only migrations with this in their name.")
    parser.add_argument("--ignore-name-contains", metavar="TEXT", help="Skip migrations with this in their name.")
    parser.add_argument("--include-migrations-from", metavar="FILE", help="Only migrations listed in this file, one path per line.")
    parser.add_argument("--project-root-path", metavar="DIR", help="The directory in which to run git. [the current one]")
    parser.add_argument("--third-party", action="store_true", help="Also migrations of apps that are installed as packages.")
    cache = parser.add_mutually_exclusive_group()
    cache.add_argument("--cache-path", metavar="DIR", help="Where generated SQL is cached. [the user's cache directory]")
    cache.add_argument("--no-cache", action="store_true", help="Do not use the cache.")


def complete(options: Dict[str, Any], django: Dict[str, Any], warn: Callable[[str], None]) -> Dict[str, Any]:
    """Fills in the options that the command line did not set. Raises Invalid, or OSError for a file that cannot be read."""
    done: Dict[str, Any] = {"app_label": None, "migration_name": None, **options}
    _take_flags(done)
    for given in (django, _read_ini(done), _read_toml("pyproject.toml", warn).get("tool", {}).get(SECTION, {})):
        for name, value in given.items():
            if name in done and not done[name] and done[name] != [] and value not in (None, False):
                done[name] = _listed(value) if name in LISTS else value
    if done["app_label"] and not done.get("labels"):
        done["labels"] = [f"{done['app_label']}.{done['migration_name'] or ''}"]
    _take_syzygy(done, warn)
    unknown = [one for one in done["severity"] if one.partition("=")[2] not in LEVELS]
    if unknown:
        raise Invalid(f"--severity {unknown[0]}: write RULE=off, note, warning or error")
    return done


def _take_flags(options: Dict[str, Any]) -> None:
    """Extracts the `--flag` values that must be applied here, because they also affect findings that do not come from the program."""
    parser = ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--severity", action="append", default=[])
    parser.add_argument("--warnings-as-errors", action="store_const", const=[])
    for name in ("--baseline", "--write-baseline", "--since"):
        parser.add_argument(name)
    ours, options["flag"] = parser.parse_known_args(options["flag"])
    options["severity"] = [*options["severity"], *ours.severity]
    for name, value in (
        ("warnings_as_errors", ours.warnings_as_errors),
        ("baseline", ours.baseline),
        ("write_baseline", ours.write_baseline),
        ("git_commit_id", ours.since),
    ):
        if value is not None and options.get(name) is None:
            options[name] = value


def _read_ini(options: Dict[str, Any]) -> Dict[str, Any]:
    parser = configparser.ConfigParser()
    try:
        for path in FILES:
            with suppress(FileNotFoundError, IsADirectoryError, PermissionError):
                parser.read_string(read_text(path), path)
        if not parser.has_section(SECTION):
            return {}
        return {
            name: parser.getboolean(SECTION, name) if isinstance(options.get(name), bool) else value
            for name, value in parser.items(SECTION, raw=True)
        }
    except (configparser.Error, ValueError) as error:
        raise Invalid(f"[{SECTION}] in {', '.join(FILES)}: {error}") from None


def _listed(value: Any) -> List[str]:
    return (
        [str(one) for one in value]
        if isinstance(value, (list, tuple, set))
        else str(value).replace(",", " ").split()
        if isinstance(value, str)
        else []
    )


def _read_toml(path: str, warn: Callable[[str], None]) -> Dict[str, Any]:
    if not os.path.exists(path):
        return {}
    for name in ("tomllib", "tomli", "pip._vendor.tomli"):  # Python 3.11 has the first, and pip brings one along
        try:
            toml: Any = importlib.import_module(name)
            break
        except ImportError:
            continue
    else:
        warn(f"{path} is ignored: reading it needs Python 3.11 or the package tomli")
        return {}
    try:
        read: Dict[str, Any] = toml.loads(read_text(path))
    except ValueError as error:
        raise Invalid(f"{path}: {error}") from None
    return read


def _take_syzygy(options: Dict[str, Any], warn: Callable[[str], None]) -> None:
    """Reads `[lint]` from the syzygy.toml in the working directory or beside manage.py."""
    beside = os.path.dirname(os.path.abspath(sys.argv[0]))
    directory: Optional[str] = next((one for one in (os.getcwd(), beside) if os.path.exists(os.path.join(one, "syzygy.toml"))), None)
    if directory is None:
        return
    read = _read_toml(os.path.join(directory, "syzygy.toml"), warn)
    lint = read.get("lint", {})
    if not isinstance(lint, dict) or not isinstance(lint.get("severity", {}), dict):
        raise Invalid("syzygy.toml: [lint] and [lint.severity] must be tables")
    options["severity"] = [*(f"{rule}={level}" for rule, level in lint.get("severity", {}).items()), *options["severity"]]
    if lint.get("warnings_as_errors") and options.get("warnings_as_errors") is None:
        options["warnings_as_errors"] = []
    if lint.get("baseline") and not options.get("baseline") and not options.get("write_baseline"):
        options["baseline"] = os.path.join(directory, str(lint["baseline"]))
    options["exclude_files"] = _listed(lint.get("exclude", []))
    for name in ("quality", "one_phase"):
        if lint.get(name):
            options["flag"] = [*options["flag"], f"--{name.replace('_', '-')}"]
    version = lint.get("server_version", read.get("server_version"))
    if version and not any(flag.startswith("--server-version") for flag in options["flag"]):
        options["flag"] = [*options["flag"], f"--server-version={version}"]
