"""A scenario is a git repository and some commands. Playing it shows what a program prints and writes. Also runs on macOS and Windows."""

import difflib
import os
import shlex
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = "{root}"  # stands for the repository's absolute path, in commands and in their output
SECONDS_MAX = 600
_DIFFERENCE_LINES_MAX = 30

Files = dict[str, str]  # by relative path; see `text`


@dataclass(frozen=True)
class Scenario:
    name: str
    merged: Files  # on main
    branch: Files  # added or changed in the work tree
    commands: list[list[str]]
    crlf: bool = False  # a checkout as Git for Windows makes it


@dataclass(frozen=True)
class Result:
    code: int
    stdout: str
    stderr: str
    written: dict[str, str | None]  # None: removed


def text(data: bytes) -> str:
    """Loses nothing, so equal texts are equal bytes."""
    return data.decode("utf-8", "surrogateescape")


def environment() -> dict[str, str]:
    """Without what configures the program or git, as in a CI job."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("SYZYGY_", "GIT", "CI_", "DATABASE_URL", "PG"))}
    return {**kept, "GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1"}  # Git for Windows knows that name too


def create_repository(scenario: Scenario, root: Path) -> None:
    def git(*words: str) -> None:
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "maintenance.auto=false"]
        subprocess.run(["git", *settings, *words], cwd=root, env=environment(), check=True, capture_output=True)

    def write(files: Files) -> None:
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes((content.replace("\n", "\r\n") if scenario.crlf else content).encode("utf-8", "surrogateescape"))

    root.mkdir()
    git("init", "--template=", "--initial-branch=main")
    if scenario.crlf:
        git("config", "core.autocrlf", "true")
    write(scenario.merged)
    git("add", "--all")
    git("commit", "--allow-empty", "--message", "merged")
    write(scenario.branch)


def _work_tree(root: Path) -> Files:
    files = {}
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if name != ".git"]
        here = Path(folder).relative_to(root)
        files[f"{here.as_posix()}/"] = ""
        files |= {(here / name).as_posix(): text(Path(folder, name).read_bytes()) for name in names}
    return files


def play(scenario: Scenario, program: str, as_typed: Callable[[str], str] = str) -> list[Result]:
    """In a new repository, whose path has a space and a letter outside ASCII. `as_typed` may respell each word."""
    results = []
    with tempfile.TemporaryDirectory(prefix="syzygy-wasm-") as scratch:
        root = Path(scratch).resolve() / "Zoë's project"
        create_repository(scenario, root)
        before = _work_tree(root)
        for command in scenario.commands:
            words = [as_typed(word).replace(ROOT, str(root)) for word in command]
            done = subprocess.run(
                [program, *words], cwd=root, env=environment(), stdin=subprocess.DEVNULL, capture_output=True, timeout=SECONDS_MAX
            )
            after = _work_tree(root)
            written = {name: after.get(name) for name in sorted({*before, *after}) if before.get(name) != after.get(name)}
            stdout, stderr = (text(output).replace(root.parent.as_posix(), f"{ROOT}/..") for output in (done.stdout, done.stderr))
            results.append(Result(done.returncode, stdout, stderr, written))
            before = after
    return results


def _parts(result: Result) -> dict[str, str]:
    files = {f"file {name}": "(removed)" if content is None else content for name, content in result.written.items()}
    return {"exit code": str(result.code), "standard output": result.stdout, "standard error": result.stderr, **files}


def differences(scenario: Scenario, package: str, expected: list[Result], found: list[Result]) -> Iterator[str]:
    """Those of the first command that has any, because the later ones start from its files."""
    for command, native, other in zip(scenario.commands, map(_parts, expected), map(_parts, found), strict=True):
        for part in sorted({*native, *other}):
            if native.get(part) != other.get(part):
                lines = ([ascii(line) for line in one.get(part, "(not written)").split("\n")] for one in (native, other))
                diff = list(difflib.unified_diff(*lines, "native", package, lineterm="", n=1))[:_DIFFERENCE_LINES_MAX]
                yield "\n".join([f"{scenario.name}: syzygy {shlex.join(command)}: {part} differs", *diff])
        if native != other:
            return
