"""A git repository with a project's migration directory, at any point of its history."""

import json
from pathlib import Path

from .formats import index_files, read_migrations
from .projects import Project, git


class Checkout:
    def __init__(self, project: Project, files: dict[str, bytes], root: Path) -> None:
        self.project, self.root, self._files = project, root, files
        self.directory = project.directories[0]
        self.migrations = read_migrations(project.format, files, project.placeholders)
        self._count = len(self.migrations)
        self._write(files)
        git(root, "init")

    def go_to(self, count: int) -> None:
        """Leaves the first `count` migrations in the work tree."""
        for migration in self.migrations[count : self._count]:
            for name in migration.files:
                path = self.root / self.directory / name
                path.unlink()
                if not any(path.parent.iterdir()):
                    path.parent.rmdir()
        self._write({name: self._files[name] for migration in self.migrations[self._count : count] for name in migration.files})
        self._write(index_files(self._files, self.migrations[:count]))
        self._count = count

    def commit(self) -> None:
        git(self.root, "add", "--all", "--force")
        git(self.root, "commit", "--quiet", "--message", "release")

    def undo_split(self) -> None:
        """Restores the last migration, which is not committed, as its authors wrote it."""
        git(self.root, "clean", "--force", "-d", "-x", "--", self.directory)
        self._count -= 1
        self.go_to(self._count + 1)

    def configure(self) -> None:
        """Adds what the project needs to the syzygy.toml that init has written."""
        placeholders = [f"{name}={value}" for name, value in self.project.placeholders.items()]
        lines = [f"placeholder = {json.dumps(placeholders)}"] if placeholders else []
        if self.project.setup:
            (self.root / "setup.sql").write_text(self.project.setup_sql)
            lines.append('setup_file = "setup.sql"')
        with open(self.root / "syzygy.toml", "a") as config:
            config.write("\n".join(lines) + "\n")

    def _write(self, files: dict[str, bytes]) -> None:
        for name, content in files.items():
            path = self.root / self.directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
