"""What an application waits while its tables are migrated, by Syzygy and by other tools."""

import json
import re
import shlex
import subprocess
import sys
import time
import urllib.parse
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import django_peer
import pgroll_peer
from figures import MS, Bench, Failed, ms, times_of
from servers import Daemon, Postgres, Process, environment

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for what the end-to-end tests install

# What the row "stall" migrates, as each tool's own documentation would have it: files of a transaction each, or of one
# statement that takes none. `split` and `lint` write these forms; what SPLIT names is what `split` makes of it. For Django
# the operation that means the same; "": there is none that its backend takes.
STALLS = {
    "a column": (["ALTER TABLE orders ADD COLUMN note text"], 'migrations.AddField("order", "note", models.TextField(null=True))'),
    "a foreign key": (
        [
            "ALTER TABLE orders ADD CONSTRAINT of_customer FOREIGN KEY (customer_id) REFERENCES customers NOT VALID",
            "ALTER TABLE orders VALIDATE CONSTRAINT of_customer",
        ],
        'migrations.AlterField("order", "customer", models.ForeignKey("shop.Customer", models.DO_NOTHING, null=True, db_index=False))',
    ),
    "a NOT NULL": (
        [
            "ALTER TABLE orders ADD CONSTRAINT there CHECK (customer_id IS NOT NULL) NOT VALID",
            "ALTER TABLE orders VALIDATE CONSTRAINT there",
            # Not in one ALTER TABLE: that drops first, and then has to read the table for itself.
            "ALTER TABLE orders ALTER customer_id SET NOT NULL;\nALTER TABLE orders DROP CONSTRAINT there",
        ],
        'migrations.AlterField("order", "customer", models.ForeignKey("shop.Customer", models.DO_NOTHING, db_constraint=False, db_index=False))',
    ),
    "an index": (
        ["CREATE INDEX CONCURRENTLY by_customer ON orders (customer_id)"],
        'migrations.AddIndex("order", models.Index(fields=["customer"], name="by_customer"))',
    ),
    "a type change": (None, ""),
    "its backfill": (None, ""),
}
SPLIT = "ALTER TABLE orders ALTER COLUMN amount TYPE double precision;\n"
CLIENT = "Syzygy's Django client"  # measured for "a column": for the others, Django's own backend writes the blocking forms
ROWS, PAGE_ROWS = 1_000_000, 100_000  # the wait for a lock does not depend on them
STALL_TABLES = """
create table customers (id bigint primary key, name text);
insert into customers select n, 'customer ' || n from generate_series(1, 10000) n;
create table orders (id bigint primary key, customer_id bigint, amount numeric) with (fillfactor = 70);
insert into orders select n, n % 10000 + 1, 0 from generate_series(1, {rows}) n;
vacuum analyze customers;
vacuum analyze orders;
"""


@dataclass(frozen=True)
class StallFigures:
    took: int
    longest_wait: int
    slow_share: float  # of the queries, which waited over 50 ms
    behind: int  # from the end of the report to the end of the migration


def table_size(bench: Bench) -> int:
    return bench.rows(PAGE_ROWS if bench.page else ROWS)


