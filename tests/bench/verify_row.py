"""`syzygy verify` beside psql, which prepares and explains the same statements twice.

The schema has 100 tables. The release has 20 pre-deploy and 10 post-deploy statements, some of which break queries, so verify checks the
workload three times and then searches for the lines. psql gets a database that already exists. The figures are times on the clock.
"""

import json
import subprocess
import time
from pathlib import Path

from figures import Bench, Failed
from servers import Postgres, as_superuser, environment

TABLES = 100
COLUMNS = 13
SHAPES = (
    "SELECT id, name, c{a}, c{b} FROM t{t} WHERE id = $1 AND c{b} > $2",
    "SELECT name, x.c{a} FROM t{t} x JOIN owners o ON o.id = x.owner_id WHERE o.id = $1 ORDER BY x.c{b} LIMIT $2",
    "SELECT c{a}, count(*) FROM t{t} WHERE owner_id = $1 GROUP BY c{a} HAVING sum(c{b}) > $2",
    "INSERT INTO t{t} (owner_id, c{a}, c{b}) VALUES ($1, $2, $2) RETURNING id",
    "UPDATE t{t} SET c{a} = c{b} + $1 WHERE id = $2",
)


def statements(count: int) -> list[str]:
    """All different, for up to 78,000."""
    texts = []
    for n in range(count):
        variant, shape = divmod(n // TABLES, len(SHAPES))
        a = variant % COLUMNS
        texts.append(SHAPES[shape].format(t=n % TABLES, a=a, b=(a + 1 + variant // COLUMNS) % COLUMNS))
    return texts


def write_migrations(directory: Path) -> str:
    """Returns the applied one."""
    columns = ", ".join(f"c{n} int" for n in range(COLUMNS))
    schema = "CREATE TABLE owners (id int PRIMARY KEY);\n" + "".join(
        f"CREATE TABLE t{n} (id serial PRIMARY KEY, owner_id int NOT NULL, name text, {columns});\nCREATE INDEX ON t{n} (owner_id);\n"
        for n in range(TABLES)
    )
    schema += "GRANT ALL ON ALL TABLES IN SCHEMA public TO app;\n"
    added = "".join(f"ALTER TABLE t{n} ADD COLUMN note text;\n" for n in range(19))
    directory.mkdir()
    (directory / "0001_schema.sql").write_text(schema)
    (directory / "0002_add.sql").write_text("ALTER TABLE owners ADD COLUMN name text;\n" + added)
    (directory / "0003_drop.sql").write_text("".join(f"ALTER TABLE t{n} DROP COLUMN c0;\n" for n in range(10)))
    return schema


def timed(command: list[str | Path], code: int, output: Path) -> float:
    began = time.monotonic()
    with output.open("wb") as file:
        done = subprocess.run(command, env=environment(), stdout=file, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != code:
        raise Failed(f"{command[0]} ended with {done.returncode}: {done.stderr}")
    return time.monotonic() - began


def verify(bench: Bench) -> None:
    root = bench.directory / "verify"
    root.mkdir()
    script, workload, output = root / "script.sql", root / "workload.json", root / "output"
    script.write_text(write_migrations(root / "migrations"))
    raw = bench.raw["verify"] = {}
    with Postgres(bench) as postgres:
        psql: list[str | Path] = [postgres.bin / "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", script, postgres.url]
        postgres.administer("CREATE ROLE app")
        timed(psql, 0, output)
        # The last role has no grants, as when production's were made by hand. Its statements are tried as that role first.
        for count, role in ((1_250, "app"), (5_000, "app"), (10_000, "app"), (5_000, "owner")):
            texts = statements(count // 10 if bench.quick else count)
            checks = "".join(f"PREPARE p AS {text};\nEXPLAIN EXECUTE p(NULL, NULL);\nDEALLOCATE p;\n" for text in texts)
            script.write_text("SET plan_cache_mode = force_generic_plan;\n" + 2 * checks)
            entries = [{"text": text, "role": role, "calls": 1} for text in texts]
            workload.write_text(json.dumps({"syzygy_workload": 1, "applied": ["0001"], "statements": entries}))
            flags = ("--dir", root / "migrations", "--workload", workload, "--scratch", as_superuser(postgres.url), "--output", "json")
            theirs = timed(psql, 0, output)
            ours = timed([bench.syzygy, "verify", *flags], 1, output)
            report = json.loads(output.read_text())
            if report["checked"] != len(texts):
                raise Failed(f"only {report['checked']} of {len(texts)} statements were checked")
            raw[f"{len(texts)} {role}"] = {"psql": theirs * 1e9, "syzygy": ours * 1e9}
            bench.line(
                f"`syzygy verify`, {len(texts):,} statements of role {role}, {len(report['findings']):,} findings",
                f"{ours:.2f} s",
                f"{ours / len(texts) * 1e3:.2f} ms a statement",
                f"{'≤ 3 × ' if count >= 5_000 else ''}psql ({theirs:.2f} s)",
                ours <= 3 * theirs if count >= 5_000 else None,
            )
