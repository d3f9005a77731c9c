"""How long the command line takes: `migrate` beside psql, `lint` beside squawk."""

import os
import subprocess
import time

import lint_bench
from figures import Bench, Failed, ms, percentile
from servers import Daemon, Postgres, environment


def migrate(bench: Bench) -> None:
    samples = {"psql": [], "syzygy": []}
    with Daemon(bench, "migrate") as daemon, Postgres(bench) as postgres:
        migrations = daemon.root / "migrations"
        migrations.mkdir()
        (migrations / "0001_first.up.sql").write_text("CREATE TABLE orders (id bigint PRIMARY KEY);\n")
        (migrations / "0001_first.down.sql").write_text("DROP TABLE orders;\n")
        commands = {
            "psql": [postgres.bin / "psql", "-X", "-c", "select 1", postgres.url],
            "syzygy": [
                bench.syzygy,
                "migrate",
                *("--daemon", daemon.grpc),
                *("--target", "bench-migrate"),
                *("--database", postgres.url),
                *("--dir", migrations),
                *("--party", "eu"),
                *("--quorum", "1"),
                "--pre-deploy",
            ],
        }
        first = subprocess.run(commands["syzygy"], env=environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        if first.returncode != 0:
            raise Failed("syzygy migrate: " + first.stdout.decode())
        quiet = [(os.POSIX_SPAWN_OPEN, fd, "/dev/null", os.O_WRONLY, 0) for fd in (1, 2)]
        for _ in range(bench.times(100)):
            for name, words in commands.items():
                words = [str(word) for word in words]
                began = time.monotonic_ns()
                pid = os.posix_spawn(words[0], words, environment(), file_actions=quiet)
                if os.waitpid(pid, 0)[1] != 0:
                    raise Failed(f"{name} failed")
                samples[name].append(time.monotonic_ns() - began)
    bench.raw["migrate"] = samples
    psql, syzygy = (percentile(samples[name], 50) for name in ("psql", "syzygy"))
    bench.line("`psql -c 'select 1'`", ms(psql), ms(percentile(samples["psql"], 99)))
    bench.line(
        "`syzygy migrate` with nothing to do",
        ms(syzygy),
        ms(percentile(samples["syzygy"], 99)),
        f"p50 ≤ 3 × psql = {ms(3 * psql)}",
        syzygy <= 3 * psql,
    )


def lint(bench: Bench) -> None:
    files, root = 1_000 if bench.quick else 10_000, bench.directory / "lint"
    root.mkdir()
    try:
        seconds = bench.medians("lint", lint_bench.linters(bench.syzygy, root, files), ours=["syzygy"])
    except RuntimeError as error:
        raise Failed(str(error)) from error
    ours, theirs = (seconds[name].processor for name in ("syzygy", "squawk"))
    each = 1e6 / (files * lint_bench.STATEMENTS)
    bench.line(
        f"`squawk` on {files:,} files of {lint_bench.STATEMENTS} statements", f"{theirs:.2f} s", f"{theirs * each:.1f} µs a statement"
    )
    bench.line(
        "`syzygy lint` on the same (processor time, one core)",
        f"{ours:.2f} s ({ours / theirs:.2f} times)",
        f"{ours * each:.1f} µs a statement",
        f"≤ {files / 10_000 * 3:g} s, ≤ squawk / 3",
        ours <= files / 10_000 * 3 and 3 * ours <= theirs,
    )