def split_up(bench: Bench, root: Path) -> tuple[list[str], int]:
    """What `split` makes of SPLIT: the texts of its files, and which of them is the backfill."""
    root.mkdir()
    (root / "1_type.up.sql").write_text(SPLIT)
    done = subprocess.run(
        [bench.syzygy, "split", root / "1_type.up.sql", "--stage", "post_deploy"],
        env=environment(),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        raise Failed(f"split: {done.stdout}")
    files = sorted(root.glob("*.up.sql"), key=lambda file: int(file.name.split("_")[0]))
    texts = [file.read_text() for file in files]
    return texts, next(i for i, text in enumerate(texts) if "LOOP" in text and "UPDATE" in text)


def stall(bench: Bench) -> None:
    """What an application waits while its tables are migrated, alone and beside a report that reads them."""
    from tests.e2e.support.tools import tools  # installed once, when it is asked for

    pgroll = pgroll_peer.install(bench, "stall")
    rate, seconds, rows = 300, 3, table_size(bench)
    alone_for = seconds if bench.quick or bench.page else 20  # seconds without a migration: who looks for longer sees a longer wait
    with Daemon(bench, "stall") as daemon, Postgres(bench) as postgres:

        def url(database: str) -> str:
            return postgres.url.rsplit("/", 1)[0] + "/" + database

        def psql(database: str, *words: str | Path) -> list[str | Path]:
            return [postgres.bin / "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", *words, url(database)]

        def run(words: Sequence[object]) -> None:
            done = subprocess.run(
                [str(word) for word in words],
                env=environment(),
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                check=False,
            )
            if done.returncode != 0:
                raise Failed(f"{words[0]}: {done.stdout}")

        def in_transaction(file: Path) -> bool:
            return not re.search("CONCURRENTLY|no-transaction", file.read_text())

        def run_django(database: str, directory: Path, operation: str, with_client: bool = False) -> list[str | Path]:
            at = urllib.parse.urlsplit(url(database))
            return [
                django_peer.installed(Path(__file__).resolve().parents[2] / "build"),
                *django_peer.project(
                    directory / "project",
                    operation,
                    bench.programs.links.python if with_client else None,
                    name=database,
                    host=at.hostname or "",
                    port=str(at.port or ""),
                    user=at.username or "",
                ),
            ]

        run([*psql("postgres", "-c", "create database base"), "-c", "checkpoint"])
        (daemon.root / "tables.sql").write_text(STALL_TABLES.format(rows=rows))
        run(psql("base", "-f", daemon.root / "tables.sql"))
        texts, backfill = split_up(bench, daemon.root / "split")
        stalls = {
            what: (statements and [statement + ";\n" for statement in statements], operation)
            for what, (statements, operation) in STALLS.items()
        }
        stalls["a type change"] = (texts, "")
        stalls["its backfill"] = ([texts[backfill]], "")
        (daemon.root / "before.sql").write_text("\n".join(texts[:backfill]))
        commands = {
            "nobody": lambda database, files, _: ["sleep", str(alone_for)],
            "psql": lambda database, files, _: [
                "sh",
                "-ec",
                "\n".join(shlex.join(map(str, psql(database, *(["-1"] if in_transaction(file) else []), "-f", file))) for file in files),
            ],
            "golang-migrate": lambda database, files, _: [
                Path(tools()) / "migrate",
                *("-path", files[0].parent),
                *("-database", url(database).replace("postgresql", "postgres") + "?sslmode=disable"),
                "up",
            ],
            "pgroll": lambda database, files, what: pgroll_peer.migration(
                pgroll, url(database) + "?sslmode=disable", files[0].parent, what
            ),
            "django-pg-zero-downtime-migrations": lambda database, files, what: run_django(database, files[0].parent, stalls[what][1]),
            "**Syzygy**": lambda database, files, _: [
                bench.syzygy,
                "migrate",
                *("--daemon", daemon.grpc),
                *("--target", database),
                *("--database", url(database)),
                *("--dir", files[0].parent),
                *("--party", "eu"),
                *("--quorum", "1"),
            ],
            CLIENT: lambda database, files, what: run_django(database, files[0].parent, stalls[what][1], with_client=True),
        }

        def is_measured(tool: str, what: str, beside: str) -> bool:
            if bench.page and (tool == CLIENT or what == "its backfill"):
                return False
            if (tool == "nobody") != (what == "nothing") or (tool == CLIENT and what != "a column"):
                return False
            if (tool.startswith("django") and not stalls[what][1]) or (
                tool == "pgroll" and not (pgroll and what in pgroll_peer.OPERATIONS)
            ):
                return False
            return tool == "nobody" or re.search(bench.only, f"{what}{beside}: {tool}") is not None

        def measure(database: str, tool: str, what: str, report: int) -> StallFigures:
            if what == "its backfill":
                run(psql(database, "-f", daemon.root / "before.sql"))
            texts, _ = stalls.get(what, (["select 1;\n"], ""))
            directory = daemon.root / database
            directory.mkdir()
            files = [directory / f"{n}_step.up.sql" for n in range(1, len(texts) + 1)]
            for file, text in zip(files, texts, strict=True):
                file.write_text(text)
            if tool == "pgroll":
                for words in pgroll_peer.preparation(pgroll, url(database) + "?sslmode=disable", directory):
                    run(words)
            command = commands[tool](database, files, what)
            with Process(
                bench.program("stall_bench"), url(database), rate, int(report * 1000), rows, stdin=subprocess.PIPE, stdout=subprocess.PIPE
            ) as load:
                if load.line() != "ready":
                    raise Failed("stall_bench failed")
                time.sleep(0.2)
                began = time.monotonic_ns()
                run(command)
                ended = time.monotonic_ns()
                load.child.stdin.close()
                seen = json.loads(load.line())
            waits, behind = seen["waits"], ended - seen["report_ended"] if report else 0
            return StallFigures(ended - began, max(waits), sum(wait > 50 * MS for wait in waits) / len(waits), behind)

        def once(tool: str, what: str, report: int, errors: list[str]) -> StallFigures | None:
            """Another tool's failure is a result."""
            with postgres.copy_of("base") as database:
                try:
                    return measure(database, tool, what, report)
                except Failed as why:
                    if tool in ("**Syzygy**", CLIENT):
                        raise
                    errors.append(str(why).strip().splitlines()[-1][:80])
                    return None

        more = {}  # than without a migration, for the headline
        for report in (seconds,) if bench.page else (0, seconds):
            beside = f", beside a report of {seconds} s" if report else ""
            alone = 0
            for what in ("nothing", *STALLS):
                if bench.quick and what not in ("nothing", "a column"):
                    continue
                errors: dict[str, list[str]] = {tool: [] for tool in commands if is_measured(tool, what, beside)}
                measurements = {tool: partial(once, tool, what, report, errors[tool]) for tool in errors}
                results = bench.medians(f"stall, {what}{beside}", measurements, ours=["**Syzygy**", CLIENT])
                for tool, seen in results.items():
                    if seen is None:
                        bench.line(f"{what}{beside}: {tool}", f"fails in {len(errors[tool])} of {bench.runs} runs", errors[tool][0])
                        continue
                    longest = seen.longest_wait
                    alone = longest if tool == "nobody" else alone
                    more[what, tool] = max(0, longest - alone)
                    ours = tool in ("**Syzygy**", CLIENT)
                    limit = alone + 20 * MS + (more.get((what, "**Syzygy**"), 0) if tool == CLIENT else 0)
                    after = f"; stands {ms(seen.behind)} after it" if ours and seen.behind > 0 else ""
                    beyond = "" if tool == "nobody" else f", {ms(longest - alone)} more than without" if longest > alone else ""
                    if not ours and (syzygy := results.get("**Syzygy**")):
                        beyond += f" (Syzygy: {times_of(syzygy.longest_wait, longest)})"
                    bench.line(
                        f"no migration{beside}" if tool == "nobody" else f"{what}{beside}: {tool}",
                        f"longest wait {ms(longest)}{beyond}",
                        f"{seen.slow_share:.1%} over 50 ms; took {seen.took / 1e9:.1f} s{after}",
                        f"≤ {ms(limit)}" if ours else "",
                        longest <= limit if ours else None,
                    )
        if ("a column", "psql") not in more or ("a column", "**Syzygy**") not in more:
            return
        bench.headline = (
            f"| a column is added beside a report of {seconds} s: the longest query waits (`./dev bench stall`) | "
            f"{more['a column', '**Syzygy**'] / MS:,.0f} ms more | psql: {more['a column', 'psql'] / MS:,.0f} ms more |"
        )
