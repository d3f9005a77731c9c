"""Which migrations are looked at: by label and name, by what the database has applied, by what git has seen change."""

import os
import re
import subprocess
import sys
from typing import Any, Callable, Dict, Iterable, List, Optional, Set

from django.apps import apps
from django.db import DatabaseError
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.recorder import MigrationRecorder

from ...analysis.migration_source import Source, shown_path
from ...analysis.migration_sql import Key
from ...analysis.stage.config import is_installed_package
from ...base.program import Failed
from ...base.text_files import read_text
from .edits import edited_operations


def choose(
    loader: MigrationLoader, options: Dict[str, Any], warn: Callable[[str], None], edited: Optional[Dict[Key, Optional[Set[int]]]] = None
) -> Set[Key]:
    """With ``--since``, `edited` gets the migrations that are older than the branch, each with its edited operations, or None for all."""
    nodes, labels = loader.graph.nodes, options["labels"]
    include, exclude = options.get("include_apps"), options.get("exclude_apps") or []
    for label in sorted(set(include or ()) - set(apps.app_configs)):
        warn(f"--include-apps {label}: no app has that label; check it against INSTALLED_APPS")
    wanted = (
        _labelled(loader, labels)
        if labels
        else {key for key in nodes if include or options.get("third_party") or not is_installed_package(key[0])}
    )
    names, contains = options.get("include_name"), options.get("include_name_contains") or ""
    not_names, not_contains = options.get("ignore_name") or [], options.get("ignore_name_contains")
    wanted = {
        (app, name)
        for app, name in wanted
        if (not include or app in include) and app not in exclude and (not names or name in names) and name not in not_names
        and contains in name and not (not_contains and not_contains in name)
        and not (options.get("ignore_initial_migrations") and nodes[app, name].initial)
    }  # fmt: skip
    if options.get("applied_migrations") or options.get("unapplied_migrations"):
        try:
            applied = MigrationRecorder(loader.connection).applied_migrations()
        except DatabaseError as error:
            raise Failed(
                f"could not read the applied migrations from the database {loader.connection.alias}: {' '.join(str(error).split())}"
                ". Check the connection settings, or omit --applied and --unapplied"
            ) from None
        wanted = {key for key in wanted if (key in applied) == bool(options.get("applied_migrations"))}
    if options.get("include_migrations_from"):
        listed = tuple(os.sep + line for line in _listed(options["include_migrations_from"]))  # from wherever git was asked
        wanted = {key for key in wanted if Source(nodes[key]).absolute.endswith(listed)}
    if options.get("git_commit_id"):
        branch = _Branch(options.get("project_root_path") or ".", options["git_commit_id"])
        wanted &= _of_files(loader, branch.changed())
        paths = {key: os.path.realpath(Source(nodes[key]).absolute) for key in wanted}
        edits = {key: branch.edited_operations(path) for key, path in paths.items() if path in branch.modified}
        wanted -= {key for key, operations in edits.items() if operations == set()}
        if edited is not None:
            edited.update(edits)
    if options.get("exclude_files"):
        wanted -= _of_files(loader, [], options["exclude_files"])
    return {
        key for key in wanted if not any(base.__name__ == "IgnoreMigration" for one in nodes[key].operations for base in type(one).__mro__)
    }


def _labelled(loader: MigrationLoader, labels: List[str]) -> Set[Key]:
    nodes, known = loader.graph.nodes, loader.migrated_apps
    if len(labels) == 2 and labels[0] in known and labels[1] not in known and "." not in labels[1]:  # as lintmigrations has it
        labels = [".".join(labels)]
    wanted: Set[Key] = set()
    for label in labels:
        app, _, prefix = label.partition(".")
        found = {key for key in nodes if key[0] == app and key[1].startswith(prefix)}
        squashed = {key for key in loader.disk_migrations if key[0] == app and prefix and key[1].startswith(prefix)} - set(nodes)
        for key in squashed:  # what it is made of is still there, and says the same
            found |= {one for one in loader.disk_migrations[key].replaces if one in nodes}
        if not found:
            raise Failed(f"{label} names no migration; write the label of an app, or APP.MIGRATION")
        wanted |= found
    return wanted


def _of_files(loader: MigrationLoader, paths: Iterable[str], patterns: Iterable[str] = ()) -> Set[Key]:
    wanted = {os.path.realpath(path) for path in paths}
    matches = [re.compile(re.escape(pattern).replace(r"\*", ".*").replace(r"\?", ".") + r"\Z") for pattern in patterns]
    found: Set[Key] = set()
    for key, migration in loader.graph.nodes.items():
        path = getattr(sys.modules.get(type(migration).__module__), "__file__", None) or ""
        if os.path.realpath(path) in wanted or any(match.match(shown_path(path)) for match in matches):
            found.add(key)
    return found


def _listed(path: str) -> List[str]:
    try:
        return [line.strip() for line in read_text(path).split("\n") if line.strip()]
    except OSError as error:
        raise Failed(f"--include-migrations-from {path}: {error.strerror}") from None


class _Branch:
    """What has changed since the branch left a revision, whether committed or not."""

    def __init__(self, root: str, revision: str) -> None:
        self._revision, self._top = revision, root
        self._top = self._git("rev-parse", "--show-toplevel").rstrip("\n")
        commit = self._git("rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}").strip()
        unrelated = "HEAD has no commit in common with it; a shallow clone needs git fetch --unshallow"
        self._base = self._git("merge-base", commit, "HEAD", silence=unrelated).strip()
        modified = self._names("diff", "--name-only", "-z", "--diff-filter=M", self._base)
        self.modified = {os.path.realpath(os.path.join(self._top, name)): name for name in modified}

    def changed(self) -> List[str]:
        names = self._names("diff", "--name-only", "-z", "--diff-filter=d", self._base)
        names += self._names("ls-files", "--others", "--exclude-standard", "-z")
        return [os.path.join(self._top, name) for name in names]

    def edited_operations(self, path: str) -> Optional[Set[int]]:
        """`path` is one of `modified`."""
        with open(path, encoding="utf-8", errors="surrogateescape") as file:
            return edited_operations(self._git("cat-file", "blob", f"{self._base}:{self.modified[path]}"), file.read())

    def _names(self, *words: str) -> List[str]:
        return [name for name in self._git(*words).split("\0") if name]

    def _git(self, *words: str, silence: str = "git failed") -> str:
        try:
            done = subprocess.run(
                ["git", "-C", self._top, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8", errors="surrogateescape"
            )
        except FileNotFoundError:
            raise Failed("--since needs git, which was not found; install git, or add it to PATH") from None
        if done.returncode:
            raise Failed(f"--since {self._revision}: {done.stderr.strip().splitlines()[0] if done.stderr.strip() else silence}")
        return done.stdout
