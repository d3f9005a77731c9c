"""A new database from a history of 300 files, beside one psql process that runs each file in a transaction.

The files are of the kind that an ORM writes: tables with keys and indexes, and later columns, foreign keys and drops. Every second file
inserts a row. The second figure is `migrate --local` with a schema file when nothing has changed. Each is the median of several runs on one
server.
"""

from functools import partial
from pathlib import Path

from figures import Bench, ms
from servers import Postgres
from verify_row import timed

FILES = 300


def migration(number: int) -> str:
    table = f"t{number - number % 3}"
    insert = f"INSERT INTO {table} (id, name) VALUES ('{number}', 'row {number}');\n" if number % 2 else ""
    return definition(number, table) + insert


def definition(number: int, table: str) -> str:
    if number % 3 == 0:
        return (
            f"CREATE TABLE {table} (id text PRIMARY KEY, parent_id text, name text NOT NULL, note text, "
            "created_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP);\n"
            f"CREATE UNIQUE INDEX ON {table} (parent_id, name);\n"
            f"ALTER TABLE {table} ADD FOREIGN KEY (parent_id) REFERENCES t{max(number - 3, 0)} ON DELETE CASCADE;\n"
        )
    if number % 3 == 1:
        return f"ALTER TABLE {table} ADD COLUMN state text NOT NULL DEFAULT 'new';\nCREATE INDEX ON {table} (state);\n"
    return f"ALTER TABLE {table} DROP COLUMN note;\n"


def new_database(bench: Bench, fsync: bool) -> None:
    """The servers of test suites usually run without fsync, where the disk no longer hides Syzygy's own queries."""
    name = "new database" if fsync else "new database without fsync"
    root = bench.directory / name.replace(" ", "-")
    directory, script, output = root / "migrations", root / "script.sql", root / "output"
    directory.mkdir(parents=True)
    for number in range(FILES):
        (directory / f"{number + 1:04}_change.sql").write_text(migration(number))
    script.write_text("".join(f"BEGIN;\n{migration(number)}COMMIT;\n" for number in range(FILES)))
    with Postgres(bench, fsync) as postgres:
        psql: list[str | Path] = [postgres.bin / "psql", "-Xq", "-v", "ON_ERROR_STOP=1"]
        migrate: list[str | Path] = [bench.syzygy, "migrate", "--local", "--dir", directory, "--database"]

        def once(command: list[str | Path]) -> float:
            with postgres.copy_of("template1") as database:
                return timed([*command, f"{postgres.url.rsplit('/', 1)[0]}/{database}"], 0, output) * 1e9

        tools = {"psql": partial(once, [*psql, "-f", script]), "syzygy": partial(once, migrate)}
        theirs, ours = bench.medians(name, tools, ours=["syzygy"]).values()
        bench.line(
            f"a {name} from {FILES} files; one psql process takes {ms(theirs)}",
            f"{ms(ours)} ({ours / theirs:.2f} times)",
            goal="≤ 2 × psql",
            met=ours <= 2 * theirs,
        )
        if bench.page:
            return
        timed([*migrate, postgres.url], 0, output)
        with_file: list[str | Path] = ["env", f"XDG_CACHE_HOME={root}", *migrate, postgres.url, "--schema-file", root / "schema.txt"]
        first = timed(with_file, 0, output)
        unchanged = bench.medians(f"{name}, unchanged", {"syzygy": lambda: timed(with_file, 0, output) * 1e9}, ours=[])["syzygy"]
    bench.line(f"`migrate --local` with a current schema file; writing that file takes {ms(first * 1e9)}", ms(unchanged))
