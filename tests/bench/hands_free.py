#!/usr/bin/env python3
"""Counts the recent migrations of real projects that ship with nothing more than `syzygy split`.

    hands_free.py SYZYGY DIRECTORY[:COUNT]... [--config syzygy.toml] [--server postgresql://USER@HOST:PORT]

Each of a directory's last 40 SQL migrations (of its first COUNT) is a branch of its own, on top of the original earlier ones. It ships if
`syzygy check` accepts it, at once or after `syzygy split --since`. With --server, every split is also applied in both stages, and the
schema is compared with psql's replay of the original. That needs psql and pg_dump, and creates and drops two databases.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

RELEASES = 40
JOURNAL = Path("meta/_journal.json")
TOOL_TABLES = ("_prisma_migrations", "__diesel_schema_migrations", "goose_db_version*", "schema_migrations")


@dataclass
class Migration:
    id: str
    up: Path  # relative to the directory
    atomic: bool


def run(*command: str | Path, cwd: Path | None = None, given: str = "", check: bool = True) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command, cwd=cwd, input=given, capture_output=True, text=True, timeout=600, check=False)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))} exited {done.returncode}: {done.stderr[-2000:]}")
    return done


class Project:
    """A git repository to which a directory's migrations are added one by one."""

    def __init__(self, syzygy: Path, directory: Path, root: Path, config: Path | None) -> None:
        self.program, self.source, self.root = syzygy, root / "source", root / "repository"
        # Migrations in Go cannot run, and a checksum list would not match a part of the directory.
        shutil.copytree(directory, self.source, ignore=shutil.ignore_patterns("*.go", "atlas.sum", "*_snapshot.json"))
        (self.root / "m").mkdir(parents=True)
        if config:
            shutil.copy(config, self.root / "syzygy.toml")
        self.git("init")
        steps = json.loads(run(syzygy, "plan", ".", "--output", "json", cwd=self.source).stdout)["steps"]
        self.migrations = [Migration(step["id"], Path(step["file"]), step["atomic"]) for step in steps]

    def git(self, *words: str) -> None:
        run("git", "-c", "user.name=bench", "-c", "user.email=bench@example.com", *words, cwd=self.root)

    def syzygy(self, *words: str, check: bool = False) -> subprocess.CompletedProcess[str]:
        return run(self.program, *words, cwd=self.root, check=check)

    def add(self, first: int, end: int) -> None:
        for migration in self.migrations[first:end]:
            if migration.up.parent.name:
                shutil.copytree(self.source / migration.up.parent, self.root / "m" / migration.up.parent)
                continue
            for name in {migration.up.name, migration.up.name.replace(".up.sql", ".down.sql")}:
                if (self.source / name).exists():
                    shutil.copy(self.source / name, self.root / "m")
        if (self.source / JOURNAL).exists():
            journal = json.loads((self.source / JOURNAL).read_text())
            (self.root / "m" / JOURNAL).parent.mkdir(exist_ok=True)
            (self.root / "m" / JOURNAL).write_text(json.dumps(journal | {"entries": journal["entries"][:end]}, indent=2))

    def ship(self) -> tuple[str, str]:
        """How the branch ships: "unchanged", "split" or "question", with its stages or the refusal."""
        how, checked = "unchanged", self.syzygy("check", "m", "--base", "HEAD", "--output", "json")
        if checked.returncode != 0:
            split = self.syzygy("split", "m", "--since", "HEAD")
            if split.returncode != 0:
                return "question", split.stderr.splitlines()[-1]
            how, checked = "split", self.syzygy("check", "m", "--base", "HEAD", "--output", "json")
        verdict = json.loads(checked.stdout)
        if not verdict["ships"]:
            return "question", verdict["problems"][0]["message"]
        return how, f"{len(verdict['pre_deploy'])} pre-deploy, {len(verdict['post_deploy'])} post-deploy"


