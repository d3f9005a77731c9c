"""What the tests of syzygy capture share."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any, TypeVar

import psycopg

from ..support.postgres import _binaries
from ..support.site import CliTest, Ended
from .projects import Project

P = TypeVar("P", bound=Project)
ACCOUNTS = "INSERT INTO accounts (name, fax, balance) SELECT 'n' || i, 'f' || i, i % 5 FROM generate_series(1, 100) i"


def sql(database: str, statement: str) -> list[tuple[Any, ...]]:
    with psycopg.connect(database, autocommit=True) as connection:
        cursor = connection.execute(statement.encode())
        return cursor.fetchall() if cursor.description else []


def columns(database: str) -> list[str]:
    return [name for (name,) in sql(database, "SELECT column_name FROM information_schema.columns WHERE table_name = 'accounts'")]


def pg_dump(database: str, *options: str) -> str:
    command = [os.path.join(_binaries(), "pg_dump"), "--no-owner", "--exclude-schema=syzygy*", *options, database]
    return re.sub(r"(?m)^\\(un)?restrict .*$", "", subprocess.run(command, check=True, capture_output=True, text=True).stdout)


def mark(file: Path, stage: str) -> None:
    file.write_text(f"-- syzygy:stage {stage}\n{file.read_text()}")


class CaptureTest(CliTest):
    def database(self) -> str:
        return self.site(True).database

    def project(self, kind: type[P], *migrations: str) -> P:
        project = kind(Path(self.site().path("project")))
        project.root.mkdir()
        project.create()
        for number, name in enumerate(migrations, 1):
            project.write(number, name)
        self.ends(0, project.syzygy("init"), "next: syzygy capture")
        return project

    def capture(self, project: Project, *more: str, code: int = 0, **env: str) -> Ended:
        return self.ends(code, project.syzygy("capture", "--scratch", self.postgres.scratch_url, *more, **env))

    def ends(self, code: int, run: Ended, *said: str) -> Ended:
        self.assertEqual(run.code, code, run.out + run.err)
        for text in said:
            self.assertIn(text, run.out + run.err)
        return run
