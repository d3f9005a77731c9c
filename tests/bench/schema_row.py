"""`syzygy drift` apart from the replay, beside pg_dump of the same schema.

Each table has eight columns, a key, a sequence, a CHECK, an index and a grant, and every tenth has a view. The figure is the command's time on
the clock, less the times that the server's log shows for building and dropping the temporary database. What remains is mostly reading both
catalogs and comparing them.
"""

import json
import re
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from figures import Bench, Failed
from servers import Postgres, as_superuser
from verify_row import timed

TABLES_PER_MIGRATION = 100
MIGRATION = """-- syzygy:stage pre_deploy
DO $$ BEGIN FOR n IN {first}..{last} LOOP
  EXECUTE replace('CREATE TABLE t# (id serial PRIMARY KEY, owner_id int NOT NULL, name text, state varchar(9) CHECK (state IN (''a'', ''b'')),
                     a int, b numeric(9, 2), c jsonb, created timestamptz DEFAULT now());
                   CREATE INDEX ON t# (owner_id); GRANT SELECT ON t# TO PUBLIC', '#', n::text);
  IF n % 10 = 0 THEN EXECUTE replace('CREATE VIEW v# AS SELECT id, name FROM t#', '#', n::text); END IF;
END LOOP; END $$;
"""


@dataclass(frozen=True)
class Reading:
    seconds: float
    replay_seconds: float = 0


def logged_at(log: str, statement: str) -> float:
    found = re.search(rf"^([\d.]+) LOG:  statement: {statement}", log, re.M)
    if found is None:
        raise Failed(f"the server's log has no {statement}")
    return float(found[1])


def drift(bench: Bench) -> None:
    root = bench.directory / "drift"
    directory, output = root / "migrations", root / "output"
    directory.mkdir(parents=True)
    with Postgres(bench) as postgres:
        settings = ("log_statement = 'all'", "log_line_prefix = '%n '", "max_locks_per_transaction = 256", "fsync = off")
        with (postgres.root / "postgresql.conf").open("a") as file:
            file.writelines(f"{setting}\n" for setting in settings)
        log = postgres.root / "log"
        postgres.run("pg_ctl", "-D", postgres.root, "-s", "-w", "-l", log, "restart")
        syzygy: list[str | Path] = [bench.syzygy]
        project: list[str | Path] = ["--dir", directory, "--database", postgres.url]

        def dump() -> Reading:
            return Reading(timed([postgres.bin / "pg_dump", "--schema-only", postgres.url], 0, output))

        def compare(tables: int) -> Reading:
            log.write_text("")
            total = timed([*syzygy, "drift", *project, "--scratch", as_superuser(postgres.url), "--output", "json"], 1, output)
            ended, text = time.time(), log.read_text()
            if f"column a on table public.t{tables - 1}" not in [one["subject"] for one in json.loads(output.read_text())["differences"]]:
                raise Failed("the dropped column was not reported")
            replay = logged_at(text, "begin read only") - logged_at(text, "create database") + ended - logged_at(text, "drop database")
            return Reading(total - replay, replay)

        first_time = 0.0
        for tables in map(bench.times, (1_000,) if bench.page else (1_000, 10_000)):
            for first in range(0, tables, TABLES_PER_MIGRATION):
                (directory / f"{first + 1:05}_tables.sql").write_text(MIGRATION.format(first=first, last=first + TABLES_PER_MIGRATION - 1))
            timed([*syzygy, "migrate", "--local", *project], 0, output)
            timed([postgres.bin / "psql", "-X", "-c", f"ALTER TABLE t{tables - 1} DROP a", postgres.url], 0, output)
            tools = {"pg_dump": dump, "syzygy": partial(compare, tables)}
            dumped, compared = bench.medians(f"drift {tables}", tools, ours=["syzygy"]).values()
            theirs, ours, replay = dumped.seconds, compared.seconds, compared.replay_seconds
            goal = 12 * first_time or 2.0
            bench.line(
                f"`syzygy drift`, {tables:,} tables, apart from the replay ({replay:.1f} s); pg_dump takes {theirs:.2f} s",
                f"{ours:.2f} s ({ours / theirs:.2f} times)",
                goal="≤ 12 × the first" if first_time else "< 2 s",
                met=ours <= goal,
            )
            first_time = ours
