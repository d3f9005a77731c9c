"""A git repository to which a directory's migrations are added one by one."""

import json
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

JOURNAL = Path("meta/_journal.json")


@dataclass
class Migration:
    up: Path  # relative to the directory
    atomic: bool


def run(*command: str | Path, cwd: Path | None = None, check: bool = True) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600, check=False)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))} exited {done.returncode}: {done.stderr[-2000:]}")
    return done


class Project:
    def __init__(self, syzygy: Path, directory: Path, root: Path) -> None:
        self.program, self.source, self.root = syzygy, root / "source", root / "repository"
        # Migrations in Go cannot run, and a checksum list would not match a part of the directory.
        shutil.copytree(directory, self.source, ignore=shutil.ignore_patterns("*.go", "atlas.sum", "*_snapshot.json"))
        (self.root / "m").mkdir(parents=True)
        self.git("init")
        steps = json.loads(run(syzygy, "plan", ".", "--output", "json", cwd=self.source).stdout)["steps"]
        self.migrations = [Migration(Path(step["file"]), step["atomic"]) for step in steps]

    def git(self, *words: str) -> None:
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words, cwd=self.root)

    def syzygy(self, *words: str) -> subprocess.CompletedProcess[str]:
        return run(self.program, *words, cwd=self.root, check=False)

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
