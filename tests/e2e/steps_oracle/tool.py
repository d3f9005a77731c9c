"""The team's own migration tool, which knows nothing of steps."""

from typing import Protocol

from ..support.tools import tools
from .project import Project


class Tool(Protocol):
    def up(self, project: Project) -> None:
        """Applies every pending migration."""

    def down(self, project: Project) -> None:
        """Reverts the last one."""


class Goose:
    def up(self, project: Project) -> None:
        project.must(f'{tools()}/goose -dir migrations postgres "$DATABASE_URL" up -allow-missing')

    def down(self, project: Project) -> None:
        project.must(f'{tools()}/goose -dir migrations postgres "$DATABASE_URL" down')


class LikeGoose:
    """Does the same to goose's table, for the tests that cannot wait for Go to build it."""

    def up(self, project: Project) -> None:
        applied = self._applied(project)
        for version, (up, _) in sorted(self._files(project).items()):
            if version not in applied:
                project.log(f"  the tool applies {version}")
                project.sql(f"{up}; INSERT INTO goose_db_version (version_id, is_applied) VALUES ({version}, true)")

    def down(self, project: Project) -> None:
        version = self._applied(project)[-1]
        project.log(f"  the tool reverts {version}")
        project.sql(f"{self._files(project)[version][1]}; DELETE FROM goose_db_version WHERE version_id = {version}")

    def _applied(self, project: Project) -> list[int]:
        return [version for (version,) in project.sql("SELECT version_id FROM goose_db_version ORDER BY id")]

    def _files(self, project: Project) -> dict[int, tuple[str, str]]:
        return {int(path.name[:4]): path.read_text().partition("-- +goose Down")[::2] for path in project.dir.glob("*.sql")}
