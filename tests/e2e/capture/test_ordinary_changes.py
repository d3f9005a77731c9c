"""Ordinary changes, as Alembic and Prisma write them. Each takes one syzygy split, and the answers that its test lists."""

import shutil
import unittest
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ..support.processes import ScratchDirectory
from ..support.repository import Repository
from ..support.site import Ended
from .case import CaptureTest, pg_dump, sql
from .models import ROWS, AlembicModels, Modelled, PrismaModels
from .verdict import Problem, problems

OLD_INSERT = """
    INSERT INTO users (id, email, name, login, fax, phone, visits, team_id, role) VALUES (21, 'e', 'n', 'l', 'f', 'p', 0, 1, 'admin')"""


class Answer(NamedTuple):
    question: str  # words of the question
    fix: str  # words of the fix to take
    value: str = ""  # for the fix's placeholder


UPSERTS = Answer("does not have this unique key yet", "--stage pre_deploy")
KEY_ACTION = Answer("does not have this foreign key and its action yet", "--stage pre_deploy")
RECONNECT = Answer("prepared statements", "ignore prepared-result-type", "the driver prepares them again")


def schema(database: str) -> list[str]:
    """Without the order of the columns, which a type change does not keep."""
    dump = pg_dump(database, "--schema-only", "--exclude-table=_prisma_migrations")
    return sorted(line.rstrip(",") for line in dump.splitlines() if line and not line.startswith("--"))


class ChangeTest(CaptureTest):
    """Every test branches from the same first release."""

    kind: type[Modelled]
    releases: dict[type[Modelled], Path] = {}

    def first_release(self) -> Path:
        if self.kind not in self.releases:
            scratch = ScratchDirectory("release")
            unittest.addModuleCleanup(scratch.close)
            project = self.kind(Path(scratch.path))
            project.create()
            self.ends(0, project.generate(1, self.database()))
            self.ends(0, project.syzygy("init"))
            if isinstance(project, AlembicModels):
                self.capture(project)
            Repository(project.root).commit(".")
            self.releases[self.kind] = project.root
        return self.releases[self.kind]

    def ship(self, *edits: tuple[str, str], answers: Sequence[Answer] = (), steps: bool) -> None:
        project, database = self.kind(Path(self.site().path("project"))), self.database()
        shutil.copytree(self.first_release(), project.root)
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        sql(database, ROWS)
        author = Repository(project.root, **project.environment(), SYZYGY_SCRATCH=self.postgres.scratch_url)
        author.must("git switch -qc change")
        project.edit(*edits)
        self.ends(0, project.generate(2, database))

        verdict = author.run("syzygy split")
        for answer in answers:
            asked = problems(self.ends(65, verdict))
            self.assertEqual([answer.question in one.question for one in asked], [True], verdict.out + verdict.err)
            verdict = self.answer(author, asked[0], answer)
        self.ends(0, verdict)
        self.ends(0, author.run("syzygy check"))
        self.assertEqual(any(project.root.rglob("*.steps")), steps, verdict.out)

        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database))
        sql(database, OLD_INSERT)
        self.ends(0, project.syzygy("migrate", "--local", "--post-deploy", database=database))
        self.assertEqual(sql(database, "SELECT count(*) FROM users"), [(21,)])
        theirs = self.database()
        self.ends(0, project.migrate(theirs))
        self.assertEqual(schema(database), schema(theirs))

    def answer(self, author: Repository, problem: Problem, answer: Answer) -> Ended:
        fix = problem.fix(answer.fix)
        if "-- syzygy:ignore" in fix:
            problem.ignore(author.root, answer.value)
            return author.run("syzygy split")
        return author.run(fix[fix.index("syzygy split") :].replace("EXPRESSION", answer.value))


class Alembic(ChangeTest):
    kind = AlembicModels

    def test_nullable_column(self) -> None:
        self.ship(('Column("fax", Text),', 'Column("fax", Text), Column("bio", Text),'), steps=False)

    def test_table(self) -> None:
        posts = 'Table("posts", metadata, Column("id", Integer, primary_key=True), Column("author", ForeignKey("users.id"), index=True))'
        self.ship(("MetaData()", f"MetaData()\n{posts}"), steps=False)

    def test_index(self) -> None:
        self.ship(('"visits", Integer', '"visits", Integer, index=True'), steps=True)

    def test_required_column_with_a_default(self) -> None:
        self.ship(
            ('Column("fax", Text),', 'Column("fax", Text), Column("plan", Text, nullable=False, server_default="free"),'), steps=False
        )

    def test_optional_column_becomes_required(self) -> None:
        self.ship(('"visits", Integer', '"visits", Integer, nullable=False'), steps=True)

    def test_unique_constraint(self) -> None:
        self.ship(('"email", Text', '"email", Text, unique=True'), answers=[UPSERTS], steps=True)

    def test_unique_on_an_indexed_column(self) -> None:
        self.ship(("index=True", "index=True, unique=True"), answers=[UPSERTS], steps=True)

    def test_foreign_key(self) -> None:
        self.ship(('"team_id", Integer', '"team_id", ForeignKey("teams.id")'), steps=True)

    def test_dropped_required_column(self) -> None:
        self.ship(('Column("phone", Text, nullable=False),', ""), steps=True)

    def test_longer_varchar(self) -> None:
        self.ship(("String(50)", "String(200)"), answers=[RECONNECT], steps=False)


class Prisma(ChangeTest):
    kind = PrismaModels

    def test_nullable_column(self) -> None:
        self.ship(("role?", "role?\nbio String?"), steps=False)

    def test_table(self) -> None:
        posts = "model posts {\nid Int @id\nauthor_id Int\nauthor users @relation(fields: [author_id], references: [id])\n}\n"
        self.ship(("role?", "role?\nposts posts[]"), ("model users", f"{posts}model users"), steps=False)

    def test_index(self) -> None:
        self.ship(("role?", "role?\n@@index([visits])"), steps=True)

    def test_required_column(self) -> None:
        self.ship(
            ("role?", "role?\nupdated_at DateTime @updatedAt"),
            answers=[Answer("in the rows that old code inserts?", "--default", "'now()'")],
            steps=True,
        )

    def test_unique_field(self) -> None:
        self.ship(("email   String", "email String @unique"), answers=[UPSERTS], steps=True)

    def test_relation(self) -> None:
        team = "team teams? @relation(fields: [team_id], references: [id])"
        self.ship(("role?", f"role?\n{team}"), ("model teams {", "model teams {\nusers users[]"), answers=[KEY_ACTION], steps=True)

    def test_dropped_column(self) -> None:
        self.ship(("fax     String?", ""), steps=False)
