"""`split` of a long branch on a long history, beside `check` of the result. Each figure is the median processor time of several runs."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from figures import Bench, Failed
from servers import environment

HISTORY, BRANCH = 3000, 50
GOAL_TIMES, GOAL_MEGABYTES = 3, 100
CHANGES = {"indexes": "CREATE INDEX t{0}_n ON t{0} (n);\n", "renames": "ALTER TABLE t{0} RENAME name TO title;\n"}


@dataclass(frozen=True)
class Usage:
    seconds: float  # of processor time
    megabytes: float  # at the peak


def measure(bench: Bench, root: Path, command: str) -> Usage:
    log = root.with_suffix(".log")
    with log.open("w") as output:
        process = subprocess.Popen([bench.syzygy, command], cwd=root, env=environment(), stdout=output, stderr=output)
    _, process.returncode, usage = os.wait4(process.pid, 0)
    if process.returncode != 0:
        raise Failed(f"syzygy {command} failed: {log.read_text()}")
    return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def split_branch(bench: Bench, change: str) -> None:
    root, history = bench.directory / f"branch-{change}", bench.times(HISTORY)
    (root / "m").mkdir(parents=True)
    (root / "syzygy.toml").write_text('dir = "m"\nsteps_files = true\nsteps_format = 2\n')
    for n in range(1, history + 1):
        (root / f"m/{n:04}_table.sql").write_text(f"CREATE TABLE t{n} (id bigint PRIMARY KEY, name text NOT NULL, n int);\n")
    for words in (["init", "-qb", "main"], ["add", "."], ["commit", "-qm", "merged"]):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words], cwd=root, check=True)
    for n in range(1, BRANCH + 1):
        (root / f"m/{history + n:04}_change.sql").write_text(CHANGES[change].format(n))

    def split_again() -> Usage:
        for steps in root.glob("m/*.steps"):
            steps.unlink()
        return measure(bench, root, "split")

    commands = {"split": split_again, "check": lambda: measure(bench, root, "check")}
    usage = bench.medians(f"branch {change}", commands, ours=commands)
    split, megabytes, check = usage["split"].seconds, usage["split"].megabytes, usage["check"].seconds
    bench.line(
        f"`split` of {BRANCH} {change} after {history:,} files; `check` takes {check:.2f} s",
        f"{split:.2f} s ({split / check:.1f} times), {megabytes:.0f} MB",
        goal=f"≤ {GOAL_TIMES} × check, ≤ {GOAL_MEGABYTES} MB",
        met=split <= GOAL_TIMES * check and megabytes <= GOAL_MEGABYTES,
    )
