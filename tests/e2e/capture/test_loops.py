"""An Alembic migration that loops over rows, shipped by the advice that check prints."""

import json
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.processes import BOUND, wait_until
from .case import ACCOUNTS, columns, mark, sql
from .projects import Alembic
from .test_alembic import AlembicTest

SCHEMA = """
op.add_column("accounts", sa.Column("parent_id", sa.Integer))
op.create_foreign_key("accounts_parent", "accounts", "accounts", ["parent_id"], ["id"])
"""
CHANGE = 'sa.text("UPDATE accounts SET parent_id = 1, balance = :doubled WHERE id = :id"), {"id": row.id, "doubled": row.balance * 2}'
LOOP = f'for row in op.get_bind().execute(sa.text("SELECT * FROM accounts")).all():\n    op.get_bind().execute({CHANGE})'
WAITING = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'transactionid' AND query LIKE '%FOR UPDATE' AND datname = current_database()"


class Loops(AlembicTest):
    def fixes(self, project: Alembic) -> dict[str, list[str]]:
        """The code that check offers, by rule."""
        problems = json.loads(self.ends(65, project.syzygy("check", "--output", "json")).out)["problems"]
        return {problem["rule"]: [fix["code"] for fix in problem["fixes"]] for problem in problems}

    def split(self, project: Alembic, code: int, *said: str) -> None:
        self.ends(code, project.syzygy("split", SYZYGY_SCRATCH=self.postgres.scratch_url), *said)

    def advance(self, project: Alembic) -> None:
        for arguments in (["add", "."], ["commit", "-m", "release"], ["branch", "-f", "main"]):
            self.git(project, *arguments)

    def test_a_loop_runs_once_in_each_tenant(self) -> None:
        project, database = self.applied()
        project.configure("tenants = \"SELECT 'acme'\"")
        sql(database, "CREATE SCHEMA acme")
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        sql(database, "INSERT INTO acme.accounts (id, balance) VALUES (1, 1); UPDATE accounts SET balance = 5")
        project.write(2, "double", LOOP.replace("parent_id = 1, ", ""))
        self.capture(project)
        mark(project.files("*double.sql")[0], "pre_deploy")
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        self.assertEqual(sql(database, "SELECT DISTINCT a.balance, b.balance FROM acme.accounts a, accounts b"), [(2, 10)])

    def test_a_loop_passes_pending_steps_beside_a_writer_and_its_source_is_not_dropped_unasked(self) -> None:
        project, database = self.applied()
        sql(database, ACCOUNTS)
        self.merge(project)
        project.write(2, "rename", 'op.alter_column("accounts", "name", new_column_name="title")')
        project.write(3, "drop_fax")
        self.split(project, 0)
        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database))
        self.advance(project)

        project.write(4, "parent", SCHEMA + LOOP)
        self.split(project, 65, "check then asks")
        (both,) = project.files("*parent.sql")
        mark(both, "pre_deploy")
        fixes = self.fixes(project)
        self.assertCountEqual(fixes, ["work-under-lock", "missed-writes"])

        project.write(4, "parent", SCHEMA)
        project.write(5, "loop", fixes["work-under-lock"][0].replace("TABLE", "accounts").replace("CHANGE", CHANGE))
        self.split(project, 65, "is a tool step")
        (loop,) = project.files("*loop.sql")
        mark(loop, f"pre_deploy\n{fixes['missed-writes'][-1]}")
        self.split(project, 0, "cannot run while an earlier release has a pending data change")
        self.capture(project, "--check")

        with ThreadPoolExecutor() as pool, psycopg.connect(database) as writer:
            self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", "--to", "0050", database=database))
            writer.execute("UPDATE accounts SET balance = 77 WHERE id = 150")
            run = pool.submit(project.syzygy, "migrate", "--local", "--pre-deploy", database=database)
            wait_until("the second batch waits for the writer", lambda: run.done() or sql(database, WAITING), BOUND)
            self.assertEqual(sql(database, "SELECT count(parent_id) FROM accounts"), [(100,)])
            writer.commit()
            self.ends(0, run.result())
        self.assertEqual(
            sql(database, "SELECT count(parent_id), max(balance), count(name), count(fax) FROM accounts"), [(200, 154, 200, 200)]
        )
        self.ends(0, project.syzygy("migrate", "--local", "--post-deploy", database=database))
        self.assertCountEqual(columns(database), ["id", "title", "balance", "parent_id"])
        self.assertEqual(sql(database, project.history), [("r5",)])

        self.advance(project)
        project.write(6, "drop", 'op.drop_column("accounts", "balance")')
        self.split(project, 65, "loop.sql may have copied")

    def test_the_tool_does_not_run_a_drop_that_it_passes_in_the_same_command(self) -> None:
        project, database = self.applied("drop_fax", "top_up")
        mark(project.files("*top_up*")[0], "pre_deploy")
        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database))
        self.assertEqual(sql(database, "SELECT count(fax), min(balance) FROM accounts"), [(100, 3)])
        self.ends(0, project.syzygy("migrate", "--local", "--post-deploy", database=database), "1 applied")
        self.assertNotIn("fax", columns(database))
