"""A project that keeps its migrations as they were written, in a Git repository, with a PostgreSQL database."""

import os
import subprocess

from .processes import BOUND
from .project import Project, ProjectTest
from .site import Ended

USERS = """CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL, age text, fax text NOT NULL, visits int);
INSERT INTO users VALUES (1, 'Ada', '36', 'a', 1), (2, 'Grace', '85', 'b', 2);
"""
RENAME = "ALTER TABLE users RENAME COLUMN name TO full_name;\n"
INDEX = "CREATE INDEX users_visits ON users (visits);\n"
CONVERT = "ALTER TABLE users ALTER COLUMN age TYPE int USING age::int * 12;\n"
SECOND_FORMAT = 'dir = "migrations"\nsteps_files = true\n'
FIRST_FORMAT = SECOND_FORMAT + "steps_format = 1\n"
SOURCE, STEPS = "migrations/0002_change.sql", "migrations/0002_change.steps"


def git(project: Project, *words: str) -> str:
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
    command = ["git", *identity, *words]
    return subprocess.run(command, cwd=project.root, env=environment, capture_output=True, text=True, check=True, timeout=BOUND).stdout


def commit(project: Project) -> None:
    git(project, "add", "--all", "migrations", "syzygy.toml")
    git(project, "commit", "--message", "change")


class StepsTest(ProjectTest):
    settings = FIRST_FORMAT

    def started(self, *, coordinated: bool = False, base: str = USERS) -> Project:
        """Its first migration is committed to main, and applied."""
        project = self.project(True, m0001_users=base)
        (project.root / "syzygy.toml").write_text(self.settings)
        git(project, "init", "--initial-branch", "main")
        commit(project)
        self.ends(0, self.deploy(project) if coordinated else project.run("migrate", "--local"))
        return project

    def split(self, project: Project, change: str, *answers: str) -> Ended:
        (project.root / SOURCE).write_text(change)
        return self.ends(0, project.run("split", SOURCE, *answers))

    def deploy(self, project: Project, *flags: str) -> Ended:
        return project.run("migrate", *project.coordination(), *flags)

    def schema(self, project: Project) -> list[str]:
        """Everything that a step can leave behind."""
        rows = project.sql(
            "SELECT concat_ws(' ', table_name, column_name, data_type, is_nullable, column_default) FROM information_schema.columns"
            " WHERE table_schema = 'public'"
            " UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'"
            " UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint"
            "   WHERE connamespace = 'public'::regnamespace AND contype <> 'n'"
            " UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = 'public'::regnamespace"
            " UNION ALL SELECT tgname FROM pg_trigger WHERE NOT tgisinternal"
        )
        return sorted(line for (line,) in rows)
