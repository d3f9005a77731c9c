"""The repositories in which both programs run: a release of a public project, or a change of tests/golden."""

import shlex
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path

from tests.corpus.checkout import Checkout
from tests.corpus.program import Program
from tests.corpus.projects import Project, git, read_files
from tests.e2e.steps.test_golden import COMMAND, GOLDEN, SETTINGS

PINNED_SETTINGS = "steps_format = 2\n" + SETTINGS  # so that a change of the default does not hide those of the steps


@dataclass(frozen=True)
class Subject:
    name: str
    inputs: bytes  # determines every file, for the key of the cache
    prepare: Callable[[], Path]  # writes the files and returns their root; a subject whose answers are cached needs none
    is_release: bool = True  # one migration follows HEAD; otherwise the subject is the whole history
    split_arguments: tuple[str, ...] = ("--since", "HEAD")


def golden_subjects(root: Path) -> Iterator[Subject]:
    schema, source = (GOLDEN / "_schema.sql").read_text(), "migrations/0002_change.sql"
    (root / "migrations").mkdir(parents=True)
    (root / "migrations/0001_schema.sql").write_text(schema)
    (root / "syzygy.toml").write_text(PINNED_SETTINGS)
    git(root, "init")
    git(root, "add", "--all")
    git(root, "commit", "--message", "schema")

    def prepare(change: str) -> Path:
        (root / source).write_text(change)
        return root

    for path in sorted(GOLDEN.glob("[a-z]*.sql")):
        flags, change = "", path.read_text()
        if change.startswith(COMMAND):
            flags, change = change.removeprefix(COMMAND).split("\n", 1)
        inputs = (PINNED_SETTINGS + schema + flags + change).encode()
        yield Subject(f"golden/{path.name}", inputs, partial(prepare, change), split_arguments=(source, *shlex.split(flags)))


def project_subjects(project: Project, root: Path, released: Path, clones: Path | None, releases: int) -> Iterator[Subject]:
    """The whole history, and then its last migrations in order. The settings are those that the released program writes."""
    checkout = Checkout(project, read_files(project, clones), root)
    flags = [] if project.detected else ["--format", "prisma" if project.format == "drizzle-folders" else project.format]
    flags += [f"--placeholder={name}={value}" for name, value in project.placeholders.items()]
    Program(released, root).run("init", "--dir", checkout.directory, "--dialect", project.dialect, *flags)
    checkout.configure()

    @cache
    def prepare(index: int) -> Path:
        checkout.go_to(index)
        checkout.commit()
        checkout.go_to(index + 1)
        return root

    inputs, count = repr(project).encode(), len(checkout.migrations)
    yield Subject(project.name, inputs, lambda: root, is_release=False)
    for index in range(max(1, count - min(releases, project.releases_max or releases)), count):
        yield Subject(f"{project.name}/{checkout.migrations[index].path}", inputs, partial(prepare, index))
