"""The list of projects (projects.toml), and their files at the pinned commits."""

import fcntl
import os
import re
import subprocess
import tomllib
from dataclasses import dataclass, field
from fnmatch import fnmatch
from pathlib import Path

HERE = Path(__file__).parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "syzygy" / "corpus"
# Drizzle's snapshots are most of the bytes, and no migration.
ALWAYS_OMITTED = ("*snapshot.json",)


class GitError(Exception):
    pass


@dataclass(frozen=True)
class Project:
    """An entry of projects.toml, which explains the fields."""

    name: str
    repository: str
    commit: str
    format: str
    directories: list[str]
    dialect: str = "postgresql"
    detected: bool = True
    setup: list[str] = field(default_factory=list)
    search_path: str = ""
    placeholders: dict[str, str] = field(default_factory=dict)
    omit: list[str] = field(default_factory=list)
    replace: dict[str, str] = field(default_factory=dict)
    random: list[str] = field(default_factory=list)
    drifts: bool = False
    releases_max: int | None = None

    @property
    def setup_sql(self) -> str:
        return "".join((HERE / "setup" / f"{name}.sql").read_text() for name in self.setup)


def load() -> list[Project]:
    return [Project(name, **entry) for name, entry in tomllib.loads((HERE / "projects.toml").read_text()).items()]


def git(directory: Path, *arguments: str, given: str = "") -> bytes:
    """Ignores the user's hooks and identity, but keeps settings such as a proxy."""
    settings = ["core.hooksPath=/dev/null", "core.autocrlf=false", "core.excludesFile=", "commit.gpgSign=false", "maintenance.auto=false"]
    settings += ["user.name=corpus", "user.email=corpus@example.com"]
    command = ["git", "-C", str(directory), *(word for setting in settings for word in ("-c", setting)), *arguments]
    done = subprocess.run(command, input=given.encode(), capture_output=True, timeout=900, env={**os.environ, "GIT_TERMINAL_PROMPT": "0"})
    if done.returncode != 0:
        raise GitError(f"git {' '.join(arguments)} failed in {directory}: {done.stderr.decode(errors='replace').strip()}")
    return done.stdout


def read_files(project: Project, clones: Path | None) -> dict[str, bytes]:
    """The migration directory's files by relative path. `clones` holds OWNER/NAME, bare or not, and is only read."""
    clone = clones / project.repository if clones else download(project, CACHE)
    blobs = _blobs(project, clone)
    stream = git(clone, "cat-file", "--batch", given="\n".join(blobs.values()) + "\n")
    files, start = {}, 0
    for path in blobs:
        end = stream.index(b"\n", start)
        if stream[start:end].endswith(b" missing"):
            raise GitError(f"{clone} lacks the contents of {path}")
        size = int(stream[start:end].split()[2])
        files[path] = stream[end + 1 : end + 1 + size]
        for pattern, replacement in project.replace.items():
            files[path] = re.sub(pattern.encode(), replacement.encode(), files[path])
        start = end + size + 2
    return files


def download(project: Project, cache: Path) -> Path:
    """A bare clone with the pinned commit's trees and the migrations' contents, and nothing else."""
    clone = cache / project.repository
    clone.mkdir(parents=True, exist_ok=True)
    complete = clone / f"complete-{project.name}"
    wanted = repr((project.commit, project.directories, project.omit))
    with open(clone / "download.lock", "w") as lock:  # several projects can share a repository
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists() or complete.read_text() != wanted:
            git(clone, "init", "--bare")
            git(clone, "config", "remote.origin.url", f"https://github.com/{project.repository}.git")
            fetch = ("-c", "fetch.negotiationAlgorithm=noop", "fetch", "--no-tags", "--filter=blob:none", "origin")
            git(clone, *fetch, "--depth=1", f"+{project.commit}:refs/corpus/{project.name}")
            git(clone, *fetch, "--no-write-fetch-head", "--stdin", given="\n".join(_blobs(project, clone).values()) + "\n")
            complete.write_text(wanted)
    return clone


def _blobs(project: Project, clone: Path) -> dict[str, str]:
    blobs = {}
    for directory in project.directories:
        for entry in git(clone, "ls-tree", "-r", "-z", f"{project.commit}:{directory}").decode().split("\0")[:-1]:
            description, path = entry.split("\t", 1)
            if not any(fnmatch(path, pattern) for pattern in (*ALWAYS_OMITTED, *project.omit)):
                blobs[path] = description.split()[2]
    return blobs
