"""Projects whose migrations are generated from a model: by Alembic's autogenerate, and by Prisma's schema engine."""

import os
import sys
from pathlib import Path

from ..support import tools
from ..support.site import Ended
from .case import sql
from .projects import Alembic, Project

ROWS = """
    INSERT INTO teams (id) VALUES (1);
    INSERT INTO users (id, email, name, login, fax, phone, visits, team_id, role)
    SELECT i, 'e' || i, 'n' || i, 'l' || i, 'f' || i, 'p' || i, i, 1, 'member' FROM generate_series(1, 20) i"""


class Modelled(Project):
    """Both kinds have the tables that ROWS fills."""

    model_file = ""
    model = ""

    def edit(self, *replacements: tuple[str, str]) -> None:
        text = (self.root / self.model_file).read_text()
        for old, new in replacements:
            assert text.count(old) == 1, f"{self.model_file} must contain {old!r} once"
            text = text.replace(old, new)
        (self.root / self.model_file).write_text(text)

    def generate(self, number: int, database: str) -> Ended:
        """Writes the migration for the edits of the model. The database must have the earlier migrations."""
        raise NotImplementedError


class AlembicModels(Alembic, Modelled):
    model_file = "models.py"
    model = """
        from sqlalchemy import Column, Enum, ForeignKey, Integer, MetaData, String, Table, Text

        metadata = MetaData()
        Table("teams", metadata, Column("id", Integer, primary_key=True))
        Table(
            "users",
            metadata,
            Column("id", Integer, primary_key=True),
            Column("email", Text, nullable=False),
            Column("name", String(50), nullable=False),
            Column("login", Text, index=True),
            Column("fax", Text),
            Column("phone", Text, nullable=False),
            Column("visits", Integer),
            Column("team_id", Integer),
            Column("role", Enum("member", "admin", name="role")),
        )
        """

    def create(self) -> None:
        super().create()
        self.put("alembic.ini", "[alembic]\nscript_location = alembic\nprepend_sys_path = .\npath_separator = os\n")
        self.put("alembic/script.py.mako", Path(tools.alembic(), "alembic/templates/generic/script.py.mako").read_text())
        start = (self.root / "alembic/env.py").read_text()
        self.put("alembic/env.py", "import models\n" + start.replace("=connection)", "=connection, target_metadata=models.metadata)"))
        self.put(self.model_file, self.model)

    def generate(self, number: int, database: str) -> Ended:
        return self.run(["alembic", "revision", "--autogenerate", "--rev-id", f"r{number}", "--message", "change"], database)


class PrismaModels(Modelled):
    model_file = "prisma/schema.prisma"
    datasource = 'datasource db {\n  provider = "postgresql"\n}\n'
    model = """
        enum role {
          member
          admin
        }
        model teams {
          id      Int    @id
        }
        model users {
          id      Int    @id
          email   String
          name    String @db.VarChar(50)
          login   String?
          fax     String?
          phone   String
          visits  Int?
          team_id Int?
          role    role?
        }
        """

    def create(self) -> None:
        self.put("prisma/migrations/migration_lock.toml", 'provider = "postgresql"\n')
        self.put("previous.prisma", self.datasource)
        self.put(self.model_file, self.datasource + self.model)

    def generate(self, number: int, database: str) -> Ended:
        script = Path(__file__).with_name("prisma_diff.mjs")
        diff = self.run(["node", str(script), "previous.prisma", self.model_file, database], database)
        self.put(f"prisma/migrations/2026010100000{number}_change/migration.sql", diff.out)
        self.put("previous.prisma", (self.root / self.model_file).read_text())
        return diff

    def migrate(self, database: str) -> Ended:
        """Runs the files as written, on an empty database."""
        for file in sorted(self.root.glob("prisma/migrations/*/migration.sql")):
            sql(database, file.read_text())
        return Ended(0, "", "")

    def environment(self) -> dict[str, str]:
        return {"NODE_PATH": tools.prisma(), "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}  # with its node