class Replay:
    """A database to which psql applies the original migrations, and a copy of it for each split."""

    def __init__(self, server: str, project: Project) -> None:
        self.server, self.project, self.applied = server, project, 0
        self.original, self.copy = f"hands_free_{os.getpid()}", f"hands_free_{os.getpid()}_split"
        self.psql("postgres", f"CREATE DATABASE {self.original};")

    def close(self) -> None:
        self.psql("postgres", f"DROP DATABASE IF EXISTS {self.copy}; DROP DATABASE {self.original};")

    def psql(self, database: str, sql: str) -> None:
        run("psql", "--no-psqlrc", "--quiet", "--set", "ON_ERROR_STOP=1", f"{self.server}/{database}", given=sql)

    def advance(self, end: int) -> None:
        script = ""
        for migration in self.project.migrations[self.applied : end]:
            up = re.split(r"(?im)^-- \+goose down", (self.project.source / migration.up).read_text())[0] + "\n;"
            script += (f"BEGIN;\n{up}\nCOMMIT;" if migration.atomic else up) + "\nRESET ALL;\n"
        self.psql(self.original, script)
        self.applied = end

    def schema(self, database: str) -> Counter[str]:
        """The dump's lines in any order, since split may change the order of columns."""
        left_out = [f"--exclude-table={table}" for table in TOOL_TABLES] + ["--exclude-schema=syzygy", "--exclude-schema=drizzle"]
        dump = run("pg_dump", "--schema-only", *left_out, f"{self.server}/{database}").stdout
        return Counter(line.rstrip(",") for line in dump.splitlines() if line and not line.startswith(("--", "\\")))

    def differences(self, index: int) -> list[str]:
        """Applies the branch, which is the split of migration `index`."""
        self.advance(index)
        self.psql("postgres", f"DROP DATABASE IF EXISTS {self.copy}; CREATE DATABASE {self.copy} TEMPLATE {self.original};")
        where = ("--dir", "m", "--database", f"{self.server}/{self.copy}", "--target", "bench", "--reason", "measurement")
        self.project.syzygy("history", "adopt", "--at", self.project.migrations[index - 1].id, *where, check=True)
        for stage in ("--pre-deploy", "--post-deploy"):
            self.project.syzygy("migrate", stage, "--break-glass", "--ignore-gate", *where, check=True)
        self.advance(index + 1)
        expected, found = self.schema(self.original), self.schema(self.copy)
        return [f"- {line}" for line in expected - found] + [f"+ {line}" for line in found - expected]


def measure(project: Project, count: int, replay: Replay | None) -> Counter[str]:
    counts: Counter[str] = Counter()
    first = max(1, count - RELEASES)
    project.add(0, first)
    for index in range(first, count):
        project.git("add", "--all")
        project.git("commit", "--message", "merge")
        project.add(index, index + 1)
        how, detail = project.ship()
        differences = replay.differences(index) if replay and how == "split" else []
        how = "differs" if differences else how
        counts[how] += 1
        print(f"  {how:9} {project.migrations[index].up}: {detail}", *differences, sep="\n    ", flush=True)
        if how != "unchanged":  # the next branch starts from the original
            project.git("clean", "--force", "-d")
            project.add(index, index + 1)
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("syzygy", type=Path)
    parser.add_argument("directories", nargs="+", metavar="DIRECTORY[:COUNT]")
    parser.add_argument("--config", type=Path, help="a syzygy.toml for all projects")
    parser.add_argument("--server", help="a PostgreSQL URL without a database")
    args = parser.parse_args()
    total: Counter[str] = Counter()
    for argument in args.directories:
        directory, _, count = argument.partition(":")
        with tempfile.TemporaryDirectory() as root:
            project = Project(args.syzygy.resolve(), Path(directory), Path(root), args.config)
            replay = Replay(args.server, project) if args.server else None
            try:
                counts = measure(project, int(count) if count else len(project.migrations), replay)
            finally:
                if replay:
                    replay.close()
        print(f"{directory}: {dict(counts)}")
        total += counts
    print(f"all: {dict(total)}; {(total['unchanged'] + total['split']) / total.total():.1%} ship with nothing more than split")
    return 1 if total["differs"] else 0


if __name__ == "__main__":
    sys.exit(main())
