"""A git repository with a project's migration directory, at any point of its history."""

import json
from collections.abc import Callable
from pathlib import Path

from .formats import index_files, read_migrations
from .projects import Project, git


class Checkout:
    def __init__(self, project: Project, files: dict[str, bytes], root: Path) -> None:
        self.project, self.root, self._files = project, root, files
        self.directory = project.directories[0]
        self.migrations = read_migrations(project.format, files, project.placeholders)
        self._count = len(self.migrations)
        self._config = ""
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

    def edit(self, change: Callable[[bytes], bytes], stages: dict[str, str]) -> None:
        """Changes the last migration's file, and overrides stages by ID."""
        path = self.migrations[self._count - 1].path
        edited = {path: change(self._files[path])}
        if edited[path] != self._files[path]:
            self._write(edited | index_files(self._files | edited, self.migrations[: self._count]))
        overrides = "".join(f'[stages.override]\n"{name}" = "{stage}"\n' for name, stage in stages.items())
        (self.root / "syzygy.toml").write_text(self._config + overrides)

    def is_edited(self) -> bool:
        """By `edit` or by split."""
        path = self.migrations[self._count - 1].path
        file = self.root / self.directory / path
        return file.read_bytes() != self._files[path] or (self.root / "syzygy.toml").read_text() != self._config or self.has_steps()

    def has_steps(self) -> bool:
        return bool(self._steps_files())

    def restore(self) -> None:
        """Leaves the last migration, which is not committed, as its authors wrote it."""
        if self.is_edited():
            for path in self._steps_files():
                path.unlink()
            (self.root / "syzygy.toml").write_text(self._config)
            self._count -= 1
            self.go_to(self._count + 1)

    def _steps_files(self) -> list[Path]:
        return list((self.root / self.directory / self.migrations[self._count - 1].path).parent.glob("*.steps"))

    def configure(self) -> None:
        """Adds what the project needs to the syzygy.toml that init has written."""
        placeholders = [f"{name}={value}" for name, value in self.project.placeholders.items()]
        lines = [f"placeholder = {json.dumps(placeholders)}"] if placeholders else []
        if self.project.setup:
            (self.root / "setup.sql").write_text(self.project.setup_sql)
            lines.append('setup_file = "setup.sql"')
        self._config = (self.root / "syzygy.toml").read_text() + "\n".join(lines) + "\n"
        (self.root / "syzygy.toml").write_text(self._config)

    def _write(self, files: dict[str, bytes]) -> None:
        for name, content in files.items():
            path = self.root / self.directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
