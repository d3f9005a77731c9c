"""The largest history of the corpus, tutur3u/platform: `check` and `split` of one new file, and a new database beside psql.

The files are downloaded as for ./dev check corpus, or read from SYZYGY_CORPUS_CLONES. The two commands are measured in processor time, with
the git processes that they start. psql runs each file in a transaction, if it can. Each figure is the median of several runs.
"""

import os
import re
import resource
import subprocess
import sys
from functools import partial
from pathlib import Path

from figures import Bench, Failed
from servers import Postgres, as_superuser, environment
from verify_row import timed

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the corpus

from tests.corpus import projects
from tests.corpus.checkout import Checkout

GOAL_SECONDS = 2
NEW_FILE = "20990101000000_change.sql"
CHANGES = {
    "a new column": "ALTER TABLE public.tasks ADD COLUMN note text;\n",
    "an index and a drop": "CREATE INDEX tasks_name ON public.tasks (name);\nALTER TABLE public.tasks DROP COLUMN start_date;\n",
}


def processor_seconds(command: list[str | Path], directory: Path, codes: tuple[int, ...] = (0,)) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, cwd=directory, env=environment(), capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode not in codes:
        raise Failed(f"syzygy {command[1]} ended with {done.returncode}: {done.stdout}{done.stderr}")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def check_out(bench: Bench, name: str) -> Checkout:
    project = next(one for one in projects.load() if one.name == "tuturuuu")
    clones = os.environ.get("SYZYGY_CORPUS_CLONES")
    try:
        checkout = Checkout(project, projects.read_files(project, Path(clones) if clones else None), bench.directory / name)
        (checkout.root / "syzygy.toml").write_text(f'dir = "{checkout.directory}"\nsteps_files = true\n')
        checkout.commit()
    except projects.GitError as error:
        raise Failed(str(error)) from error
    return checkout


def one_new_file(bench: Bench) -> None:
    checkout = check_out(bench, "history-commands")
    syzygy, file = bench.syzygy, Path(checkout.directory, NEW_FILE)
    check: list[str | Path] = [syzygy, "check", "--base", "HEAD"]

    def check_unsplit() -> float:
        (checkout.root / file).with_suffix(".steps").unlink(missing_ok=True)
        return processor_seconds(check, checkout.root, (0, 65))

    commands = {"`check`": check_unsplit}
    if not bench.page:
        commands["`split`"] = partial(processor_seconds, [syzygy, "split", file], checkout.root)
        commands["`check` after `split`"] = partial(processor_seconds, check, checkout.root)
    for change in ("a new column",) if bench.page else CHANGES:
        (checkout.root / file).write_text(CHANGES[change])
        for command, median in bench.medians(f"history commands, {change}, in seconds", commands, ours=commands).items():
            what = f"{command}, {change} after {len(checkout.migrations):,} files"
            bench.line(what, f"{median:.2f} s", goal=f"< {GOAL_SECONDS} s", met=median < GOAL_SECONDS)


def for_psql(sql: str) -> str:
    is_atomic = not re.search(r"\bINDEX\s+CONCURRENTLY\b", sql, re.IGNORECASE)
    return "RESET ALL;\n" + (f"BEGIN;\n{sql}\n;COMMIT;\n" if is_atomic else f"{sql}\n;\n")


def whole_history(bench: Bench) -> None:
    checkout = check_out(bench, "history-database")
    setup, script, output = (checkout.root / name for name in ("setup.sql", "script.sql", "output"))
    setup.write_text(checkout.project.setup_sql)
    script.write_text("".join(for_psql(one.sql) for one in checkout.migrations))
    migrate: list[str | Path] = [bench.syzygy, "migrate", "--local", "--dir", checkout.root / checkout.directory]

    def once(name: str) -> float:
        with Postgres(bench) as postgres:  # roles belong to the server
            url = as_superuser(postgres.url)  # the history creates roles and extensions
            psql: list[str | Path] = [postgres.bin / "psql", "-Xq", "-v", "ON_ERROR_STOP=1", url, "-f"]
            timed([*psql, setup], 0, output)
            return timed([*psql, script] if name == "psql" else [*migrate, "--database", url], 0, output)

    tools = {name: partial(once, name) for name in ("psql", "syzygy")}
    theirs, ours = bench.medians("history database, in seconds", tools, ours=["syzygy"]).values()
    bench.line(
        f"a new database from {len(checkout.migrations):,} files; one psql process takes {theirs:.1f} s",
        f"{ours:.1f} s ({ours / theirs:.1f} times)",
        goal="≤ 2 × psql",
        met=ours <= 2 * theirs,
    )
