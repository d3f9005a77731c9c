"""Row data stays in the applier's own output: a marker value is planted in each kind of database error and notice, and searched for everywhere.

Run by ctest (e2e_daemon_row_data) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import json
import unittest
from pathlib import Path
from typing import Dict, Optional

from ..django.shop import Shop
from ..support.daemon import Daemon, get_json, post_json
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory, wait_until
from ..support.site import Site, syzygy
from ..support.webhook import Webhook

MARKER = "k7qx9marker"
ROWS = f"CREATE TABLE t (id int, secret text, n int); INSERT INTO t VALUES (1, '{MARKER}', NULL), (2, '{MARKER}', NULL);"
OMITTED = "the error text is omitted"


def with_secret(statements: str) -> str:
    return f"DO $$ DECLARE s text := (SELECT min(secret) FROM t); BEGIN {statements} END $$;"


# A statement that fails with the marker in its error, and what the daemon keeps of that error.
POSTGRES_ERRORS = {
    "ALTER TABLE t ADD CONSTRAINT positive CHECK (n > 0); UPDATE t SET n = 0;": 'violates check constraint "positive" (SQLSTATE 23514)',
    "CREATE UNIQUE INDEX one ON t (secret);": 'could not create unique index "one" (SQLSTATE 23505)',
    "ALTER TABLE t ADD PRIMARY KEY (id); UPDATE t SET id = NULL;": 'null value in column "id" of relation "t" violates not-null',
    "CREATE TABLE p (k text PRIMARY KEY); ALTER TABLE t ADD CONSTRAINT fk FOREIGN KEY (secret) REFERENCES p;": '"fk" (SQLSTATE 23503)',
    "UPDATE t SET n = secret::int;": "invalid input syntax for type integer: ... (SQLSTATE 22P02)",
    "SELECT (E'x\\nrelation \"' || secret || '\" does not exist')::int FROM t;": "invalid input syntax for type integer: ...",
    "SELECT secret::json FROM t;": "invalid input syntax for type json (SQLSTATE 22P02)",
    "CREATE TYPE mood AS ENUM ('ok'); SELECT secret::mood FROM t;": "invalid input value for enum mood: ...",
    "SELECT current_setting(secret) FROM t;": "the database's log (SQLSTATE 42704)",
    with_secret("RAISE EXCEPTION 'bad %', s USING DETAIL = s || E'\\n' || s, HINT = s;"): OMITTED,
    with_secret("EXECUTE 'SELECT 1 FROM t t ' || s;"): "syntax error at or near ... (SQLSTATE 42601)",
    f"INSERT INTO missing VALUES ('{MARKER}');": 'relation "missing" does not exist (SQLSTATE 42P01)',
}
SQLITE_ERRORS = {
    "SELECT json_extract('{}', secret) FROM t;": OMITTED,
    f"CREATE TABLE c (a text CHECK (a <> '{MARKER}')); INSERT INTO c SELECT secret FROM t;": "CHECK constraint failed: ...",
    f"INSERT INTO missing VALUES ('{MARKER}');": "no such table: missing",
}


class RowData(unittest.TestCase):
    scratch: ScratchDirectory
    postgres: Postgres
    webhook: Webhook
    daemon: Daemon

    @classmethod
    def setUpClass(cls) -> None:
        cls.scratch, cls.postgres, cls.webhook = ScratchDirectory("rows"), Postgres(), Webhook()
        for one in (cls.scratch, cls.postgres, cls.webhook):
            cls.addClassCleanup(one.close)
        config = Path(cls.scratch.path, "syzygyd.toml")
        config.write_text("".join(f'[[notify]]\nurl = "{cls.webhook.url}/{form}"\nformat = "{form}"\n' for form in ("json", "slack")))
        cls.daemon = Daemon("--config", str(config), "--log-level", "debug", store=f"sqlite:{cls.scratch.path}/store")
        cls.addClassCleanup(cls.daemon.close)

    def events(self, target: str) -> str:
        return json.dumps(get_json(f"{self.daemon.url}/v1/targets/{target}/events?pageSize=1000"))

    def assert_contained(self, target: str, kept: str) -> None:
        """The round of `target` has failed. The daemon shows `kept`, and has the marker nowhere."""

        def posted() -> Optional[str]:
            bodies = [one.body for one in self.webhook.posted if f'"{target}"' in one.body or f"*{target}*" in one.body]
            return "\n".join(bodies) if len(bodies) >= 2 else None

        outputs: Dict[str, str] = {
            "webhooks": wait_until("both receivers are notified", posted),
            "status": syzygy("status", "--target", target, "--daemon", self.daemon.grpc).out,
            "state": json.dumps(get_json(f"{self.daemon.url}/v1/targets/{target}")),
            "events": self.events(target),
            "log": self.daemon.log(),
            "store": "".join(file.read_bytes().decode("latin-1") for file in Path(self.scratch.path, "store").glob("*.db*")),
        }
        self.assertEqual([name for name, text in outputs.items() if MARKER in text], [], outputs["status"])
        self.assertEqual([name for name, text in outputs.items() if target not in text and name != "events"], [])
        self.assertIn(kept, outputs["status"])
        self.assertIn(json.dumps(kept)[1:-1], outputs["webhooks"])

    def site(self, sql: str, postgres: Optional[Postgres]) -> Site:
        site = Site(self.daemon, postgres)
        self.addCleanup(site.close)
        site.write(m0001_rows=ROWS, m0002_fails=f"-- syzygy:stage pre_deploy\n{sql}")
        return site

    def test_errors_of_the_cli(self) -> None:
        for postgres, errors in ((self.postgres, POSTGRES_ERRORS), (None, SQLITE_ERRORS)):
            for sql, kept in errors.items():
                with self.subTest(sql=sql):
                    site = self.site(sql, postgres)
                    run = syzygy(*site.migrate("eu-west", "--result", site.path("result"), quorum=1))
                    self.assertEqual(run.code, 80, run)
                    self.assert_contained(site.target, kept)
                    self.assertIn("0002_fails.sql:2: ", site.status())
                    self.assertIn(MARKER, run.err)
                    self.assertIn(MARKER, json.loads(Path(site.path("result")).read_text())["message"])

    def test_notices_and_statements_as_another_party_sees_them(self) -> None:
        statements = [with_secret(f"RAISE {level} '%', s; PERFORM pg_advisory_lock({n});") for n, level in enumerate(("NOTICE", "WARNING"))]
        statements += [f"UPDATE t SET secret = '{MARKER}' || pg_advisory_lock(2)::text;", "UPDATE t SET n = secret::int;"]
        site = self.site("\n".join(statements), self.postgres)
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as holder:
            holder.execute("SELECT pg_advisory_lock(0), pg_advisory_lock(1), pg_advisory_lock(2)")
            other = site.start(*site.migrate("us-east", "--voter-only", quorum=2), name="us-east")
            site.until("1 of 2")
            applier = site.start(*site.migrate("eu-west", "--lock-timeout", "0s", quorum=2), name="eu-west")
            # The applier sends only its newest note, so each statement is held until the daemon has its note.
            for n, (note, count) in enumerate((("see the applier's output", 1), ("see the applier's output", 2), ("UPDATE t SET ...", 1))):
                wait_until(f"the daemon has note {n}", lambda: self.events(site.target).count(note) >= count or MARKER in site.status())
                holder.execute("SELECT pg_advisory_unlock(%s)", (n,))
        self.assertEqual((applier.wait(), other.wait()), (80, 80), site.said())
        self.assert_contained(site.target, "invalid input syntax for type integer")
        for level in ("NOTICE", "WARNING"):
            self.assertIn(f"{level}:  {MARKER}", applier.output())
        self.assertNotIn(MARKER, other.output())
        self.assertIn("invalid input syntax for type integer", other.output())

    def test_errors_of_django(self) -> None:
        def run_sql(sql: str) -> str:
            return f"migrations.RunSQL([{sql!r}])"

        for operation, kept in (
            (run_sql("CREATE UNIQUE INDEX one ON t (secret)"), 'IntegrityError: could not create unique index "one" (SQLSTATE 23505)'),
            (run_sql("UPDATE t SET n = secret::int"), "DataError: invalid input syntax for type integer: ..."),
            (run_sql(with_secret("RAISE NOTICE '%', s; RAISE EXCEPTION 'bad %', s;")), OMITTED),
            (f"migrations.RunPython(lambda apps, editor: int({MARKER!r}))", "ValueError at shop/migrations/0002_fails.py:"),
            (f"migrations.RunPython(lambda apps, editor: exec('from django.db import DataError; raise DataError(\"{MARKER}\")'))", OMITTED),
        ):
            with self.subTest(operation=operation):
                shop = Shop(self.daemon, self.postgres, {"0001_rows": run_sql(ROWS), "0002_fails": operation})
                self.addCleanup(shop.close)
                shop.apps = "syzygy_client"
                runs = shop.together(parties=("eu-west", "us-east"), quorum=2).values()
                outputs = {run.wait(): run.output() for run in runs}
                self.assertEqual({code: MARKER in output for code, output in outputs.items()}, {1: True, 80: False}, shop.said())
                self.assert_contained(shop.target, kept)

    def test_a_code_of_a_newer_client_and_its_retry_without_the_code(self) -> None:
        def post(verb: str, sequence: int, **body: object) -> dict:
            request = {"incarnation": "one", "sequence": str(sequence)}
            return post_json(f"{self.daemon.url}/v1/targets/newer/{verb}", {"request": request, **body})

        plan = {"steps": [{"id": "1", "stage": "STAGE_PRE_DEPLOY", "content": "0" * 64, "atomic": True}]}
        joined = post("join", 1, party="eu", quorum={"parties": 1}, plan=plan)
        grant = {"roundId": joined["roundId"], "token": joined["target"]["token"]}
        post("confirm", 2, claim="CLAIM_COMPLETE", fenced=True, finding={"kind": "KIND_WHOLE"}, **grant)
        report = {"result": "RESULT_FAILED", "message": f"no space for {MARKER}", **grant}
        coded = {"code": "DISK_FULL", "arguments": {"table": "orders", "row": MARKER, "statement": f"UPDATE orders SET a = '{MARKER}'"}}
        self.assertEqual(post("report", 3, codedMessage=coded, **report)["verdict"], "VERDICT_DONE")
        self.assertEqual(post("report", 3, **report)["verdict"], "VERDICT_DONE")
        self.assert_contained("newer", "DISK_FULL, table orders, statement UPDATE orders SET ...")

    def test_output_and_arguments_of_exec(self) -> None:
        site = self.site("", None)
        script = f"echo {MARKER}; echo {MARKER} >&2; exit 3"
        run = syzygy("exec", *site.common("eu-west", 1), "--plan-hash", "v1", "--", "sh", "-c", script)
        self.assertEqual(run.code, 3, run)
        self.assertIn(MARKER, run.out)
        self.assert_contained(site.target, "sh exited with code 3")


if __name__ == "__main__":
    unittest.main()
